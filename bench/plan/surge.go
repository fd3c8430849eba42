package plan

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench"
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
	if !p.source.Keys.HasTenants() {
		return nil, nil
	}
	peak := p.largestTenant()
	if peak == nil {
		return nil, nil
	}
	r = &TenantReview{
		Tenants: len(peak.rates),
		Largest: HotKey{Key: partition.TenantName(peak.tenant), Rate: peak.rate, Share: peak.rate / p.peakRate()},
	}
	// The rates are sorted before they are added, because the order of a map would change the last bits of the sum.
	r.NoTenantShare = max(0, 1-floats.Sum(slices.Sorted(maps.Values(peak.rates)))/peak.window.total.rate)
	if err := p.compareKeys(ctx, r, a.Plans[0], peak.window); err != nil {
		return nil, err
	}
	r.Surge, err = p.surge(ctx, hashed, peak)
	return r, err
}

// tenantShares yields the tenants of a key, with their shares of its load. Several tenants can use one key, and a surge
// of one tenant must raise only that tenant's part.
func (p *planner) tenantShares(key int) iter.Seq2[string, float64] {
	keys := p.source.Keys
	return func(yield func(string, float64) bool) {
		total := float64(max(1, p.by.Of(keys.Records(key), keys.Bytes(key))))
		for load := range keys.Tenants(key) {
			if !yield(load.Tenant, float64(p.by.Of(load.Records, load.Bytes))/total) {
				return
			}
		}
	}
}

// A tenantPeak is the time at which the largest tenant is busiest.
type tenantPeak struct {
	tenant string
	rate   float64            // the tenant's highest; from a trace, it can exceed that in window
	window *window            // the one of the estimate in which the tenant has its highest rate
	rates  map[string]float64 // of every tenant in that window
}

// largestTenant returns nil with fewer than two tenants.
func (p *planner) largestTenant() *tenantPeak {
	byWindow, highest := p.tenantRates(), map[string]float64{}
	for _, rates := range byWindow {
		for tenant, rate := range rates {
			highest[tenant] = max(highest[tenant], rate)
		}
	}
	// The estimate knows only the bursts of single keys. A trace also shows when many keys of a tenant are busy together.
	if p.source.Trace != nil && p.timed() {
		s, names := p.sample, p.source.Keys.TenantNames()
		s.rows = slices.Clone(s.rows)
		for i, row := range s.rows {
			s.rows[i].Key = row.Tenant
		}
		for i, amount := range s.peaks(len(names), func(tenant int) int { return tenant }) {
			if highest[names[i]] > 0 {
				highest[names[i]] = amount * p.scale
			}
		}
	}
	if len(highest) < 2 {
		return nil
	}
	// The names are sorted, so that a tie has the same winner in every run.
	tenant := slices.MaxFunc(slices.Sorted(maps.Keys(highest)), func(a, b string) int { return cmp.Compare(highest[a], highest[b]) })
	at := traffic.Largest(1, len(byWindow), func(i int) float64 { return byWindow[i][tenant] })[0]
	return &tenantPeak{tenant: tenant, rate: highest[tenant], window: p.windows[at], rates: byWindow[at]}
}

// tenantRates returns the rate of every tenant in each window. It leaves out the records that have no tenant.
func (p *planner) tenantRates() (byWindow []map[string]float64) {
	// The steady keys have the same proportions in every window, so one pass over them serves all windows.
	steady := map[string]float64{}
	for key, l := range p.steady {
		for tenant, share := range p.tenantShares(key) {
			steady[tenant] += share * l.rate
		}
	}
	for _, w := range p.windows {
		rates := make(map[string]float64, len(steady))
		for tenant, amount := range steady {
			rates[tenant] = amount * w.steady.rate
		}
		for _, k := range w.bursty {
			for tenant, share := range p.tenantShares(k.key) {
				rates[tenant] += share * k.rate
			}
		}
		delete(rates, "")
		byWindow = append(byWindow, rates)
	}
	return byWindow
}

// compareKeys sets the plans for both keys. The window is that of the largest tenant.
func (p *planner) compareKeys(ctx context.Context, r *TenantReview, best *Proposal, w *window) (err error) {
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
	origin := p.source.Origin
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
	keys := p.source.Keys
	seen := map[string]bool{}
	for key := range keys.Len() {
		for load := range keys.Tenants(key) {
			if key != p.null && seen[load.Tenant] {
				return false
			}
			seen[load.Tenant] = seen[load.Tenant] || key != p.null
		}
	}
	return true
}

func (p *planner) keying() *Keying {
	key, rate := p.largestKey()
	return &Keying{Keys: p.source.Keys.Distinct(), Largest: p.hotKey(key, rate, nil)}
}

