import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Producers in one JVM that share fleet.properties, including client.id. The input line "NAME" starts a producer, and
 * "NAME TOPIC KEY" makes it send a record. An empty line is answered with one, when all earlier lines are done.
 */
class Fleet {
  public static void main(String[] args) throws Exception {
    var properties = new Properties();
    properties.load(new FileReader("fleet.properties"));
    var producers = new HashMap<String, KafkaProducer<String, String>>();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] fields = line.split(" ");
      if (line.isEmpty()) {
        producers.values().forEach(KafkaProducer::flush);
        System.out.println();
      } else if (fields.length == 1) {
        producers.put(line, new KafkaProducer<>(properties));
      } else {
        producers.get(fields[0]).send(new ProducerRecord<>(fields[1], fields[2], "v"));
      }
    }
    producers.values().forEach(KafkaProducer::close);
  }
}
