package traffic

import (
	"cmp"
	"slices"
)

// Largest returns the k indexes from 0 to n-1 that have the largest weights, starting with the largest. If n is less than k,
// it returns all n. Of equal weights, the lower index comes first. For example, these are the indexes of the five busiest keys
// of recorded traffic:
//
//	traffic.Largest(5, t.Keys.Len(), t.Keys.Records)
//
// It calls weight once for each index, and its memory depends only on k.
func Largest[W cmp.Ordered](k, n int, weight func(i int) W) []int {
	type entry struct {
		index  int
		weight W
	}
	var top []entry // Once it has k entries, the first k are sorted.
	trim := func() {
		slices.SortFunc(top, func(a, b entry) int { return cmp.Or(cmp.Compare(b.weight, a.weight), a.index-b.index) })
		top = top[:min(k, len(top))]
	}
	// Sorting millions of keys to find five would be wasteful. An index is kept only if it beats the k-th entry as of
	// the last sort. Sorting again only after k more candidates spreads the cost of a sort over those candidates.
	for i := 0; i < n && k > 0; i++ {
		w := weight(i)
		if len(top) >= k && w <= top[k-1].weight {
			continue
		}
		top = append(top, entry{i, w})
		if len(top) == k || len(top) == 2*k {
			trim()
		}
	}
	trim()
	indexes := make([]int, len(top))
	for i, e := range top {
		indexes[i] = e.index
	}
	return indexes
}
