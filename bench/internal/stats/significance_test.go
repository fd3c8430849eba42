package stats_test

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// The critical values come from a chi-square table. Moving two counts by ±d from the mean e gives
// the statistic 2d²/e.
func TestChiSquareCriticalValues(t *testing.T) {
	for _, row := range []struct {
		df       int
		at5, at1 float64
	}{{5, 11.070, 15.086}, {11, 19.675, 24.725}, {23, 35.172, 41.638}, {49, 66.339, 74.919}, {99, 123.225, 134.642}} {
		for p, critical := range map[float64]float64{.05: row.at5, .01: row.at1} {
			const e = 1e14
			counts := slices.Repeat([]int64{e}, row.df+1)
			d := int64(math.Sqrt(critical * e / 2))
			counts[0] += d
			counts[1] -= d
			got := stats.KeyCounts(counts)
			assert.Check(t, scalar.EqualWithinRel(got.Statistic, critical, 1e-6), "statistic")
			// The tolerance allows for the table's three decimals.
			assert.Check(t, scalar.EqualWithinRel(got.P, p, 0.0006), "P of %v at df %d", critical, row.df)
			if got.DF != row.df {
				t.Errorf("df %d, want %d", got.DF, row.df)
			}
		}
	}
}

func TestChiSquarePublishedCases(t *testing.T) {
	for _, row := range []struct {
		url          string
		counts       []int64
		statistic, p float64
	}{
		{"https://gist.github.com/mageddo/343e3da94be8305f200d7d2111fef6d5",
			[]int64{1, 2, 2, 4, 0, 3, 7, 2, 2, 5, 6, 1, 5, 4, 3, 1, 5, 1, 3, 5}, 23.16, .23},
		{"https://github.com/travisdesell/ngafid2.0/pull/307",
			[]int64{97, 73, 81, 76, 93, 79}, 5.59, .35},
		{"https://github.com/spring-cloud/spring-cloud-stream/issues/3117",
			[]int64{0, 1, 1, 1, 4, 4, 6, 3}, 12, .10},
	} {
		got := stats.KeyCounts(row.counts)
		assert.Check(t, scalar.EqualWithinAbs(got.Statistic, row.statistic, .0051), row.url+": statistic")
		assert.Check(t, scalar.EqualWithinAbs(got.P, row.p, .0051), row.url+": p")
	}
}

func TestChiSquareUndefined(t *testing.T) {
	if got := stats.KeyCounts([]int64{7}); got != (stats.ChiSquare{P: 1}) {
		t.Errorf("one partition: %+v, want statistic 0, df 0, p 1", got)
	}
	if got := stats.KeyCounts([]int64{0, 0, 0}); !math.IsNaN(got.Statistic) || !math.IsNaN(got.P) || got.DF != 2 {
		t.Errorf("all counts zero: %+v", got)
	}
	// Two keys on 100 partitions collide with probability 0.01, but chi-square would give about
	// 1e-8.
	collision := make([]int64, 100)
	collision[3] = 2
	if got := stats.KeyCounts(collision); !math.IsNaN(got.P) || !scalar.EqualWithinAbs(got.Statistic, 198, 1e-9) {
		t.Errorf("two keys on 100 partitions: %+v", got)
	}
	if got := stats.KeyCounts([]int64{9, 0}); !math.IsNaN(got.P) {
		t.Errorf("nine keys: %+v", got)
	}
}

func TestChiSquareProperties(t *testing.T) {
	testmode.Check(t, func(rt *rapid.T) {
		counts := rapid.SliceOfN(rapid.Int64Range(0, 1000), 2, 40).Draw(rt, "counts")
		counts[0] += 1000
		got := stats.KeyCounts(counts)
		if !(got.Statistic >= 0) || !(got.P >= 0 && got.P <= 1) {
			rt.Fatalf("%+v", got)
		}
		counts[0]++ // Raising the largest count must not raise p.
		if more := stats.KeyCounts(counts); more.P > got.P+1e-12 {
			rt.Fatalf("p rose from %v to %v", got.P, more.P)
		}
	})
}

// The expected values were computed independently in rational arithmetic.
func TestOccupancy(t *testing.T) {
	for _, row := range []struct {
		keys, partitions int
		mean             float64
		median, p99      int
	}{
		{6, 6, 2.408179, 2, 4}, {12, 6, 3.929197, 4, 6}, {60, 6, 14.160827, 14, 19}, {600, 6, 112.836578, 112, 128},
		{10, 10, 2.748689, 3, 5}, {100, 10, 15.124527, 15, 20}, {1000, 10, 115.663582, 115, 130},
		{12, 12, 2.875992, 3, 5}, {120, 12, 15.451174, 15, 21}, {1200, 12, 116.611319, 116, 131},
		{50, 50, 3.805455, 4, 6}, {500, 50, 17.761747, 18, 23},
		{100, 100, 4.232595, 4, 6}, {1000, 100, 18.761660, 19, 24},
	} {
		o := stats.NewOccupancy(row.keys, row.partitions)
		assert.Check(t, scalar.EqualWithinAbs(o.Mean(), row.mean, 5.1e-7), "E[max] of %d on %d", row.keys, row.partitions)
		if median, p99 := o.Quantile(.5), o.Quantile(.99); median != row.median || p99 != row.p99 {
			t.Errorf("%d on %d: median %d, p99 %d; want %d, %d", row.keys, row.partitions, median, p99, row.median, row.p99)
		}
	}
	assert.Check(t, scalar.EqualWithinAbs(stats.NewOccupancy(6, 6).AtMost(1), 5./324, 1e-12), "P(max = 1) of 6 on 6")
}

