package partition

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
	_ "unsafe"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testmode"
)

// textbookMurmur2 is an unoptimised reference implementation.
func textbookMurmur2(key []byte) uint32 {
	const m = 1540483477
	h := uint32(2538058380) ^ uint32(len(key))
	words := len(key) / 4
	for i := range words {
		k := uint32(key[4*i]) + uint32(key[4*i+1])<<8 + uint32(key[4*i+2])<<16 + uint32(key[4*i+3])<<24
		k *= m
		k ^= k >> 24
		k *= m
		h *= m
		h ^= k
	}
	tail := key[4*words:]
	for i := len(tail) - 1; i >= 0; i-- {
		h ^= uint32(tail[i]) << (8 * i)
		if i == 0 {
			h *= m
		}
	}
	h ^= h >> 13
	h *= m
	h ^= h >> 15
	return h
}

// checkBatch compares murmur2All with the reference. A guard value detects out-of-bounds writes.
func checkBatch(t interface {
	Helper()
	Fatalf(string, ...any)
}, keys [][]byte) {
	t.Helper()
	const guard = 0xdeadbeef
	var table KeyTable
	for _, key := range keys {
		if key == nil {
			key = []byte{} // a table holds one null key at most
		}
		if _, err := table.Add(key, 1, 0, 0); err != nil {
			t.Fatalf("add %x: %v", key, err)
		}
	}
	hashes := slices.Repeat([]uint32{guard}, len(keys)+1)
	table.murmur2All(hashes)
	for i, key := range keys {
		if want := textbookMurmur2(key); hashes[i] != want {
			t.Fatalf("key %d of %d, %x: got %08x, want %08x", i, len(keys), key, hashes[i], want)
		}
	}
	if hashes[len(keys)] != guard {
		t.Fatalf("wrote past the end of %d hashes", len(keys))
	}
}

// TestMurmur2Lengths covers lengths 0 to 64, with fill bytes that expose sign extension and
// out-of-bounds reads.
func TestMurmur2Lengths(t *testing.T) {
	for length := range 65 {
		for _, fill := range []byte{0x00, 0x5a, 0x80, 0xff} {
			around := slices.Repeat([]byte{^fill}, length+16)
			key := around[8 : 8+length]
			for i := range key {
				key[i] = fill
			}
			if got, want := Murmur2(key), textbookMurmur2(key); got != want {
				t.Errorf("%d bytes %02x: got %08x, want %08x", length, fill, got, want)
			}
		}
	}
}

// TestMurmur2BatchNeighbours tries every pair of lengths up to 40 at every pair of positions among
// four keys.
func TestMurmur2BatchNeighbours(t *testing.T) {
	const longest = 40
	data := make([]byte, 4*longest)
	binary.LittleEndian.PutUint64(data, 0x8000ff7f01020304)
	for i := 8; i < len(data); i++ {
		data[i] = data[i-8]*167 + byte(i)
	}
	keys := make([][]byte, 4)
	for first := range 4 {
		for second := range first {
			for a := range longest + 1 {
				for b := range longest + 1 {
					for i := range keys {
						keys[i] = data[i*longest:][:17+i]
					}
					keys[first] = keys[first][:a]
					keys[second] = keys[second][:b]
					checkBatch(t, keys)
				}
			}
		}
	}
}

func TestMurmur2BatchSizes(t *testing.T) {
	for size := range 10 {
		keys := make([][]byte, size)
		for i := range keys {
			keys[i] = fmt.Appendf(nil, "user-%0*d", i, i)
		}
		checkBatch(t, keys)
		if size > 0 {
			keys[size/2] = []byte{}
			checkBatch(t, keys)
			keys[size/2] = nil
			checkBatch(t, keys)
		}
	}
}

func TestMurmur2BatchProperty(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		keys := rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 0, 40), 0, 9).Draw(t, "keys")
		checkBatch(t, keys)
	})
}

