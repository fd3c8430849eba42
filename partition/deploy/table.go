package deploy

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/salting"
)

func (r *routing) addTable(planned salting.Table, seed uint64) error {
	table := slices.Clone(planned) // All producers share the plan.
	for i, route := range planned {
		if err := cmp.Or(r.addKey(route.KeyText), route.Check(r.partitions)); err != nil {
			return fmt.Errorf("table[%d]: %w", i, err)
		}
		// Every real producer is producer 0 of its own router, so the seed selects where it starts. Java has no unsigned
		// numbers, so the sign bit is left out.
		start := (seed & math.MaxInt64) % uint64(len(route.Partitions))
		table[i].Partitions = slices.Concat(route.Partitions[start:], route.Partitions[:start])
	}
	r.planned = table.Builder(r.stock)
	return nil
}
