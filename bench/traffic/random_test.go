package traffic

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/partition/routers"
)

var oracleExponents = []float64{0.5, 0.99, 1, 1.2, 2}

func zipfWeights(t testing.TB, s float64, n int) []float64 {
	t.Helper()
	w, err := KeySpace{Distribution: Zipf{s}, KeyCount: n}.Weights()
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func drawCounts(s *aliasTable, random rand.Source, n, draws int) []int64 {
	counts := make([]int64, n)
	for range draws {
		counts[s.At(random.Uint64())]++
	}
	return counts
}

// The draws must fit their Zipf weights, but not a 1% different exponent or ranks shifted by one.
func TestAliasFitsZipf(t *testing.T) {
	for _, s := range oracleExponents {
		for _, n := range []int{50, 5000} {
			draws, off := sampleSize(1_500_000), 1+0.01*coarse()
			if s < 0.9 {
				off = 1 + 0.02*coarse() // Mild skew is less sensitive to the exponent.
			}
			if n > 50 {
				draws = sampleSize(800_000) // enough samples to detect an off-by-one rank
			}
			weights := zipfWeights(t, s, n)
			alias, err := newAliasTable(weights)
			if err != nil {
				t.Fatal(err)
			}
			shifted := append(slices.Clone(weights[1:]), weights[0])
			name := fmt.Sprintf("s=%g n=%d", s, n)
			counts := drawCounts(alias, rand.NewPCG(7, uint64(n)), n, draws)
			if n == 50 {
				wantFit(t, name, counts, weights, zipfWeights(t, s*off, n))
			}
			wantFit(t, name, counts, weights, shifted)
		}
	}
}

// aliasShares returns the exact probability of each key in an alias table.
func aliasShares(a *aliasTable) []float64 {
	const whole = 1 << 32
	shares := make([]float64, len(a.cells))
	for i, cell := range a.cells {
		own := cell >> 32
		shares[i] += float64(own)
		shares[uint32(cell)] += float64(whole - own)
	}
	for i := range shares {
		shares[i] /= whole * float64(len(a.cells))
	}
	return shares
}

// TestAliasShares checks the documented bound on the rounding error.
func TestAliasShares(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	cases := map[string][]float64{
		"one":         {7},
		"equal":       {2, 2, 2},
		"zeros":       {0, 3, 0, 1, 0},
		"one heavy":   append(make([]float64, 999), 1),
		"tiny":        {5e-324, 5e-324},
		"huge":        {1e300, 2e300, 1e-300},
		"zipf 0.5":    zipfWeights(t, 0.5, 100_000),
		"zipf 1.05":   zipfWeights(t, 1.05, 100_000),
		"zipf 3":      zipfWeights(t, 3, 100_000),
		"hot set":     {40, 40, 5, 5, 5, 5},
		"exponential": make([]float64, 1000),
	}
	for i := range cases["exponential"] {
		cases["exponential"][i] = random.ExpFloat64()
	}
	for name, weights := range cases {
		a, err := newAliasTable(weights)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		total := pairwiseSum(weights)
		var variation float64
		for i, share := range aliasShares(a) {
			variation += math.Abs(share-weights[i]/total) / 2
			if weights[i] == 0 && share != 0 {
				t.Errorf("%s: key %d has the share %g and no weight", name, i, share)
			}
		}
		if variation > 0x1p-32 {
			t.Errorf("%s: total variation distance %g, want at most 2^-32", name, variation)
		}
	}
}

func TestAliasInvalidWeights(t *testing.T) {
	for _, weights := range [][]float64{nil, {}, {0}, {0, 0}, {1, -1}, {math.NaN()}, {1, math.Inf(1)},
		{math.MaxFloat64, math.MaxFloat64}} {
		if _, err := newAliasTable(weights); err == nil {
			t.Errorf("%v: no error", weights)
		}
	}
}

// TestStreams checks that consecutive random streams are independent: the Hamming distance between
// their first values must be binomial.
func TestStreams(t *testing.T) {
	var differing [65]int64
	seen := map[uint64]bool{}
	for seed := range uint64(30) {
		for number := range uint64(30) {
			previous := uint64(0)
			for index := range uint64(30) {
				word := newPCG(seed, number, index).Uint64()
				if seen[word] {
					t.Fatalf("stream (%d, %d, %d) starts with the same value as another stream", seed, number, index)
				}
				seen[word] = true
				if index > 0 {
					differing[bits.OnesCount64(word^previous)]++
				}
				previous = word
			}
		}
	}
	weights, control := make([]float64, 65), make([]float64, 65)
	for k := range weights {
		weights[k] = exactBinomial(k, 64, 0.5)
		control[k] = exactBinomial(k, 64, 0.51)
	}
	wantFit(t, "bits", differing[:], weights, control)
}

// TestZigguratAreas checks the paper's constants: all layers have the same area
// and the last one ends at the top of the density.
func TestZigguratAreas(t *testing.T) {
	z := exponentials
	if got := exponentialTail*z.y[1] + math.Exp(-exponentialTail); !scalar.EqualWithinRel(got, exponentialArea, 1e-9) {
		t.Errorf("the lowest layer has %g, want %g", got, exponentialArea)
	}
	for i := 1; i < layers; i++ {
		if got := z.x[i] * (z.y[i+1] - z.y[i]); !scalar.EqualWithinRel(got, exponentialArea, 1e-7) {
			t.Errorf("layer %d has %g, want %g", i, got, exponentialArea)
		}
	}
}

// equalCells counts draws in n cells that are equally likely under cdf.
func equalCells(n, draws int, cdf func(float64) float64, draw func(word uint64) float64) []int64 {
	counts := make([]int64, n)
	for i := range draws {
		counts[min(int(cdf(draw(routers.Draw(5, 1, 0, i)))*float64(n)), n-1)]++
	}
	return counts
}

func ones(n int) []float64 {
	w := slices.Repeat([]float64{1}, n)
	return w
}

// cellProbabilities divides the range into n cells using quantile, and returns their probabilities
// under cdf.
func cellProbabilities(n int, quantile, cdf func(float64) float64) []float64 {
	w := make([]float64, n)
	below := 0.0
	for i := range w {
		upTo := 1.0
		if i+1 < n {
			upTo = cdf(quantile(float64(i+1) / float64(n)))
		}
		w[i] = upTo - below
		below = upTo
	}
	return w
}

func TestZigguratFits(t *testing.T) {
	const n = 500
	draws := sampleSize(3_500_000)
	exp, controlExp := distuv.Exponential{Rate: 1}, distuv.Exponential{Rate: 1 + 0.01*coarse()}
	wantFit(t, "exponential", equalCells(n, draws, exp.CDF, exponential), ones(n),
		cellProbabilities(n, exp.Quantile, controlExp.CDF))

	// The cells above are too coarse for the tail, so test it separately: below 7, up to 8, 9 and 10, and above.
	counts := make([]int64, 5)
	for i := range 3 * draws {
		x := exponential(routers.Draw(6, 2, 0, i))
		counts[max(0, min(int(x-6), 4))]++
	}
	weights := []float64{exp.CDF(7), exp.CDF(8) - exp.CDF(7), exp.CDF(9) - exp.CDF(8), exp.CDF(10) - exp.CDF(9), exp.Survival(10)}
	control := slices.Clone(weights)
	control[2] *= 1 + 0.5*coarse() // Perturb the first cell that lies wholly in the tail.
	wantFit(t, "tail", counts, weights, control)
}
