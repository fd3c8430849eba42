package partition

import "encoding/binary"

// These are the constants of org.apache.kafka.common.utils.Utils.murmur2. Any other values would put keys on other partitions
// than Kafka does.
const (
	murmur2Seed = 0x9747b28c // the initial value of the hash
	murmur2M    = 0x5bd1e995 // the multiplier, m in MurmurHash2
	murmur2R    = 24         // the shift in bits, r in MurmurHash2
)

// Murmur2 returns the 32-bit MurmurHash2 of a serialised key, exactly as Kafka's Java client computes it. Java returns the
// same 32 bits as a signed int. That client clears the sign bit, and sends the record to the partition
//
//	(Murmur2(key) & 0x7fffffff) % uint32(partitions)
//
// It does not hash a null key, whereas Murmur2 treats nil as an empty key. To get the partition of any key for this or another
// client, use [Client.Place].
//
// Source: Kafka, clients/src/main/java/org/apache/kafka/common/utils/Utils.java.
func Murmur2(key []byte) uint32 {
	h := murmur2Seed ^ uint32(len(key))
	last := len(key) - 4 // the offset of the last four bytes
	if last < 0 {
		return murmur2Short(h, key)
	}
	// The hash consumes the key as little-endian words of four bytes. For speed, the loop loads two words at a time.
	i := 0
	for ; i <= last-4; i += 8 {
		pair := binary.LittleEndian.Uint64(key[i : i+8])
		h = murmur2Mix(murmur2Mix(h, uint32(pair)), uint32(pair>>32))
	}
	if i <= last {
		h = murmur2Mix(h, binary.LittleEndian.Uint32(key[i:i+4]))
	}
	// Up to three bytes remain. Instead of reading them one by one, load the last four bytes of the key, and shift out those
	// that have already been hashed.
	if tail := uint(len(key)) & 3; tail != 0 {
		h ^= binary.LittleEndian.Uint32(key[last:]) >> (32 - 8*tail)
		h *= murmur2M
	}
	return murmur2Final(h)
}

// murmur2Short returns the hash of a key of fewer than four bytes, which is too short for the four-byte loads of Murmur2. h is
// the initial value.
func murmur2Short(h uint32, key []byte) uint32 {
	for i, b := range key {
		h ^= uint32(b) << (8 * i)
	}
	if len(key) > 0 {
		h *= murmur2M
	}
	return murmur2Final(h)
}

// murmur2Mix returns the hash h after it has consumed one more four-byte word of the key.
func murmur2Mix(h, word uint32) uint32 {
	word *= murmur2M
	word ^= word >> murmur2R
	return h*murmur2M ^ word*murmur2M
}

// murmur2Final is the last step of the hash. It mixes the bits once more, so that the last bytes of the key also affect the
// low bits.
func murmur2Final(h uint32) uint32 {
	h ^= h >> 13
	h *= murmur2M
	return h ^ h>>15
}
