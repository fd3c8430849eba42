package filter

import (
	"encoding/binary"
	"fmt"
	"math"
	"sync"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// numbered returns a distinct 16-byte key for each number.
func numbered(i uint64) dedup.Key {
	return binary.LittleEndian.AppendUint64([]byte("payment-"), i)
}

// fixed returns a reproducible seed for filter i.
func fixed(i int) (s [16]byte) {
	binary.LittleEndian.PutUint64(s[:], uint64(i)+1)
	return s
}

// sets returns one filter of each kind with the given capacity.
func sets(t testing.TB, keys int) map[string]Set {
	t.Helper()
	bloom := newBloom(t, keys, 0.01, 1)
	filters := map[string]Set{"bloom": bloom}
	for _, bits := range []int{12, 16} {
		cuckoo := newCuckoo(t, keys, bits, 1)
		filters[fmt.Sprintf("cuckoo%d", bits)] = cuckoo
	}
	return filters
}

// Added keys must always match, including during concurrent insertions.
func TestNoFalseNegatives(t *testing.T) {
	const goroutines, each = 4, 5000
	for name, set := range sets(t, goroutines*each) {
		t.Run(name, func(t *testing.T) {
			var wg sync.WaitGroup
			for g := range uint64(goroutines) {
				wg.Go(func() {
					for i := range uint64(each) {
						if err := set.Add(numbered(g*each + i)); err != nil {
							t.Error(err)
							return
						}
						// Check the newest key, and an old key that other insertions may move.
						for _, key := range []uint64{g*each + i, g*each + i*7919%(i+1)} {
							if !set.MayContain(numbered(key)) {
								t.Errorf("key %d is missing after %d", key, i)
								return
							}
						}
					}
				})
			}
			wg.Wait()
			for i := range uint64(goroutines * each) {
				if !set.MayContain(numbered(i)) {
					t.Fatalf("key %d is missing", i)
				}
			}
		})
	}
	t.Run("any keys", func(t *testing.T) {
		testmode.Check(t, func(t *rapid.T) {
			keys := rapid.SliceOfNDistinct(rapid.SliceOfN(rapid.Byte(), 1, 40), 1, 200,
				func(k []byte) string { return string(k) }).Draw(t, "keys")
			capacity := rapid.IntRange(1, 300).Draw(t, "capacity")
			bloom, err := NewBloom(BloomOptions{Keys: capacity, Rate: rapid.Float64Range(minRate, maxRate).Draw(t, "rate"),
				Seed: fixed(1)})
			if err != nil {
				t.Fatal(err)
			}
			for _, key := range keys {
				_ = bloom.Add(key)
			}
			for _, key := range keys {
				if !bloom.MayContain(key) {
					t.Fatalf("%x is missing", key)
				}
			}
		})
	})
}

// falsePositives returns the mean false-positive rate over differently seeded filters, and its
// error bound at α = 1e-6. Each filter is one sample, because its lookups are correlated.
func falsePositives(build func(replication int) Set, keys, queries int) (mean, bound float64) {
	const replications = 24
	rates := make([]float64, replications)
	for r := range rates {
		set := build(r)
		for i := range uint64(keys) {
			_ = set.Add(numbered(i))
		}
		hits := 0
		for i := range uint64(queries) {
			if set.MayContain(numbered(1<<40 + i)) {
				hits++
			}
		}
		rates[r] = float64(hits) / float64(queries)
	}
	mean, deviation := stat.MeanStdDev(rates, nil)
	t := distuv.StudentsT{Mu: 0, Sigma: 1, Nu: replications - 1}.Quantile(1 - 1e-6/2)
	return mean, t * deviation / math.Sqrt(replications)
}

// TestFalsePositives compares measured rates with the formulas, and shows that the
// comparison can fail.
func TestFalsePositives(t *testing.T) {
	testmode.RaceNightly(t)
	for _, row := range []struct {
		keys int
		rate float64
	}{{500, 0.1}, {4_000, 0.01}, {4_000, 0.001}, {300, 0.3}} {
		bloomOf := func(faulty bool) func(int) Set {
			return func(r int) Set {
				b := newBloom(t, row.keys, row.rate, r)
				if faulty {
					return sevenLanes{b}
				}
				return b
			}
		}
		blocks := BloomBlocks(row.keys, row.rate)
		want := BloomRate(row.keys, blocks)
		if want > row.rate || blocks > 1 && BloomRate(row.keys, blocks-1) <= row.rate {
			t.Errorf("%d blocks for %d keys at rate %g is not the minimum", blocks, row.keys, row.rate)
		}
		mean, bound := falsePositives(bloomOf(false), row.keys, 15_000)
		t.Logf("bloom, %d keys: measured %.4g ± %.1g, want %.4g", row.keys, mean, bound, want)
		if !scalar.EqualWithinAbs(mean, want, bound) {
			t.Errorf("bloom, %d keys: measured %g, want %g ± %g", row.keys, mean, want, bound)
		}
		if row.rate != 0.01 {
			continue
		}
		classic := math.Pow(1-math.Exp(-8*float64(row.keys)/float64(256*blocks)), 8)
		if scalar.EqualWithinAbs(mean, classic, bound) {
			t.Errorf("bloom, %d keys: test is too weak to reject the classic formula (%g)", row.keys, classic)
		}
		faulty, bound := falsePositives(bloomOf(true), row.keys, 15_000)
		if scalar.EqualWithinAbs(faulty, want, bound) {
			t.Errorf("bloom, %d keys: test is too weak to reject a seven-lane filter (%g ± %g)", row.keys, faulty, bound)
		}
	}
	for _, bits := range []int{12, 16} {
		const keys = 5_000
		load := float64(keys) / float64(bucketSlots*cuckooBuckets(keys))
		mean, bound := falsePositives(func(r int) Set {
			c := newCuckoo(t, keys, bits, r)
			return c
		}, keys, 50_000)
		// Each of the 8 slots, if filled, has one of 2^bits − 1 fingerprints.
		want := -math.Expm1(2 * bucketSlots * load * math.Log1p(-1/(math.Pow(2, float64(bits))-1)))
		t.Logf("cuckoo, %d bits: measured %.4g ± %.1g, want %.4g", bits, mean, bound, want)
		if !scalar.EqualWithinAbs(mean, want, bound) {
			t.Errorf("cuckoo, %d bits: measured %g, want %g ± %g", bits, mean, want, bound)
		}
		if limit := CuckooRate(bits, 1); mean > limit+bound {
			t.Errorf("cuckoo, %d bits: measured %g, above the paper's limit %g", bits, mean, limit)
		}
	}
}

// sevenLanes is a broken filter that ignores one lane.
type sevenLanes struct{ *Bloom }

func (s sevenLanes) MayContain(key dedup.Key) bool {
	h, _ := s.seed.hash(key)
	at, lanes := place(h, len(s.blocks))
	for w := range s.blocks[at] {
		m := mask(lanes, w)
		if w == 3 {
			m &= 1<<32 - 1
		}
		if s.blocks[at][w].Load()&m != m {
			return false
		}
	}
	return true
}

// The closed form must match the direct binomial sum.
func TestBloomRate(t *testing.T) {
	for _, row := range []struct{ keys, blocks int }{{1, 1}, {10, 1}, {300, 10}, {20_000, 823}, {1_000_000, 41_130}} {
		load := distuv.Binomial{N: float64(row.keys), P: 1 / float64(row.blocks)}
		sum := 0.0
		for i := range min(row.keys, 400) + 1 {
			sum += load.Prob(float64(i)) * math.Pow(1-math.Pow(31.0/32, float64(i)), 8)
		}
		if row.blocks == 1 {
			sum = math.Pow(1-math.Pow(31.0/32, float64(row.keys)), 8)
		}
		// The terms of the closed form cancel, which leaves an absolute error. One key gives a rate of only 9e-13.
		if got := BloomRate(row.keys, row.blocks); !scalar.EqualWithinAbsOrRel(got, sum, 5e-14, 1e-7) {
			t.Errorf("%d keys in %d blocks: %g, summed %g", row.keys, row.blocks, got, sum)
		}
	}
	for _, row := range []struct{ rate, bits float64 }{{0.01, 10.529}, {0.001, 16.890}} {
		if got := BloomBits(43_200_000, row.rate); !scalar.EqualWithinAbs(got, row.bits, 0.0005) {
			t.Errorf("%g: %.4f bits a key, want %.3f", row.rate, got, row.bits)
		}
	}
	// 9.585 bits/key give a classic Bloom filter 1% false positives, but a split-block filter
	// 1.5%.
	if rate := BloomRate(43_200_000, 43_200_000*9585/256_000); rate < 0.015 || rate > 0.016 {
		t.Errorf("9.585 bits a key: %g", rate)
	}
}

// Default seeds must differ, so that filters do not share false positives.
func TestRandomSeeds(t *testing.T) {
	seeds := make(map[seed]bool)
	for range 3 {
		b, err := NewBloom(BloomOptions{Keys: 10, Rate: 0.1})
		if err != nil {
			t.Fatal(err)
		}
		seeds[b.seed] = true
	}
	if len(seeds) != 3 {
		t.Errorf("%d seeds in three filters", len(seeds))
	}
}

func TestOptions(t *testing.T) {
	for _, o := range []BloomOptions{{Keys: 0, Rate: 0.01}, {Keys: -1, Rate: 0.01}, {Keys: 1}, {Keys: 1, Rate: 0.9},
		{Keys: 1, Rate: math.NaN()}, {Keys: 1, Rate: 1e-9}} {
		if _, err := NewBloom(o); err == nil {
			t.Errorf("NewBloom(%+v) succeeded, want an error", o)
		}
	}
	for _, o := range []CuckooOptions{{}, {Keys: -1}, {Keys: 1, FingerprintBits: 8}} {
		if _, err := NewCuckoo(o); err == nil {
			t.Errorf("NewCuckoo(%+v) succeeded, want an error", o)
		}
	}
}

func TestNoAllocations(t *testing.T) {
	for name, set := range sets(t, 100_000) {
		warm := NewWarm(set)
		if err := warm.Rebuild(t.Context(), none); err != nil {
			t.Fatal(err)
		}
		key := numbered(7)
		if n := testing.AllocsPerRun(1000, func() { warm.Add(key); key[8]++; warm.MayContain(key) }); n != 0 {
			t.Errorf("%s: %g allocations", name, n)
		}
	}
}

func none(func(dedup.Key, error) bool) {}
