package bulkhash

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
)

func pack(keys [][]byte) (packed packedKeys) {
	for _, key := range keys {
		packed.arena = append(packed.arena, key...)
		packed.ends = append(packed.ends, len(packed.arena))
	}
	return packed
}

// checkBatch compares the hashes of all keys with those of each key alone. A guard value detects out-of-bounds writes.
func checkBatch(t interface {
	Helper()
	Fatalf(string, ...any)
}, keys [][]byte) {
	t.Helper()
	const guard = 0xdeadbeef
	packed := pack(keys)
	hashes := slices.Repeat([]uint32{guard}, len(keys)+1)
	Murmur2(hashes, packed.arena, packed.ends)
	for i, key := range keys {
		if want := partition.Murmur2(key); hashes[i] != want {
			t.Fatalf("key %d of %d, %x: got %08x, want %08x", i, len(keys), key, hashes[i], want)
		}
	}
	if hashes[len(keys)] != guard {
		t.Fatalf("wrote past the end of %d hashes", len(keys))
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

func TestMurmur2BatchPanicsWhenHashesAreShort(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("no panic for one hash and two keys")
		}
	}()
	Murmur2(make([]uint32, 1), []byte("ab"), []int{1, 2})
}

func TestMurmur2BatchDoesNotAllocate(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	packed := pack(randomKeys(random, 1000, func() int { return random.IntN(41) }))
	hashes := make([]uint32, len(packed.ends))
	if n := testing.AllocsPerRun(10, func() { Murmur2(hashes, packed.arena, packed.ends) }); n != 0 {
		t.Errorf("%v allocations", n)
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

// randomKeys returns count keys of random bytes.
func randomKeys(random *rand.Rand, count int, length func() int) [][]byte {
	lengths := make([]int, count)
	for i := range lengths {
		lengths[i] = length()
	}
	return keysOf(random, lengths...)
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
	keys := randomKeys(random, 1000, func() int { return 1 + random.IntN(60) })
	packed := pack(keys)
	hashes := make([]uint32, len(keys))
	packed.murmur2Scalar(hashes, 0, len(hashes))
	for i, key := range keys {
		if want := partition.Murmur2(key); hashes[i] != want {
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
