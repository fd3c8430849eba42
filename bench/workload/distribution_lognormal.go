package workload

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// LogNormal divides a log-normal population into n equal parts and gives each key the share of one
// part. With Φ as the standard normal CDF, the key of rank i has the share
//
//	p_i = F(i/n) − F((i−1)/n),   F(q) = Φ(Φ⁻¹(q) + Sigma)
//
// Top shares therefore do not depend on n. At Sigma = 1.5, the top 10% of keys have 58.6% of the
// records.
type LogNormal struct {
	Mu    float64 // mean of the log weight; accepted for fitted data, but does not affect shares
	Sigma float64 // standard deviation of the log weight; 0 gives equal keys
}

func (l LogNormal) String() string {
	return "lognormal:" + formatFloat(l.Mu) + "," + formatFloat(l.Sigma)
}

func (l LogNormal) validate() (parameter int, problem, fix string) {
	if !isFinite(l.Mu) {
		return 0, "MU is not a finite number", "use a value such as lognormal:0,1.5"
	}
	if !(l.Sigma >= 0) || !isFinite(l.Sigma) {
		return 1, "SIGMA must not be negative", "use a value such as lognormal:0,1.5"
	}
	return 0, "", ""
}

// fill computes n·p_i. Differences of F lose precision except near the ends, so elsewhere it
// integrates the quantile function g with a corrected midpoint rule:
//
//	n·p_i = g + h²/24·g″ + h⁴/1920·g⁗ + …    at q = (i−½)/n,  h = 1/n
//	g(q)  = exp(−Sigma·z − Sigma²/2)         z = Φ⁻¹(q)
//
// With r = z′ = 1/φ(z), the k-th derivative is g·r^k·P_k(z), where P_1 = −Sigma and P_(k+1)
// = P_k′ + (k·z − Sigma)·P_k.
func (l LogNormal) fill(w []float64, first, n int) {
	const (
		ends   = 64   // ranks at each end that use differences of F
		fourth = 4096 // ranks at each end that need the fourth derivative
	)
	s, h := l.Sigma, 1/float64(n)
	for j := range w {
		i := first + j
		near := min(i, n+1-i) // rank from the nearer end
		if near <= ends {
			w[j] = l.part(i, n)
			continue
		}
		z := normalQuantile(2*i-1, 2*n)
		r := h * math.Sqrt(2*math.Pi) * math.Exp(z*z/2)
		p2 := s*s - s*z
		correction := r * r / 24 * p2
		if near <= fourth {
			p3 := -s + (2*z-s)*p2
			p3Derivative := 2*p2 - s*(2*z-s)
			p4 := p3Derivative + (3*z-s)*p3
			correction += r * r * r * r / 1920 * p4
		}
		g := math.Exp(-s * (z + s/2))
		w[j] = g + g*correction
	}
}

// part returns n·p_i as a difference of F.
func (l LogNormal) part(i, n int) float64 {
	lower := normalQuantile(i-1, n) + l.Sigma
	upper := normalQuantile(i, n) + l.Sigma
	if lower > 0 {
		lower, upper = -upper, -lower // Use the lower tail, where the CDF is more precise.
	}
	return float64(n) * (normalCDF(upper) - normalCDF(lower))
}

func normalCDF(x float64) float64 { return math.Erfc(-x/math.Sqrt2) / 2 }

// normalQuantile returns Φ⁻¹(i/n) for i from 0 to n, to full precision in both
// tails.
func normalQuantile(i, n int) float64 {
	if i > n-i {
		return -mathext.NormalQuantile(float64(n-i) / float64(n))
	}
	return mathext.NormalQuantile(float64(i) / float64(n))
}
