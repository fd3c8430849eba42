package io.github.keyspread;

import java.util.Arrays;
import org.apache.kafka.common.utils.Utils;

/** The keys that a plan lists. Unlike a HashMap, it finds a byte array without wrapping or hashing it again. */
final class Routes {
  static final class Route {
    final int index; // position in the plan
    final int[] partitions;
    private final byte[] key;
    private final Route next; // in the same bucket

    private Route(int index, int[] partitions, byte[] key, Route next) {
      this.index = index;
      this.partitions = partitions;
      this.key = key;
      this.next = next;
    }
  }

  private final Route[] buckets;
  private int size;

  Routes(int expectedSize) {
    buckets = new Route[4 * Integer.highestOneBit(expectedSize + 1)];
  }

  /** Adds a key, or returns false if it is already listed. */
  boolean add(byte[] key, int[] partitions) {
    int hash = Utils.murmur2(key);
    if (find(key, hash) != null) {
      return false;
    }
    int bucket = hash & (buckets.length - 1);
    buckets[bucket] = new Route(size, partitions, key, buckets[bucket]);
    size++;
    return true;
  }

  /** Returns the route of a key with the given murmur2 hash, or null. */
  Route find(byte[] key, int hash) {
    Route route = buckets[hash & (buckets.length - 1)];
    while (route != null && !Arrays.equals(route.key, key)) {
      route = route.next;
    }
    return route;
  }

  int size() {
    return size;
  }
}
