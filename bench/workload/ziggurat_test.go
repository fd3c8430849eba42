package workload

import (
	"math"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/partition"
)

// TestZigguratAreas checks the paper's constants: all layers have the same area
// and the last one ends at the top of the density.
func TestZigguratAreas(t *testing.T) {
	for name, c := range map[string]struct {
		*ziggurat
		r, area, beyond float64 // beyond is the area of the tail
	}{
		"exponential": {exponentials, exponentialTail, exponentialArea, math.Exp(-exponentialTail)},
		"normal":      {normals, normalTail, normalArea, math.Sqrt(math.Pi/2) * math.Erfc(normalTail/math.Sqrt2)},
	} {
		if got := c.r*c.y[1] + c.beyond; math.Abs(got/c.area-1) > 1e-9 {
			t.Errorf("%s: the lowest layer has %g, want %g", name, got, c.area)
		}
		for i := 1; i < layers; i++ {
			if got := c.x[i] * (c.y[i+1] - c.y[i]); math.Abs(got/c.area-1) > 1e-7 {
				t.Errorf("%s: layer %d has %g, want %g", name, i, got, c.area)
			}
		}
	}
}

// equalCells counts draws in n cells that are equally likely under cdf.
func equalCells(n, draws int, cdf func(float64) float64, draw func(word uint64) float64) []int64 {
	counts := make([]int64, n)
	for i := range draws {
		counts[min(int(cdf(draw(partition.Draw(5, 1, 0, i)))*float64(n)), n-1)]++
	}
	return counts
}

func ones(n int) []float64 {
	w := make([]float64, n)
	for i := range w {
		w[i] = 1
	}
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
	const n, draws = 500, 1_500_000
	exp, controlExp := distuv.Exponential{Rate: 1}, distuv.Exponential{Rate: 1.01}
	wantFit(t, "exponential", equalCells(n, draws, exp.CDF, exponential), ones(n), cellProbabilities(n, exp.Quantile, controlExp.CDF))
	norm, controlNorm := distuv.UnitNormal, distuv.Normal{Sigma: 1.01}
	wantFit(t, "normal", equalCells(n, draws, norm.CDF, normal), ones(n), cellProbabilities(n, norm.Quantile, controlNorm.CDF))

	// The cells above are too coarse for the tails, so test those separately.
	for name, c := range map[string]struct {
		draw func(uint64) float64
		tail []float64 // probability that draw exceeds 7, 8, 9 and 10
	}{
		"exponential": {exponential, []float64{exp.Survival(7), exp.Survival(8), exp.Survival(9), exp.Survival(10)}},
		"normal":      {func(w uint64) float64 { return 2*math.Abs(normal(w)) + 0.5 }, []float64{2 * norm.Survival(3.25), 2 * norm.Survival(3.75), 2 * norm.Survival(4.25), 2 * norm.Survival(4.75)}},
	} {
		counts := make([]int64, len(c.tail)+1)
		for i := range 3 * draws {
			x := c.draw(partition.Draw(6, 2, 0, i))
			counts[max(0, min(int(x-6), len(c.tail)))]++
		}
		weights, control := make([]float64, len(counts)), make([]float64, len(counts))
		above := 1.0
		for i, p := range append(c.tail, 0) {
			if i == len(c.tail) {
				p = 0
			}
			weights[i] = above - p
			above = p
		}
		copy(control, weights)
		control[2] *= 1.5 // Perturb the first cell that lies wholly in the tail.
		wantFit(t, name+" tail", counts, weights, control)
	}
}
