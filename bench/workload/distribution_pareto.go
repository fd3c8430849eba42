package workload

import "math"

// Pareto divides a Pareto population into n equal parts and gives each key the share of one part.
// The key of rank i has the share
//
//	p_i = F(i/n) − F((i−1)/n),   F(q) = q^(1−1/A)
//
// Top shares therefore do not depend on n. At A = 1.16, the top 20% of keys have 80% of the
// records. Using midpoint quantiles as weights would be 10% off for A near 1, even with a million
// keys.
type Pareto struct {
	A float64 // tail exponent; must exceed 1 for the mean to be finite
}

func (p Pareto) String() string { return "pareto:" + formatFloat(p.A) }

func (p Pareto) validate() (parameter int, problem, fix string) {
	if !(p.A > 1) || !isFinite(p.A) {
		return 0, "A must be above 1 for the mean to be finite", "use a value such as pareto:1.16"
	}
	return 0, "", ""
}

// fill computes i^t − (i−1)^t, where t = 1 − 1/A. For large i it uses a corrected midpoint
// rule at c = i − ½:
//
//	t·c^(t−1) · (1 + (t−1)(t−2)/24/c² + (t−1)(t−2)(t−3)(t−4)/1920/c⁴ + …)
func (p Pareto) fill(w []float64, first, n int) {
	const exact = 512 // Later ranks use the series, whose error is below c^−6/400.
	t := 1 - 1/p.A
	for len(w) > 0 && first <= exact {
		i := float64(first)
		w[0] = -math.Pow(i, t) * math.Expm1(t*math.Log1p(-1/i)) // This form avoids cancellation.
		w, first = w[1:], first+1
	}
	x := float64(first) - 0.5
	fillPowers(w, x, 1-t)
	second := (t - 1) * (t - 2) / 24
	fourth := second * (t - 3) * (t - 4) / 80
	for j := range w {
		c := x + float64(j)
		r := 1 / (c * c)
		w[j] *= t + t*r*(second+fourth*r)
	}
}
