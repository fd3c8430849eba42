import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Forms groups with group.protocol=consumer, and prints the partitions of their members as JSON. The arguments are
 * the broker, the topic, its partition count, and per group the sizes at which it awaits an assignment, as in 1,3,4.
 */
public class Join {
    public static void main(String[] args) {
        for (String sizes : List.of(args).subList(3, args.length)) {
            List<KafkaConsumer<String, String>> members = new ArrayList<>();
            for (String size : sizes.split(",")) {
                while (members.size() < Integer.parseInt(size)) {
                    members.add(new KafkaConsumer<>(
                        Map.of("bootstrap.servers", args[0], "group.id", sizes, "group.protocol", "consumer"),
                        new StringDeserializer(), new StringDeserializer()));
                    members.get(members.size() - 1).subscribe(List.of(args[1]));
                }
                IntSummaryStatistics owned;
                do {
                    members.forEach(m -> m.poll(Duration.ofMillis(10)));
                    owned = members.stream().mapToInt(m -> m.assignment().size()).summaryStatistics();
                } while (owned.getSum() != Integer.parseInt(args[2]) || owned.getMax() - owned.getMin() > 1);
            }
            System.out.println(members.stream()
                .map(m -> m.assignment().stream().map(TopicPartition::partition).sorted().toList()).toList());
        }
        Runtime.getRuntime().halt(0);
    }
}
