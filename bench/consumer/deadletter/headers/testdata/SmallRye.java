import jakarta.enterprise.inject.se.SeContainerInitializer;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import org.eclipse.microprofile.config.ConfigProvider;
import org.eclipse.microprofile.reactive.messaging.*;

/** SmallRye Reactive Messaging channels that fail on every record. The argument is the bootstrap server. */
public class SmallRye {
    public static void main(String[] args) {
        for (var channel : List.of("smallrye", "delayed")) {
            Map.of(
                "connector", "smallrye-kafka",
                "bootstrap.servers", args[0],
                "auto.offset.reset", "earliest",
                "key.deserializer", "org.apache.kafka.common.serialization.IntegerDeserializer",
                "value.deserializer", "org.apache.kafka.common.serialization.IntegerDeserializer",
                "fail-on-deserialization-failure", "false",
                "failure-strategy", channel.equals("delayed") ? "delayed-retry-topic" : "dead-letter-queue",
                "delayed-retry-topic.topics", "delayed_10",
                "dead-letter-queue.topic", "smallrye-dlt"
            ).forEach((key, value) -> System.setProperty("mp.messaging.incoming." + channel + "." + key, value));
        }
        ConfigProvider.getConfig(); // Otherwise the start depends on the order in which Weld runs its extensions.
        SeContainerInitializer.newInstance().addBeanClasses(SmallRye.class).initialize();
    }

    int attempts;

    @Incoming("smallrye")
    public CompletionStage<Void> consume(Message<Integer> message) {
        return message.nack(new IllegalStateException("no ledger", new IOException("no route")));
    }

    @Incoming("delayed")
    public CompletionStage<Void> consumeWithRetryTopic(Message<Integer> message) {
        return message.nack(new IllegalStateException(attempts++ % 2 == 0 ? "first attempt" : "second attempt"));
    }
}
