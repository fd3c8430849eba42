package metrics

import (
	"math"
)

// gini returns the Gini coefficient of n partitions, given the non-zero loads in ascending order:
//
//	G = ΣΣ |x_i - x_j| / (2 n Σx) = Σ (2i - n - 1) x_i / (n Σx), for i = 1…n
//
// Pairing terms from both ends avoids floating-point cancellation.
func gini(sorted []int64, n int) float64 {
	idle := n - len(sorted)
	var total, sum float64
	for _, l := range sorted {
		total += float64(l)
	}
	for i := range n / 2 {
		if n-1-i < idle { // The remaining partitions are idle.
			break
		}
		difference := sorted[n-1-i-idle]
		if i >= idle {
			difference -= sorted[i-idle]
		}
		sum += float64(n-1-2*i) * float64(difference)
	}
	return sum / (float64(n) * total)
}

// entropy returns -Σ q ln q / ln n, where q is a partition's share of the load. It takes the same
// arguments as gini.
func entropy(sorted []int64, n int) float64 {
	var total float64
	for _, l := range sorted {
		total += float64(l)
	}
	switch {
	case total == 0:
		return math.NaN()
	case n == 1:
		return 1
	}
	var h float64
	for i := 0; i < len(sorted); {
		equal := 1
		for i+equal < len(sorted) && sorted[i+equal] == sorted[i] {
			equal++
		}
		q := float64(sorted[i]) / total
		h -= float64(equal) * q * math.Log(q)
		i += equal
	}
	return min(max(h/math.Log(float64(n)), 0), 1)
}
