package tenancy

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// TenantOf returns the tenant that owns a key. It reports false if the key has no tenant or may
// have several.
type TenantOf func(key int) (tenant int32, ok bool)

// A pool is the set of partitions that a tenant may use. The router picks an index into slots,
// which holds their numbers in the overall layout. Several pools may share a router.
type pool struct {
	router routers.Router
	slots  []int32
}

// A pooledRouter routes each record within its tenant's pool.
type pooledRouter struct {
	layout      routers.Layout
	pools       []pool
	tenantPools []int32 // pool index per tenant; unknown tenants use pool 0
	owner       TenantOf
	adapts      bool // whether any pool's router does; kept here because a simulation asks once for each key

	// fixed[k+1] caches the slot of key k if it never varies, and is notFixed otherwise. Index 0
	// is for the null key.
	fixed []int32
	part  routers.Batch
}

const notFixed = -1

func newPooled(
	layout routers.Layout, pools []pool, tenantPools []int32, owner TenantOf, keys int,
) (*pooledRouter, error) {
	if n := layout.Slots(); n > partition.MaxPartitions {
		return nil, fmt.Errorf("the topics have %d partitions in total, above the limit of %d", n, partition.MaxPartitions)
	}
	r := &pooledRouter{layout: layout, pools: pools, tenantPools: tenantPools, owner: owner, fixed: make([]int32, 1+keys)}
	r.adapts = slices.ContainsFunc(pools, func(p pool) bool { return routers.Adapts(p.router) })
	r.fixed[0] = notFixed
	for key := range keys {
		r.fixed[1+key] = notFixed
		if p, ok := r.poolOfKey(key); ok {
			if slot, ok := routers.FixedSlot(p.router, key); ok {
				r.fixed[1+key] = p.slots[slot]
			}
		}
	}
	return r, nil
}

// poolOfKey returns the pool of a key that belongs to exactly one tenant.
func (r *pooledRouter) poolOfKey(key int) (p *pool, ok bool) {
	if r.owner == nil {
		return nil, false
	}
	tenant, ok := r.owner(key)
	if !ok {
		return nil, false
	}
	return &r.pools[r.poolIndex(tenant)], true
}

func (r *pooledRouter) poolIndex(tenant int32) int32 {
	if tenant < 0 || int(tenant) >= len(r.tenantPools) {
		return 0
	}
	return r.tenantPools[tenant]
}

// poolOf returns the pool index of record i.
func (r *pooledRouter) poolOf(b *routers.Batch, i int) int32 {
	if b.Tenant == nil {
		return 0
	}
	return r.poolIndex(b.Tenant[i])
}

// Route implements [routers.Router]. Consecutive uncached records for the same pool are routed
// as one batch.
func (r *pooledRouter) Route(b *routers.Batch, slots []int32) {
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

func (p *pool) route(b *routers.Batch, slots []int32) {
	p.router.Route(b, slots)
	for i, slot := range slots {
		slots[i] = p.slots[slot]
	}
}

func (r *pooledRouter) RouteKey(key []byte, b *routers.Batch) int32 {
	p := &r.pools[r.poolOf(b, 0)]
	slot := p.router.(routers.KeyRouter).RouteKey(key, b)
	if slot < 0 {
		return slot
	}
	return p.slots[slot]
}

// Splits implements [routers.Splitter]. A key shared by several tenants counts as split.
func (r *pooledRouter) Splits(key int) bool {
	if r.fixed[key+1] != notFixed {
		return false
	}
	p, ok := r.poolOfKey(key)
	return !ok || routers.SplitsKey(p.router, key)
}

// Adapts implements [routers.AdaptiveRouter].
func (r *pooledRouter) Adapts() bool { return r.adapts }

func (r *pooledRouter) Fixed(key int) (slot int32, ok bool) {
	slot = r.fixed[key+1]
	return slot, slot != notFixed
}

func (r *pooledRouter) Layout() routers.Layout { return r.layout }

// Inherit implements [routers.StatefulRouter].
func (r *pooledRouter) Inherit(from routers.Router) {
	before, ok := from.(*pooledRouter)
	if !ok || len(before.pools) != len(r.pools) {
		return
	}
	for i := range r.pools {
		if i == 0 || r.pools[i].router != r.pools[i-1].router { // transfer a shared router only once
			routers.TransferState(before.pools[i].router, r.pools[i].router)
		}
	}
}
