package partition

import (
	"encoding/binary"
	"math"
	"math/bits"

	"bytes"

	"github.com/twmb/murmur3"
)

// Bounds of Flink's default maximum parallelism.
const (
	flinkMinKeyGroups = 1 << 7
	flinkMaxKeyGroups = 1 << 15
)

// flinkHash returns the absolute value of the 32-bit MurmurHash3 of a Java hash code. The key
// group is this value modulo the maximum parallelism.
//
// Source: Flink, MathUtils.murmurHash and KeyGroupRangeAssignment.
func flinkHash(hashCode uint32) uint32 {
	var b [4]byte
	binary.LittleEndian.PutUint32(b[:], hashCode)
	return absolute(murmur3.Sum32(b[:])) & math.MaxInt32 // -2^31 becomes 0
}

// FlinkKeyGroups returns Flink's default number of key groups (the maximum parallelism). This is
// 1.5 times the parallelism, rounded up to a power of two and clamped to [128, 32768].
func FlinkKeyGroups(parallelism int) int {
	want := uint64(parallelism) + uint64(parallelism)/2
	return int(min(max(uint64(1)<<bits.Len64(want-1), flinkMinKeyGroups), flinkMaxKeyGroups))
}

// flinkSubtask reduces a hash to one of n subtasks through its key group.
var flinkSubtask = func() Reduction {
	group := func(h uint32, n int) int { return int(h % uint32(FlinkKeyGroups(n))) }
	r := newReduction32("key-group", "floor((u mod P)·n / P), P = default maximum parallelism",
		func(h uint32, n int32) int {
			return int(int64(group(h, int(n))) * int64(n) / int64(FlinkKeyGroups(int(n))))
		})
	r.Intermediate = func(d Digest, n int) int { return group(uint32(d.Lo), n) }
	return r
}()

func newFlinkHash(name string, hashCode func(key []byte) uint32) Hash {
	return newHash32("murmur3("+name+")", 31, func(key []byte) uint32 { return flinkHash(hashCode(key)) })
}

// redisSlots is the number of hash slots of a Redis Cluster.
const redisSlots = 1 << 14

// redisSlot returns the hash slot of a key in a Redis Cluster: CRC-16/XMODEM of
// its hash tag, modulo 16384.
//
// Source: the Redis Cluster specification, section "Key distribution model".
func redisSlot(key []byte) uint32 {
	return uint32(crc16(hashTag(key))) & (redisSlots - 1)
}

// hashTag returns the text between the first { and the next }. If that is missing or empty, it
// returns the whole key.
func hashTag(key []byte) []byte {
	_, rest, _ := bytes.Cut(key, []byte("{"))
	if tag, _, closed := bytes.Cut(rest, []byte("}")); closed && len(tag) > 0 {
		return tag
	}
	return key
}

// crc16 is CRC-16/XMODEM: polynomial 0x1021, initial value 0, not reflected.
func crc16(data []byte) uint16 {
	var crc uint16
	for _, b := range data {
		crc ^= uint16(b) << 8
		for range 8 {
			crc = crc<<1 ^ (crc>>15)*0x1021
		}
	}
	return crc
}

// evenSlots assumes that n nodes own equal slot ranges. Real clusters may be configured
// differently.
var evenSlots = newReduction32("even-slots", "floor(slot·n / 16384)", func(h uint32, n int32) int {
	return int(uint64(h) * uint64(n) / redisSlots)
})

var cassandraHash = Hash{Name: "murmur3-cassandra", Bits: 64, Sum: func(key []byte) Digest {
	return Digest{Lo: uint64(cassandraToken(key))}
}}

// cassandraToken returns the Murmur3Partitioner token: the first half of MurmurHash3 x64 128 with
// seed 0. Cassandra sign-extends the tail bytes, so a standard MurmurHash3 library gives different
// results. The minimum token is reserved for the empty key.
//
// Source: Cassandra, utils/MurmurHash.java and dht/Murmur3Partitioner.java;
// https://github.com/apache/cassandra-gocql-driver/issues/1033.
func cassandraToken(key []byte) int64 {
	if len(key) == 0 {
		return math.MinInt64
	}
	const c1, c2 = 0x87c37b91114253d5, 0x4cf5ad432745937f
	var h1, h2 uint64
	length := uint64(len(key))

	for len(key) >= 16 {
		k1 := binary.LittleEndian.Uint64(key)
		k2 := binary.LittleEndian.Uint64(key[8:])
		h1 ^= bits.RotateLeft64(k1*c1, 31) * c2
		h1 = (bits.RotateLeft64(h1, 27)+h2)*5 + 0x52dce729
		h2 ^= bits.RotateLeft64(k2*c2, 33) * c1
		h2 = (bits.RotateLeft64(h2, 31)+h1)*5 + 0x38495ab5
		key = key[16:]
	}

	var k1, k2 uint64
	for i, b := range key {
		signed := uint64(int64(int8(b)))
		if i < 8 {
			k1 ^= signed << (8 * i)
		} else {
			k2 ^= signed << (8 * (i - 8))
		}
	}
	h2 ^= bits.RotateLeft64(k2*c2, 33) * c1
	h1 ^= bits.RotateLeft64(k1*c1, 31) * c2

	h1 ^= length
	h2 ^= length
	h1 += h2
	h2 += h1
	h1 = fmix64(h1) + fmix64(h2)
	if int64(h1) == math.MinInt64 {
		return math.MaxInt64
	}
	return int64(h1)
}

// fmix64 is the final mix of MurmurHash3 x64 128.
func fmix64(k uint64) uint64 {
	k ^= k >> 33
	k *= 0xff51afd7ed558ccd
	k ^= k >> 33
	k *= 0xc4ceb9fe1a85ec53
	return k ^ k>>33
}

// evenTokens assumes that n nodes own equal token ranges. Real clusters may be configured
// differently.
var evenTokens = Reduction{
	Name:    "even-tokens",
	Formula: "((token + 2^63)·n) >> 64",
	Reduce: func(d Digest, n int) int {
		hi, _ := bits.Mul64(d.Lo+1<<63, uint64(n))
		return int(hi)
	},
}
