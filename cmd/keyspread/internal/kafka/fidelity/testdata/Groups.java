// Groups runs the Java consumers of all situations in situations_test.go, in one JVM.
//
// It reads one command per line, with tabs between the fields. TOPICS has commas between the names.
//
//     consumer GROUP TOPICS SLOWDOWN POLL_MILLIS PROPERTY...   Starts a member with a poll loop.
//     streams GROUP TOPIC PROPERTY...                          Starts a Kafka Streams application that counts by key.
//     pause GROUP                                              The members pause their partitions, and keep polling.
//     stop GROUP                                               The members finish their polls, and leave.
//     stop CLIENT_ID                                           One member does so. If it is static, it does not leave.
//
// A consumer with the properties assign.from and assign.to assigns itself that range of partitions, and joins no group.
//
// The value of a record starts with its processing time in milliseconds. A member multiplies that time by SLOWDOWN,
// and needs POLL_MILLIS more for each poll that has records.

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.Consumed;

public class Groups {
    static final Set<String> paused = ConcurrentHashMap.newKeySet();
    static final Set<String> stopped = ConcurrentHashMap.newKeySet();
    static final ThreadLocal<Long> streamsDue = ThreadLocal.withInitial(System::nanoTime);

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> Clients.fail(e));
        org.slf4j.LoggerFactory.getILoggerFactory(); // SLF4J complains if threads log while it starts.
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] fields = line.split("\t");
            String group = fields[1];
            switch (fields[0]) {
                case "consumer" -> new Thread(() -> consume(group, fields[2], Long.parseLong(fields[3]),
                    Long.parseLong(fields[4]), Clients.properties(fields, 5))).start();
                case "streams" -> new Thread(() -> count(group, fields[2], Clients.properties(fields, 3))).start();
                case "pause" -> paused.add(group);
                case "stop" -> stopped.add(group);
                default -> throw new IllegalArgumentException(line);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    static void consume(String group, String topics, long slowdown, long pollMillis, Properties properties) {
        properties.put("group.id", group);
        String from = (String) properties.remove("assign.from"), to = (String) properties.remove("assign.to");
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            if (from == null) {
                consumer.subscribe(List.of(topics.split(",")));
            } else {
                var numbers = IntStream.range(Integer.parseInt(from), Integer.parseInt(to));
                consumer.assign(numbers.mapToObj(p -> new TopicPartition(topics, p)).toList());
            }
            long overslept = 0; // The next poll makes up for it, so that a busy machine keeps the rate.
            while (!stopped.contains(group) && !stopped.contains(properties.get("client.id"))) {
                if (paused.contains(group)) consumer.pause(consumer.assignment());
                var records = consumer.poll(Duration.ofSeconds(1));
                if (records.isEmpty()) continue;
                // To the broker, one sleep for the whole poll looks like one for each record, and it costs less.
                long millis = pollMillis;
                for (var record : records) millis += slowdown * processingTime(record.value());
                long due = System.nanoTime() + millis * 1_000_000 - overslept;
                sleepUntil(due);
                overslept = System.nanoTime() - due;
            }
        }
    }

    static void count(String group, String topic, Properties properties) {
        properties.put("application.id", group);
        var builder = new StreamsBuilder();
        builder.stream(topic, Consumed.with(Serdes.String(), Serdes.String()))
            .peek((key, value) -> processInStreams(value))
            .groupByKey()
            .count();
        try (var streams = new KafkaStreams(builder.build(), properties)) {
            streams.setUncaughtExceptionHandler(e -> {
                Clients.fail(e);
                return null;
            });
            streams.start();
            while (!stopped.contains(group)) LockSupport.parkNanos(1_000_000_000);
        }
    }

    static long processingTime(String value) { return Long.parseLong(value.split(" ")[0]); }

    // The time of a record includes what Kafka Streams spends on it, so that a busy machine keeps the rate. The
    // application always has a backlog, so it waits for more than a second only before the traffic starts.
    static void processInStreams(String value) {
        long start = Math.max(streamsDue.get(), System.nanoTime() - 1_000_000_000);
        streamsDue.set(start + processingTime(value) * 1_000_000);
        sleepUntil(streamsDue.get());
    }

    static void sleepUntil(long due) {
        while (System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
    }
}
