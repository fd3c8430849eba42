package traffic

import (
	"math"
	"slices"
	"testing"
)

// bucketCases returns weights that are numerous and regular enough for a bucketFiller.
func bucketCases(t *testing.T) map[string][]float64 {
	const n = 2 * smallAlias
	ascending := zipfWeights(t, 1.2, n)
	slices.Reverse(ascending)
	return map[string][]float64{
		"zipf":      zipfWeights(t, 1, n),
		"ascending": ascending,
		"equal":     ones(n),
		"zeros":     slices.Concat(make([]float64, 10), zipfWeights(t, 0.5, n), make([]float64, 1000)),
	}
}

func bucketsOf(t *testing.T, weights []float64) bucketFiller {
	t.Helper()
	f, err := newWeightedFiller(weights)
	if _, ok := f.(bucketFiller); err != nil || !ok {
		t.Fatalf("got %T and error %v, want a bucketFiller", f, err)
	}
	return f.(bucketFiller)
}

// TestBucketShares computes the probability of every key from the tables.
func TestBucketShares(t *testing.T) {
	for name, weights := range bucketCases(t) {
		f := bucketsOf(t, weights)
		picked, shares := aliasShares(f.pick), make([]float64, len(weights))
		if f.remainders != nil {
			for key, share := range aliasShares(f.remainders) {
				shares[key] = share * picked[len(f.buckets)]
			}
		}
		for i, b := range f.buckets {
			for key := b.first; key < b.first+b.size; key++ {
				shares[key] += picked[i] / float64(b.size)
			}
		}
		total, distance := pairwiseSum(weights), 0.0
		for key, w := range weights {
			distance += math.Abs(shares[key]-w/total) / 2
			if w == 0 && shares[key] != 0 {
				t.Fatalf("%s: key %d has weight 0 and probability %g", name, key, shares[key])
			}
		}
		if distance > 0x1p-31 {
			t.Errorf("%s: the total variation error is %g", name, distance)
		}
	}
}

func TestBucketDraws(t *testing.T) {
	weights := zipfWeights(t, 1, 2*smallAlias)
	f := bucketsOf(t, weights)
	column := make([]int32, max(2_000_000, sampleSize(10_000_000)))
	f.fill(column, nil, 1, 0)
	wantFit(t, "zipf", countBy(column, len(weights)), weights, zipfWeights(t, 1+0.01*coarse(), len(weights)))

	part := make([]int32, 1000)
	if f.fill(part, nil, 1, 777); !slices.Equal(part, column[777:1777]) {
		t.Error("the keys depend on the batch")
	}

	// The remainders are too small for the test above. Here they are all that separates the two distributions.
	weights = ones(2 * smallAlias)
	for i := 0; i < len(weights); i += 2 {
		weights[i] = 1.01
	}
	bucketsOf(t, weights).fill(column, nil, 2, 0)
	for i := range column {
		column[i] %= 2
	}
	wantFit(t, "even and odd keys", countBy(column, 2), []float64{1.01, 1}, []float64{1, 1})
}

func TestIrregularWeightsUseOneTable(t *testing.T) {
	weights := make([]float64, 2*smallAlias)
	for i := range weights {
		weights[i] = float64(1 + i%7)
	}
	f, err := newWeightedFiller(weights)
	if _, ok := f.(aliasFiller); err != nil || !ok {
		t.Errorf("got %T and error %v, want an aliasFiller", f, err)
	}
	weights = ones(2 * smallAlias)
	weights[5] = -1
	if _, err := newWeightedFiller(weights); err == nil {
		t.Error("a negative weight is accepted")
	}
}
