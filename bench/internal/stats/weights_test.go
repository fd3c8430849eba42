package stats_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat/distuv"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func weights(records ...int64) *stats.Weights {
	var w stats.Weights
	for _, r := range records {
		w.Add(r)
	}
	return &w
}

func equal(keys int, records int64) *stats.Weights {
	return weights(slices.Repeat([]int64{records}, keys)...)
}

// reached converts a p-value back to a count of placements.
func reached(p float64) int { return int(math.Round(p*(stats.Placements+1))) - 1 }

// plausible is a two-sided binomial test of count against the exact probability, with α = 1e-6.
func plausible(count int, exact float64) bool {
	if exact == 1 {
		return count == stats.Placements
	}
	b := distuv.Binomial{N: stats.Placements, P: exact}
	return b.CDF(float64(count)) > 5e-7 && 1-b.CDF(float64(count-1)) > 5e-7
}

// With equal keys, PlacementTest must match the exact distribution of the busiest partition's
// load.
func TestPlacementOfEqualKeys(t *testing.T) {
	testmode.RaceNightly(t)
	for _, size := range [][2]int{{6, 6}, {60, 6}, {61, 7}, {100, 100}, {500, 50}, {3, 1000}} {
		o := stats.NewOccupancy(size[0], size[1])
		w := equal(size[0], 7)
		for _, q := range []float64{.01, .5, .9, .99} {
			c := o.Quantile(q)
			exact := 1 - o.AtMost(c-1)
			got := reached(w.PlacementTest(size[1], int64(7*c), 1))
			if !plausible(got, exact) {
				t.Errorf("%d keys on %d, P(max ≥ %d): %d of %d placements, exact %v", size[0], size[1], c, got,
					stats.Placements, exact)
			}
		}
	}
}

// With a few unequal keys, PlacementTest must match an enumeration of all placements.
func TestPlacementOfWeights(t *testing.T) {
	testmode.RaceNightly(t)
	for _, row := range []struct {
		n       int
		records []int64
	}{{2, []int64{5, 3, 2, 1}}, {3, []int64{8, 5, 3, 2, 1, 1}}, {5, []int64{100, 10, 10, 1, 0}}} {
		w := weights(row.records...)
		for heaviest, exact := range exactMaximum(row.records, row.n) {
			if got := reached(w.PlacementTest(row.n, heaviest, 2)); !plausible(got, exact) {
				t.Errorf("%v on %d, P(max ≥ %d): %d of %d placements, exact %v", row.records, row.n, heaviest, got,
					stats.Placements, exact)
			}
		}
	}
}

// exactMaximum returns P(max ≥ load) for every possible load, by enumeration.
func exactMaximum(records []int64, n int) map[int64]float64 {
	all := int(math.Pow(float64(n), float64(len(records))))
	counts := map[int64]int{}
	for code := range all {
		loads := make([]int64, n)
		for _, r := range records {
			loads[code%n] += r
			code /= n
		}
		counts[slices.Max(loads)]++
	}
	p := map[int64]float64{}
	for load := range counts {
		atLeast := 0
		for other, count := range counts {
			if other >= load {
				atLeast += count
			}
		}
		p[load] = float64(atLeast) / float64(all)
	}
	return p
}

// This checks the power of the tests above: slightly biased samplers must fail.
func TestPlacementRejectsBiasedSamplers(t *testing.T) {
	o := stats.NewOccupancy(60, 6)
	exact := 1 - o.AtMost(14)
	if !plausible(simulate(60, 15, func(rng *rand.Rand, _ int) int { return rng.IntN(6) }), exact) {
		t.Error("the uniform sampler was rejected")
	}
	for name, pick := range map[string]func(*rand.Rand, int) int{
		"four bits modulo 6":          func(rng *rand.Rand, _ int) int { return rng.IntN(16) % 6 },
		"4% bias towards partition 5": func(rng *rand.Rand, _ int) int { return min(rng.IntN(25), 23) % 6 },
		"every tenth key round robin": func(rng *rand.Rand, key int) int {
			if key%10 == 0 {
				return key / 10
			}
			return rng.IntN(6)
		},
	} {
		if got := simulate(60, 15, pick); plausible(got, exact) {
			t.Errorf("%s: %d placements are plausible for p = %v", name, got, exact)
		}
	}
}

