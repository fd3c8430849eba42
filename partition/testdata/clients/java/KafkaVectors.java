// This class is in Kafka's package because the sticky partitioner is not public.
package org.apache.kafka.clients.producer.internals;

import java.io.IOException;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.utils.internals.AppInfoParser;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.common.utils.internals.LogContext;
import vectors.Harness;

/** Prints the partitions chosen by the Java producer's default partitioner. */
public final class KafkaVectors {
    private static final String TOPIC = "topic";
    private static final Map<Integer, Cluster> CLUSTERS = new HashMap<>();

    public static void main(String[] args) throws IOException {
        BuiltInPartitioner sticky = new BuiltInPartitioner(new LogContext(), TOPIC, 1, false, "");
        Harness harness = new Harness(args);
        harness.client("java", "org.apache.kafka:kafka-clients", AppInfoParser.getVersion(), "murmur2, mask", "");
        harness.rows("java", Utils::murmur2,
                (key, n) -> key == null ? withoutKey(sticky, n) : BuiltInPartitioner.partitionForKey(key, n), null);
    }

    /** A batch size of one byte forces a new choice on every call. */
    private static int withoutKey(BuiltInPartitioner sticky, int n) {
        Cluster cluster = CLUSTERS.computeIfAbsent(n, KafkaVectors::cluster);
        // Discard the previous choice, which may be for a different partition count.
        sticky.updatePartitionInfo(sticky.peekCurrentPartitionInfo(cluster), 1, cluster);
        return sticky.peekCurrentPartitionInfo(cluster).partition();
    }

    private static Cluster cluster(int n) {
        Node node = new Node(0, "localhost", 9092);
        Node[] replicas = {node};
        List<PartitionInfo> partitions = IntStream.range(0, n)
                .mapToObj(i -> new PartitionInfo(TOPIC, i, node, replicas, replicas)).toList();
        return new Cluster("cluster", List.of(node), partitions, Collections.emptySet(), Collections.emptySet());
    }
}
