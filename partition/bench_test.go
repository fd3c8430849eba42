package partition_test

import (
	"math"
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

// BenchmarkMurmur2 measures hashing a key table. One operation is one key. The rate-ratio metric is the
// speedup over calling franz-go's hash in a loop. To reduce noise, the two alternate and the fastest pass of each
// is used.
func BenchmarkMurmur2(b *testing.B) {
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
		b.Run(c.name, func(b *testing.B) { benchmarkMurmur2(b, randomKeys(random, count, c.length)) })
	}
}

func benchmarkMurmur2(b *testing.B, set *keySet) {
	hashes := make([]uint32, len(set.keys))
	ours, franz := math.Inf(1), math.Inf(1) // fastest pass, in seconds
	b.ReportAllocs()
	for b.Loop() {
		start := time.Now()
		bulkhash.Murmur2(hashes, set.arena, set.ends)
		ours = min(ours, time.Since(start).Seconds())

		start = time.Now()
		for i, key := range set.keys {
			hashes[i] = franzMurmur2(key)
		}
		franz = min(franz, time.Since(start).Seconds())
	}
	b.ReportMetric(franz/ours, "rate-ratio")
	b.ReportMetric(ours*1e9/float64(len(set.keys)), "ns/op")
	b.ReportMetric(float64(len(set.arena))/ours/1e6, "MB/s")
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
