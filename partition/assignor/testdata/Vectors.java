import java.nio.ByteBuffer;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.*;
import org.apache.kafka.common.*;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordHelpers;
import org.apache.kafka.coordinator.group.api.assignor.*;
import org.apache.kafka.coordinator.group.assignor.UniformAssignor;
import org.apache.kafka.coordinator.group.generated.ConsumerGroupTargetAssignmentMemberValue;
import org.apache.kafka.coordinator.group.modern.Assignment;
import org.apache.kafka.coordinator.group.modern.GroupSpecImpl;
import org.apache.kafka.coordinator.group.modern.MemberSubscriptionAndAssignmentImpl;

/** Prints one JSON line per rebalance of Kafka's own assignors, as members join and leave and topics grow. */
public class Vectors {
    final String name;
    final Random random;
    final List<Integer> partitions = new ArrayList<>();
    final List<Uuid> topicIds = new ArrayList<>();
    final TreeMap<String, Member> members = new TreeMap<>();
    int joined, generation;

    class Member {
        final int number = joined++;
        final ConsumerPartitionAssignor assignor = switch (name) {
            case "range" -> new RangeAssignor();
            case "round-robin" -> new RoundRobinAssignor();
            case "sticky" -> new StickyAssignor();
            default -> new CooperativeStickyAssignor();
        };
        List<TopicPartition> owned = List.of();
        Assignment target = Assignment.EMPTY;
    }

    Vectors(String name, int seed) {
        this.name = name;
        random = new Random(new Random(seed).nextLong());
    }

    public static void main(String[] args) {
        for (String name : List.of("range", "round-robin", "server-range", "sticky", "cooperative-sticky", "uniform")) {
            int groups = name.contains("sticky") || name.equals("uniform") ? 18 : 6;
            for (int seed = 0; seed < groups; seed++) {
                new Vectors(name, seed).run(seed % 2 == 0 ? 1 : 2 + seed % 3, new int[] {6, 20, 90}[seed % 3]);
            }
        }
    }

    void run(int topics, int maxPartitions) {
        // The order of topic IDs in one hash bucket differs between the broker's maps, so they get a bucket each.
        for (Set<Integer> buckets = new HashSet<>(); topicIds.size() < topics; ) {
            Uuid id = new Uuid(random.nextLong(), random.nextLong());
            if (buckets.add((id.hashCode() ^ id.hashCode() >>> 16) & 15)) {
                topicIds.add(id);
                partitions.add(1 + random.nextInt(maxPartitions));
            }
        }
        for (int step = 0; step < 10; step++) {
            int change = members.size() < 3 ? 0 : random.nextInt(5), topic = random.nextInt(topics);
            for (int n = 1 + random.nextInt(2); n > 0 && (change == 2 || change == 3); n--) {
                members.remove(List.copyOf(members.keySet()).get(random.nextInt(members.size())));
            }
            for (int n = 1 + random.nextInt(4); n > 0 && change <= 2; n--) {
                members.put(new UUID(random.nextLong(), random.nextLong()).toString(), new Member());
            }
            if (change == 4) partitions.set(topic, partitions.get(topic) + 1 + random.nextInt(9));
            Map<String, Member> byHash = new HashMap<>();
            members.forEach(byHash::put);
            switch (name) {
                case "uniform" -> onBroker(new UniformAssignor());
                case "server-range" -> onBroker(new org.apache.kafka.coordinator.group.assignor.RangeAssignor());
                default -> { while (onClient()) { } }
            }
            int[][] owners = partitions.stream().map(int[]::new).toArray(int[][]::new);
            for (int[] row : owners) Arrays.fill(row, -1);
            for (Member m : members.values()) {
                for (TopicPartition p : m.owned) owners[Integer.parseInt(p.topic())][p.partition()] = m.number;
            }
            System.out.println(String.format(
                "{'assignor':'%s','step':%d,'topicsByHash':%s,'byID':%s,'byHash':%s,'owners':%s}", name, step,
                new HashSet<>(topicIds).stream().map(topicIds::indexOf).toList(), numbers(members), numbers(byHash),
                Arrays.deepToString(owners)).replace('\'', '"').replace(" ", ""));
        }
    }

    static List<Integer> numbers(Map<String, Member> members) {
        return members.values().stream().map(m -> m.number).toList();
    }

    /** Runs one round of the classic protocol, and reports whether another must follow. */
    @SuppressWarnings("removal")
    boolean onClient() {
        List<String> topics = IntStream.range(0, partitions.size()).mapToObj(String::valueOf).toList();
        List<PartitionInfo> metadata = new ArrayList<>();
        for (int t = 0; t < topics.size(); t++) {
            for (int p = 0; p < partitions.get(t); p++) {
                metadata.add(new PartitionInfo(topics.get(t), p, null, new Node[0], new Node[0]));
            }
        }
        boolean cooperative = name.equals("cooperative-sticky"), revoked = false;
        Map<String, Subscription> subscriptions = new HashMap<>();
        members.forEach((id, m) -> {
            ByteBuffer data = m.assignor.subscriptionUserData(Set.copyOf(topics));
            subscriptions.put(id, new Subscription(topics, data, cooperative ? m.owned : List.of()));
        });
        var result = members.firstEntry().getValue().assignor.assign(
            new Cluster("", List.of(), metadata, Set.of(), Set.of()), new GroupSubscription(subscriptions));
        generation++;
        for (var e : result.groupAssignment().entrySet()) {
            Member m = members.get(e.getKey());
            revoked |= !e.getValue().partitions().containsAll(m.owned);
            m.owned = e.getValue().partitions();
            m.assignor.onAssignment(
                e.getValue(), new ConsumerGroupMetadata("g", generation, e.getKey(), Optional.empty()));
        }
        return cooperative && revoked;
    }

    /** Computes a target assignment. Like the coordinator, it stores each changed one as a record and reads it back. */
    void onBroker(PartitionAssignor assignor) {
        Map<String, MemberSubscriptionAndAssignmentImpl> specs = new HashMap<>();
        Map<Uuid, Map<Integer, String>> owners = new HashMap<>();
        members.forEach((id, m) -> {
            specs.put(id, new MemberSubscriptionAndAssignmentImpl(
                Optional.empty(), Optional.empty(), new HashSet<>(topicIds), m.target));
            m.target.partitions().forEach((topic, set) ->
                set.forEach(p -> owners.computeIfAbsent(topic, t -> new HashMap<>()).put(p, id)));
        });
        var describer = new SubscribedTopicDescriber() {
            public int numPartitions(Uuid topic) { return partitions.get(topicIds.indexOf(topic)); }
            public Set<String> racksForPartition(Uuid topic, int partition) { return Set.of(); }
        };
        var result = assignor.assign(new GroupSpecImpl(specs, SubscriptionType.HOMOGENEOUS, owners), describer);
        members.forEach((id, m) -> {
            var assigned = result.members().get(id).partitions();
            if (!assigned.equals(m.target.partitions())) {
                var record = GroupCoordinatorRecordHelpers.newConsumerGroupTargetAssignmentRecord("g", id, assigned);
                m.target = Assignment.fromRecord((ConsumerGroupTargetAssignmentMemberValue) record.value().message());
            }
            m.owned = assigned.entrySet().stream().flatMap(e -> e.getValue().stream()
                .map(p -> new TopicPartition(String.valueOf(topicIds.indexOf(e.getKey())), p))).toList();
        });
    }
}