// keyedByTenant returns the traffic with the tenant as its key. A trace keeps its times, because the users of a tenant
// can have a burst together that none of them has alone. Other traffic has the rates of one window.
func (p *planner) keyedByTenant(w *window) (_ *traffic.Traffic, err error) {
	keys := p.source.Keys
	if p.source.Trace == nil {
		if keys, _, err = p.sharedKeysOf(w); err != nil {
			return nil, err
		}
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
	t := &traffic.Traffic{Keys: counter.Table(), Trace: slices.Clone(p.source.Trace)}
	if p.origin.InventsKeys() { // The tenants are invented too.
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
	if p.measured && t.Trace != nil {
		d.Rate = 0
	}
	other, err := newPlanner(t, partition.Topic{Client: p.source.Client}, d)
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
func (p *planner) surge(ctx context.Context, a allocation, peak *tenantPeak) (*Surge, error) {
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
		e.Victims.Of = []partition.Name{partition.TenantName(peak.tenant)}
		return e
	}
	e := experiment(ordinary)
	e.Strategies = strategy.Protections(a.partitions, a.threads)
	protections, err := bench.Sized(e)
	if err != nil {
		return nil, err
	}
	e = experiment(surging)
	e.Warmup = surging.Duration / warmupOneIn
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
func (p *planner) tenantTraffic(peak *tenantPeak, n int) (*traffic.Traffic, error) {
	c, err := p.compare(n)
	if err != nil {
		return nil, err
	}
	// Generating a million users takes over 100 MB. Beyond that, the planner's smaller table stands in for them, and the
	// last digit of a size can differ from the comparison's.
	const mostUsers = 1_000_000
	if users := c.Traffic.Users.Count; c.Traffic.Replays() || users > 0 && users <= mostUsers {
		return c.Traffic, nil
	}
	return p.surgeTraffic(peak, 1, n)
}

// surgeTraffic returns constant traffic in which a tenant sends factor times its peak rate. It returns nil if the topic
// would exceed [traffic.MaxRate].
func (p *planner) surgeTraffic(peak *tenantPeak, factor float64, n int) (*traffic.Traffic, error) {
	t, err := p.constantTraffic(peak.window, n)
	inWindow := peak.rates[peak.tenant]
	growth := units.Round(factor*peak.rate/inWindow, rateDigits)
	if err != nil || growth == 1 {
		return t, err
	}
	// Only the tenant's share of the topic grows. Its keys are scaled below, so the others keep their rates.
	t.Rate = units.Round(t.Rate*(1+(growth-1)*inWindow/peak.window.total.rate), rateDigits)
	if !(t.Rate <= traffic.MaxRate) {
		return nil, nil
	}
	if factor > 1 {
		t.Duration = p.surgeLength(t.Rate)
	}
	// A small sample has too few records to scale them without rounding errors.
	records, _ := t.Keys.Total()
	precision := max(1, float64(traffic.DefaultRecords/records))
	t.Keys, err = scaled(t.Keys, func(_ int, of string) float64 {
		if of == peak.tenant {
			return precision * growth
		}
		return precision
	})
	return t, err
}

// surgeLength returns how long a surge with a rate in records per second is simulated.
func (p *planner) surgeLength(rate float64) time.Duration {
	// At 150%, a record waits half as long as the surge has lasted. That must be well above the latency at which a tenant
	// counts as delayed, also where the 12 ms of the clients and the network decide that.
	const (
		delays        = 10 // The last records then wait five times as long as counts as delayed.
		fewestSeconds = 2  // They then wait a second, which is eight times bench.DelayFactor × 12 ms.
	)
	seconds := max(delays*bench.DelayFactor*p.demand.processingP99(), fewestSeconds)
	// With fewer records, small tenants would have none. More would take too long, and too much memory for their backlog.
	const fewestRecords = 100_000
	seconds = min(max(seconds, fewestRecords/rate), p.demand.shortened(maxReplayedRecords)/rate)
	return time.Duration(min(units.Round(seconds, readableDigits)*1e9, float64(longestRun)))
}

// surgeFactors returns a function that answers: by what factor must the tenant's peak rate rise until a consumer has
// this utilisation? It also returns the highest utilisation that the other tenants cause by themselves.
func (p *planner) surgeFactors(a allocation, peak *tenantPeak) (factorFor func(float64) float64, others float64) {
	// A key of the tenant that overloads only its own thread does not count, because the other threads still serve the
	// other tenants.
	tenant, w := peak.tenant, peak.window
	byKey := make([]load, p.keys)
	for key := range byKey {
		for of, share := range p.tenantShares(key) {
			if of == tenant {
				byKey[key].rate = share * p.loadOf(key, w).rate
			}
		}
	}
	own := p.owners(a).sum(p.byPartition(a, byKey))
	all := p.owners(a).sum(p.loads(a)[slices.Index(p.windows, w)])
	for consumer, l := range all {
		others = max(others, (l.rate-own[consumer].rate)/p.capacity(a.threads))
	}
	for _, k := range p.top {
		others = max(others, (p.loadOf(k.key, w).rate-byKey[k.key].rate)/p.demand.ConsumerRate)
	}
	return func(utilisation float64) float64 {
		factor := math.Inf(1)
		for consumer, l := range own {
			if l.rate > 0 {
				// A consumer has the load all + (factor − 1) × own. This solves for the factor at which that reaches
				// the utilisation, and the first consumer to get there decides.
				factor = min(factor, 1+(utilisation*p.capacity(a.threads)-all[consumer].rate)/l.rate)
			}
		}
		// So far the factor is on the tenant's rate in this window, which can be below its peak.
		return factor * peak.rates[tenant] / peak.rate
	}, others
}
