import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.function.IntFunction;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

/** Fills the test topics, and prints some of them with many options of the console consumer's formatter. */
public class Capture {
    static final int RECORDS = 60;
    static final String[] PRINT = {"key", "value", "headers", "partition", "timestamp", "offset", "delivery", "epoch"};
    static Map<String, Object> config;
    static Admin admin;

    /** Every third record has key 1000. The other 40 keys occur once. */
    static int id(int i) { return i % 3 == 0 ? 1000 : 1000 + i; }

    static ProducerRecord<byte[], byte[]> record(String topic, Integer partition, String key, String value, int headers) {
        var r = new ProducerRecord<>(topic, partition, key == null ? null : key.getBytes(), value == null ? null : value.getBytes());
        for (int h = 0; h < headers; h++) r.headers().add("trace" + h, ("t" + Math.abs(Objects.hashCode(value))).getBytes());
        return r;
    }

    static void produce(boolean transaction, IntFunction<ProducerRecord<byte[], byte[]>> records) throws Exception {
        var settings = new HashMap<>(config);
        if (transaction) settings.put("transactional.id", "capture");
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            if (transaction) { producer.initTransactions(); producer.beginTransaction(); }
            for (int i = 0; i < RECORDS; i++) producer.send(records.apply(i)).get();
            if (transaction) producer.commitTransaction();
        }
    }

    public static void main(String[] args) throws Exception {
        config = Map.of("bootstrap.servers", args[0]);
        admin = Admin.create(config);
        produce(false, i -> record("json", null, "user-" + id(i), "{\"id\":" + i + ", \"n\":1}", 1));
        produce(false, i -> record("text", null, i % 20 == 1 ? null : "user:" + id(i), i == 5 ? null : "paid, order " + i, i % 3));
        produce(false, i -> record("colon", null, "user:" + id(i), "v" + i, 1));
        produce(false, i -> record("cdc", null, "{\"db\":1,\"id\":" + id(i) + "}", i == 5 ? null : "{\"op\":\"u\",\"n\":" + i + "}", 0));
        produce(true, i -> record("pretty", null, i == 1 ? null : "user-" + id(i), i == 5 ? null : "{\n\t\"id\": " + i + "\n}", 2));
        produce(false, i -> record("custom", id(i) % 6, "user-" + id(i), "{}", 0));
        produce(false, i -> new ProducerRecord<>("longs", new LongSerializer().serialize("", (long) id(i)), "{}".getBytes()));
        produce(false, i -> record("grown", null, "user-" + id(i), "{}", 0));
        admin.createPartitions(Map.of("grown", NewPartitions.increaseTo(8))).all().get();
        Thread.sleep(2000);
        produce(false, i -> record("grown", null, "user-" + id(i), "{}", 0));

        try (var out = new PrintStream(args[1])) {
            for (String topic : List.of("json", "text", "colon", "cdc")) format(topic, out);
        }
        // An offset beyond the end of partition 0 gives it a negative lag.
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        for (int p = 0; p < 6; p++) offsets.put(new TopicPartition("json", p), new OffsetAndMetadata(p == 0 ? 100 : 0));
        admin.alterConsumerGroupOffsets("billing", offsets).all().get();
        admin.close();
    }

    static void format(String topic, PrintStream out) throws Exception {
        var records = new ArrayList<ConsumerRecord<byte[], byte[]>>();
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList());
            consumer.seekToBeginning(List.of());
            while (records.size() < RECORDS) consumer.poll(Duration.ofSeconds(1)).forEach(records::add);
        }
        var keys = new TreeMap<String, Integer>();
        records.forEach(r -> keys.merge(r.key() == null ? "(null)" : new String(r.key()), 1, Integer::sum));
        var constructor = Class.forName("org.apache.kafka.tools.consumer.DefaultMessageFormatter").getDeclaredConstructor();
        constructor.setAccessible(true);
        var json = new ObjectMapper();
        for (String separator : List.of("\t", ",", ":", "-", " ", " | ", "\\t", "<SEP>")) {
            int combinations = topic.equals("json") && separator.equals("\t") ? 256 : 32;
            for (int bits = 1; bits < combinations; bits++) {
                var options = new TreeMap<>(Map.of("key.separator", separator));
                for (int b = 0; b < PRINT.length; b++) options.put("print." + PRINT[b], "" + ((bits >> b & 1) == 1));
                var formatter = (MessageFormatter) constructor.newInstance();
                formatter.configure(options);
                var text = new ByteArrayOutputStream();
                records.forEach(r -> formatter.writeTo(r, new PrintStream(text)));
                out.println(json.writeValueAsString(Map.of("topic", topic, "options", options, "keys", keys, "output", text.toString())));
            }
        }
    }
}
