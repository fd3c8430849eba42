import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.StreamsConfig;

/**
 * Prints what reaches the consumer in Java and in Kafka Streams. See TestKafkaLibraries.
 *
 * <p>Each argument is a library and its settings, separated by spaces, and gives one line.
 */
public class Settings {
  public static void main(String[] args) {
    for (String arg : args) {
      String[] words = arg.split(" ");
      Map<String, Object> given = new HashMap<>(Map.of("application.id", "a", "bootstrap.servers", "localhost:1"));
      for (int i = 1; i < words.length; i++) {
        given.put(words[i].split("=")[0], words[i].split("=")[1]);
      }
      if (words[0].equals("kafka-streams")) {
        given = new StreamsConfig(given).getMainConsumerConfigs("a", "a", 1);
      }
      given.put("key.deserializer", StringDeserializer.class);
      given.put("value.deserializer", StringDeserializer.class);
      ConsumerConfig c = new ConsumerConfig(given);
      System.out.printf("%b %d %d %d %d%n", c.getString("auto.offset.reset").equals("latest"),
          c.getLong("metadata.max.age.ms"), ProducerConfig.configDef().defaultValues().get("metadata.max.age.ms"),
          c.getInt("max.poll.records"), c.getInt("max.poll.interval.ms"));
    }
  }
}
