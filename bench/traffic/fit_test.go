package traffic

import (
	"math"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// alpha is the significance level. Tests fail if the fit is either too poor or implausibly good.
const alpha = 1e-6

// coarse multiplies the errors that the tests of the samplers must detect. Their comments give the nightly errors.
func coarse() float64 { return testmode.BySize(3.0, 3, 1) }

// sampleSize reduces a nightly sample. An error that is three times as large needs a ninth of the draws.
func sampleSize(nightly float64) int { return int(nightly / (coarse() * coarse())) }

// chiSquareP returns the p-value of a chi-square goodness-of-fit test. It pools adjacent cells
// until each expects at least 5 draws.
func chiSquareP(observed []int64, weights []float64) float64 {
	var draws, total float64
	for i, n := range observed {
		draws += float64(n)
		total += weights[i]
	}
	var statistic, n, expected, lastN, lastExpected float64
	cells := 0
	for i := range observed {
		n += float64(observed[i])
		expected += weights[i] / total * draws
		if expected >= 5 {
			statistic += (n - expected) * (n - expected) / expected
			lastN, lastExpected = n, expected
			n, expected = 0, 0
			cells++
		}
	}
	if cells > 0 && (n > 0 || expected > 0) { // Pool the remainder with the last cell.
		statistic -= (lastN - lastExpected) * (lastN - lastExpected) / lastExpected
		lastN, lastExpected = lastN+n, lastExpected+expected
		statistic += (lastN - lastExpected) * (lastN - lastExpected) / lastExpected
	}
	if cells < 2 {
		return math.NaN()
	}
	return distuv.ChiSquared{K: float64(cells - 1)}.Survival(statistic)
}

func fits(p float64) bool { return p > alpha && p < 1-alpha }

// wantFit checks that the counts fit the weights. To prove that the test is sensitive enough, they
// must not fit the control, a slightly different distribution.
func wantFit(t *testing.T, name string, observed []int64, weights, control []float64) {
	t.Helper()
	if p := chiSquareP(observed, weights); !fits(p) {
		t.Errorf("%s: chi-square p = %g", name, p)
	}
	if p := chiSquareP(observed, control); fits(p) {
		t.Errorf("%s: the control also fits: p = %g", name, p)
	}
}

// TestChiSquareP uses hand-computed values. The first is 2·8²/50 = 2.56 with one degree of
// freedom.
func TestChiSquareP(t *testing.T) {
	if p := chiSquareP([]int64{42, 58}, []float64{1, 1}); !scalar.EqualWithinAbs(p, 0.109598583, 1e-8) {
		t.Errorf("p = %.9f", p)
	}
	// Cells 100+k, 100, 100−k give chi-square 2k²/100. With two degrees of freedom, p =
	// exp(−chi-square/2).
	if p := chiSquareP([]int64{100 + 17, 100, 100 - 17}, []float64{2, 2, 2}); !scalar.EqualWithinAbs(p, math.Exp(-2*17*17/200.), 1e-12) {
		t.Errorf("p = %.9f", p)
	}
	// Pooling the last three cells gives an exact 50:50 fit.
	if p := chiSquareP([]int64{50, 2, 1, 47}, []float64{50, 2, 2, 46}); !scalar.EqualWithinAbs(p, 1, 1e-12) {
		t.Errorf("p = %.9f", p)
	}
}
