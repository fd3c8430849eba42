package tenancy

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// TenantOf says whose all records of a key of the table are; ok is false if they may
// be several tenants' or nobody's.
type TenantOf func(key int) (tenant int32, ok bool)

// A pool is what some tenants may use: a router, and which slot of the whole each of
// its slots is. Pools may share a router.
type pool struct {
	router partition.Router
	slots  []int32
}

// A pooledRouter places the records of each tenant in a pool.
type pooledRouter struct {
	layout partition.Layout
	pools  []pool
	of     []int32 // the pool of each tenant; further ones and nobody have pool 0
	owner  TenantOf

	// fixed has the slot of the null key and then of each key of the table. It is -1
	// unless the key has one tenant, whose router always sends it there.
	fixed []int32
	part  partition.Batch
}

const notFixed = -1

// newPooled makes the router of pools that are complete.
func newPooled(layout partition.Layout, pools []pool, of []int32, owner TenantOf, keys int) (*pooledRouter, error) {
	if n := layout.Slots(); n > partition.MaxPartitions {
		return nil, fmt.Errorf("the topics have %d partitions in total, above the limit of %d", n, partition.MaxPartitions)
	}
	r := &pooledRouter{layout: layout, pools: pools, of: of, owner: owner, fixed: make([]int32, 1+keys)}
	r.fixed[0] = notFixed
	for key := range keys {
		r.fixed[1+key] = notFixed
		if p, ok := r.poolOfKey(key); ok {
			if slot, ok := partition.FixedSlot(p.router, key); ok {
				r.fixed[1+key] = p.slots[slot]
			}
		}
	}
	return r, nil
}

// poolOfKey returns the pool of all records of a key, if they have one.
func (r *pooledRouter) poolOfKey(key int) (p *pool, ok bool) {
	if r.owner == nil {
		return nil, false
	}
	tenant, ok := r.owner(key)
	if !ok {
		return nil, false
	}
	return &r.pools[r.number(tenant)], true
}

// number returns the number of a tenant's pool.
func (r *pooledRouter) number(tenant int32) int32 {
	if tenant < 0 || int(tenant) >= len(r.of) {
		return 0
	}
	return r.of[tenant]
}

// poolOf returns the number of the pool of record i.
func (r *pooledRouter) poolOf(b *partition.Batch, i int) int32 {
	if b.Tenant == nil {
		return 0
	}
	return r.number(b.Tenant[i])
}

// Route implements [partition.Router]. Neighbouring records of one pool that are not
// fixed are handed on together.
func (r *pooledRouter) Route(b *partition.Batch, slots []int32) {
	for i, n := 0, b.Len(); i < n; {
		if slots[i] = r.fixed[b.Key[i]+1]; slots[i] != notFixed {
			i++
			continue
		}
		from, number := i, r.poolOf(b, i)
		for i++; i < n && r.fixed[b.Key[i]+1] == notFixed && r.poolOf(b, i) == number; {
			i++
		}
		r.part = b.Part(from, i)
		r.pools[number].route(&r.part, slots[from:i])
	}
}

func (p *pool) route(b *partition.Batch, slots []int32) {
	p.router.Route(b, slots)
	for i, slot := range slots {
		slots[i] = p.slots[slot]
	}
}

// RouteKey implements [partition.Open].
func (r *pooledRouter) RouteKey(key []byte, b *partition.Batch) int32 {
	p := &r.pools[r.poolOf(b, 0)]
	slot := p.router.(partition.KeyRouter).RouteKey(key, b)
	if slot < 0 {
		return slot
	}
	return p.slots[slot]
}

// Splits implements [partition.Splitter]: a key of several tenants is split.
func (r *pooledRouter) Splits(key int) bool {
	if r.fixed[key+1] != notFixed {
		return false
	}
	p, ok := r.poolOfKey(key)
	return !ok || partition.SplitsKey(p.router, key)
}

// Fixed implements [partition.Fixer].
func (r *pooledRouter) Fixed(key int) (slot int32, ok bool) {
	slot = r.fixed[key+1]
	return slot, slot != notFixed
}

// Layout implements [partition.LaidOut].
func (r *pooledRouter) Layout() partition.Layout { return r.layout }

// Inherit implements [partition.Heir].
func (r *pooledRouter) Inherit(from partition.Router) {
	before, ok := from.(*pooledRouter)
	if !ok || len(before.pools) != len(r.pools) {
		return
	}
	for i := range r.pools {
		if i == 0 || r.pools[i].router != r.pools[i-1].router { // shared ones inherit once
			partition.TransferState(before.pools[i].router, r.pools[i].router)
		}
	}
}
