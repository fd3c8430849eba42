package partition

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"
	_ "unsafe" // for go:linkname
)

// franzMurmur2 links to franz-go's unexported hash, so that comparisons exclude partitioner
// overhead. The tests fail to link if franz-go renames it.
//
//go:linkname franzMurmur2 github.com/twmb/franz-go/pkg/kgo.murmur2
func franzMurmur2(b []byte) uint32

// A keySet holds the same keys as slices and as a table.
type keySet struct {
	keys  [][]byte
	table KeyTable
	bytes int
}

// randomKeys returns count keys of random bytes.
func randomKeys(random *rand.Rand, count int, length func() int) *keySet {
	set := new(keySet)
	var arena []byte
	for range count {
		for range length() {
			arena = append(arena, byte(random.Uint32()))
		}
		if _, err := set.table.Add(arena[set.bytes:len(arena):len(arena)], 1, 0, 0); err != nil {
			panic(err)
		}
		set.bytes = len(arena)
	}
	start := 0
	for _, end := range set.table.ends {
		set.keys = append(set.keys, arena[start:end:end])
		start = end
	}
	return set
}

// BenchmarkMurmur2 measures hashing a key table. The x-franz-go-table metric is the speedup over
// calling franz-go's hash in a loop. To reduce noise, the two alternate and the fastest pass of
// each is used.
func BenchmarkMurmur2(b *testing.B) {
	const count = 1 << 14 // too many lengths for the branch predictor to learn
	random := rand.New(rand.NewPCG(42, 0))
	fixed := func(n int) func() int { return func() int { return n } }
	for _, c := range []struct {
		name   string
		length func() int
	}{
		{"4", fixed(4)},
		{"8", fixed(8)},
		{"16", fixed(16)},
		{"23", fixed(23)},
		{"36", fixed(36)},
		{"64", fixed(64)},
		{"mixed-8-40", func() int { return 8 + random.IntN(33) }},
		{"mixed-user", func() int { return len(fmt.Sprint("user-", int(random.ExpFloat64()*1e4))) }},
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
		set.table.murmur2All(hashes)
		ours = min(ours, time.Since(start).Seconds())

		start = time.Now()
		for i, key := range set.keys {
			hashes[i] = franzMurmur2(key)
		}
		franz = min(franz, time.Since(start).Seconds())
	}
	b.ReportMetric(franz/ours, "x-franz-go-table")
	b.ReportMetric(ours*1e9/float64(len(set.keys)), "ns/key")
	b.ReportMetric(float64(set.bytes)/ours/1e6, "MB/s")
	b.ReportMetric(0, "ns/op") // suppressed, because it covers both implementations
}

// BenchmarkPlace places one key of 16 bytes at a time.
func BenchmarkPlace(b *testing.B) {
	keys := randomKeys(rand.New(rand.NewPCG(42, 1)), 1<<10, func() int { return 16 }).keys
	for _, name := range []string{"java", "librdkafka", "sarama", "kafkajs-legacy"} {
		c, err := Lookup(name)
		if err != nil {
			b.Fatal(err)
		}
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			var sum Placement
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

func TestPlaceDoesNotAllocate(t *testing.T) {
	key := []byte("user-000000001042")
	for _, c := range Clients() {
		if n := testing.AllocsPerRun(10, func() { c.Place(key, 12) }); n != 0 {
			t.Errorf("%s: %v allocations", c.Name, n)
		}
	}
}
