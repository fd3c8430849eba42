package filter

import (
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func newCuckoo(t testing.TB, keys, bits, seed int) *Cuckoo {
	t.Helper()
	c, err := NewCuckoo(CuckooOptions{Keys: keys, FingerprintBits: bits, Seed: fixed(seed)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A filter of any size must hold its nominal capacity.
func TestCuckooCapacity(t *testing.T) {
	for _, keys := range []int{1, 2, 3, 10, 100, 1000, 50_000} {
		for _, bits := range []int{12, 16} {
			for r := range max(1, min(20, 100_000/keys)) {
				c := newCuckoo(t, keys, bits, r)
				for i := range uint64(keys) {
					if err := c.Add(numbered(i)); err != nil {
						t.Fatalf("%d keys of %d bits, seed %d: key %d at load %.3f: %v", keys, bits, r, i, filledShare(c), err)
					}
				}
				if c.Len() != keys {
					t.Errorf("%d keys: holds %d", keys, c.Len())
				}
			}
		}
	}
	if bitsPerKey := float64(newCuckoo(t, 1_000_000, 12, 1).Bytes()) * 8 / 1_000_000; bitsPerKey < 12.63 ||
		bitsPerKey > 12.64 {
		t.Errorf("%.3f bits a key, want 12.632", bitsPerKey)
	}
}

// A failed insertion must leave the filter unchanged.
func TestCuckooFull(t *testing.T) {
	for _, bits := range []int{12, 16} {
		c := newCuckoo(t, 2000, bits, 1)
		var in []uint64
		refused := 0
		for i := uint64(0); refused < 20; i++ {
			before := make([]uint64, len(c.words))
			copy(before, c.words)
			switch err := c.Add(numbered(i)); {
			case errors.Is(err, ErrFull):
				refused++
				for w := range c.words {
					if c.words[w] != before[w] {
						t.Fatalf("%d bits: a failed Add changed word %d", bits, w)
					}
				}
			case err != nil:
				t.Fatal(err)
			default:
				in = append(in, i)
			}
			if i > 10_000 {
				t.Fatal("Add never returned ErrFull")
			}
		}
		if load := filledShare(c); load < CuckooLoad || c.Len() != len(in) {
			t.Errorf("%d bits: full at load %.3f, %d keys of %d", bits, load, c.Len(), len(in))
		}
		for _, i := range in {
			if !c.MayContain(numbered(i)) {
				t.Fatalf("key %d is missing", i)
			}
		}
	}
}

// The alternate bucket function must be its own inverse.
func TestCuckooAltBucket(t *testing.T) {
	for _, keys := range []int{1, 7, 1000, 43_200_000} {
		c := &Cuckoo{buckets: uint64(cuckooBuckets(keys)), slot: 1<<12 - 1, seed: seed{1, 2}}
		for i := range uint64(2000) {
			fingerprint, first := c.locate(numbered(i))
			second := c.altBucket(fingerprint, first)
			if fingerprint == 0 || fingerprint > c.slot || first >= c.buckets || second >= c.buckets ||
				c.altBucket(fingerprint, second) != first {
				t.Fatalf("%d buckets, key %d: fingerprint %d, buckets %d and %d", c.buckets, i, fingerprint, first, second)
			}
		}
	}
}

// A filter that deletes old keys must track a rolling window without false negatives or leaks.
func TestRollingWindow(t *testing.T) {
	const window, total = 2000, 40_000
	c := newCuckoo(t, window, 12, 1)
	for i := range uint64(total) {
		if i >= window && !c.Delete(numbered(i-window)) {
			t.Fatalf("Delete did not find key %d", i-window)
		}
		if err := c.Add(numbered(i)); err != nil {
			t.Fatal(err)
		}
		for _, age := range []uint64{0, 1, window / 2, window - 1} {
			if age <= i && !c.MayContain(numbered(i-age)) {
				t.Fatalf("after key %d: key %d is missing", i, i-age)
			}
		}
	}
	old := 0
	for i := range uint64(total - window) {
		if c.MayContain(numbered(i)) {
			old++
		}
	}
	if limit := 2 * CuckooRate(12, 1) * (total - window); c.Len() != window || float64(old) > limit {
		t.Errorf("got %d keys, want %d; %d deleted keys still match, want at most %.0f", c.Len(), window, old, limit)
	}
	for i := range uint64(window) {
		c.Delete(numbered(total - window + i))
	}
	for w := range c.words {
		if c.words[w] != 0 {
			t.Fatal("bits are left in an empty filter")
		}
	}
}

// Concurrent insertions and deletions must not hide other keys.
func TestCuckooConcurrentWrites(t *testing.T) {
	const permanent, churn = 3000, 800
	c := newCuckoo(t, permanent+churn, 12, 1)
	for i := range uint64(permanent) {
		if err := c.Add(numbered(i)); err != nil {
			t.Fatal(err)
		}
	}
	stop := make(chan struct{})
	var writer, readers sync.WaitGroup
	writer.Go(func() {
		for round := uint64(1); ; round++ {
			for i := range uint64(churn) {
				if err := c.Add(numbered(round<<32 + i)); err != nil {
					t.Error(err)
				}
			}
			for i := range uint64(churn) {
				if !c.Delete(numbered(round<<32 + i)) {
					t.Error("Delete did not find a key")
				}
			}
			select {
			case <-stop:
				return
			default:
			}
		}
	})
	for range 3 {
		readers.Go(func() {
			for i := range uint64(40_000) {
				if !c.MayContain(numbered(i % permanent)) {
					t.Errorf("key %d is missing", i%permanent)
					return
				}
			}
		})
	}
	readers.Wait()
	close(stop)
	writer.Wait()
}

// hasRoom reports whether a slot is empty in one of the buckets of a key.
func (c *Cuckoo) hasRoom(key dedup.Key) bool {
	fingerprint, bucket := c.locate(key)
	_, first := c.find(c.load(bucket), 0)
	_, second := c.find(c.load(c.altBucket(fingerprint, bucket)), 0)
	return first || second
}

// FuzzCuckoo compares a small filter with a multiset of keys: each byte adds or
// deletes one of 100 keys.
func FuzzCuckoo(f *testing.F) {
	f.Add([]byte("addition and deletion"), true)
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 128, 0}, false)
	all := make([]byte, 300)
	for i := range all {
		all[i] = byte(i * 7)
	}
	f.Add(all, true)
	f.Add([]byte("\a\a\a\a\a\a\a\aB\x00\x02\x00\x00\n"), true) // one key fills the buckets of another
	f.Fuzz(func(t *testing.T, program []byte, wide bool) {
		bits := 12
		if wide {
			bits = 16
		}
		c := newCuckoo(t, 60, bits, 5)
		count, total := make(map[byte]int), 0
		for step, op := range program {
			key := op & 127 % 100
			switch k := numbered(uint64(key)); {
			case op < 128:
				err := c.Add(k)
				if err == nil {
					count[key]++
					total++
				} else if !errors.Is(err, ErrFull) {
					t.Fatal(err)
				} else if c.hasRoom(k) {
					t.Fatalf("step %d: full, but key %d has an empty slot", step, key)
				}
			case count[key] > 0: // delete only members
				if !c.Delete(k) {
					t.Fatalf("step %d: Delete did not find key %d", step, key)
				}
				count[key]--
				total--
			}
			if c.Len() != total {
				t.Fatalf("step %d: %d keys, want %d", step, c.Len(), total)
			}
		}
		for key, n := range count {
			if n > 0 && !c.MayContain(numbered(uint64(key))) {
				t.Fatalf("key %d, added %d times, is missing", key, n)
			}
		}
		for key, n := range count {
			for range n {
				if !c.Delete(numbered(uint64(key))) {
					t.Fatalf("Delete did not find key %d", key)
				}
			}
		}
		for w := range c.words {
			if c.words[w] != 0 {
				t.Fatal("bits are left in an empty filter")
			}
		}
	})
}

// This compares the bit-parallel search with a simple loop.
func TestFind(t *testing.T) {
	seed := testmode.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	for _, bits := range []int{12, 16} {
		c := newCuckoo(t, 10, bits, 1)
		for range 50_000 {
			var b uint64
			slots := make([]uint64, bucketSlots)
			for i := range slots {
				slots[i] = rng.Uint64() & c.slot >> rng.IntN(bits+1)
				b |= slots[i] << (i * bits)
			}
			wanted := slots[rng.IntN(bucketSlots)] ^ uint64(rng.IntN(2))
			want := -1
			for i := bucketSlots - 1; i >= 0; i-- {
				if slots[i] == wanted {
					want = i
				}
			}
			slot, ok := c.find(b, wanted)
			if ok != (want >= 0) || ok && int(slot) != want {
				t.Fatalf("seed %d: %x in %x: %d %v, want %d", seed, wanted, b, slot, ok, want)
			}
		}
	}
}

// CuckooRate returns an upper bound on the false-positive rate at the given load factor.
func CuckooRate(fingerprintBits int, load float64) float64 {
	return 2 * bucketSlots * load / math.Pow(2, float64(fingerprintBits))
}

func filledShare(c *Cuckoo) float64 { return float64(c.Len()) / float64(c.buckets*bucketSlots) }
