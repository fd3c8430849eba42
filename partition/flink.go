package partition

import (
	"encoding/binary"
	"math"
	"math/bits"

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

// flinkKeyGroups returns Flink's default number of key groups (the maximum parallelism). This is
// 1.5 times the parallelism, rounded up to a power of two and clamped to [128, 32768].
func flinkKeyGroups(parallelism int) int {
	want := uint64(parallelism) + uint64(parallelism)/2
	return int(min(max(uint64(1)<<bits.Len64(want-1), flinkMinKeyGroups), flinkMaxKeyGroups))
}

// flinkSubtask reduces a hash to one of n subtasks through its key group.
var flinkSubtask = func() reduction {
	group := func(h uint32, n int) int { return int(h % uint32(flinkKeyGroups(n))) }
	r := newReduction32("key-group", "floor((u mod P)·n / P), P = default maximum parallelism",
		func(h uint32, n int32) int {
			return int(int64(group(h, int(n))) * int64(n) / int64(flinkKeyGroups(int(n))))
		})
	r.Intermediate = func(d Digest, n int) int { return group(uint32(d.Lo), n) }
	return r
}()

func newFlinkHash(name string, hashCode func(key []byte) uint32) hasher {
	sum := func(key []byte) uint32 { return flinkHash(hashCode(key)) }
	return newHash32("murmur3("+name+")", 31, sum).in(flinkFamily)
}
