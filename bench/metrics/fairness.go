package metrics

import (
	"cmp"
	"math"
	"slices"
)

// Jain returns Jain's fairness index, (Σx)² / (n Σx²) (Jain, Chiu and Hawe, 1984). It ranges
// from 1/n, if only one value is positive, to 1, if all values are equal or x is empty.
func Jain(x []float64) float64 {
	largest := 0.0
	for _, v := range x {
		largest = max(largest, v)
	}
	if largest == 0 {
		return 1
	}
	var sum, squares float64
	for _, v := range x {
		v /= largest // Scaling keeps the squares from overflowing.
		sum += v
		squares += v * v
	}
	return sum * sum / (float64(len(x)) * squares)
}

// MaxMin returns the weighted max-min fair allocation of capacity. Small demands are met in full,
// and the others share the remainder in proportion to their weights. Weights must be positive; nil
// means equal weights.
func MaxMin(demands, weights []float64, capacity float64) []float64 {
	weight := func(i int) float64 {
		if weights == nil {
			return 1
		}
		return weights[i]
	}
	order := make([]int, len(demands))
	left := 0.0 // total weight of the demands not yet allocated
	for i := range demands {
		order[i] = i
		left += weight(i)
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(demands[a]/weight(a), demands[b]/weight(b)) })
	shares := make([]float64, len(demands))
	for _, i := range order {
		shares[i] = min(demands[i], capacity*weight(i)/left)
		capacity = math.Max(capacity-shares[i], 0)
		left -= weight(i)
	}
	return shares
}
