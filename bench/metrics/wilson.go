package metrics

import "math"

// Wilson returns the 95% Wilson score interval for a proportion. Unlike the normal approximation,
// it remains usable near 0 and 1. See Wilson, "Probable Inference, the Law of Succession, and
// Statistical Inference", JASA 22 (1927).
func Wilson(hits, trials int64) (low, high float64) {
	const z = 1.959963984540054 // 97.5th percentile of the standard normal distribution
	n := float64(trials)
	p := float64(hits) / n
	middle := p + z*z/(2*n)
	width := z * math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	low, high = (middle-width)/(1+z*z/n), (middle+width)/(1+z*z/n)
	if hits == 0 {
		low = 0 // Avoid rounding error.
	}
	if hits == trials {
		high = 1
	}
	return low, high
}
