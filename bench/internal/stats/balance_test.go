package stats_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// The loads were reported in https://github.com/travisdesell/ngafid2.0/pull/307.
func TestUploadConsumers(t *testing.T) {
	loads := []int64{97, 73, 81, 76, 93, 79}
	assert.Check(t, scalar.EqualWithinAbs(metrics.Imbalance(loads), 1.166, 0.0005), "imbalance")
	assert.Check(t, scalar.EqualWithinAbs(stats.CV(loads), 0.106, 0.0005), "CV") // The sample standard deviation would give 0.116.
}

func TestBounds(t *testing.T) {
	assert.Check(t, scalar.EqualWithinAbs(metrics.Imbalance([]int64{7, 7, 7}), 1, 0), "imbalance of equal loads")
	assert.Check(t, scalar.EqualWithinAbs(metrics.Imbalance(append(make([]int64, 14), 9)), 15, 1e-12),
		"imbalance of one busy partition of 15")
	assert.Check(t, scalar.EqualWithinAbs(stats.CV([]int64{7, 7, 7}), 0, 0), "CV of equal loads")
	if got := stats.Idle([]int64{0, 3, 0}); got != 2 {
		t.Errorf("idle: got %d, want 2", got)
	}
	for what, got := range map[string]float64{
		"imbalance": metrics.Imbalance([]int64{0, 0}), "CV": stats.CV([]int64{0, 0}),
	} {
		if !math.IsNaN(got) {
			t.Errorf("%s without load: got %v, want NaN", what, got)
		}
	}
}

// The expected values were computed independently in exact arithmetic. Rounding the weights to
// integers stays within the tolerance.
func TestExpectedCVOfZipf(t *testing.T) {
	for _, row := range []struct {
		keys                   int
		s                      float64
		s2                     float64
		cv6, cv12, cv50, cv100 float64
	}{
		{100, 1.0, .060760001, .5512, .8175, 1.7255, 2.4526},
		{1000, 0.8, .0094409393, .2173, .3223, .6802, .9668},
		{10000, 0.5, .00024829051, .0352, .0523, .1103, .1568},
		{10000, 0.99, .01591742, .2821, .4184, .8831, 1.2553},
		{10000, 1.0, .017169954, .2930, .4346, .9172, 1.3038},
		{10000, 2.0, .40004864, 1.4143, 2.0977, 4.4275, 6.2932},
		{1000000, 1.0, .00794076, .1993, .2955, .6238, .8866},
	} {
		var c stats.Concentration
		for i := 1; i <= row.keys; i++ {
			c.Add(int64(math.Round(1e15 * math.Pow(float64(i), -row.s))))
		}
		assert.Check(t, scalar.EqualWithinRel(c.S2(), row.s2, 1e-6), "S2")
		for n, want := range map[int]float64{6: row.cv6, 12: row.cv12, 50: row.cv50, 100: row.cv100} {
			assert.Check(t, scalar.EqualWithinAbs(stats.ExpectedCV(n, c.S2()), want, 0.00005001), "expected CV")
		}
	}
}

// The mean CV² of random placements must match the formula for n partitions, but not for n+1.
func TestExpectedCVIsTheMean(t *testing.T) {
	const keys, partitions, rounds = 50, 8, 20000
	var c stats.Concentration
	weights := make([]int64, keys)
	for i := range weights {
		weights[i] = int64(100000 / (i + 1))
		c.Add(weights[i])
	}
	rng := rand.New(rand.NewPCG(1, 2))
	var mean, m2 float64
	for round := range rounds {
		loads := make([]int64, partitions)
		for _, w := range weights {
			loads[rng.IntN(partitions)] += w
		}
		cv := stats.CV(loads)
		delta := cv*cv - mean
		mean += delta / float64(round+1)
		m2 += delta * (cv*cv - mean)
	}
	sigma := math.Sqrt(m2 / rounds / rounds)
	want := math.Pow(stats.ExpectedCV(partitions, c.S2()), 2)
	assert.Check(t, scalar.EqualWithinAbs(mean, want, 5*sigma), "mean CV²") // Five standard errors fail by chance with p < 1e-6.
	if wrong := math.Pow(stats.ExpectedCV(partitions+1, c.S2()), 2); scalar.EqualWithinAbs(mean, wrong, 5*sigma) {
		t.Errorf("the test cannot distinguish %d partitions from %d", partitions, partitions+1)
	}
}

// The expected values were computed independently.
func TestInequality(t *testing.T) {
	for _, row := range []struct {
		loads           []int64
		cv, maxOverMean float64
	}{
		{[]int64{1, 1, 1, 1}, 0, 1},
		{[]int64{1, 0, 0, 0}, 1.732051, 4},
		{[]int64{10, 20, 30, 40}, .447214, 1.6},
		{[]int64{1, 2, 3, 4, 5, 6}, .487950, 1.714286},
		{[]int64{5, 0, 5, 1, 1, 0}, 1.080123, 2.5},
		{[]int64{100, 1, 1, 1, 1, 1}, 2.108293, 5.714286},
		{[]int64{97, 73, 81, 76, 93, 79}, .1058, 1.1663}, // see TestUploadConsumers
	} {
		tolerance := 5.1e-7
		if row.loads[0] == 97 {
			tolerance = 5.1e-5
		}
		assert.Check(t, scalar.EqualWithinAbs(stats.CV(row.loads), row.cv, tolerance), "CV")
		assert.Check(t, scalar.EqualWithinAbs(metrics.Imbalance(row.loads), row.maxOverMean, tolerance), "imbalance")
	}
}

// The metrics must stay in range and ignore order and scale.
func TestInequalityProperties(t *testing.T) {
	testmode.Check(t, func(rt *rapid.T) {
		loads := rapid.SliceOfN(rapid.Int64Range(0, 1<<40), 1, 30).Draw(rt, "loads")
		loads[0]++ // Avoid a zero total.
		if x := metrics.Imbalance(loads); x < 1-1e-12 || x > float64(len(loads))+1e-12 {
			rt.Fatalf("imbalance %v out of bounds", x)
		}
		other := slices.Clone(loads)
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		rng.Shuffle(len(other), func(i, j int) { other[i], other[j] = other[j], other[i] })
		for i := range other {
			other[i] *= 1000
		}
		for what, f := range map[string]func([]int64) float64{"imbalance": metrics.Imbalance[int64], "CV": stats.CV[int64]} {
			if a, b := f(loads), f(other); !scalar.EqualWithinAbs(a, b, 1e-12*max(1, a)) {
				rt.Fatalf("%s changed from %v to %v after scaling and shuffling", what, a, b)
			}
		}
	})
}
