package plan

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// This file reviews the tenants. At the planned rate, a good plan delays nobody, so a simulation at that rate would
// make every protection look needless. The largest tenant is therefore raised until it overloads a consumer, which is
// called a surge, and each protection is simulated under that load.

// A TenantReview answers the two questions that tenants raise: whether the tenant should be the key, and what happens
// to the others when the largest tenant sends more than usual.
type TenantReview struct {
	Tenants int    // number of distinct tenants
	Largest HotKey // the tenant with the highest rate in any window
	// NoTenantShare is the share of the load that has no tenant. Keyed by tenant, those records have no key.
	NoTenantShare float64

	// ByUser and ByTenant are the plans for the two keys. One of them is the advice itself. The other is nil if the
	// tenant is the key, and the traffic does not show its users.
	ByUser, ByTenant *Keying
	Surge            *Surge // nil if the tenant would have to exceed [traffic.MaxRate]
}

// A Keying is the cheapest plan for one choice of the key. If there is a recommendation, both keys have its count.
type Keying struct {
	Planned bool      // this is the key of the traffic
	Keys    int       // number of distinct keys
	Largest HotKey    // the key with the highest rate in any window
	Plan    *Proposal // nil if none is feasible
}

// A Surge is a period in which every key of the largest tenant sends more, and all other keys send as much as before.
type Surge struct {
	// The surge hits the topic and group of the recommendation. The protections cannot be combined with a router for
	// hot keys, so the surge uses plain hashing. Without a plan, it hits the count of Evidence.ResizedFrom.
	Partitions, Consumers, Threads int

	// OverloadFactor is the factor on the tenant's rate at which a consumer reaches 100%. It is at most 1 if one already
	// does. Factor is the simulated one.
	OverloadFactor, Factor float64

	// OthersOverload is true if the other tenants overload a consumer by themselves, which no protection changes.
	OthersOverload bool

	Unprotected *bench.Result // the surge with plain hashing
	// Protections has a result for each of [strategy.Protections], which is sized for the traffic before the surge.
	Protections []*bench.Result
}

// surgeUtilisation is what the simulated surge gives the busiest consumer. With less, its backlog would take a long run
// to tell from ordinary queueing.
const surgeUtilisation = 1.5

// reviewTenants returns nil with fewer than two tenants.
func (p *planner) reviewTenants(ctx context.Context, a *Advice, hashed allocation) (r *TenantReview, err error) {
	if !p.Table.HasTenants() {
		return nil, nil
	}
	peak := p.LargestTenant()
	if peak == nil {
		return nil, nil
	}
	r = &TenantReview{
		Tenants: len(peak.Rates),
		Largest: HotKey{Key: partition.TenantName(peak.Tenant), Rate: peak.Rate, Share: peak.Rate / p.PeakRate()},
	}
	// The rates are sorted before they are added, because the order of a map would change the last bits of the sum.
	r.NoTenantShare = max(0, 1-floats.Sum(slices.Sorted(maps.Values(peak.Rates)))/peak.Window.Total())
	if err := p.compareKeys(ctx, r, a.Plans[0], peak.Window); err != nil {
		return nil, err
	}
	r.Surge, err = p.surge(ctx, hashed, peak)
	return r, err
}

// compareKeys sets the plans for both keys. The window is that of the largest tenant.
func (p *planner) compareKeys(ctx context.Context, r *TenantReview, best *Proposal, w *keyload.Window) (err error) {
	planned := p.keying()
	planned.Planned = true
	if best.Feasible {
		planned.Plan = best
	}
	// Keys can always be merged into their tenants. The other direction needs the users, which only a description of
	// generated traffic still has.
	if !p.tenantIsKey() {
		r.ByUser = planned
		t, err := p.keyedByTenant(w)
		if err == nil {
			r.ByTenant, err = p.planFor(ctx, t, best)
		}
		return err
	}
	r.ByTenant = planned
	origin := p.Origin
	if origin == nil || origin.Traffic.KeyedBy() != traffic.ByTenant || origin.Traffic.Hot != nil {
		return nil // The hot keys would be tenants, which say nothing about users.
	}
	byUser := origin.Traffic
	byUser.Key = traffic.ByUser
	t, err := byUser.Expected(origin.Seed, 0, traffic.HeavyKeys)
	if err == nil {
		r.ByUser, err = p.planFor(ctx, t, best)
	}
	return err
}

