import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * Follows the steps of the guide add-partitions while topic t grows from 2 to 4 partitions. The arguments are the
 * broker and one PROTOCOL/RESET per group. It prints, as JSON, the values that each group received.
 */
public class Grow {
    static String broker;
    static final Map<String, KafkaConsumer<String, String>> consumers = new TreeMap<>();
    static final Map<String, List<Integer>> received = new TreeMap<>();

    public static void main(String[] args) throws Exception {
        broker = args[0];
        List<String> groups = List.of(args).subList(1, args.length);
        Admin admin = Admin.create(Map.of("bootstrap.servers", broker));

        produce(0, 2); // These records are older than the groups, which must never read them.
        groups.forEach(group -> start(group, "latest"));
        consumeToEnd(2);
        produce(10, 2);
        consumeToEnd(2);
        consumers.values().forEach(KafkaConsumer::close); // Closing commits the offsets.

        groups.forEach(group -> start(group, group.split("/")[1]));
        consumeToEnd(2);

        // The consumers do not poll meanwhile, so the producer always discovers the new partitions first.
        admin.createPartitions(Map.of("t", NewPartitions.increaseTo(4))).all().get();
        produce(20, 4);
        consumeToEnd(4);
        produce(30, 4);
        consumeToEnd(4);

        System.out.println(new com.fasterxml.jackson.databind.ObjectMapper().writeValueAsString(received));
        Runtime.getRuntime().halt(0);
    }

    static void start(String group, String reset) {
        consumers.put(group, new KafkaConsumer<>(Map.of("bootstrap.servers", broker, "group.id", group,
            "group.protocol", group.split("/")[0], "auto.offset.reset", reset,
            "metadata.max.age.ms", "1000", "fetch.max.wait.ms", "50"),
            new StringDeserializer(), new StringDeserializer()));
        consumers.get(group).subscribe(List.of("t"));
        received.putIfAbsent(group, new ArrayList<>());
    }

    /** Writes the value base + p to each partition p, and waits for the acknowledgements. */
    static void produce(int base, int partitions) throws Exception {
        try (var producer = new KafkaProducer<>(
                Map.of("bootstrap.servers", broker), new StringSerializer(), new StringSerializer())) {
            for (int p = 0; p < partitions; p++) {
                producer.send(new ProducerRecord<>("t", p, null, String.valueOf(base + p))).get();
            }
        }
    }

    /** Polls until every group has all partitions and no lag. */
    static void consumeToEnd(int partitions) {
        for (Set<String> behind = new HashSet<>(consumers.keySet()); !behind.isEmpty(); ) {
            behind.removeIf(group -> {
                var c = consumers.get(group);
                c.poll(Duration.ofMillis(10)).forEach(r -> received.get(group).add(Integer.parseInt(r.value())));
                Set<TopicPartition> owned = c.assignment();
                return owned.size() == partitions
                    && c.endOffsets(owned).entrySet().stream().allMatch(e -> c.position(e.getKey()) == e.getValue());
            });
        }
    }
}
