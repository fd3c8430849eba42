package io.github.keyspread;

import java.util.function.LongSupplier;

/**
 * Diverts the excess of a hot key while its partition is overloaded. This is one producer of salting/overflow.go, which
 * explains the method. Both must make the same decisions, so change them together. All times are in nanoseconds.
 */
final class Overflow {
  /** The overflow section of a plan. The rates are per second, for all producers together. */
  static final class Settings {
    private static final double MAX_RATE = 1e15;
    private static final long MILLISECOND = 1_000_000;
    private static final long YEAR = 365 * 86_400_000L * MILLISECOND;

    final double keyRate;
    final double partitionRate;
    final long decay;
    final long producers;
    final boolean byBytes;

    Settings(Field section) {
      section.allowOnly("keyRate", "partitionRate", "decaySeconds", "producers", "byBytes");
      keyRate = section.get("keyRate").number();
      section.require(keyRate > 0 && keyRate <= MAX_RATE, "key rate " + keyRate + ": must be above 0 and at most 1e15");
      partitionRate = section.get("partitionRate").number();
      section.require(partitionRate >= 0 && partitionRate <= MAX_RATE,
          "partition rate " + partitionRate + ": must be from 0 to 1e15");
      double seconds = section.get("decaySeconds").number();
      decay = (long) (seconds * 1e9);
      section.require(decay >= MILLISECOND && decay <= YEAR,
          "decay " + seconds + "s: must be from a millisecond to a year");
      long stated = section.get("producers").integer();
      section.require(stated >= 0, stated + " producers: must be 1 or more");
      producers = Math.max(stated, 1);
      byBytes = section.get("byBytes").bool();
    }
  }

  private static final int MIN_MARGIN = 2;
  private static final int MAX_MARGIN = 16;
  private static final int BUCKETS_PER_SET = 4;
  private static final int COUNT_UNIT = 1 << 8;
  private static final long MAX_COST = 1L << 56;

  private final Settings settings;
  private final LongSupplier clock;
  private final long halfLife; // between two halvings of the counts
  private final double unitCost; // time in which a bucket gains one record or byte
  private final double budget; // growth per nanosecond of the count of a partition at its budget
  private final long margin; // time in which a bucket gains the margin that a partition can absorb
  private final int setBits;

  // The token buckets of the most frequent keys, in 2^setBits sets.
  private final long[] fullAt;
  private final int[] hashes;
  private final int[] largest; // size of the largest record since the bucket was full

  private final long[] counts; // by partition, in COUNT_UNIT
  private final int first; // The search for the least loaded partition starts here.
  private long halvedAt;
  private int target; // the partition that was least loaded at the last search
  private long level = -1; // the count up to which target stays in use; -1 forces a search

  Overflow(Settings settings, long producers, int partitions, long seed, LongSupplier clock) {
    this.settings = settings;
    this.clock = clock;
    halfLife = settings.decay / 2;
    unitCost = 1e9 * producers / settings.keyRate;
    budget = settings.partitionRate * COUNT_UNIT / (1e9 * producers);
    margin = settings.partitionRate == 0
        ? MAX_COST
        : (long) Math.min(settings.partitionRate / settings.keyRate * settings.decay / 4, MAX_COST);
    setBits = Math.min(Math.max(Long.SIZE - Long.numberOfLeadingZeros(4L * partitions - 1), 8), 16);
    fullAt = new long[BUCKETS_PER_SET << setBits];
    hashes = new int[fullAt.length];
    largest = new int[fullAt.length];
    counts = new long[partitions];
    long position = (seed * 0x9E3779B97F4A7C15L) >>> 32;
    first = (int) ((position * partitions) >>> 32);
  }

  /** Returns the partition of a record, given the murmur2 hash of its key and its usual partition. */
  synchronized int place(int hash, int usual, int bytes) {
    long now = advance();
    int size = settings.byBytes ? bytes : 1;
    int partition = usual;
    if (!takeTokens(hash, size, now)) {
      double limit = budget * (halfLife + now - halvedAt);
      if (counts[usual] >= limit) {
        partition = leastLoaded();
      }
    }
    counts[partition] += (long) size * COUNT_UNIT;
    return partition;
  }

  /** A record without a key never moves, but adds to the load of its partition. */
  synchronized void countUnkeyed(int partition, int bytes) {
    advance();
    counts[partition] += (settings.byBytes ? bytes : 1L) * COUNT_UNIT;
  }

  /** Decays the counts, and returns the time. The clock is read under the lock, so that time never goes back. */
  private long advance() {
    long now = clock.getAsLong();
    if (now - halvedAt >= halfLife) {
      long times = (now - halvedAt) / halfLife;
      for (int partition = 0; partition < counts.length; partition++) {
        counts[partition] >>= Math.min(times, 63);
      }
      halvedAt += times * halfLife;
      level = -1;
    }
    return now;
  }

  /** Takes a record's tokens from its key's bucket, or returns false if that is empty. */
  private boolean takeTokens(int hash, int size, long now) {
    int bucket = bucket(hash);
    long cost = cost(size);
    if (hashes[bucket] != hash) { // Keys compete for the bucket by majority vote.
      fullAt[bucket] -= cost;
      if (fullAt[bucket] > now) {
        return true;
      }
    }
    if (fullAt[bucket] <= now) {
      fullAt[bucket] = now;
      hashes[bucket] = hash;
      largest[bucket] = 0;
    }
    largest[bucket] = Math.max(largest[bucket], size);
    long record = cost(largest[bucket]);
    long capacity = settings.decay + Math.min(Math.max(margin, MIN_MARGIN * record), MAX_MARGIN * record);
    if (fullAt[bucket] + cost - now > capacity) {
      return false;
    }
    fullAt[bucket] += cost;
    return true;
  }

  private long cost(int size) {
    double cost = size * unitCost;
    return cost < MAX_COST ? (long) cost : MAX_COST;
  }

  /** Returns the bucket of a key, or else the fullest one of its set. */
  private int bucket(int hash) {
    int start = (hash >>> (32 - setBits)) * BUCKETS_PER_SET;
    int fullest = start;
    for (int bucket = start; bucket < start + BUCKETS_PER_SET; bucket++) {
      if (hashes[bucket] == hash) {
        return bucket;
      }
      if (fullAt[bucket] < fullAt[fullest]) {
        fullest = bucket;
      }
    }
    return fullest;
  }

  /** Keeps its answer until that partition's count has grown by 1/256, so a busy producer seldom searches. */
  private int leastLoaded() {
    if (counts[target] <= level) {
      return target;
    }
    target = first;
    for (int i = 1; i < counts.length; i++) {
      int partition = (first + i) % counts.length;
      if (counts[partition] < counts[target]) {
        target = partition;
      }
    }
    level = counts[target] + (counts[target] >> 8);
    return target;
  }
}
