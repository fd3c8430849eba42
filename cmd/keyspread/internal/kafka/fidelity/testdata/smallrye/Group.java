import io.smallrye.reactive.messaging.annotations.Blocking;
import jakarta.enterprise.context.ApplicationScoped;
import jakarta.enterprise.inject.se.SeContainerInitializer;
import java.util.concurrent.atomic.AtomicInteger;
import org.eclipse.microprofile.config.ConfigProvider;
import org.eclipse.microprofile.reactive.messaging.Incoming;

/**
 * Three consumers of one group, as the step of a plan describes them. They share a JVM to save start-up time, so the
 * names of their channels and pools end in a number. All settings are system properties.
 *
 * <p>The value of a record has its ID and its processing time in milliseconds. For each record, the program prints the
 * ID, the consumer, the number of that consumer's running handlers, and the ticks of the handler's start and end.
 */
@ApplicationScoped
public class Group {
  private final AtomicInteger[] running = {new AtomicInteger(), new AtomicInteger(), new AtomicInteger()};
  private final AtomicInteger ticks = new AtomicInteger();

  @Incoming("records0")
  @Blocking(value = "handlers0", ordered = false)
  public void first(String value) throws InterruptedException {
    handle(0, value);
  }

  @Incoming("records1")
  @Blocking(value = "handlers1", ordered = false)
  public void second(String value) throws InterruptedException {
    handle(1, value);
  }

  @Incoming("records2")
  @Blocking(value = "handlers2", ordered = false)
  public void third(String value) throws InterruptedException {
    handle(2, value);
  }

  private void handle(int consumer, String value) throws InterruptedException {
    int start = ticks.incrementAndGet();
    int handlers = running[consumer].incrementAndGet();
    String[] fields = value.split(" ");
    Thread.sleep(Long.parseLong(fields[1]));
    running[consumer].decrementAndGet();
    System.out.println(fields[0] + " " + consumer + " " + handlers + " " + start + " " + ticks.incrementAndGet());
  }

  public static void main(String[] args) {
    try {
      ConfigProvider.getConfig(); // The container expects a configuration that is already loaded.
      SeContainerInitializer.newInstance().addBeanClasses(Group.class).initialize();
      System.in.read(); // Standard input ends with the test, however that ends.
    } catch (Throwable e) {
      e.printStackTrace();
    }
    Runtime.getRuntime().halt(0); // The library's threads would keep the JVM alive.
  }
}
