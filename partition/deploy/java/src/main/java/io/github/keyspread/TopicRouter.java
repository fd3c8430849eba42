package io.github.keyspread;

import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.LongSupplier;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.utils.Utils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Places the records of one topic. It is thread-safe, and allocates nothing per record. */
final class TopicRouter {
  private static final Logger LOG = LoggerFactory.getLogger(PlanPartitioner.class);

  /** The usual number of bytes that a batch needs for a record, apart from its key and value. */
  private static final int RECORD_OVERHEAD = 9;

  /** Stands for the hash of a null key. No int has this value. */
  private static final long NULL_KEY = Long.MIN_VALUE;

  private static final BitSet NONE = new BitSet();

  /** A thread's last decision. */
  private static final class Decision {
    long hash;
    int partition = -1;
    boolean repeats; // The producer is about to ask for the same record again.
  }

  private final String topic;
  private final Plan plan; // null if the topic has none
  private final LongSupplier clock;
  private final long seed;
  private final int batchSize;
  private final boolean ignoreKeys;
  private final AtomicLongArray sent; // records of each salted key, by Route.index
  private final ThreadLocal<Decision> lastDecision = ThreadLocal.withInitial(Decision::new);
  private final Set<Integer> loggedCounts = ConcurrentHashMap.newKeySet();
  private volatile Overflow latestOverflow; // null until an overflow plan has placed a record
  private volatile int lastLoggedCount;
  private int stickyPartition = -1; // guarded by this
  private long stickyBytes; // guarded by this

  TopicRouter(String topic, Plan plan, LongSupplier clock, long seed, int batchSize, boolean ignoreKeys) {
    this.topic = topic;
    this.plan = plan;
    this.clock = clock;
    this.seed = seed;
    this.batchSize = batchSize;
    this.ignoreKeys = ignoreKeys;
    this.sent = new AtomicLongArray(plan == null ? 0 : plan.routes.size());
  }

  int partition(byte[] key, byte[] value, Cluster cluster) {
    long hash = key == null ? NULL_KEY : Utils.murmur2(key);
    Decision last = lastDecision.get();
    // Placing a record twice would skip a turn of a salted key, or count its load twice.
    boolean repeated = last.repeats && last.hash == hash;
    last.repeats = false;
    if (!repeated) {
      last.hash = hash;
      last.partition = place(key, (int) hash, length(key) + length(value), cluster);
    }
    return last.partition;
  }

  private int place(byte[] key, int hash, int size, Cluster cluster) {
    int count = cluster.partitionsForTopic(topic).size();
    if (!planApplies(count)) {
      return key == null || ignoreKeys ? sticky(size, count, NONE, cluster) : Utils.toPositive(hash) % count;
    }
    Overflow overflow = plan.overflow == null ? null : overflowFor(count);
    if (key == null) {
      int partition = sticky(size, count, plan.isolatedPartitions, cluster);
      if (overflow != null) {
        overflow.countUnkeyed(partition, size);
      }
      return partition;
    }
    Routes.Route route = plan.routes.find(key, hash);
    if (route != null) {
      return nextTurn(route);
    }
    int usual = Utils.toPositive(hash) % count;
    if (plan.isolatedPartitions.get(usual)) {
      return Neighbour.partition(key, count, plan.isolatedPartitions);
    }
    return overflow == null ? usual : overflow.place(hash, usual, size);
  }

  /** Another partition count gives the keys other partitions, so the router then starts with empty counts. */
  private Overflow overflowFor(int count) {
    Overflow overflow = latestOverflow;
    return overflow != null && overflow.partitions() == count ? overflow : startOverflow(count);
  }

  private synchronized Overflow startOverflow(int count) {
    if (latestOverflow == null || latestOverflow.partitions() != count) { // Another thread may have been first.
      latestOverflow = new Overflow(plan.overflow, count, seed, clock);
    }
    return latestOverflow;
  }

  void acknowledge(int partition, long offset) {
    Overflow overflow = latestOverflow;
    if (overflow != null) {
      overflow.acknowledge(partition, offset);
    }
  }

  /**
   * Notes that this thread's last record may be placed again. The producer also reports records that have an explicit
   * partition, and never asks about those. So a decision is repeated only for the same partition and key.
   */
  void expectRepeat(int partition) {
    Decision last = lastDecision.get();
    last.repeats = last.partition == partition;
  }

  /** Tests the count on every record, because metadata can be out of date for minutes after partitions are added. */
  private boolean planApplies(int count) {
    if (plan == null) {
      return false;
    }
    if (count == plan.partitions) {
      return true;
    }
    if (count != lastLoggedCount && loggedCounts.add(count)) {
      String effect = plan.overflow == null
          ? "Its keys are hashed until the counts match." : "Overflow goes on with the same budget for each partition.";
      LOG.warn("Topic {} has {} partitions, but its plan is for {}. {}", topic, count, plan.partitions, effect);
    }
    lastLoggedCount = count;
    return plan.overflow != null;
  }

  /** The seed selects the first turn, so that producers do not all start with the same partition. */
  private int nextTurn(Routes.Route route) {
    int turns = route.partitions.length;
    if (turns == 1) {
      return route.partitions[0];
    }
    long first = (seed & Long.MAX_VALUE) % turns;
    return route.partitions[(int) ((first + sent.getAndIncrement(route.index)) % turns)];
  }

  /** Stays on a partition that is not isolated for batch.size bytes, as the built-in partitioner does (KIP-794). */
  private synchronized int sticky(int size, int count, BitSet isolated, Cluster cluster) {
    if (stickyPartition < 0 || stickyPartition >= count || isolated.get(stickyPartition) || stickyBytes >= batchSize) {
      stickyPartition = randomPartition(count, isolated, cluster.availablePartitionsForTopic(topic));
      stickyBytes = 0;
    }
    stickyBytes += size + RECORD_OVERHEAD;
    return stickyPartition;
  }

  /** Returns a partition that is not isolated, with a leader if there is one. */
  private static int randomPartition(int count, BitSet isolated, List<PartitionInfo> available) {
    ThreadLocalRandom random = ThreadLocalRandom.current();
    int chosen = random.nextInt(count);
    while (isolated.get(chosen)) {
      chosen = random.nextInt(count);
    }
    int candidates = 0;
    for (int i = 0; i < available.size(); i++) { // An iterator would be an allocation.
      int partition = available.get(i).partition();
      if (!isolated.get(partition)) {
        candidates++;
        if (random.nextInt(candidates) == 0) { // reservoir sampling
          chosen = partition;
        }
      }
    }
    return chosen;
  }

  /** The limit keeps a sum from overflowing. Kafka rejects such a record anyway. */
  private static int length(byte[] bytes) {
    return bytes == null ? 0 : Math.min(bytes.length, 1 << 29);
  }
}