// tenantIsKey reports whether each tenant has only one key, whatever that is called.
func (p *planner) tenantIsKey() bool {
	// The names cannot be compared, because the key may be an ID while the tenant is a name. The null key is left out,
	// because any tenant can have records without a key.
	keys := p.Table
	seen := map[string]bool{}
	for key := range keys.Len() {
		for load := range keys.Tenants(key) {
			if key != p.Null && seen[load.Tenant] {
				return false
			}
			seen[load.Tenant] = seen[load.Tenant] || key != p.Null
		}
	}
	return true
}

func (p *planner) keying() *Keying {
	key, rate := p.largestKey()
	return &Keying{Keys: p.Table.Distinct(), Largest: p.hotKey(key, rate, nil)}
}

// keyedByTenant returns the traffic with the tenant as its key. A trace keeps its times, because the users of a tenant
// can have a burst together that none of them has alone. Other traffic has the rates of one window.
func (p *planner) keyedByTenant(w *keyload.Window) (_ *traffic.Traffic, err error) {
	keys := p.Table
	if p.Counted.Trace == nil {
		busiest, err := p.During(w)
		if err != nil {
			return nil, err
		}
		keys = busiest.Keys
	}
	counter := traffic.NewCounter()
	index := map[string]int32{}
	for key := range keys.Len() {
		for load := range keys.Tenants(key) {
			var name []byte // Without a tenant, a record has no key.
			if load.Tenant != "" {
				name = []byte(load.Tenant)
			}
			i, err := counter.Put(name, load.Records, load.Bytes, nil, partition.Extra{})
			if err != nil {
				return nil, err
			}
			index[load.Tenant] = int32(i)
		}
	}
	t := &traffic.Traffic{Keys: counter.Table(), Trace: slices.Clone(p.Counted.Trace)}
	if p.Origin.InventsKeys() { // The tenants are invented too.
		t.Origin = new(traffic.Origin)
	}
	for i, row := range t.Trace {
		t.Trace[i].Key = index[keys.TenantNames()[row.Tenant]]
		t.Trace[i].Tenant = 0
	}
	return t, nil
}

// planFor returns the cheapest plan for the same demand with other keys, on the count of best if that is feasible.
func (p *planner) planFor(ctx context.Context, t *traffic.Traffic, best *Proposal) (*Keying, error) {
	d := *p.demand
	d.Base = nil // A deployed routing is for the other key.
	d.Choice = ""
	if p.Measured && t.Trace != nil {
		d.PeakRate = 0
	}
	other, err := newPlanner(t, partition.Topic{Client: p.client}, d)
	if err != nil {
		return nil, err
	}
	if best.Feasible {
		other.ranker = other.with(func(d *Demand) { d.To = best.Partitions })
	}
	// Only the cheapest plan is shown, so the other remedies are not simulated.
	k := other.keying()
	c := other.cheapestOf(ctx, other.allowed())
	if c == nil {
		return k, ctx.Err()
	}
	r := &remedy{choice: c.choice, candidate: c, ceiling: other.ceiling}
	if err := other.confirm(ctx, r, math.Inf(1)); err != nil || r.obstacle != "" {
		return k, err
	}
	k.Plan = other.proposal(r)
	return k, nil
}

// surge simulates a surge of the largest tenant with plain hashing, and with each protection.
func (p *planner) surge(ctx context.Context, a allocation, peak *keyload.TenantPeak) (*Surge, error) {
	factorFor, others := p.surgeFactors(a, peak)
	s := &Surge{
		Partitions: a.partitions, Consumers: a.consumers, Threads: a.threads,
		OverloadFactor: factorFor(1), Factor: units.Round(max(1, factorFor(surgeUtilisation)), readableDigits),
		OthersOverload: others > 1,
	}
	ordinary, err := p.tenantTraffic(peak, a.partitions)
	if err != nil {
		return nil, err
	}
	surging, err := p.surgeTraffic(peak, s.Factor, a.partitions)
	if err != nil || surging == nil || ordinary == nil {
		return nil, err
	}
	experiment := func(t *traffic.Traffic) *bench.Experiment {
		e := p.experiment(a, t, cmp.Or(p.demand.Seed, 1))
		e.NoisyTenants = []partition.Name{partition.TenantName(peak.Tenant)}
		return e
	}
	e := experiment(ordinary)
	e.Strategies = strategy.Protections(a.partitions)
	protections, err := bench.Sized(e)
	if err != nil {
		return nil, err
	}
	e = experiment(surging)
	e.Warmup = surging.Duration / keyload.WarmupOneIn
	var started []*simulation
	for _, each := range append(e.Strategies, protections...) {
		one := *e
		one.Strategies = []strategy.Strategy{each} // One run for all would need six times the memory for the keys.
		started = append(started, p.background.start(ctx, bench.Runner{MaxTimings: 1}, &one))
	}
	all := make([]*bench.Result, len(started))
	for i, run := range started {
		if all[i], err = run.result(); err != nil {
			return nil, err
		}
	}
	s.Unprotected = all[0]
	s.Protections = all[1:]
	return s, nil
}

