import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.producer.ProducerRecord;

class RoutingTable {
  private final Map<String, JsonNode> routes = new HashMap<>();
  private final Map<String, Long> sent = new ConcurrentHashMap<>();
  private final int start = new Random().nextInt();

  RoutingTable(File plan) throws IOException {
    JsonNode table = new ObjectMapper().readTree(plan).required("table");
    for (JsonNode route : table) routes.put(route.get("key").asText(), route);
  }

  <V> ProducerRecord<String, V> record(String topic, String key, V value, boolean salted) {
    JsonNode route = routes.get(key);
    if (route == null) return new ProducerRecord<>(topic, key, value);
    int i = Math.floorMod(start + sent.merge(key, 1L, Long::sum), route.get("partitions").size());
    if (salted) return new ProducerRecord<>(topic, route.get("saltedKeys").get(i).asText(), value);
    return new ProducerRecord<>(topic, route.get("partitions").get(i).asInt(), key, value);
  }
}
