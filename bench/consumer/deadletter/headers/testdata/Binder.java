import java.util.function.Consumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;

/** A Spring Cloud Stream consumer that fails on every record. The argument is the bootstrap server. */
@EnableAutoConfiguration
public class Binder {
    public record Payment(int amount) {}

    public static void main(String[] args) {
        Thread.currentThread().setContextClassLoader(Binder.class.getClassLoader()); // Spring loads it by name.
        SpringApplication.run(Binder.class,
            "--spring.cloud.stream.kafka.binder.brokers=" + args[0],
            "--spring.cloud.stream.bindings.pay-in-0.destination=binder",
            "--spring.cloud.stream.bindings.pay-in-0.group=binder",
            "--spring.cloud.stream.bindings.pay-in-0.consumer.max-attempts=2",
            "--spring.cloud.stream.bindings.pay-in-0.consumer.back-off-initial-interval=1",
            "--spring.cloud.stream.kafka.bindings.pay-in-0.consumer.enable-dlq=true",
            "--spring.cloud.stream.kafka.bindings.pay-in-0.consumer.dlq-name=binder-dlt");
    }

    @Bean
    Consumer<Payment> pay() {
        return payment -> {
            throw new IllegalStateException("no ledger");
        };
    }
}
