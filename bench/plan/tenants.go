package plan

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
)

// This file sizes the remedy [PerTenant]. Its aim is that no tenant can delay another, which takes two things. A large
// tenant gets partitions and consumers of its own. The small tenants share the rest, and every tenant gets a quota
// that fits into the spare capacity of its consumers.

// A poolSet divides the partitions into pools. The first is shared, and each other belongs to one tenant.
type poolSet struct {
	pools  []*pool
	poolOf []*pool // by key
}

// A pool is a range of partitions with the tenants that use it.
type pool struct {
	tenant     string  // empty for the shared pool
	tenants    int     // number of tenants in the pool
	peak       float64 // highest rate of any one tenant
	partitions []int
}

// tenantPools gives each large tenant a pool, in order of name. The limit is the rate that one partition may receive.
func (r ranker) tenantPools(limit float64) *poolSet {
	keys, indexes := r.traffic.Table, map[string]int{}
	tenantOf := make([]int, keys.Len())
	for key := range tenantOf {
		if _, known := indexes[keys.Tenant(key)]; !known {
			indexes[keys.Tenant(key)] = len(indexes)
		}
		tenantOf[key] = indexes[keys.Tenant(key)]
	}
	// Each tenant is judged at its own peak, which need not be that of the topic.
	peaks := r.traffic.GroupPeaks(len(indexes), func(key int) int { return tenantOf[key] })
	t := &poolSet{pools: []*pool{{}}}
	byTenant := slices.Repeat(t.pools, len(indexes))
	for _, name := range slices.Sorted(maps.Keys(indexes)) {
		if name == "" { // Records without a tenant stay in the shared pool, and do not count as a tenant.
			continue
		}
		i := indexes[name]
		if sizing.NeedsPool(peaks[i]*r.traffic.Scale*(1+roundingSlack), limit) {
			byTenant[i] = &pool{tenant: name}
			t.pools = append(t.pools, byTenant[i])
		}
		byTenant[i].tenants++
		byTenant[i].peak = max(byTenant[i].peak, peaks[i]*r.traffic.Scale)
	}
	for _, tenant := range tenantOf {
		t.poolOf = append(t.poolOf, byTenant[tenant])
	}
	return t
}

// perTenant sizes every pool, or returns nil if one does not fit.
func (r ranker) perTenant(ctx context.Context) *candidate {
	d := r.demand
	// The quotas come out of the spare capacity, so here the limit is a constraint.
	threads := d.threadsToday()
	limit := r.poolLimit(threads)
	t := r.tenantPools(limit)
	safe := 1.0 // the probability that no pool is overloaded
	counts, total := make([]int, len(t.pools)), 0
	// The shared pool is sized last, because it rounds the total up to a multiple of the current count.
	for i, pool := range slices.Backward(t.pools) {
		var candidates []int
		// Every count up to 32 is tried, and then steps of about 6%. Finer steps would save few consumers, and each
		// count takes a full set of trials.
		const stepDivisor = 16
		for n := range sizes(1, d.MaxPartitions-total, stepDivisor) {
			if i == 0 && d.Partitions > 0 {
				n += (d.Partitions - (total+n)%d.Partitions) % d.Partitions
			}
			tooFew := i == 0 && d.Partitions == 0 && total+n < weights.counts[0]
			if !tooFew && total+n <= d.MaxPartitions && !slices.Contains(candidates, n) {
				candidates = append(candidates, n)
			}
		}
		if i == 0 && d.To > 0 {
			if total >= d.To {
				return nil
			}
			candidates = []int{d.To - total}
		}
		sized := pool.size(ctx, r, limit, candidates, t.poolOf)
		if sized == nil {
			return nil
		}
		// The pools have different keys, so their risks are taken to be independent.
		safe *= 1 - sized.risk
		counts[i] = sized.partitions
		total += counts[i]
	}
	free := partitionNumbers
	for i, pool := range t.pools {
		pool.partitions, free = free[:counts[i]], free[counts[i]:]
	}
	// Every partition has its own consumer. Otherwise a noisy tenant would still delay the others.
	a := allocation{partitions: total, consumers: total, threads: threads, hashed: partitionNumbers[:counts[0]], tenants: t}
	if total > cmp.Or(d.MaxConsumers, total) {
		return nil
	}
	// A surge must also stay below the write limit, and here a partition receives what its consumer does.
	slowest := with(r, func(d *Demand) { d.ConsumerRate = min(d.ConsumerRate, d.writeRate()/float64(threads)) })
	a.quotas = ratesOf(limiter{slowest.model}.quotasOn(a).Quotas)
	return &candidate{
		choice: PerTenant, allocation: a, utilisation: r.utilisation(a), written: r.writeUtilisation(a), risk: 1 - safe,
		slowdown: backlogs{r.model}.slowdown(a),
	}
}

// poolLimit returns the rate that a partition of a pool may receive, if its consumer has so many threads.
func (r ranker) poolLimit(threads int) float64 {
	return min(r.partitionLimit(allocation{threads: threads}), r.ceiling*r.demand.ConsumerRate*float64(threads))
}

// size returns the cheapest of the counts at which the pool has room for its quotas, or nil.
func (o *pool) size(ctx context.Context, whole ranker, limit float64, counts []int, poolOf []*pool) (best *candidate) {
	// The pool gets an estimate of its own, because its worst windows can be others than those of the topic.
	s := whole.traffic.Only(func(key int) bool { return poolOf[key] == o })
	if len(counts) == 0 {
		return nil
	} else if len(s.Rows) == 0 {
		return &candidate{allocation: keyHash(counts[0])}
	}
	alone := *whole.demand // The pool is ranked like a new topic with consumers like today's.
	alone.Partitions = 0
	alone.MaxThreads = alone.threadsToday()
	keyLimit := whole.poolLimit(1)
	r := newRanker(whole.withEstimate(newEstimate(s, whole.traffic.Scale, keyLimit, alone.MaxKeySets), alone))
	r.isNew = false                                             // Each partition of a pool has its own consumer, so there is no group to select.
	usable := limit / strategy.TenantRoom * (1 + roundingSlack) // Every tenant can then grow within its quota.
	for _, n := range counts {
		a := keyHash(n)
		a.threads = alone.threadsToday()
		if best != nil && r.costs(&candidate{allocation: a}).Running >= best.cost || ctx.Err() != nil {
			break
		}
		// The first two tests follow from the third, but are much quicker.
		if r.evenRate(a) > usable || r.busiestKey(a) > usable*(keyLimit/limit) || r.busiestConsumer(a) > usable {
			continue
		}
		if c := r.judge(Partitions, a); best == nil || c.cost < best.cost {
			best = c
		}
	}
	return best
}

// describe returns the pools for the advice.
func (t *poolSet) describe() (pools []Pool) {
	for _, o := range t.pools {
		pools = append(pools, Pool{
			Tenant: partition.TenantName(o.tenant), Tenants: o.tenants, Partitions: len(o.partitions),
			Rate: o.peak,
		})
	}
	return pools
}

// sizes yields numbers from lower to upper, inclusive. Each step is 1/divisor of the number, and at least 1. So a
// search tries every small size, where one more matters, and still reaches large sizes in few steps.
func sizes(lower, upper, divisor int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for n := lower; n <= upper && yield(n) && n < upper; {
			n = min(n+max(1, n/divisor), upper)
		}
	}
}
