import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.sql.*;
import java.util.Map;
import org.apache.kafka.common.serialization.*;
import org.springframework.kafka.core.*;
import org.springframework.kafka.listener.*;
import org.springframework.util.backoff.FixedBackOff;

/** StreamsLedger as a Spring Kafka listener, with the same arguments. */
public class SpringLedger {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws SQLException {
        var database = DriverManager.getConnection(args[1]);
        var topic = args[2];
        Map<String, Object> config = Map.of(
            "bootstrap.servers", args[0],
            "group.id", topic + "-ledger",
            "auto.offset.reset", "earliest",
            "fetch.max.wait.ms", 10, // Spring seeks after every failure, and then waits for the pending fetch.
            "key.serializer", ByteArraySerializer.class,
            "value.serializer", ByteArraySerializer.class,
            "key.deserializer", ByteArrayDeserializer.class,
            "value.deserializer", ByteArrayDeserializer.class);
        MessageListener<byte[], byte[]> listener = record -> book(database, topic, record.value());
        var properties = new ContainerProperties(topic);
        properties.setMessageListener(listener);
        var container = new KafkaMessageListenerContainer<>(new DefaultKafkaConsumerFactory<>(config), properties);
        var template = new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(config));
        container.setCommonErrorHandler(
            new DefaultErrorHandler(new DeadLetterPublishingRecoverer(template), new FixedBackOff(0, 0)));
        container.start();
    }

    static void book(Connection database, String topic, byte[] payment) {
        try (var outage = database.prepareStatement("SELECT 1 FROM outage");
                var insert = database.prepareStatement("INSERT INTO processed(topic, id) VALUES (?, ?)")) {
            if (outage.executeQuery().next()) {
                throw new IllegalStateException("the ledger is down");
            }
            insert.setString(1, topic);
            insert.setString(2, JSON.readTree(payment).required("id").asText());
            insert.executeUpdate();
        } catch (IOException | SQLException e) {
            throw new RuntimeException(e);
        }
    }
}
