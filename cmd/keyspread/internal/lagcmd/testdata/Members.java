import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Runs the members of a group. See TestKafkaAssignorSetting.
 *
 * <p>The arguments are the topics. Each line of the input is a member's name and its settings, separated by spaces. It
 * starts that member, or restarts it.
 */
public class Members {
  public static void main(String[] topics) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    var running = new HashMap<String, KafkaConsumer<String, String>>();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] nameAndSettings = line.split(" ", 2);
      var settings = new Properties();
      settings.load(new StringReader(nameAndSettings[1].replace(' ', '\n')));
      var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
      var old = running.put(nameAndSettings[0], consumer);
      if (old != null) old.wakeup();
      new Thread(() -> {
        try (consumer) {
          consumer.subscribe(List.of(topics));
          while (true) consumer.poll(Duration.ofSeconds(1));
        } catch (WakeupException restarted) {
        }
      }).start();
    }
    Runtime.getRuntime().halt(0);
  }
}