// TestMurmur2TableWithNull checks that the null key is hashed as an empty key.
func TestMurmur2TableWithNull(t *testing.T) {
	var table KeyTable
	for _, key := range [][]byte{[]byte("a"), nil, []byte("user-1042"), {}} {
		if _, err := table.Add(key, 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	hashes := make([]uint32, table.Len())
	table.murmur2All(hashes)
	for i, key := range []string{"a", "", "user-1042", ""} {
		if want := textbookMurmur2([]byte(key)); hashes[i] != want {
			t.Errorf("key %d %q: got %08x, want %08x", i, key, hashes[i], want)
		}
	}
}

func TestMurmur2BatchPanicsWhenHashesAreShort(t *testing.T) {
	var table KeyTable
	keys := [][]byte{[]byte("a"), []byte("b")}
	for _, key := range keys {
		if _, err := table.Add(key, 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("no panic for one hash and two keys")
		}
	}()
	table.murmur2All(make([]uint32, 1))
}

func TestMurmur2BatchDoesNotAllocate(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	set := randomKeys(random, 1000, func() int { return random.IntN(41) })
	hashes := make([]uint32, len(set.keys))
	if n := testing.AllocsPerRun(10, func() { set.table.murmur2All(hashes) }); n != 0 {
		t.Errorf("murmur2All: %v allocations", n)
	}
}

// FuzzMurmur2Batch cuts data into keys of the given lengths.
func FuzzMurmur2Batch(f *testing.F) {
	f.Add([]byte("user-1042user-8831user-2207user-77519"), []byte{9, 9, 9, 10})
	f.Add([]byte("\xa7\xd6\x50\x6c\x33\x34\xf6\xa5\xff\x80\x00"), []byte{4, 0, 4, 3})
	f.Add(make([]byte, 200), []byte{40, 40, 40, 40, 39, 1, 0})
	f.Fuzz(func(t *testing.T, data, lengths []byte) {
		var keys [][]byte
		for _, length := range lengths {
			n := min(int(length), len(data))
			keys = append(keys, data[:n])
			data = data[n:]
		}
		checkBatch(t, keys)
	})
}

// keysOf returns random keys with the given lengths.
func keysOf(random *rand.Rand, lengths ...int) [][]byte {
	keys := make([][]byte, len(lengths))
	for i, length := range lengths {
		keys[i] = make([]byte, length)
		for j := range keys[i] {
			keys[i][j] = byte(random.Uint32())
		}
	}
	return keys
}

// TestMurmur2TablePairs tries every pair of lengths up to 40 in two random SIMD lanes.
func TestMurmur2TablePairs(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 1))
	for a := range 41 {
		for b := range 41 {
			for _, others := range []int{0, 5, 16, 39} {
				lengths := slices.Repeat([]int{others}, 1+8+3)
				lengths[0], lengths[9] = 4, 48 // padding before and after the group
				at := random.Perm(8)
				lengths[1+at[0]], lengths[1+at[1]] = a, b
				checkBatch(t, keysOf(random, lengths...))
			}
		}
	}
}

func TestMurmur2TableSizes(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 2))
	for size := range 41 {
		for _, length := range []int{0, 1, 3, 4, 7, 8, 16, 23, 300} {
			lengths := slices.Repeat([]int{length}, size)
			checkBatch(t, keysOf(random, lengths...))
		}
	}
}

// TestMurmur2TableUnequal mixes long and short keys to exercise the scalar fallback.
func TestMurmur2TableUnequal(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 3))
	for range 300 {
		lengths := make([]int, random.IntN(400))
		every, short, long := 1+random.IntN(60), 1+random.IntN(30), 1+random.IntN(300)
		for i := range lengths {
			lengths[i] = random.IntN(short)
			if random.IntN(every) == 0 {
				lengths[i] = long
			}
		}
		checkBatch(t, keysOf(random, lengths...))
	}
}

func TestMurmur2Scalar(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 4))
	set := randomKeys(random, 1000, func() int { return 1 + random.IntN(60) })
	hashes := make([]uint32, len(set.keys))
	set.table.murmur2Scalar(hashes, 0, len(hashes))
	for i, key := range set.keys {
		if want := textbookMurmur2(key); hashes[i] != want {
			t.Fatalf("key %d, %x: got %08x, want %08x", i, key, hashes[i], want)
		}
	}
}

func TestMurmur2TableProperty(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		length := rapid.IntRange(0, rapid.SampledFrom([]int{5, 20, 40, 300}).Draw(t, "longest"))
		lengths := rapid.SliceOfN(length, 0, 40).Draw(t, "lengths")
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		checkBatch(t, keysOf(random, lengths...))
	})
}

// FuzzMurmur2Table repeats data to fill keys of up to 300 bytes.
func FuzzMurmur2Table(f *testing.F) {
	f.Add([]byte("user-1042user-8831user-2207"), []byte{9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9})
	f.Add([]byte("\xa7\xd6\x50\x6c\x33\x34\xf6\xa5\xff\x80\x00"), []byte{4, 0, 1, 2, 3, 4, 5, 6, 7, 8, 90, 1, 2, 3})
	f.Add([]byte{0x80}, []byte{4, 255, 16, 16, 16, 16, 16, 16, 16, 0, 0, 0, 0, 0, 0, 0, 0, 36, 3, 2, 1})
	f.Fuzz(func(t *testing.T, data, lengths []byte) {
		if len(data) == 0 || len(lengths) > 200 {
			return
		}
		keys := make([][]byte, len(lengths))
		next := 0
		for i, length := range lengths {
			keys[i] = make([]byte, int(length)+max(0, int(length)-240)*3)
			for j := range keys[i] {
				keys[i][j] = data[next%len(data)]
				next++
			}
		}
		checkBatch(t, keys)
	})
}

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
		set.table.murmur2All(hashes)
		ours = min(ours, time.Since(start).Seconds())

		start = time.Now()
		for i, key := range set.keys {
			hashes[i] = franzMurmur2(key)
		}
		franz = min(franz, time.Since(start).Seconds())
	}
	b.ReportMetric(franz/ours, "rate-ratio")
	b.ReportMetric(ours*1e9/float64(len(set.keys)), "ns/op")
	b.ReportMetric(float64(set.bytes)/ours/1e6, "MB/s")
}

// BenchmarkPlace places one key of 16 bytes at a time.
func BenchmarkPlace(b *testing.B) {
	keys := randomKeys(rand.New(rand.NewPCG(42, 1)), 1<<10, func() int { return 16 }).keys
	for _, name := range []string{"java", "librdkafka", "sarama", "kafkajs-legacy"} {
		c := client(b, name)
		b.Run("client="+name, func(b *testing.B) {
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
