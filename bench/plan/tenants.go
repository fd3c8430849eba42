package plan

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// tenantHeadroom is the factor by which a tenant can exceed its peak rate before it reaches its quota.
const tenantHeadroom = 1.2

// A poolSet divides the partitions into pools. The first is shared, and each other belongs to one tenant.
type poolSet struct {
	pools  []*pool
	poolOf []*pool // by key
}

// A pool is a range of partitions with the tenants that use it.
type pool struct {
	tenant     string // empty for the shared pool
	tenants    int
	peak       float64 // highest rate of any one tenant
	rows       []traffic.Row
	part       float64 // see sample.part
	partitions []int
	quota      float64 // per tenant
}

// tenantPools gives each large tenant a pool, in order of name.
func (p *Planner) tenantPools(limit float64) *poolSet {
	keys, indexes := p.source.Keys, map[string]int{}
	tenantOf := make([]int, keys.Len())
	for key := range tenantOf {
		if _, known := indexes[keys.Tenant(key)]; !known {
			indexes[keys.Tenant(key)] = len(indexes)
		}
		tenantOf[key] = indexes[keys.Tenant(key)]
	}
	peaks := p.peaks(len(indexes), func(key int) int { return tenantOf[key] })
	t := &poolSet{pools: []*pool{{}}}
	byTenant := slices.Repeat(t.pools, len(indexes))
	for _, name := range slices.Sorted(maps.Keys(indexes)) {
		if name == "" {
			continue
		}
		i := indexes[name]
		if peaks[i]*p.scale*(1+roundingSlack) >= dedicatedFraction*limit {
			byTenant[i] = &pool{tenant: name}
			t.pools = append(t.pools, byTenant[i])
		}
		byTenant[i].tenants++
		byTenant[i].peak = max(byTenant[i].peak, peaks[i]*p.scale)
	}
	for _, tenant := range tenantOf {
		t.poolOf = append(t.poolOf, byTenant[tenant])
	}
	for key, l := range p.others {
		t.poolOf[key].part += l.rate
	}
	for _, r := range p.rows {
		if r.Key == otherKeys {
			for _, pool := range t.pools {
				if pool.part*p.amount(r) > 0 {
					pool.rows = append(pool.rows, r)
				}
			}
		} else if p.amount(r) > 0 {
			t.poolOf[r.Key].rows = append(t.poolOf[r.Key].rows, r)
		}
	}
	return t
}

// allocateTenants sizes every pool, or returns nil if one does not fit.
func (p *Planner) allocateTenants(ctx context.Context, f fitter) *allocation {
	d := f.demand
	t := p.tenantPools(f.usable * d.partitionLimit())
	counts, total := make([]int, len(t.pools)), 0
	// The shared pool is sized last, because it rounds the total up to a multiple of the current count.
	for i, pool := range slices.Backward(t.pools) {
		var candidates []int
		for n := range sizes(1, d.MaxPartitions-total, 16) {
			if i == 0 && d.Partitions > 0 {
				n += (d.Partitions - (total+n)%d.Partitions) % d.Partitions
			}
			if total+n <= d.MaxPartitions && !slices.Contains(candidates, n) {
				candidates = append(candidates, n)
			}
		}
		if i == 0 && d.To > 0 {
			if total >= d.To {
				return nil
			}
			candidates = []int{d.To - total}
		}
		counts[i] = pool.size(ctx, f, candidates, t.poolOf)
		if counts[i] == 0 {
			return nil
		}
		total += counts[i]
	}
	free := partitionNumbers
	for i, pool := range t.pools {
		pool.partitions, free = free[:counts[i]], free[counts[i]:]
		pool.rows = nil
	}
	// Every partition has its own consumer. Otherwise a noisy tenant would still delay the others.
	return &allocation{partitions: total, consumers: total, threads: 1, hashed: counts[0], tenants: t}
}

// size returns the first count at which the pool fits with headroom, or 0. It also sets the quota.
//
// A large tenant's quota is the capacity of its partitions. A small tenant's quota is the spare capacity of the
// busiest shared partition, so it does no harm even if all its records have one key.
func (o *pool) size(ctx context.Context, whole fitter, counts []int, poolOf []*pool) int {
	limit := whole.usable * whole.demand.partitionLimit()
	if len(counts) == 0 {
		return 0
	} else if len(o.rows) == 0 {
		o.quota = limit
		return counts[0]
	}
	f, s := whole, whole.sample
	s.rows = o.rows
	s.part = o.part
	s.others = slices.Clone(s.others)
	for key := range s.others {
		if poolOf[key] != o {
			s.others[key] = load{}
		}
	}
	f.estimate = newEstimate(s, whole.digests, whole.scale, limit)
	f.minConsumers = math.MaxInt // A pool may have partitions without traffic.
	if o.tenant == "" {
		f.usable *= 1 - tenantHeadroom*o.peak/limit
	} else {
		f.usable /= tenantHeadroom
	}
	a := f.first(ctx, counts, func(n int) []int { return []int{n} }, unchangedIf(f.isSafe))
	if a == nil {
		return 0
	}
	busiest := f.highestRate(*a, a.eachPartition())
	if o.tenant == "" {
		o.quota = limit - busiest
	} else {
		o.quota = o.peak * limit / busiest
	}
	return a.partitions
}

func (t *poolSet) describe() (pools []Pool) {
	for _, o := range t.pools {
		pools = append(pools, Pool{
			Tenant: partition.TenantName(o.tenant), Tenants: o.tenants, Partitions: len(o.partitions),
			Rate: o.peak, Quota: float64(o.wholeQuota().Rate),
		})
	}
	return pools
}

// wholeQuota returns the quota as an integer, with one second of burst.
func (o *pool) wholeQuota() deploy.TenantPlan {
	rate := int64(max(1, math.Floor(o.quota), math.Ceil(o.peak)))
	return deploy.TenantPlan{Rate: rate, Burst: rate}
}

// strategy returns the simulator's form of the allocation.
func (t *poolSet) strategy() *strategy.Tiered {
	s := &strategy.Tiered{Tiers: []strategy.Tier{}}
	for _, pool := range t.pools[1:] {
		selection := strategy.TenantSelection{Tenants: []partition.Name{partition.TenantName(pool.tenant)}}
		s.Tiers = append(s.Tiers, strategy.Tier{TenantSelection: selection, Partitions: len(pool.partitions)})
	}
	return s
}
