import java.io.File;
import java.nio.file.*;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringSerializer;

// Sends six records per key and method. The value names the client and the method.
class Send {
  public static void main(String[] args) throws Exception {
    var table = new RoutingTable(new File("plan.json"));
    Map<String, Object> config = Map.of("bootstrap.servers", System.getenv("BROKERS"));
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      for (String key : Files.readAllLines(Path.of("keys.txt"))) {
        for (int i = 0; i < 6; i++) {
          producer.send(table.record("orders", key, "java explicit", false)).get();
        }
        for (int i = 0; i < 6; i++) {
          producer.send(table.record("orders", key, "java salted", true)).get();
        }
      }
    }
  }
}