// The reference counts W(m, N), the placements of m keys on N partitions with at most c keys each.
// A new key has N choices, minus those where its partition is already full:
//
//	W(m+1, N) = N W(m, N) - N C(m, c) W(m-c, N-1)
func TestOccupancyMatchesExactCount(t *testing.T) {
	worst := 0.0
	for partitions := 1; partitions <= 12; partitions++ {
		for _, keys := range []int{0, 1, 2, 3, 7, 12, 25, 60} {
			o := stats.NewOccupancy(keys, partitions)
			for c := 0; c <= keys+1; c++ {
				want := atMost(keys, partitions, c)
				worst = max(worst, math.Abs(o.AtMost(c)-want))
				assert.Check(t, scalar.EqualWithinAbs(o.AtMost(c), want, 1e-11), "P(max ≤ %d) of %d on %d", c, keys, partitions)
			}
		}
	}
	for _, row := range [][3]int{{600, 60, 20}, {600, 60, 17}, {1500, 150, 22}, {900, 3, 330}} {
		got, want := stats.NewOccupancy(row[0], row[1]).AtMost(row[2]), atMost(row[0], row[1], row[2])
		worst = max(worst, math.Abs(got-want))
		assert.Check(t, scalar.EqualWithinAbs(got, want, 1e-11), "P(max ≤ %d) of %d on %d", row[2], row[0], row[1])
	}
	t.Logf("largest error: %.2g", worst)
}

// atMost returns P(max ≤ c) by counting placements.
func atMost(keys, partitions, c int) float64 {
	ways := make([]*big.Int, keys+1) // ways[m] is W(m, N-1), starting with zero partitions
	for m := range ways {
		ways[m] = big.NewInt(0)
	}
	ways[0] = big.NewInt(1)
	for n := int64(1); n <= int64(partitions); n++ {
		next := make([]*big.Int, keys+1)
		next[0] = big.NewInt(1)
		choose := big.NewInt(0) // the binomial coefficient C(m, c)
		for m := range keys {
			switch {
			case m == c:
				choose.SetInt64(1)
			case m > c:
				choose.Mul(choose, big.NewInt(int64(m)))
				choose.Div(choose, big.NewInt(int64(m-c)))
			}
			next[m+1] = new(big.Int).Set(next[m])
			if m >= c {
				next[m+1].Sub(next[m+1], new(big.Int).Mul(choose, ways[m-c]))
			}
			next[m+1].Mul(next[m+1], big.NewInt(n))
		}
		ways = next
	}
	all := new(big.Int).Exp(big.NewInt(int64(partitions)), big.NewInt(int64(keys)), nil)
	p, _ := new(big.Rat).SetFrac(ways[keys], all).Float64()
	return p
}

func TestOccupancyIsADistribution(t *testing.T) {
	testmode.Check(t, func(rt *rapid.T) {
		keys := rapid.IntRange(0, 3000).Draw(rt, "keys")
		partitions := rapid.IntRange(1, 500).Draw(rt, "partitions")
		o := stats.NewOccupancy(keys, partitions)
		smallest := (keys + partitions - 1) / partitions
		last := 0.0
		for c := -1; c <= keys; c++ {
			p := o.AtMost(c)
			if p < last || p > 1 {
				rt.Fatalf("P(max ≤ %d) = %v after %v", c, p, last)
			}
			last = p
		}
		if last != 1 || o.AtMost(smallest-1) != 0 {
			rt.Fatalf("CDF ranges from %v to %v, want 0 to 1", o.AtMost(smallest-1), last)
		}
		if m := o.Mean(); m < float64(smallest) || m > float64(keys) {
			rt.Fatalf("mean %v", m)
		}
		if q := o.Quantile(.9); o.AtMost(q) < .9 || o.AtMost(q-1) >= .9 && q > smallest {
			rt.Fatalf("wrong 0.9-quantile: P(max ≤ %d) = %v", q, o.AtMost(q))
		}
	})
}

// The case of 12 country codes on 48 partitions comes from
// https://www.michal-drozd.com/en/blog/kafka-partition-skew-contracts/.
func TestExpectedIdle(t *testing.T) {
	assert.Check(t, scalar.EqualWithinAbs(stats.ExpectedIdle(12, 48), 37.28, 0.005), "idle")
	assert.Check(t, scalar.EqualWithinAbs(stats.ExpectedIdle(0, 1), 1, 0), "idle without keys")
	assert.Check(t, scalar.EqualWithinAbs(stats.ExpectedIdle(1, 1), 0, 0), "idle of one partition")
	assert.Check(t, scalar.EqualWithinAbs(stats.ExpectedIdle(2, 2), .5, 1e-15), "idle of two")
}

func BenchmarkOccupancy(b *testing.B) {
	for _, size := range [][2]int{{1200, 12}, {100_000, 10_000}} {
		b.Run(fmt.Sprintf("keys=%d/partitions=%d", size[0], size[1]), func(b *testing.B) {
			for b.Loop() {
				stats.NewOccupancy(size[0], size[1])
			}
		})
	}
}

func TestLooksRandom(t *testing.T) {
	for want, list := range map[bool][][]int64{
		true:  {{7}, {2, 0, 0}, {500, 500}, {95, 108, 101, 88, 112, 96}},
		false: {{100, 0}, {120, 120, 120, 120, 120, 0}, {1e4, 1e4, 1e4, 1e4, 1e4, 1e4}},
	} {
		for _, keys := range list {
			if got := stats.LooksRandom(keys); got != want {
				t.Errorf("%v: got %t, want %t", keys, got, want)
			}
		}
	}
}
