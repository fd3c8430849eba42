// Clients runs Java producers and consumers for clients_test.go. The test gives it all their properties.
//
//     java Clients TOPIC
//
// It reads one command per line, with tabs between the fields, and answers all but the first with "ok":
//
//     send PRODUCER KEY VALUE           The value is an ID and a processing time in nanoseconds.
//     producer PRODUCER PROPERTY...     Starts a producer, in place of any with that name.
//     consumer PROPERTY...              Starts a consumer.
//     stop-producers
//     stop-consumers
//
// For each processed record it prints "ID CONSUMER START END", with times in Unix nanoseconds.

import java.io.*;
import java.time.*;
import java.util.*;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class Clients {
    record Member(Thread thread, AtomicBoolean stopped) {}

    static final Map<String, Producer<String, String>> producers = new HashMap<>();
    static final List<Member> members = new ArrayList<>();
    static String topic;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> fail(e));
        topic = args[0];
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] fields = line.split("\t");
            switch (fields[0]) {
                case "send" -> producers.get(fields[1]).send(new ProducerRecord<>(topic, fields[2], fields[3]),
                    (metadata, e) -> { if (e != null) fail(e); });
                case "producer" -> startProducer(fields[1], properties(fields, 2));
                case "consumer" -> startConsumer(properties(fields, 1));
                case "stop-producers" -> stopProducers();
                case "stop-consumers" -> stopConsumers();
                default -> throw new IllegalArgumentException(line);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    static void startProducer(String name, Properties properties) {
        var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
        producer.partitionsFor(topic);
        var old = producers.put(name, producer);
        if (old != null) old.close();
        System.out.println("ok");
    }

    static void stopProducers() {
        producers.values().forEach(Producer::close);
        producers.clear();
        System.out.println("ok");
    }

    static void startConsumer(Properties properties) {
        int index = members.size();
        var stopped = new AtomicBoolean();
        var thread = new Thread(() -> {
            try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of(topic));
                long overslept = 0;
                while (!stopped.get()) {
                    for (var record : consumer.poll(Duration.ofMillis(200))) {
                        overslept = process(record.value(), index, overslept);
                    }
                }
            }
        });
        thread.start();
        members.add(new Member(thread, stopped));
        System.out.println("ok");
    }

    // A consumer finishes its poll first. Records are sent meanwhile.
    static void stopConsumers() {
        var stopping = List.copyOf(members);
        members.clear();
        stopping.forEach(member -> member.stopped.set(true));
        new Thread(() -> {
            while (stopping.stream().anyMatch(member -> member.thread.isAlive())) LockSupport.parkNanos(10_000_000);
            System.out.println("ok");
        }).start();
    }

    // A record makes up for the time that earlier ones overslept, so that a busy machine keeps the rate.
    static long process(String value, int consumer, long overslept) {
        String[] fields = value.split(" ");
        long start = now();
        long end = start + Long.parseLong(fields[1]) - overslept;
        while (now() < end) LockSupport.parkNanos(end - now());
        long done = now();
        System.out.println(fields[0] + " " + consumer + " " + start + " " + done);
        return done - end;
    }

    static Properties properties(String[] fields, int first) {
        var properties = new Properties();
        for (String property : List.of(fields).subList(first, fields.length)) {
            String[] parts = property.split("=", 2);
            properties.put(parts[0], parts[1]);
        }
        return properties;
    }

    static long now() { return Duration.between(Instant.EPOCH, Instant.now()).toNanos(); }

    static void fail(Throwable e) {
        e.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
