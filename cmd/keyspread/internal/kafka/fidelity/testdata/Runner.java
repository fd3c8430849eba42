// Runner measures cases with the Java clients. runner_test.go writes its input and reads its output.
//
//     java Runner.java BOOTSTRAP PARALLEL DIRECTORY...
//
// For each directory, it reads input.json and writes output.json and events.log. Times are in
// nanoseconds from the start of the traffic.

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;
import org.apache.kafka.coordinator.group.generated.*;

public class Runner {
    record Input(int partitions, short replication, List<Growth> growth, List<Plan> members, List<Item> records,
        Map<String, String> producer, Map<String, String> consumer, boolean share, int concurrency, int buffer) {}
    record Growth(long at, int partitions) {}
    record Plan(long join, long leave, long kill, List<Slowdown> slowdowns) {}
    record Slowdown(long from, long until, double speed) {}
    record Item(long time, byte[] key, int bytes, long work, int[] slots, int producer) {}
    record Output(int[] partition, long[] sent, long[] done, int duplicates, long committedLagMax,
        long sendLateP99, long sendLateMax, long workLateP99, long workLateMax) {}
    record Commit(long time, int partition, long offset) {}
    record Event(long time, String text) {}
    interface Task { void run() throws Exception; }

    static final long POLL_TIMEOUT = MILLISECONDS.toNanos(100), PHASE_TIMEOUT = SECONDS.toNanos(120);
    static final int WARM_UP = -1; // the ID of records that are not measured
    static String bootstrap;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        bootstrap = args[0];
        var running = new Semaphore(Integer.parseInt(args[1]));
        for (String directory : List.of(args).subList(2, args.length)) {
            running.acquire();
            fork(directory, () -> {
                new Runner(Path.of(directory)).run();
                running.release();
            });
        }
    }

    final Path directory;
    final Input in;
    final String name; // of the topic and the group
    final int commitInterval; // in ms
    final Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
    final Random random = new Random();
    final int[] partition;
    final long[] sent, acknowledged, offset, done;
    final Queue<Long> sendLate = new ConcurrentLinkedQueue<>(), workLate = new ConcurrentLinkedQueue<>();
    final Queue<Event> events = new ConcurrentLinkedQueue<>();
    final Map<Integer, Long> firstPosition = new ConcurrentHashMap<>();
    final Set<Integer> warmPartitions = ConcurrentHashMap.newKeySet();
    final AtomicInteger unfinished = new AtomicInteger(); // records that a poll has returned
    int completed, duplicates;
    volatile long origin = System.nanoTime() + 10 * PHASE_TIMEOUT; // The time is negative during the warm-up.
    volatile boolean finished;

    Runner(Path directory) throws Exception {
        this.directory = directory;
        in = new ObjectMapper().readValue(directory.resolve("input.json").toFile(), Input.class);
        name = directory.getFileName().toString();
        commitInterval = Integer.parseInt(in.consumer.getOrDefault("auto.commit.interval.ms", "5000"));
        int n = in.records.size();
        partition = new int[n];
        sent = new long[n];
        acknowledged = new long[n];
        offset = new long[n];
        done = new long[n];
        Arrays.fill(done, -1);
    }

    void run() throws Exception {
        try (admin) {
            admin.createTopics(List.of(new NewTopic(name, in.partitions, in.replication))).all().get();
            await("the topic", () -> admin.describeTopics(List.of(name)).allTopicNames().get() != null);
            var threads = new ArrayList<Thread>();
            int initial = (int) in.members.stream().filter(m -> m.join == 0).count();
            for (int i = 0; i < in.members.size(); i++) {
                // With the classic protocol, a member ID starts with the client ID.
                int rank = i < initial ? 1000 * (i + 1) : random.nextInt(1000 * (initial + 1));
                threads.add(fork(name + "-" + i, new Member(i, "%06d-%d".formatted(rank, i))::run));
            }
            await("a stable group", () -> stable(initial));
            // Random pauses of up to one period give the timers of each producer and of the group a different phase in
            // every run. A single producer may have the default refresh interval, which is too long to wait for.
            int count = 1 + in.records.stream().mapToInt(Item::producer).max().orElseThrow();
            int period = count > 1 ? Integer.parseInt(in.producer.get("metadata.max.age.ms")) : commitInterval;
            var producers = startProducers(count, period);
            warmUp(producers);
            origin = System.nanoTime() + MILLISECONDS.toNanos(500 + random.nextInt(period));
            threads.add(fork(name + "-admin", this::addPartitions));
            produce(producers);
            producers.forEach(Producer::close);
            await("the end of the backlog", () -> unfinished.get() == 0 && consumed());
            finished = true;
            for (var thread : threads) thread.join();
            write();
        } finally {
            Files.write(directory.resolve("events.log"), events.stream().sorted(Comparator.comparing(Event::time))
                .map(e -> String.format(Locale.ROOT, "%.4f %s", (e.time - origin) / 1e9, e.text)).toList());
        }
    }

    boolean stable(int members) throws Exception {
        var assignments = new ArrayList<Set<TopicPartition>>();
        if (in.share) {
            var group = admin.describeShareGroups(List.of(name)).all().get().get(name);
            for (var m : group.members()) assignments.add(m.assignment().topicPartitions());
            if (group.members().stream().anyMatch(m -> m.memberEpoch() != group.groupEpoch())) return false;
            if (assignments.contains(Set.of())) return false;
            for (var m : group.members()) log(m.clientId() + " has " + numbers(m.assignment().topicPartitions()));
        } else {
            var group = admin.describeConsumerGroups(List.of(name)).all().get().get(name);
            for (var m : group.members()) assignments.add(m.assignment().topicPartitions());
            if (group.groupState() != GroupState.STABLE) return false;
        }
        return assignments.size() == members
            && assignments.stream().flatMap(Set::stream).distinct().count() == in.partitions;
    }

    // Each producer starts at a random time within the period, which is in ms.
    List<Producer<byte[], byte[]>> startProducers(int count, int period) {
        var producers = new ArrayList<Producer<byte[], byte[]>>();
        var bytes = new ByteArraySerializer();
        long start = now();
        for (int delay : random.ints(count, 0, period).sorted().toArray()) {
            sleepUntil(start + MILLISECONDS.toNanos(delay));
            var producer = new KafkaProducer<>(config(in.producer, Map.of()), bytes, bytes);
            producer.partitionsFor(name); // Otherwise the warm-up would fetch the metadata of all producers together.
            producers.add(producer);
        }
        return producers;
    }

    // A member knows its position in a partition once it has received a record from it.
    void warmUp(List<Producer<byte[], byte[]>> producers) throws Exception {
        await("the first records", () -> {
            for (int i = 0; i < 1000; i++) {
                var producer = producers.get(i % producers.size());
                producer.send(new ProducerRecord<>(name, i % in.partitions, null, value(WARM_UP, 100)));
                Thread.sleep(2);
            }
            return warmPartitions.size() == in.partitions;
        });
        producers.forEach(Producer::flush);
        if (!in.share) await("the first commits", this::committed);
    }

    void addPartitions() throws Exception {
        for (var growth : in.growth) {
            sleepUntil(growth.at);
            admin.createPartitions(Map.of(name, NewPartitions.increaseTo(growth.partitions))).all().get();
            log("topic has " + growth.partitions + " partitions");
        }
    }

    void produce(List<Producer<byte[], byte[]>> producers) {
        sleepUntil(0);
        log("traffic starts at " + LocalTime.now());
        var stages = new int[producers.size()]; // the number of growths that each producer has seen
        for (int i = 0; i < sent.length; i++) {
            int id = i;
            var item = in.records.get(id);
            var producer = producers.get(item.producer);
            int stage = stages[item.producer];
            sleepUntil(item.time);
            // partitionsFor reads the producer's cached metadata, as its partitioner would.
            while (stage < in.growth.size() && producer.partitionsFor(name).size() >= in.growth.get(stage).partitions) {
                log("producer " + item.producer + " sees " + in.growth.get(stage++).partitions + " partitions");
            }
            stages[item.producer] = stage;
            partition[id] = item.slots[stage];
            sent[id] = now();
            sendLate.add(sent[id] - item.time);
            producer.send(new ProducerRecord<>(name, partition[id], item.key, value(id, item.bytes)), (metadata, e) -> {
                acknowledged[id] = e == null ? now() : -1;
                offset[id] = metadata.offset();
            });
        }
        producers.forEach(Producer::flush);
        if (Arrays.stream(acknowledged).anyMatch(t -> t < 0)) throw new IllegalStateException(name + ": a send failed");
    }

    boolean consumed() throws Exception {
        if (!in.share) return committed(); // Commits also pass lost records.
        synchronized (this) {
            return completed == done.length;
        }
    }

    boolean committed() throws Exception {
        var latest = new HashMap<TopicPartition, OffsetSpec>();
        for (int p = 0; p < in.partitions; p++) latest.put(new TopicPartition(name, p), OffsetSpec.latest());
        for (int p : partition) latest.put(new TopicPartition(name, p), OffsetSpec.latest());
        var commits = admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get();
        var ends = admin.listOffsets(latest).all().get();
        return ends.keySet().stream()
            .allMatch(p -> commits.get(p) != null && commits.get(p).offset() == ends.get(p).offset());
    }

    class Member implements ConsumerRebalanceListener {
        final String label, clientId;
        final Plan plan;

        Member(int index, String clientId) {
            label = "member " + index;
            plan = in.members.get(index);
            this.clientId = clientId;
        }

        void run() throws Exception {
            while (plan.join > 0 && now() < plan.join) LockSupport.parkNanos(Math.min(POLL_TIMEOUT, plan.join - now()));
            log(label + " starts as " + clientId);
            var config = config(in.consumer, Map.of("group.id", name, "client.id", name + "-" + clientId));
            var bytes = new ByteArrayDeserializer();
            if (in.concurrency > 0) config.put("enable.auto.commit", "false");
            if (in.share) {
                var consumer = new KafkaShareConsumer<>(config, bytes, bytes);
                consumer.subscribe(List.of(name));
                while (active()) process(received(consumer.poll(timeout())));
                stop(consumer);
            } else if (in.concurrency > 0) {
                var consumer = new KafkaConsumer<>(config, bytes, bytes);
                new Workers(this, consumer).run();
                stop(consumer);
            } else {
                var consumer = new KafkaConsumer<>(config, bytes, bytes);
                consumer.subscribe(List.of(name), this);
                while (active()) process(received(consumer.poll(timeout())));
                stop(consumer);
            }
        }

        boolean active() { return !finished && now() < Math.min(plan.leave, plan.kill); }

        Duration timeout() {
            long end = Math.min(now() + POLL_TIMEOUT, Math.min(plan.leave, plan.kill));
            return Duration.ofNanos(Math.max(0, end - now()));
        }

        List<ConsumerRecord<byte[], byte[]>> received(ConsumerRecords<byte[], byte[]> records) {
            var batch = new ArrayList<ConsumerRecord<byte[], byte[]>>();
            var text = new StringBuilder();
            for (var p : records.partitions()) {
                var list = records.records(p).stream().filter(r -> id(r) != WARM_UP).toList();
                warmPartitions.add(p.partition());
                if (list.isEmpty()) continue;
                firstPosition.merge(p.partition(), list.get(0).offset(), Math::min);
                text.append(" p" + p.partition() + "@" + list.get(0).offset() + "+" + list.size());
                batch.addAll(list);
            }
            if (!batch.isEmpty()) log(label + " poll" + text);
            unfinished.addAndGet(batch.size());
            return batch;
        }

        void process(List<ConsumerRecord<byte[], byte[]>> batch) {
            long deadline = now();
            for (var record : batch) deadline = process(record, deadline);
        }

        // Each record starts at the deadline of the previous one, so that late wake-ups do not add up.
        long process(ConsumerRecord<byte[], byte[]> record, long start) {
            double speed = 1;
            for (var s : plan.slowdowns) if (s.from <= start && start < s.until) speed = s.speed;
            long deadline = start + (long) (in.records.get(id(record)).work / speed);
            sleepUntil(Math.min(deadline, plan.kill));
            if (deadline <= plan.kill) complete(id(record), deadline);
            unfinished.decrementAndGet();
            return deadline;
        }

        void stop(AutoCloseable consumer) throws Exception {
            if (now() < plan.kill) {
                log(label + " closes");
                consumer.close();
                log(label + " closed");
                return;
            }
            // The public close commits offsets. Closing only the network layer looks like SIGKILL to the broker.
            var delegate = field(consumer, "delegate");
            boolean classic = delegate instanceof org.apache.kafka.clients.consumer.internals.ClassicKafkaConsumer;
            ((AutoCloseable) field(delegate, classic ? "client" : "applicationEventHandler")).close();
            log(label + " is killed");
        }

        public void onPartitionsAssigned(Collection<TopicPartition> ps) { log(label + " assigned " + numbers(ps)); }
        public void onPartitionsRevoked(Collection<TopicPartition> ps) { log(label + " revoked " + numbers(ps)); }
        public void onPartitionsLost(Collection<TopicPartition> ps) { log(label + " lost " + numbers(ps)); }
    }

    // Workers processes the records of one member in parallel, and the records of each key in order.
    class Workers implements ConsumerRebalanceListener {
        final Member member;
        final Consumer<byte[], byte[]> consumer;
        final List<ConsumerRecord<byte[], byte[]>> waiting = new LinkedList<>(); // oldest first
        final Map<ByteBuffer, ConsumerRecord<byte[], byte[]>> inProgress = new HashMap<>(); // by key
        boolean stopped;

        Workers(Member member, Consumer<byte[], byte[]> consumer) {
            this.member = member;
            this.consumer = consumer;
        }

        void run() throws Exception {
            var threads = new ArrayList<Thread>();
            for (int i = 0; i < in.concurrency; i++) threads.add(fork(name + "-worker", this::work));
            consumer.subscribe(List.of(name), this);
            for (long lastCommit = System.nanoTime(); member.active(); ) {
                boolean full = awaitSpace();
                if (full) consumer.pause(consumer.assignment());
                else consumer.resume(consumer.paused());
                add(member.received(consumer.poll(full ? Duration.ZERO : member.timeout())));
                if (System.nanoTime() - lastCommit >= MILLISECONDS.toNanos(commitInterval)) {
                    lastCommit = System.nanoTime();
                    consumer.commitAsync(lowestUnfinished(consumer.assignment()), null);
                }
            }
            synchronized (this) {
                stopped = true;
                notifyAll();
            }
            for (var thread : threads) thread.join();
        }

        boolean full() { return waiting.size() + inProgress.size() >= in.buffer; }

        synchronized boolean awaitSpace() throws InterruptedException {
            long end = System.nanoTime() + POLL_TIMEOUT;
            while (full() && System.nanoTime() < end) TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
            return full();
        }

        synchronized void add(List<ConsumerRecord<byte[], byte[]>> batch) {
            if (waiting.addAll(batch)) notifyAll();
        }

        void work() throws InterruptedException {
            ConsumerRecord<byte[], byte[]> record = null;
            for (long deadline = now(); ; deadline = member.process(record, deadline)) {
                synchronized (this) {
                    boolean wasFull = full();
                    if (record != null) inProgress.remove(ByteBuffer.wrap(record.key()));
                    if (wasFull && !full()) notifyAll();
                    while ((record = take()) == null) {
                        if (stopped) return;
                        wait();
                        deadline = now();
                    }
                }
            }
        }

        ConsumerRecord<byte[], byte[]> take() {
            for (var records = waiting.iterator(); records.hasNext(); ) {
                var record = records.next();
                if (inProgress.putIfAbsent(ByteBuffer.wrap(record.key()), record) == null) {
                    records.remove();
                    return record;
                }
            }
            return null;
        }

        Map<TopicPartition, OffsetAndMetadata> lowestUnfinished(Collection<TopicPartition> partitions) {
            var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
            for (var p : partitions) {
                long lowest = consumer.position(p);
                synchronized (this) {
                    for (var records : List.of(waiting, inProgress.values())) {
                        for (var r : records) if (r.partition() == p.partition()) lowest = Math.min(lowest, r.offset());
                    }
                }
                offsets.put(p, new OffsetAndMetadata(lowest));
            }
            return offsets;
        }

        public void onPartitionsAssigned(Collection<TopicPartition> ps) { member.onPartitionsAssigned(ps); }
        public void onPartitionsRevoked(Collection<TopicPartition> ps) { member.onPartitionsRevoked(ps); }
    }

    synchronized void complete(int id, long deadline) {
        long time = now();
        workLate.add(time - deadline);
        if (done[id] >= 0) {
            duplicates++;
        } else {
            done[id] = time;
            completed++;
        }
    }

    // The offsets topic has the broker's time of every commit. Reading it afterwards adds no load to the run.
    List<Commit> commits() {
        var commits = new ArrayList<Commit>();
        var serde = new GroupCoordinatorRecordSerde();
        var buffers = new ByteBufferDeserializer();
        long start = System.currentTimeMillis() - now() / 1_000_000;
        try (var consumer = new KafkaConsumer<>(config(Map.of(), Map.of()), buffers, buffers)) {
            var log = new TopicPartition("__consumer_offsets", 0); // kafkatest configures one partition.
            consumer.assign(List.of(log));
            consumer.seek(log, consumer.offsetsForTimes(Map.of(log, start)).get(log).offset());
            for (long end = consumer.endOffsets(List.of(log)).get(log); consumer.position(log) < end; ) {
                for (var r : consumer.poll(Duration.ofSeconds(1))) {
                    var entry = serde.deserialize(r.key(), r.value());
                    if (entry.key() instanceof OffsetCommitKey key && key.group().equals(name)) {
                        var value = (OffsetCommitValue) entry.value().message();
                        long time = MILLISECONDS.toNanos(value.commitTimestamp() - start);
                        commits.add(new Commit(time, key.partition(), value.offset()));
                    }
                }
            }
        }
        return commits;
    }

    // The committed lag of a partition peaks just before a commit. The run ends with a commit of every partition.
    long committedLagMax() {
        long peak = 0;
        var committed = new HashMap<>(firstPosition);
        for (var c : commits()) {
            long end = 0;
            for (int i = 0; i < offset.length; i++) {
                if (partition[i] == c.partition && acknowledged[i] <= c.time) end = offset[i] + 1;
            }
            long lag = Math.max(0, end - Math.min(c.offset, committed.getOrDefault(c.partition, c.offset)));
            events.add(new Event(origin + c.time, "commit p" + c.partition + "@" + c.offset + " after lag " + lag));
            peak = Math.max(peak, lag);
            committed.put(c.partition, c.offset);
        }
        return peak;
    }

    void write() throws Exception {
        new ObjectMapper().writeValue(directory.resolve("output.json").toFile(),
            new Output(partition, sent, done, duplicates, in.share ? 0 : committedLagMax(),
                quantile(sendLate, 0.99), quantile(sendLate, 1), quantile(workLate, 0.99), quantile(workLate, 1)));
    }

    void await(String what, Callable<Boolean> condition) throws Exception {
        Exception last = null;
        for (long end = System.nanoTime() + PHASE_TIMEOUT; System.nanoTime() < end; Thread.sleep(250)) {
            try {
                if (condition.call()) return;
            } catch (ExecutionException e) { // The topic or the group may not exist yet.
                last = e;
            }
        }
        throw new IllegalStateException(name + ": timed out waiting for " + what, last);
    }

    long now() { return System.nanoTime() - origin; }

    void sleepUntil(long time) {
        while (now() < time) LockSupport.parkNanos(time - now());
    }

    void log(String text) { events.add(new Event(System.nanoTime(), text)); }

    static byte[] value(int id, int bytes) { return ByteBuffer.allocate(Math.max(bytes, 4)).putInt(id).array(); }

    static int id(ConsumerRecord<byte[], byte[]> record) { return ByteBuffer.wrap(record.value()).getInt(); }

    static List<Integer> numbers(Collection<TopicPartition> partitions) {
        return partitions.stream().map(TopicPartition::partition).sorted().toList();
    }

    static long quantile(Collection<Long> values, double q) {
        return values.stream().sorted().toList().get((int) (q * (values.size() - 1)));
    }

    static Map<String, Object> config(Map<String, String> properties, Map<String, String> more) {
        var config = new HashMap<String, Object>(properties);
        config.putAll(more);
        config.put("bootstrap.servers", bootstrap);
        return config;
    }

    static Object field(Object object, String name) throws ReflectiveOperationException {
        var field = object.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(object);
    }

    static Thread fork(String name, Task task) {
        var thread = new Thread(() -> {
            try {
                task.run();
            } catch (Exception e) {
                throw new IllegalStateException(name, e);
            }
        }, name);
        thread.start();
        return thread;
    }
}
