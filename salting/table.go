package salting

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// A Table is a routing table. Plan files, scenarios and the router all use this type.
type Table []Route

// A Route lists the partitions of one key. A key with one partition is pinned and keeps its order. A key with several
// is salted: each producer cycles through them, and producer i starts at position i.
//
// The router knows no key encodings, so it takes [partition.KeyText.Bytes] for the serialised key.
type Route struct {
	partition.KeyText
	// Partitions are numbered from 0. There must be at least one.
	Partitions []int `json:"partitions" jsonschema:"minItems=1,example=3" help:"Partitions that the key uses in turn. A key with one partition keeps its order."`
}

// Check returns an error unless r has at least one partition, and only partitions from 0 to partitions-1.
func (r Route) Check(partitions int) error {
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

// Find returns the routes by the index of their keys. It leaves out the routes of keys that do not occur, because a key
// can have gone quiet since the table was made. It fails if a key that occurs is listed twice.
func (t Table) Find(keys *keytable.Table) (map[int32]Route, error) {
	wanted := map[partition.Name][]int{} // positions in t; a Name tells the null key from the empty key
	for i, route := range t {
		key, err := route.Bytes()
		if err != nil {
			return nil, fmt.Errorf("table[%d]: %w", i, err)
		}
		wanted[nameOf(key)] = append(wanted[nameOf(key)], i)
	}
	found := map[int32]Route{}
	for key := 0; key < keys.Len() && len(found) < len(wanted); key++ {
		if at := wanted[nameOf(keys.Key(key))]; len(at) > 1 {
			return nil, fmt.Errorf("table[%d]: the key is listed twice; remove one", at[1])
		} else if at != nil {
			found[int32(key)] = t[at[0]]
		}
	}
	return found, nil
}

func nameOf(key []byte) partition.Name {
	if key == nil {
		return partition.Name{}
	}
	return partition.KeyName(string(key))
}

// Builder returns the Builder that follows the table. wrapped routes the keys that are not listed.
// Building fails with the errors of [Table.Find] and [Route.Check].
func (t Table) Builder(wrapped routers.Builder) routers.Builder {
	return t.BuilderBy(ByRoundRobin, 0, wrapped)
}

// BuilderBy is like [Table.Builder] for producers that select each record's salt in another way than in turn. The seed is
// for [ByRandom].
func (t Table) BuilderBy(choose Choice, seed uint64, wrapped routers.Builder) routers.Builder {
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		found, err := t.Find(keys)
		if err != nil {
			return nil, err
		}
		listed := slices.Sorted(maps.Keys(found))
		r := &tableRouter{choose: choose, seed: seed}
		for _, key := range listed {
			if err := found[key].Check(partitions); err != nil {
				return nil, fmt.Errorf("table: %w", err)
			}
			var route []int32
			for _, p := range found[key].Partitions {
				route = append(route, int32(p))
			}
			r.routes = append(r.routes, route)
		}
		if r.wrapped, err = wrapped(keys, partitions); err != nil {
			return nil, err
		}
		r.layout = routers.LayoutOf(r.wrapped, partitions)
		r.listed = newRankedSet(newKeySet(keys.Len(), listed...))
		r.next = make([][]int32, len(listed))
		return r, nil
	}
}

type tableRouter struct {
	wrapped routers.Router
	layout  routers.Layout
	choose  Choice
	seed    uint64
	listed  rankedSet
	routes  [][]int32 // partitions, by rank in listed
	next    [][]int32 // position in the route, by rank and producer
	matches []int32   // reused between batches
}

func (r *tableRouter) Route(b *routers.Batch, slots []int32) {
	r.wrapped.Route(b, slots)
	r.matches = r.listed.set.appendMatches(b.Key, 0, slices.Grow(r.matches[:0], b.Len()))
	if r.choose != ByRoundRobin {
		r.draw(b, slots)
		return
	}
	for _, i := range r.matches {
		slots[i] = r.advance(r.listed.rank(b.Key[i]), sourceOf(b, int(i)))
	}
}

// draw gives each record of a listed key the partition of a random salt.
func (r *tableRouter) draw(b *routers.Batch, slots []int32) {
	d := (&Salted{Choose: r.choose, Seed: r.seed}).draws(b)
	for _, i := range r.matches {
		route := r.routes[r.listed.rank(b.Key[i])]
		d.salts = uint64(len(route))
		slots[i] = route[d.salt(b.First+int(i))]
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

// RouteKey implements [routers.KeyRouter]. Keys outside the key table are never listed.
func (r *tableRouter) RouteKey(key []byte, b *routers.Batch) int32 {
	return r.wrapped.(routers.KeyRouter).RouteKey(key, b)
}

func (r *tableRouter) Splits(key int) bool {
	if route := r.routeOf(key); route != nil {
		return len(route) > 1
	}
	return routers.SplitsKey(r.wrapped, key)
}

// Fixed also asks the wrapped router about pinned keys, because their records can change its state.
func (r *tableRouter) Fixed(key int) (slot int32, ok bool) {
	slot, ok = routers.FixedSlot(r.wrapped, key)
	if route := r.routeOf(key); route != nil {
		return route[0], ok && len(route) == 1
	}
	return slot, ok
}

func (r *tableRouter) Layout() routers.Layout { return r.layout }
