package salting

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// A Table is a routing table. It maps indexes in a key table to partitions, which a [Packing] can choose.
//
// A key with one partition is pinned and keeps its order. A key with several is salted: each producer
// cycles through them, and producer i starts at position i.
type Table map[int32][]int

// Builder returns the Builder for the "load-aware" strategy. wrapped routes the keys that are not listed.
// Building fails if a key has no partitions, or if a key or partition is out of range.
func (t Table) Builder(wrapped partition.Builder) partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		listed := slices.Sorted(maps.Keys(t))
		r := new(tableRouter)
		for _, key := range listed {
			if key < 0 || int(key) >= keys.Len() {
				return nil, fmt.Errorf("table: key index %d is out of range: want 0 to %d", key, keys.Len()-1)
			}
			if len(t[key]) == 0 {
				return nil, fmt.Errorf("table: key index %d has no partitions", key)
			}
			var route []int32
			for _, p := range t[key] {
				if p < 0 || p >= partitions {
					return nil, fmt.Errorf("table: partition %d is out of range: want 0 to %d", p, partitions-1)
				}
				route = append(route, int32(p))
			}
			r.routes = append(r.routes, route)
		}
		var err error
		if r.wrapped, err = wrapped(keys, partitions); err != nil {
			return nil, err
		}
		r.layout = partition.LayoutOf(r.wrapped, partitions)
		r.listed = newRankedSet(newKeySet(keys.Len(), listed...))
		r.next = make([][]int32, len(listed))
		return r, nil
	}
}

type tableRouter struct {
	wrapped partition.Router
	layout  partition.Layout
	listed  rankedSet
	routes  [][]int32 // partitions, by rank in listed
	next    [][]int32 // position in the route, by rank and producer
	matches []int32   // reused between batches
}

func (r *tableRouter) Route(b *partition.Batch, slots []int32) {
	r.wrapped.Route(b, slots)
	r.matches = r.listed.set.appendMatches(b.Key, 0, slices.Grow(r.matches[:0], b.Len()))
	for _, i := range r.matches {
		slots[i] = r.advance(r.listed.rank(b.Key[i]), sourceOf(b, int(i)))
	}
}

// advance returns the partition for a producer's next record of a listed key.
func (r *tableRouter) advance(rank int32, producer int) int32 {
	route := r.routes[rank]
	if len(route) == 1 {
		return route[0]
	}
	for p := len(r.next[rank]); p <= producer; p++ {
		r.next[rank] = append(r.next[rank], int32(p%len(route)))
	}
	at := r.next[rank][producer]
	r.next[rank][producer] = (at + 1) % int32(len(route))
	return route[at]
}

// routeOf returns the partitions of a key, or nil if it is not listed.
func (r *tableRouter) routeOf(key int) []int32 {
	if r.listed.set.has(int32(key)) == 0 {
		return nil
	}
	return r.routes[r.listed.rank(int32(key))]
}

// RouteKey implements [partition.KeyRouter]. Keys outside the key table are never listed.
func (r *tableRouter) RouteKey(key []byte, b *partition.Batch) int32 {
	return r.wrapped.(partition.KeyRouter).RouteKey(key, b)
}

func (r *tableRouter) Splits(key int) bool {
	if route := r.routeOf(key); route != nil {
		return len(route) > 1
	}
	return partition.SplitsKey(r.wrapped, key)
}

// Fixed also asks the wrapped router about pinned keys, because their records can change its state.
func (r *tableRouter) Fixed(key int) (slot int32, ok bool) {
	slot, ok = partition.FixedSlot(r.wrapped, key)
	if route := r.routeOf(key); route != nil {
		return route[0], ok && len(route) == 1
	}
	return slot, ok
}

func (r *tableRouter) Layout() partition.Layout { return r.layout }
