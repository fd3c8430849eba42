import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.apache.pulsar.PulsarVersion;
import org.apache.pulsar.client.api.HashingScheme;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.impl.JavaStringHash;
import org.apache.pulsar.client.impl.RoundRobinPartitionMessageRouterImpl;
import org.apache.pulsar.client.impl.TypedMessageBuilderImpl;
import vectors.Harness;

/** Prints the partitions chosen by Pulsar's default router. Its hash has the sign bit cleared. */
public final class PulsarVectors {
    public static void main(String[] args) throws IOException {
        // Routers are stateful, so each count gets its own.
        Map<Integer, RoundRobinPartitionMessageRouterImpl> routers = new HashMap<>();
        Harness harness = new Harness(args);
        harness.client("pulsar-java", "org.apache.pulsar:pulsar-client-original", PulsarVersion.getVersion(), "javahash, mask", "");
        harness.rows("pulsar-java", key -> JavaStringHash.getInstance().makeHash(Harness.text(key)), (key, n) -> {
            TypedMessageBuilderImpl<byte[]> message = new TypedMessageBuilderImpl<>(null, Schema.BYTES);
            message.value(new byte[0]);
            if (key != null) {
                message.key(Harness.text(key));
            }
            return routers.computeIfAbsent(n, PulsarVectors::router).choosePartition(message.getMessage(), () -> n);
        }, null);
    }

    /** Batching is disabled so that keyless messages change partition on every call. */
    private static RoundRobinPartitionMessageRouterImpl router(int partitions) {
        return new RoundRobinPartitionMessageRouterImpl(HashingScheme.JavaStringHash, 0, false, 1);
    }
}