// tenantTraffic returns the traffic for which a review and a comparison size the protections on n partitions: a replay
// or a description as it is compared, and otherwise the peak of the largest tenant.
func (p *planner) tenantTraffic(peak *keyload.TenantPeak, n int) (*traffic.Traffic, error) {
	t := p.Compared(n, p.demand.ConsumerRate, p.demand.MaxSimulatedRecords)
	// Generating a million users takes over 100 MB. Beyond that, the planner's smaller table stands in for them, and the
	// last digit of a size can differ from the comparison's.
	const mostUsers = 1_000_000
	if users := t.Users.Count; t.Replays() || users > 0 && users <= mostUsers {
		return t, nil
	}
	return p.surgeTraffic(peak, 1, n)
}

// surgeTraffic returns constant traffic in which a tenant sends factor times its peak rate. It returns nil if the topic
// would exceed [traffic.MaxRate].
func (p *planner) surgeTraffic(peak *keyload.TenantPeak, factor float64, n int) (*traffic.Traffic, error) {
	t, err := p.Surge(peak, factor)
	if err != nil || t == nil {
		return nil, err
	}
	t.Duration = p.ComparedTime(n, p.demand.ConsumerRate, p.demand.MaxSimulatedRecords)
	if factor > 1 {
		t.Duration = p.surgeLength(t.Rate)
	}
	return t, nil
}

// surgeLength returns how long a surge with a rate in records per second is simulated.
func (p *planner) surgeLength(rate float64) time.Duration {
	// At 150%, a record waits half as long as the surge has lasted. That wait must stand out from ordinary queueing, and from
	// the 12 ms of the clients and the network.
	const (
		processingTimes = 100 // The last records then wait five times as long as in a queue at 90%.
		fewestSeconds   = 2   // They then wait a second.
	)
	seconds := max(processingTimes*p.demand.processingP99(), fewestSeconds)
	// With fewer records, small tenants would have none. More would take too long, and too much memory for their backlog.
	const fewestRecords = 100_000
	seconds = min(max(seconds, fewestRecords/rate), p.demand.shortened(keyload.MaxReplayedRecords)/rate)
	return time.Duration(min(units.Round(seconds, readableDigits)*1e9, float64(keyload.LongestRun)))
}

// surgeFactors returns a function that answers: by what factor must the tenant's peak rate rise until a consumer has
// this utilisation? It also returns the highest utilisation that the other tenants cause by themselves.
func (p *planner) surgeFactors(a allocation, peak *keyload.TenantPeak) (factorFor func(float64) float64, others float64) {
	// A key of the tenant that overloads only its own thread does not count, because the other threads still serve the
	// other tenants.
	tenant, w := peak.Tenant, peak.Window
	byKey, byPartition := make([]float64, p.Keys), make([]float64, a.partitions)
	partitionsOf := a.router(p.Digests)
	for key := range byKey {
		for of, share := range p.TenantShares(key) {
			if of == tenant {
				byKey[key] = share * p.LoadOf(key, w).Rate
				keyload.Divide(byPartition, partitionsOf(key), byKey[key])
			}
		}
	}
	own := keyload.ByOwner(byPartition, p.owners(a))
	all := keyload.ByOwner(p.routing(a).In(w).Slots, p.owners(a))
	for consumer, rate := range all {
		others = max(others, (rate-own[consumer])/p.capacity(a.threads))
	}
	for _, k := range p.Top {
		others = max(others, (p.LoadOf(k.Key, w).Rate-byKey[k.Key])/p.demand.ConsumerRate)
	}
	return func(utilisation float64) float64 {
		factor := math.Inf(1)
		for consumer, rate := range own {
			if rate > 0 {
				// A consumer has the load all + (factor − 1) × own. This solves for the factor at which that reaches
				// the utilisation, and the first consumer to get there decides.
				factor = min(factor, 1+(utilisation*p.capacity(a.threads)-all[consumer])/rate)
			}
		}
		// So far the factor is on the tenant's rate in this window, which can be below its peak.
		return factor * peak.Rates[tenant] / peak.Rate
	}, others
}

// readableDigits is the number of significant digits in a duration, a factor or a quota, whose exact value is a free choice.
const readableDigits = 2
