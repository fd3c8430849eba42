package io.github.keyspread;

import java.util.BitSet;
import org.apache.kafka.common.utils.Utils;

/** Places a key whose own partition is isolated. This is Neighbour in salting/isolated.go. */
final class Neighbour {
  // The constants of Kafka's Utils.murmur2.
  private static final int SEED = 0x9747b28c;
  private static final int M = 0x5bd1e995;

  private Neighbour() {}

  /** Returns the first partition that is not isolated among those of the key with #0, #1 and so on appended. */
  static int partition(byte[] key, int count, BitSet isolated) {
    for (int i = 0; ; i++) {
      int partition = Utils.toPositive(murmur2(key, i)) % count;
      if (!isolated.get(partition)) {
        return partition;
      }
    }
  }

  /** Hashes the key, "#" and the decimal number. Utils.murmur2 takes only a whole array, which would be an allocation. */
  private static int murmur2(byte[] key, int number) {
    int length = key.length + 2;
    int unit = 1; // of the next digit
    while (number / unit >= 10) {
      unit *= 10;
      length++;
    }
    int hash = SEED ^ length;
    int word = 0;
    for (int i = 0; i < length; i++) {
      int next = '#';
      if (i < key.length) {
        next = key[i] & 0xff;
      } else if (i > key.length) {
        next = '0' + number / unit % 10;
        unit /= 10;
      }
      word |= next << (8 * (i % 4));
      if (i % 4 == 3) {
        word *= M;
        hash = (hash * M) ^ ((word ^ word >>> 24) * M);
        word = 0;
      }
    }
    if (length % 4 != 0) {
      hash = (hash ^ word) * M;
    }
    hash = (hash ^ hash >>> 13) * M;
    return hash ^ hash >>> 15;
  }
}
