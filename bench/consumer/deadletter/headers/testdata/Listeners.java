import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.Deserializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.*;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.*;
import org.springframework.kafka.listener.*;
import org.springframework.kafka.support.serializer.ErrorHandlingDeserializer;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.util.backoff.FixedBackOff;

/** Spring Kafka listeners that fail on every record. The argument is the bootstrap server. */
@EnableKafka
public class Listeners {
    static Map<String, Object> config;

    public static void main(String[] args) {
        config = Map.of("bootstrap.servers", args[0], "auto.offset.reset", "earliest");
        new AnnotationConfigApplicationContext(Listeners.class, Payments.class);
    }

    public static class Payments {
        @KafkaListener(topics = {"spring", "hops", "hops-dlt"}, groupId = "billing")
        public void listen(ConsumerRecord<byte[], byte[]> record) {
            throw new IllegalStateException("no ledger for " + record.topic());
        }

        @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 100, multiplier = 2), autoCreateTopics = "false",
            autoStartDltHandler = "false", kafkaTemplate = "template")
        @KafkaListener(topics = "retry", groupId = "shipping")
        public void listenWithRetryTopics(ConsumerRecord<byte[], byte[]> record) {
            listen(record);
        }
    }

    @Bean
    KafkaTemplate<byte[], byte[]> template() {
        var bytes = new ByteArraySerializer();
        return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(config, bytes, bytes));
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<byte[], byte[]> kafkaListenerContainerFactory(
            KafkaTemplate<byte[], byte[]> template) {
        Deserializer<byte[]> json = (topic, data) -> {
            try {
                new ObjectMapper().readTree(data);
                return data;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        };
        var factory = new ConcurrentKafkaListenerContainerFactory<byte[], byte[]>();
        factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(config,
            () -> new ErrorHandlingDeserializer<>(json).keyDeserializer(true),
            () -> new ErrorHandlingDeserializer<>(json)));
        factory.setCommonErrorHandler(
            new DefaultErrorHandler(new DeadLetterPublishingRecoverer(template), new FixedBackOff(0, 1)));
        factory.getContainerProperties().setDeliveryAttemptHeader(true);
        return factory;
    }

    @Bean
    ThreadPoolTaskScheduler scheduler() {
        return new ThreadPoolTaskScheduler();
    }
}
