package tenancy

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/combin"
	"gonum.org/v1/gonum/stat/distuv"
)

// overlaps returns a histogram of the number of partitions shared by pairs of tenants.
func overlaps(shard func(name string, k, n int) []int32, pairs, k, n int) []float64 {
	counts := make([]float64, k+1)
	for i := range pairs {
		a, b := shard(fmt.Sprint("tenant-", 2*i), k, n), shard(fmt.Sprint("tenant-", 2*i+1), k, n)
		common := 0
		for _, p := range a {
			if slices.Contains(b, p) {
				common++
			}
		}
		counts[common]++
	}
	return counts
}

// fit returns the chi-squared p-value against the hypergeometric distribution, P(overlap = i) =
// C(k,i) C(n-k,k-i) / C(n,k). Rare outcomes are pooled.
func fit(counts []float64, pairs, k, n int) float64 {
	var seen, want []float64
	restSeen, restWant := 0.0, 0.0
	for i, c := range counts {
		expected := 0.0
		if k-i <= n-k {
			expected = float64(pairs) * float64(combin.Binomial(k, i)) * float64(combin.Binomial(n-k, k-i)) / float64(combin.Binomial(n, k))
		}
		if expected < 10 {
			restSeen, restWant = restSeen+c, restWant+expected
			continue
		}
		seen, want = append(seen, c), append(want, expected)
	}
	if restWant > 0 {
		seen, want = append(seen, restSeen), append(want, restWant)
	}
	return distuv.ChiSquared{K: float64(len(seen) - 1)}.Survival(stat.ChiSquare(seen, want))
}

// The documentation of Shuffle quotes this figure.
func TestChanceOfAnySharedPartition(t *testing.T) {
	const pairs = 20_000 // The standard error is a third of a point.
	sharing := 1 - overlaps(shard, pairs, 3, 24)[0]/pairs
	if !scalar.EqualWithinAbs(sharing, 0.34, 0.01) {
		t.Errorf("%g of the pairs share a partition, want 0.34", sharing)
	}
}

// TestShuffleOverlap checks that shards overlap like random subsets. The table gives the exact
// probabilities of no overlap and full overlap.
func TestShuffleOverlap(t *testing.T) {
	const pairs = 2000
	for _, row := range []struct {
		n, k       int
		none, full float64
	}{
		{8, 2, .5357142857, .03571428571}, {8, 4, .01428571429, .01428571429}, {12, 3, .3818181818, .004545454545},
		{16, 4, .271978022, .0005494505495}, {24, 3, .6571146245, .0004940711462}, {50, 5, .5766386943, 4.719741736e-7},
	} {
		counts := overlaps(shard, pairs, row.k, row.n)
		if p := fit(counts, pairs, row.k, row.n); p < 1e-6 {
			t.Errorf("shards of %d of %d: overlaps %v, p %g", row.k, row.n, counts, p)
		}
		for at, want := range map[int]float64{0: row.none, row.k: row.full} {
			share := counts[at] / pairs
			if deviation := math.Sqrt(want * (1 - want) / pairs); !scalar.EqualWithinAbs(share, want, 5*deviation+1.0/pairs) {
				t.Errorf("shards of %d of %d: %g of the pairs share %d, want %g", row.k, row.n, share, at, want)
			}
		}
	}
	// As a control, shards of consecutive partitions must fail the test.
	run := func(name string, k, n int) []int32 {
		first := shard(name, 1, n)[0]
		var own []int32
		for i := range k {
			own = append(own, (first+int32(i))%int32(n))
		}
		return own
	}
	if p := fit(overlaps(run, pairs, 3, 12), pairs, 3, 12); p > 1e-6 {
		t.Errorf("consecutive shards passed the randomness test: p = %g", p)
	}
}

// TestShuffleGrows checks that a new partition replaces one partition in k/(n+1) of the shards and
// leaves the rest unchanged.
func TestShuffleGrows(t *testing.T) {
	const tenants, k, n = 2000, 3, 24
	entered := 0
	for i := range tenants {
		name := fmt.Sprint("tenant-", i)
		before, after := shard(name, k, n), shard(name, k, n+1)
		kept := 0
		for _, p := range after {
			if slices.Contains(before, p) {
				kept++
			}
		}
		switch {
		case slices.Contains(after, n):
			entered++
			if kept != k-1 {
				t.Fatalf("%s: %v became %v", name, before, after)
			}
		case kept != k:
			t.Fatalf("%s: %v became %v without the new partition", name, before, after)
		}
	}
	want := float64(k) / (n + 1)
	if share := float64(entered) / tenants; !scalar.EqualWithinAbs(share, want, 5*math.Sqrt(want*(1-want)/tenants)) {
		t.Errorf("the new partition is in %.4f of the shards, want %.4f", share, want)
	}
}
