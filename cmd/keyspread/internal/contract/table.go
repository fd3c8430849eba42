package contract

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
)

// routes returns the sorted partitions of each key in a plan file's routing table.
func (c *Contract) routes() map[string][]int {
	routes := map[string][]int{}
	if c.Routing != nil {
		for _, r := range c.Routing.Table {
			key, _ := r.Bytes() // validated by readPlan
			routes[string(key)] = slices.Sorted(slices.Values(r.Partitions))
		}
	}
	return routes
}

// changedRoutes counts the keys that are in only one of two routing tables, or have different partitions.
func changedRoutes(a, b *Contract) (changed int) {
	others := b.routes()
	for key, partitions := range a.routes() {
		if !slices.Equal(partitions, others[key]) {
			changed++
		}
		delete(others, key)
	}
	return changed + len(others)
}

func (k *checker) warnTableChange() {
	if k.baseline.Contract == nil {
		return
	}
	if n := changedRoutes(k.baseline.Contract, k.Contract); n > 0 {
		k.warn(finding.Finding{Code: TableChanged, Subject: k.baseline.Name, Count: int64(n)})
	}
}

// tablesAgree reports whether two routing tables pin the same keys to the same partitions and salt none.
func tablesAgree(a, b *Contract) bool {
	for _, partitions := range a.routes() {
		if len(partitions) > 1 {
			return false
		}
	}
	return changedRoutes(a, b) == 0
}
