package contract

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/salting"
)

// routes returns the sorted partitions of each key that a plan file lists.
func (c *Contract) routes() map[string][]int {
	routes := map[string][]int{}
	if c.Routing != nil {
		for _, r := range slices.Concat(c.Routing.Table, salting.Table(c.Routing.Isolated)) {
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
	if k.earlier() == nil {
		return
	}
	if n := changedRoutes(k.earlier(), k.Contract); n > 0 {
		k.warn(finding.Finding{Code: TableChanged, Subject: k.baseline.Name, Count: int64(n)})
	}
}

// splitsKeys reports whether a plan file's routing can send the records of one key to several partitions.
func (c *Contract) splitsKeys() bool {
	p := c.Routing
	if p == nil {
		return false
	}
	salts := slices.ContainsFunc(p.Table, func(r salting.Route) bool { return len(r.Partitions) > 1 })
	return salts || p.Overflow != nil
}

// reroutes reports whether a key can get another partition from the routing of a plan file than it did in old.
func (c *Contract) reroutes(old *Contract) bool {
	overflows := func(c *Contract) bool { return c.Routing != nil && c.Routing.Overflow != nil }
	return changedRoutes(old, c) > 0 || old.isolates() != c.isolates() || overflows(old) != overflows(c)
}

// tablesAgree reports whether two plans pin or isolate the same keys on the same partitions and split none.
func tablesAgree(a, b *Contract) bool {
	return !a.splitsKeys() && !b.splitsKeys() && changedRoutes(a, b) == 0 && a.isolates() == b.isolates()
}

func (c *Contract) isolates() bool { return c.Routing != nil && c.Routing.Isolated != nil }

// StripSalts applies [formats.Input.StripSalts] with the table of a plan file. It does nothing for other contracts.
func (c *Contract) StripSalts(in *formats.Input) error {
	if !c.splitsKeys() {
		return nil
	}
	return in.StripSalts(c.declared(), c.Routing.Table)
}