// simulate counts the placements of equal keys on 6 partitions whose maximum is at least load.
func simulate(keys, load int, pick func(rng *rand.Rand, key int) int) int {
	rng := rand.New(rand.NewPCG(3, 4))
	count := 0
	for range stats.Placements {
		var loads [6]int
		for key := range keys {
			loads[pick(rng, key)]++
		}
		if slices.Max(loads[:]) >= load {
			count++
		}
	}
	return count
}

// PlacementTest approximates the load of small keys. Its result must be within 10% of the exact
// probability, plus sampling error. A plain normal approximation must fail the same check.
func TestPlacementWithTail(t *testing.T) {
	testmode.RaceNightly(t)
	for _, size := range testmode.FirstIfQuick([][2]int{{5000, 12}, {20_000, 500}}) {
		keys, n := size[0], size[1]
		o := stats.NewOccupancy(keys, n)
		w := equal(keys, 3)
		for _, q := range []float64{.5, .99} {
			c := o.Quantile(q) + 1
			exact := 1 - o.AtMost(c-1)
			allowed := .1*exact + 5*math.Sqrt(exact*(1-exact)/stats.Placements)
			assert.Check(t, scalar.EqualWithinAbs(w.PlacementTest(n, int64(3*c), 1), exact, allowed),
				"%d keys on %d, P(max ≥ %d)", keys, n, c)
		}
	}

	const keys, n = 20_000, 500
	o := stats.NewOccupancy(keys, n)
	c := o.Quantile(.5) + 1
	exact := 1 - o.AtMost(c-1)
	rng := rand.New(rand.NewPCG(1, 2))
	count := 0
	for range stats.Placements {
		heaviest := math.Inf(-1)
		for range n {
			heaviest = max(heaviest, keys/n+math.Sqrt(keys/n)*rng.NormFloat64())
		}
		if heaviest >= float64(c) {
			count++
		}
	}
	if p := float64(count) / stats.Placements; scalar.EqualWithinAbs(p, exact, .1*exact+5*math.Sqrt(exact*(1-exact)/stats.Placements)) {
		t.Errorf("a plain normal passes: p = %v, exact %v", p, exact)
	}
}

// The expected value comes from placing every key individually, without approximating small keys.
func TestPlacementOfZipf(t *testing.T) {
	testmode.RaceNightly(t)
	const keys, n, placements = 9000, 40, 4000
	records := make([]int64, keys)
	total := 0.0
	for i := range records {
		records[i] = int64(1e6 * math.Pow(float64(i+1), -.6))
		total += float64(records[i])
	}
	rng := rand.New(rand.NewPCG(5, 6))
	maxima := make([]int64, placements)
	for i := range maxima {
		var loads [n]int64
		for _, r := range records {
			loads[rng.IntN(n)] += r
		}
		maxima[i] = slices.Max(loads[:])
	}
	slices.Sort(maxima)
	w := weights(records...)
	for _, p := range testmode.FirstIfQuick([]float64{.9, .5, .1, .02}) {
		got := w.PlacementTest(n, maxima[int((1-p)*placements)], 7)
		assert.Check(t, scalar.EqualWithinAbs(got, p, 5*math.Sqrt(p*(1-p)*(1./placements+1./stats.Placements))),
			"p of the %v-quantile", 1-p)
	}
}

// The expected counts are regression values. They must not depend on GOMAXPROCS.
func TestPlacementIsDeterministic(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	exact, tailed := equal(500, 1), equal(6000, 1)
	for _, procs := range []int{1, 8} {
		runtime.GOMAXPROCS(procs)
		for _, row := range []struct {
			w        *stats.Weights
			n        int
			heaviest int64
			seed     uint64
			want     int
		}{{exact, 50, 18, 1, 5156}, {exact, 50, 18, 2, 5057}, {tailed, 30, 230, 1, 4515}} {
			if got := reached(row.w.PlacementTest(row.n, row.heaviest, row.seed)); got != row.want {
				t.Errorf("GOMAXPROCS %d, seed %d: %d placements, want %d", procs, row.seed, got, row.want)
			}
		}
	}
}

