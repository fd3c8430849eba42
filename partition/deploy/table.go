package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// A Route is an entry of a routing table. A key with one partition keeps its order. A key with several
// uses them in turn. See [salting.Table].
type Route struct {
	partition.KeyText
	Partitions []int `json:"partitions"`
	// SaltedKeys is ignored. Older files have it, and must still load.
	SaltedKeys []string `json:"saltedKeys,omitempty"`
}

func (r *routing) addTable(routes []Route, seed uint64) error {
	table := make(salting.Table, len(routes))
	for i, route := range routes {
		if err := cmp.Or(r.addKey(route.KeyText), route.check(r.partitions)); err != nil {
			return fmt.Errorf("table[%d]: %w", i, err)
		}
		// Every real producer is producer 0 of its own router, so the seed selects where it starts. Java has no unsigned
		// numbers, so the sign bit is left out.
		start := (seed & math.MaxInt64) % uint64(len(route.Partitions))
		table[int32(i)] = slices.Concat(route.Partitions[start:], route.Partitions[:start])
	}
	r.planned = table.Builder(r.stock)
	return nil
}

func (r Route) check(partitions int) error {
	if len(r.Partitions) == 0 {
		return errors.New("the partition list is empty")
	}
	for _, p := range r.Partitions {
		if p < 0 || p >= partitions {
			return fmt.Errorf("partition %d is out of range: want 0 to %d", p, partitions-1)
		}
	}
	return nil
}
