package collect

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// Buckets must be contiguous and at most 1/128 as wide as their lower bound.
func TestHistogramBuckets(t *testing.T) {
	next := int64(0)
	for i := range buckets {
		low, high := bounds(i, subBits)
		if low != next || bucket(low, subBits) != i || bucket(high, subBits) != i {
			t.Fatalf("bucket %d is %d to %d, after %d; its bounds are in %d and %d", i, low, high, next, bucket(low, subBits),
				bucket(high, subBits))
		}
		if float64(high-low) > float64(low)/128 {
			t.Fatalf("bucket %d, %d to %d, is too wide", i, low, high)
		}
		if high == math.MaxInt64 {
			return
		}
		next = high + 1
	}
	t.Fatal("no bucket ends at MaxInt64")
}

func TestHistogram(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		shift := rapid.IntRange(0, 62).Draw(t, "shift")
		values := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) int64 {
			return rapid.Int64Min(0).Draw(t, "value") >> shift
		}), 1, 200).Draw(t, "values")
		var one, many Histogram
		for _, v := range values {
			one.Add(v)
		}
		many.AddDifferences(make([]int64, len(values)), values)
		slices.Sort(values)
		for _, q := range []float64{1e-9, .25, .5, .9, .999, 1} {
			want := float64(values[int(math.Ceil(q*float64(len(values))))-1])
			if got := one.Quantile(q); !scalar.EqualWithinRel(got, want, .004) || got != many.Quantile(q) {
				t.Fatalf("quantile %g: %g and %g, want %g", q, got, many.Quantile(q), want)
			}
		}
		var mean float64
		for _, v := range values {
			mean += float64(v) / float64(len(values))
		}
		if !scalar.EqualWithinRel(one.Mean(), mean, 1e-12) || one.Mean() != many.Mean() || one.Max() != values[len(values)-1] ||
			one.Max() != many.Max() {
			t.Fatalf("means %g and %g, want %g; largest %d and %d", one.Mean(), many.Mean(), mean, one.Max(), many.Max())
		}
	})
	var none Histogram
	if !math.IsNaN(none.Mean()) || !math.IsNaN(none.Quantile(.5)) || none.Max() != 0 || none.Count() != 0 {
		t.Error("an empty histogram must return NaN or 0")
	}
}

func TestCompactHistogram(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		var compact CompactHistogram
		var fine Histogram
		for _, x := range rapid.SliceOfN(rapid.Int64Range(0, math.MaxInt64), 1, 100).Draw(r, "x") {
			x >>= uint(rapid.IntRange(0, 62).Draw(r, "shift"))
			compact.Add(x)
			fine.Add(x)
		}
		for _, q := range []float64{0.01, 0.5, 0.99, 1} {
			got, want := compact.Quantile(q), fine.Quantile(q)
			if !scalar.EqualWithinAbs(got, want, 0.037*want+1e-9) { // the combined error of both histograms
				r.Fatalf("quantile %g: %g, want %g", q, got, want)
			}
		}
	})
	if !math.IsNaN(new(CompactHistogram).Quantile(0.5)) {
		t.Error("the quantile of an empty histogram must be NaN")
	}
}
