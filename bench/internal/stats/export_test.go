package stats

import "sort"

// Quantile returns the smallest c with AtMost(c) ≥ q, for q in (0, 1].
func (o *Occupancy) Quantile(q float64) int {
	i := sort.SearchFloat64s(o.cdf, q)
	return o.min + min(i, len(o.cdf)-1)
}
