import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.sink.*;

/** A Kafka Connect sink that reports every record as errant, with an exception that has no message. */
public class Sink extends SinkConnector {
    public String version() { return "1"; }
    public ConfigDef config() { return new ConfigDef(); }
    public Class<Rejecter> taskClass() { return Rejecter.class; }
    public List<Map<String, String>> taskConfigs(int max) { return List.of(Map.of()); }
    public void start(Map<String, String> config) {}
    public void stop() {}

    public static class Rejecter extends SinkTask {
        public String version() { return "1"; }
        public void start(Map<String, String> config) {}
        public void stop() {}

        public void put(Collection<SinkRecord> records) {
            records.forEach(record -> context.errantRecordReporter().report(record, new IllegalStateException()));
        }
    }
}
