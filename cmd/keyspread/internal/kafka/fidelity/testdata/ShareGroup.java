// ShareGroup runs the members of a share group for share_test.go, until its input ends.
//
//     java ShareGroup.java TOPIC MEMBERS PROPERTY...
//
// The value of a record is an ID and a processing time in nanoseconds. For each processed record it prints
// "ID MEMBER POLL START END", where POLL is the number of records in its poll, and the times are in nanoseconds.

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

public class ShareGroup {
    static final long origin = System.nanoTime();

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var properties = new Properties();
        properties.load(new StringReader(String.join("\n", List.of(args).subList(2, args.length))));
        for (int i = 0; i < Integer.parseInt(args[1]); i++) {
            int member = i;
            new Thread(() -> consume(args[0], member, properties)).start();
        }
        System.in.readAllBytes();
        Runtime.getRuntime().halt(0);
    }

    static void consume(String topic, int member, Properties properties) {
        var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            var records = consumer.poll(Duration.ofSeconds(1)); // A poll accepts the records of the one before.
            for (var record : records) {
                long start = now();
                String[] fields = record.value().split(" ");
                long due = start + Long.parseLong(fields[1]);
                while (now() < due) LockSupport.parkNanos(due - now());
                System.out.println(fields[0] + " " + member + " " + records.count() + " " + start + " " + now());
            }
        }
    }

    static long now() { return System.nanoTime() - origin; }
}
