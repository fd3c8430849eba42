package io.github.keyspread;

import java.util.Arrays;
import java.util.function.LongSupplier;

/**
 * Diverts records of any key from an overloaded partition. This is OverflowProducer in salting/overflow.go,
 * which explains the method and its constants. Both must make the same decisions, so change them together, and keep
 * the order of the arithmetic. All times are in nanoseconds.
 */
final strictfp class Overflow {
  /** The overflow section of a plan. The rates are per second, for all producers together. */
  static final class Settings {
    private static final double MAX_RATE = 1e15;
    private static final long MILLISECOND = 1_000_000;
    private static final long YEAR = 365 * 86_400_000L * MILLISECOND;

    final double keyRate;
    final double partitionRate;
    final long decay;
    final boolean byBytes;

    Settings(Field section) {
      // Earlier plans have producers. Their rates too are those of all producers, whose load the offsets show.
      section.allowOnly("keyRate", "partitionRate", "decaySeconds", "byBytes", "producers");
      keyRate = section.get("keyRate").number();
      section.require(keyRate > 0 && keyRate <= MAX_RATE, "key rate " + keyRate + ": must be above 0 and at most 1e15");
      partitionRate = section.get("partitionRate").number();
      section.require(partitionRate >= 0 && partitionRate <= MAX_RATE,
          "partition rate " + partitionRate + ": must be from 0 to 1e15");
      double seconds = section.get("decaySeconds").number();
      decay = (long) (seconds * 1e9);
      section.require(decay >= MILLISECOND && decay <= YEAR,
          "decay " + seconds + "s: must be from a millisecond to a year");
      byBytes = section.get("byBytes").bool();
    }
  }

  private static final double MIN_PART_OF_MEAN = 0.1;
  private static final int KEY_DECAYS = 4;
  private static final int MIN_KEY_RECORDS = 2;
  private static final double ASSUMED_IDLE = 0.25;
  private static final int MAX_BUDGETS = 16;
  private static final int KEYS_PER_SET = 4;

  /** What the producer knows about a partition. Its counts are in records, and decay. */
  private final class Load {
    double own; // what this producer has sent, as of sentAt
    double ownBytes;
    long sentAt;

    long offset = -1; // the highest acknowledged one
    double growth; // of the offset, as of ackedAt
    double span = ASSUMED_IDLE * decay; // the time that growth covers
    double ownAtAck;
    long ackedAt;

    double own(long now) {
      return own * kept(sentAt, now);
    }

    /** Returns the count of all producers. */
    double all(long now) {
      return Math.max(0, growth + own(now) - ownAtAck);
    }

    double rate(long now) {
      return all(now) * meanAmount() / span;
    }

    double meanAmount() {
      return ownBytes / Math.max(1, own);
    }

    boolean isFresh(long now) {
      return offset >= 0 && elapsed(ackedAt, now) <= decay;
    }
  }

  private final LongSupplier clock; // It is read under the lock, so that time never goes back.
  private final boolean byBytes;
  private final double decay;
  private final double keyRate; // per nanosecond
  private final double budget; // per nanosecond
  private final Load[] loads; // by partition

  // The counts of the most frequent keys, in 2^setBits sets.
  private final int setBits;
  private final int[] hashes;
  private final double[] amounts;
  private final double minShare; // the share of offered that a key needs
  private double offered; // to the whole topic
  private long agedAt;

  private long random; // the state of SplitMix64, as in Go's routers.DrawAt

  Overflow(Settings settings, int partitions, long seed, LongSupplier clock) {
    this.clock = clock;
    byBytes = settings.byBytes;
    decay = settings.decay;
    keyRate = settings.keyRate / 1e9;
    budget = settings.partitionRate / 1e9;
    loads = new Load[partitions];
    Arrays.setAll(loads, partition -> new Load());
    setBits = Math.min(Math.max(Long.SIZE - Long.numberOfLeadingZeros(4L * partitions - 1), 8), 16);
    hashes = new int[KEYS_PER_SET << setBits];
    amounts = new double[hashes.length];
    minShare = settings.partitionRate == 0 ? 0 : MIN_PART_OF_MEAN / partitions;
    random = seed;
  }

  int partitions() {
    return loads.length;
  }

  /** Returns the partition of a record, given the murmur2 hash of its key and its usual partition. */
  synchronized int place(int hash, int usual, int bytes) {
    long now = clock.getAsLong();
    double amount = byBytes ? bytes : 1;
    offer(amount, now);
    double ofKey = countKey(hash, amount);
    int partition = ofKey > MIN_KEY_RECORDS * amount ? choose(usual, ofKey, now) : usual;
    count(loads[partition], amount, now);
    return partition;
  }

  /** A record without a key never moves, but adds to the load of its partition. */
  synchronized void countUnkeyed(int partition, int bytes) {
    long now = clock.getAsLong();
    double amount = byBytes ? bytes : 1;
    offer(amount, now);
    count(loads[partition], amount, now);
  }

  private void count(Load load, double amount, long now) {
    double kept = kept(load.sentAt, now);
    load.own = load.own * kept + 1;
    load.ownBytes = load.ownBytes * kept + amount;
    load.sentAt = now;
  }

  /** Notes the offset of one of the producer's records. It ignores a negative offset, and an unknown partition. */
  synchronized void acknowledge(int partition, long offset) {
    if (offset < 0 || partition < 0 || partition >= loads.length) {
      return;
    }
    long now = clock.getAsLong();
    Load load = loads[partition];
    if (load.offset >= 0 && offset > load.offset) {
      double kept = kept(load.ackedAt, now);
      load.span = (load.span + elapsed(load.ackedAt, now)) * kept;
      load.growth = (load.growth + (offset - load.offset)) * kept;
    } else if (load.isFresh(now)) { // This acknowledgement was overtaken, or the log was truncated.
      return;
    } else { // This is the first offset, or the log has started again.
      load.growth = 0;
      load.span = ASSUMED_IDLE * decay;
    }
    if (budget > 0 && load.growth * load.meanAmount() > MAX_BUDGETS * budget * load.span) {
      load.growth = MAX_BUDGETS * budget * load.span / load.meanAmount();
    }
    load.offset = offset;
    load.ownAtAck = load.own(now);
    load.ackedAt = now;
  }

  private int choose(int usual, double ofKey, long now) {
    Load home = loads[usual];
    double rate = home.rate(now);
    boolean small = ofKey < minShare * offered;
    if (small || !home.isFresh(now) || rate < budget || loads.length == 1) {
      return usual;
    }
    double fleet = Math.max(1, (home.all(now) + 1) / (home.own(now) + 1));
    if (ofKey * fleet <= keyRate * (KEY_DECAYS * decay + elapsed(agedAt, now))) {
      return usual;
    }
    int target = lessLoadedOfTwo(usual, now);
    return loads[target].rate(now) >= rate ? usual : target;
  }

  /** Draws two different partitions other than the usual one. */
  private int lessLoadedOfTwo(int usual, long now) {
    long n = loads.length - 1;
    long bits = draw();
    int first = (int) ((bits >>> 32) * n >>> 32);
    int second = (int) ((first + 1 + ((bits & 0xFFFFFFFFL) * (n - 1) >>> 32)) % n);
    first += first >= usual ? 1 : 0;
    second += second >= usual ? 1 : 0;
    return loads[second].rate(now) < loads[first].rate(now) ? second : first;
  }

  private long draw() {
    long x = random;
    random += 0x9E3779B97F4A7C15L;
    x = (x ^ x >>> 30) * 0xBF58476D1CE4E5B9L;
    x = (x ^ x >>> 27) * 0x94D049BB133111EBL;
    return x ^ x >>> 31;
  }

  /** Returns the part of a count that remains after a time. */
  private double kept(long from, long to) {
    return decay / (decay + elapsed(from, to));
  }

  private static double elapsed(long from, long to) {
    return Math.max(0, to - from);
  }

  /** Counts a record for the whole topic. That count decays together with those of the keys. */
  private void offer(double amount, long now) {
    double age = elapsed(agedAt, now);
    if (age >= decay) {
      double kept = KEY_DECAYS * decay / (KEY_DECAYS * decay + age);
      for (int i = 0; i < amounts.length; i++) {
        amounts[i] *= kept;
      }
      offered *= kept;
      agedAt = now;
    }
    offered += amount;
  }

  /** Adds a record to its key's count, and returns that. It returns 0 for a key that is too rare to be counted. */
  private double countKey(int hash, double amount) {
    int start = (hash >>> (32 - setBits)) * KEYS_PER_SET;
    int smallest = start;
    for (int i = start; i < start + KEYS_PER_SET; i++) {
      if (hashes[i] == hash) {
        amounts[i] += amount;
        return amounts[i];
      }
      if (amounts[i] < amounts[smallest]) {
        smallest = i;
      }
    }
    amounts[smallest] -= amount; // Keys compete for the place by majority vote.
    if (amounts[smallest] <= 0) {
      hashes[smallest] = hash;
      amounts[smallest] = amount;
    }
    return 0;
  }
}
