import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** A producer that knows nothing of keyspread. It sends each "topic:key" line of its input in a batch of its own. */
class Send {
  public static void main(String[] args) throws Exception {
    var properties = new Properties();
    properties.load(new FileReader("producer.properties"));
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (var producer = new KafkaProducer<String, String>(properties)) {
      for (String line : input.lines().toList()) {
        String[] fields = line.split(":", 2);
        System.out.println(producer.send(new ProducerRecord<>(fields[0], fields[1], "v")).get().partition());
      }
    }
  }
}
