import java.time.Duration;
import java.time.Instant;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Starts consumer groups, and prints a line of JSON for each, with the member of each partition. The arguments are the
 * broker, the group protocol, the topic, its partition count, today's and the planned number of members, and the number
 * of groups of each kind: fresh or grown from today's size, and started at once or staggered.
 */
public class StartGroups {
    /** Groups mostly wait. With more of them, the lack of processors would stagger every start. */
    static final int AT_ONCE = 22;
    /** Against heartbeats of 3 s and 5 s, staggered members join alone or in small batches, as pods do. */
    static final int LONGEST_GAP_MS = 2000;

    record Topic(String broker, String protocol, String name, int partitions, Admin admin) {}

    public static void main(String[] args) {
        Thread.setDefaultUncaughtExceptionHandler((_, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        int today = Integer.parseInt(args[4]), planned = Integer.parseInt(args[5]), groups = 4 * Integer.parseInt(args[6]);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]));
             ExecutorService pool = Executors.newFixedThreadPool(AT_ONCE)) {
            Topic topic = new Topic(args[0], args[1], args[2], Integer.parseInt(args[3]), admin);
            for (int i = 0; i < groups; i++) {
                boolean grown = i % 2 == 0, staggered = i < groups / 2; // The slow ones come first, so that all end together.
                Group group = new Group(topic, topic.name() + "-" + i, staggered);
                pool.execute(() -> {
                    try (group) {
                        if (grown) {
                            group.growTo(today);
                        }
                        System.out.println("{\"grown\": %b, \"staggered\": %b, \"owners\": %s}"
                            .formatted(grown, staggered, Arrays.toString(group.growTo(planned))));
                    } catch (InterruptedException | ExecutionException | TimeoutException e) {
                        throw new IllegalStateException(e);
                    }
                });
            }
        }
    }

    /** Each member polls in a thread of its own, with the default timeouts and heartbeats. */
    static class Group implements AutoCloseable {
        final Topic topic;
        final String id;
        final boolean staggered;
        final List<Thread> members = new ArrayList<>();
        volatile boolean closed;

        Group(Topic topic, String id, boolean staggered) {
            this.topic = topic;
            this.id = id;
            this.staggered = staggered;
        }

        int[] growTo(int size) throws InterruptedException, ExecutionException, TimeoutException {
            while (members.size() < size) {
                members.add(Thread.ofPlatform().start(this::consume));
                Thread.sleep(staggered ? ThreadLocalRandom.current().nextInt(LONGEST_GAP_MS) : 0);
            }
            for (Instant end = Instant.now().plusSeconds(180); Instant.now().isBefore(end); Thread.sleep(500)) {
                int[] owners = settledOwners();
                if (owners != null) {
                    return owners;
                }
            }
            throw new TimeoutException("group " + id + " has not settled with " + size + " members");
        }

        void consume() {
            Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", topic.broker(), "group.id", id,
                "group.protocol", topic.protocol(), "enable.auto.commit", false,
                "metric.reporters", "", "fetch.max.wait.ms", 5000)); // These two only save the processor.
            if (topic.protocol().equals("classic")) {
                config.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
            }
            var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
            consumer.subscribe(List.of(topic.name()));
            while (!closed) {
                consumer.poll(Duration.ofSeconds(1));
            }
            consumer.close(CloseOptions.timeout(Duration.ZERO));
        }

        /** Returns null until the broker says that the group is stable, has all members, and has assigned all partitions. */
        int[] settledOwners() throws InterruptedException, ExecutionException {
            ConsumerGroupDescription group;
            try {
                group = topic.admin().describeConsumerGroups(List.of(id)).all().get().get(id);
            } catch (ExecutionException e) {
                if (e.getCause() instanceof GroupIdNotFoundException) {
                    return null;
                }
                throw e;
            }
            int[] owners = new int[topic.partitions()];
            int member = 0, assigned = 0;
            for (MemberDescription description : group.members()) {
                for (var partition : description.assignment().topicPartitions()) {
                    owners[partition.partition()] = member;
                    assigned++;
                }
                member++;
            }
            return group.groupState() == GroupState.STABLE && member == members.size() && assigned == owners.length ? owners : null;
        }

        @Override
        public void close() throws InterruptedException {
            closed = true;
            for (Thread member : members) {
                member.join();
            }
        }
    }
}
