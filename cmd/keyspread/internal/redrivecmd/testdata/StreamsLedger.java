import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.sql.*;
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.LogAndContinueProcessingExceptionHandler;
import org.apache.kafka.streams.kstream.Consumed;

/**
 * A Kafka Streams application that books payments, or dead-letters them during an outage. It has no dedup, so that
 * a double replay shows. The arguments are the bootstrap server, the JDBC URL and the topic.
 */
public class StreamsLedger {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws SQLException {
        var database = DriverManager.getConnection(args[1]);
        var topic = args[2];
        var builder = new StreamsBuilder();
        builder.stream(topic, Consumed.with(Serdes.ByteArray(), Serdes.ByteArray()))
            .foreach((key, payment) -> book(database, topic, payment));
        new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
            "bootstrap.servers", args[0],
            "application.id", topic + "-ledger",
            "state.dir", "state",
            "commit.interval.ms", 100,
            "errors.dead.letter.queue.topic.name", topic + "-dlt",
            "processing.exception.handler", LogAndContinueProcessingExceptionHandler.class))).start();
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
