package metrics

import (
	"slices"
	"sort"
)

// Reference functions and accessors for the tests.

func Gini(loads []int64) float64 { return gini(sortedNonZero(loads), len(loads)) }

func Entropy(loads []int64) float64 { return entropy(sortedNonZero(loads), len(loads)) }

func sortedNonZero(loads []int64) []int64 {
	var sorted []int64
	for _, l := range loads {
		if l > 0 {
			sorted = append(sorted, l)
		}
	}
	slices.Sort(sorted)
	return sorted
}

func CeilingShare(loads []int64) float64 { return 1 / Imbalance(loads) }

func Idle(loads []int64) int {
	idle := 0
	for _, l := range loads {
		if l == 0 {
			idle++
		}
	}
	return idle
}

// Quantile returns the smallest c with AtMost(c) ≥ q, for q in (0, 1].
func (o *Occupancy) Quantile(q float64) int {
	i := sort.SearchFloat64s(o.cdf, q)
	return o.min + min(i, len(o.cdf)-1)
}
