package deploy

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/salting"
)

func (r *routing) addTable(planned salting.Table, seed uint64) error {
	for i, route := range planned {
		if err := cmp.Or(r.addKey(route.KeyText), route.Check(r.partitions)); err != nil {
			return fmt.Errorf("table[%d]: %w", i, err)
		}
	}
	r.planned = rotated(planned, seed).Builder(r.stock)
	return nil
}

// rotated returns a copy of a valid table, because all producers share the plan. Every real producer is producer 0 of its
// own router, so the seed selects where it starts.
func rotated(planned salting.Table, seed uint64) salting.Table {
	table := slices.Clone(planned)
	for i, route := range planned {
		start := (seed & math.MaxInt64) % uint64(len(route.Partitions)) // Java has no unsigned numbers.
		table[i].Partitions = slices.Concat(route.Partitions[start:], route.Partitions[:start])
	}
	return table
}