func TestPlacementProperties(t *testing.T) {
	testmode.Check(t, func(rt *rapid.T) {
		records := rapid.SliceOfN(rapid.Int64Range(0, 1000), 1, 8).Draw(rt, "records")
		records[0]++
		n := rapid.IntRange(1, 12).Draw(rt, "partitions")
		var total int64
		for _, r := range records {
			total += r
		}
		heaviest := rapid.Int64Range(1, total).Draw(rt, "heaviest")
		seed := rapid.Uint64().Draw(rt, "seed")
		p := weights(records...).PlacementTest(n, heaviest, seed)
		if !(p >= 1./(stats.Placements+1) && p <= 1) {
			rt.Fatalf("p = %v", p)
		}
		if heaviest <= slices.Max(records) && p != 1 {
			rt.Fatalf("p = %v, want 1 because the largest key alone reaches the load", p)
		}
		if lighter := weights(records...).PlacementTest(n, heaviest-1, seed); lighter < p {
			rt.Fatalf("p falls from %v to %v for a lighter load", p, lighter)
		}
		other := slices.Clone(records)
		rand.New(rand.NewPCG(seed, 0)).Shuffle(len(other), func(i, j int) { other[i], other[j] = other[j], other[i] })
		for i := range other {
			other[i] *= 1000
		}
		if q := weights(other...).PlacementTest(n, 1000*heaviest, seed); q != p {
			rt.Fatalf("p changed from %v to %v after scaling and shuffling", p, q)
		}
	})
}

func TestPlacementOfTailIgnoresOrder(t *testing.T) {
	testmode.RaceNightly(t)
	ascending, descending := make([]int64, 5000), make([]int64, 5000)
	for i := range ascending {
		ascending[i], descending[i] = int64(i), int64(4*(4999-i))
	}
	assert.Check(t, scalar.EqualWithinAbs(weights(descending...).PlacementTest(20, 4*660_000, 1), weights(ascending...).PlacementTest(20, 660_000, 1), 1e-3),
		"p")
}

func TestPlacementUndefined(t *testing.T) {
	for what, p := range map[string]float64{
		"no keys":             weights().PlacementTest(3, 0, 1),
		"keys without load":   weights(0, 0).PlacementTest(3, 0, 1),
		"no partitions":       weights(1).PlacementTest(0, 1, 1),
		"too many partitions": weights(1).PlacementTest(10_001, 1, 1),
	} {
		if !math.IsNaN(p) {
			t.Errorf("%s: p = %v, want NaN", what, p)
		}
	}
	assert.Check(t, scalar.EqualWithinAbs(equal(5000, 3).PlacementTest(1, 15_000, 1), 1, 0), "p of one partition")
}

// With 4,096 keys, every key is placed individually. Larger cases approximate the small keys.
func BenchmarkPlacementTest(b *testing.B) {
	for _, size := range [][2]int{{4096, 50}, {100_000, 1000}} {
		b.Run(fmt.Sprintf("keys=%d/partitions=%d", size[0], size[1]), func(b *testing.B) {
			var w stats.Weights
			for i := range size[0] {
				w.Add(int64(1e9 / float64(i+1)))
			}
			mean := int64(math.Round(21e9 / float64(size[1])))
			for b.Loop() {
				w.PlacementTest(size[1], 2*mean, 1)
			}
			b.ReportMetric(stats.Placements*float64(min(size[0],
				stats.PlacementKeys))*float64(b.N)/1e6/b.Elapsed().Seconds(), "Mkeys/s")
		})
	}
}

func BenchmarkWeights(b *testing.B) {
	var w stats.Weights
	i := 0
	for b.Loop() {
		i++
		w.Add(int64(i*7919) % 1000)
	}
}
