package partition_test

import (
	"math/rand/v2"
	"testing"
	"time"
	_ "unsafe"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/internal/bulkhash"
)

// franzMurmur2 is the peer. See the declaration in murmur2_test.go.
//
//go:linkname franzMurmur2 github.com/twmb/franz-go/pkg/kgo.murmur2
func franzMurmur2(b []byte) uint32

// A keySet holds the same keys as slices, and one after another as in a key table.
type keySet struct {
	keys  [][]byte
	arena []byte
	ends  []int
}

// randomKeys returns count keys of random bytes.
func randomKeys(random *rand.Rand, count int, length func() int) *keySet {
	set := new(keySet)
	for range count {
		for range length() {
			set.arena = append(set.arena, byte(random.Uint32()))
		}
		set.ends = append(set.ends, len(set.arena))
	}
	start := 0
	for _, end := range set.ends {
		set.keys = append(set.keys, set.arena[start:end:end])
		start = end
	}
	return set
}

// BenchmarkMurmur2 times [partition.Murmur2]. One operation hashes one key. The metric x-franz-go is that time divided by
// the time of franz-go's hash for the same keys.
func BenchmarkMurmur2(b *testing.B) {
	benchmarkHash(b, func(hashes []uint32, set *keySet) { hashEach(partition.Murmur2, hashes, set) })
}

// BenchmarkBulkHash is like [BenchmarkMurmur2], for the routine with which a key table hashes all of its keys at once.
func BenchmarkBulkHash(b *testing.B) {
	benchmarkHash(b, func(hashes []uint32, set *keySet) { bulkhash.Murmur2(hashes, set.arena, set.ends[:len(hashes)]) })
}

// hashEach is not inlined, so that our hash and the peer's are called in the same way.
//
//go:noinline
func hashEach(hash func([]byte) uint32, hashes []uint32, set *keySet) {
	for i := range hashes {
		hashes[i] = hash(set.keys[i])
	}
}

// benchmarkHash times a function that fills hashes with those of the first keys of a set.
func benchmarkHash(b *testing.B, fill func(hashes []uint32, set *keySet)) {
	const count = 1 << 14 // too many lengths for the branch predictor to learn
	random := rand.New(rand.NewPCG(42, 0))
	fixed := func(n int) func() int { return func() int { return n } }
	for _, c := range []struct {
		name   string
		length func() int
	}{
		{"bytes=16", fixed(16)},
		{"bytes=36", fixed(36)},
		{"bytes=8-40", func() int { return 8 + random.IntN(33) }},
	} {
		set := randomKeys(random, count, c.length)
		hashes := make([]uint32, count)
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			// The two hashes take turns, so that a change in the machine's speed affects both.
			var ours, franz time.Duration
			for done := 0; done < b.N; done += count {
				batch := hashes[:min(count, b.N-done)]
				start := time.Now()
				fill(batch, set)
				ours += time.Since(start)

				start = time.Now()
				hashEach(franzMurmur2, batch, set)
				franz += time.Since(start)
			}
			b.ReportMetric(float64(ours.Nanoseconds())/float64(b.N), "ns/op")
			b.ReportMetric(ours.Seconds()/franz.Seconds(), "x-franz-go")
		})
	}
}

// BenchmarkPlace places one key of 16 bytes at a time.
func BenchmarkPlace(b *testing.B) {
	keys := randomKeys(rand.New(rand.NewPCG(42, 1)), 1<<10, func() int { return 16 }).keys
	for _, name := range []string{"java", "librdkafka", "sarama", "kafkajs-legacy"} {
		c := lookup(b, name)
		b.Run("client="+name, func(b *testing.B) {
			b.ReportAllocs()
			var sum partition.Placement
			i := 0
			for b.Loop() {
				sum += c.Place(keys[i%len(keys)], 12)
				i++
			}
			if sum < 0 {
				b.Fatal("a key was not placed")
			}
		})
	}
}
