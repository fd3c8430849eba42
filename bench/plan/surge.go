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
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file reviews the tenants. Most of it is a stress test, in which the rate of one tenant rises until it overloads a
// consumer. The code calls that rise a surge; see [Surge].

// A TenantReview answers two questions about a topic with several tenants: whether the tenant should be the record key, and
// what happens to the other tenants when one sends more than usual.
type TenantReview struct {
	// Tenants is the number of different tenants.
	Tenants int

	// Largest is the tenant with the highest rate in any window.
	Largest HotKey

	// NoTenantShare is the share of the load that has no tenant. With the tenant as the key, those records would have a null
	// key.
	NoTenantShare float64

	// ByUser is the plan with a key that is finer than the tenant, and ByTenant the plan with the tenant as the key. One of
	// them has the key of the traffic, and so the first plan of the advice. ByUser is nil if the tenant is the key already, and
	// the traffic does not show its users.
	ByUser, ByTenant *Keying

	// Surge is the stress test. It is nil if the topic would have to exceed [traffic.MaxRate], or if the traffic counts
	// processing time and not records.
	Surge *Surge
}

// A Keying is the cheapest plan for one choice of the record key. If the advice has a recommendation, the plans for both keys
// have its partition count.
type Keying struct {
	// Planned is true if this is the key that the traffic has.
	Planned bool

	// Keys is the number of different values of the key.
	Keys int

	// Largest is the value with the highest rate in any window.
	Largest HotKey

	// Plan is the cheapest feasible plan, or nil if there is none.
	Plan *Proposal
}

// A Surge is a stress test for a topic with several tenants. At the planned rate, a good plan delays nobody, so every
// protection against a noisy tenant would look needless. The test therefore multiplies the rates of all keys of one tenant
// until the busiest consumer is at about 150% of its capacity, and keeps them there. The other tenants send as much as before.
// It simulates that load with plain key hashing, and with each protection, such as quotas.
type Surge struct {
	// These are the sizes of the topic and the group under test. In a review, they are those of the recommendation or, without
	// one, the count is Evidence.ResizedFrom. The test leaves out any routing for hot keys, because the protections cannot be
	// combined with that.
	Partitions, Consumers, Threads int

	// Tenants is the number of different tenants.
	Tenants int

	// Tenant is the one whose rate rises. If plain key hashing already overloads a consumer, on the tested topic or on today's,
	// it is the tenant that causes that overload. Otherwise it is the largest.
	Tenant partition.Name

	// Rate is what that tenant sends during the test, in the unit of Demand.PeakRate.
	Rate float64

	// These are multiples of the tenant's peak rate. At OverloadFactor, a consumer reaches its capacity. It is 0 if a consumer
	// is overloaded already. Factor is the multiple that was simulated, and is at least 1.
	OverloadFactor, Factor float64

	// Quotas has the tenants' quotas for that topic and group, sized for the traffic before the test.
	Quotas *metrics.Quotas

	// Results has the simulation with plain key hashing, and then one for each of [strategy.Protections]. Each protection is
	// sized for the traffic before the test. Per-tenant partitions are left out if no tenant would get any.
	Results []*bench.Result
}

// surgeUtilisation is what the simulated surge gives the busiest consumer. With less, its backlog would take a long run
// to tell from ordinary queueing.
const surgeUtilisation = 1.5

// A tenantReviewer makes the [TenantReview].
type tenantReviewer struct{ confirmer }

// SimulateSurge runs the stress test that [Surge] describes on today's topic and group, without making a plan. Its arguments
// and errors are those of [Advise], except that the traffic must not be nil, and the topic or the demand must have a partition
// count.
//
// It returns nil and no error if the traffic has fewer than two tenants, and in the cases in which [TenantReview.Surge] is nil.
func SimulateSurge(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (_ *Surge, err error) {
	defer fault.Recover(&err)
	p, err := newPlanner(t, topic, d)
	if err != nil {
		return nil, err
	}
	if p.demand.Partitions == 0 {
		return nil, finding.Invalid("Topic.Partitions", "give today's count", "a surge needs an existing topic")
	}
	largest := p.largestTenant()
	if largest == nil {
		return nil, nil
	}
	return tenantReviewer{p.confirmer}.surge(ctx, p.typical(p.unchanged(p.demand.Partitions)), largest)
}

// largestTenant returns nil with fewer than two tenants.
func (t *estimate) largestTenant() *keyload.TenantPeak {
	if !t.traffic.Table.HasTenants() {
		return nil
	}
	return t.traffic.LargestTenant()
}

// reviewTenants returns nil with fewer than two tenants.
func (tr tenantReviewer) reviewTenants(ctx context.Context, a *Advice, hashed allocation) (r *TenantReview, err error) {
	peak := tr.largestTenant()
	if peak == nil {
		return nil, nil
	}
	r = &TenantReview{
		Tenants: len(peak.Rates),
		Largest: HotKey{Key: partition.TenantName(peak.Tenant), Rate: peak.Rate, Share: peak.Rate / tr.traffic.PeakRate()},
	}
	// The rates are sorted before they are added, because the order of a map would change the last bits of the sum.
	r.NoTenantShare = max(0, 1-floats.Sum(slices.Sorted(maps.Values(peak.Rates)))/peak.Window.Total())
	if err := tr.compareKeys(ctx, r, a.Plans[0], peak.Window); err != nil {
		return nil, err
	}
	r.Surge, err = tr.surge(ctx, hashed, peak)
	return r, err
}

// compareKeys sets the plans for both keys. The window is that of the largest tenant.
func (tr tenantReviewer) compareKeys(ctx context.Context, r *TenantReview, best *Proposal, w *keyload.Window) (err error) {
	planned := tr.keying()
	planned.Planned = true
	if best.Feasible {
		planned.Plan = best
	}
	// Keys can always be merged into their tenants. The other direction needs the users, which only a description of
	// generated traffic still has.
	if !tr.tenantIsKey() {
		r.ByUser = planned
		t, err := tr.keyedByTenant(w)
		if err == nil {
			r.ByTenant, err = tr.planFor(ctx, t, best)
		}
		return err
	}
	r.ByTenant = planned
	origin := tr.traffic.Origin
	if origin == nil || origin.Traffic.KeyedBy() != traffic.ByTenant || origin.Traffic.Hot != nil {
		return nil // The hot keys would be tenants, which say nothing about users.
	}
	byUser := origin.Traffic
	byUser.Key = traffic.ByUser
	t, err := byUser.Expected(origin.Seed, 0, traffic.HeavyKeys)
	if err == nil {
		r.ByUser, err = tr.planFor(ctx, t, best)
	}
	return err
}

// tenantIsKey reports whether each tenant has only one key, whatever that is called.
func (t *estimate) tenantIsKey() bool {
	// The names cannot be compared, because the key may be an ID while the tenant is a name. The null key is left out,
	// because any tenant can have records without a key.
	keys := t.traffic.Table
	seen := map[string]bool{}
	for key := range keys.Len() {
		for load := range keys.Tenants(key) {
			if key != t.traffic.Null && seen[load.Tenant] {
				return false
			}
			seen[load.Tenant] = seen[load.Tenant] || key != t.traffic.Null
		}
	}
	return true
}

func (t *estimate) keying() *Keying {
	key, rate := t.largestKey()
	return &Keying{Keys: t.traffic.Table.Distinct(), Largest: t.hotKey(key, rate, nil)}
}

// keyedByTenant returns the traffic with the tenant as its key. A trace keeps its times, because the users of a tenant
// can have a burst together that none of them has alone. Other traffic has the rates of one window.
func (t *estimate) keyedByTenant(w *keyload.Window) (_ *traffic.Traffic, err error) {
	keys := t.traffic.Table
	if t.traffic.Counted.Trace == nil {
		busiest, err := t.traffic.During(w)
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
			i, err := counter.Put(name, load.Records, load.Bytes, nil, keytable.Extra{})
			if err != nil {
				return nil, err
			}
			index[load.Tenant] = int32(i)
		}
	}
	merged := &traffic.Traffic{Keys: counter.Table(), Trace: slices.Clone(t.traffic.Counted.Trace)}
	if t.traffic.Origin.HasGeneratedKeys() { // The tenants are generated too.
		merged.Origin = new(traffic.Origin)
	}
	for i, row := range merged.Trace {
		merged.Trace[i].Key = index[keys.TenantNames()[row.Tenant]]
		merged.Trace[i].Tenant = 0
	}
	return merged, nil
}

// planFor returns the cheapest plan for the same demand with other keys, on the count of best if that is feasible.
func (tr tenantReviewer) planFor(ctx context.Context, t *traffic.Traffic, best *Proposal) (*Keying, error) {
	d := *tr.demand
	d.Base = nil // A deployed routing is for the other key.
	d.Choice = ""
	if tr.traffic.Measured && t.Trace != nil {
		d.PeakRate = 0
	}
	other, err := newPlanner(t, partition.Topic{Client: tr.client}, d)
	if err != nil {
		return nil, err
	}
	if best.Feasible {
		other.confirmer = with(other.confirmer, func(d *Demand) { d.To = best.Partitions })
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

// overloadingTenant returns the noisy tenant of the surged topic or else of today's, or nil if neither is overloaded. With
// the largest tenant in its place, a review would blame an evenly spread customer for a bot.
func (tr tenantReviewer) overloadingTenant(surged allocation) *keyload.TenantPeak {
	topics := []allocation{surged}
	if tr.demand.Partitions > 0 {
		topics = append(topics, tr.typical(tr.unchanged(tr.demand.Partitions)))
	}
	i := slices.IndexFunc(topics, tr.overloads)
	if i < 0 {
		return nil
	}
	tenants := tr.traffic.Tenants()
	return tenants.Peak(tenants.Noisy(tr.simulatedSetup(topics[i]), tr.demand.Utilisation))
}

func (m model) overloads(a allocation) bool { return m.utilisation(a) > 1+roundingSlack }

// surge simulates a surge of the noisy or else the largest tenant with plain hashing, and with each protection.
func (tr tenantReviewer) surge(ctx context.Context, a allocation, largest *keyload.TenantPeak) (*Surge, error) {
	if checkDurations(tr.traffic.Counted, Quota) != nil { // A surge is there to compare quotas with the other protections.
		return nil, nil
	}
	peak := cmp.Or(tr.overloadingTenant(a), largest)
	simulated := tr.forSimulation(a) // For generated keys, the quotas suit only this key set.
	factorFor := tr.surgeFactors(simulated, peak)
	s := &Surge{
		Partitions: a.partitions, Consumers: a.consumers, Threads: a.threads,
		Tenants: len(largest.Rates), Tenant: partition.TenantName(peak.Tenant),
		Factor: units.Round(max(1, factorFor(surgeUtilisation)), readableDigits), Quotas: limiter{tr.model}.quotasOn(a).Quotas,
	}
	s.Rate = s.Factor * peak.Rate
	if factor := factorFor(1); factor >= 1 && !tr.overloads(a) { // The overload can be in another window than the tenant's peak.
		s.OverloadFactor = factor
	}
	surging, err := tr.surgeTraffic(peak, s.Factor, a.partitions)
	if surging == nil {
		return nil, err
	}
	protections, err := tr.protections(simulated, s, peak)
	if err != nil {
		return nil, err
	}
	e := tr.surgeExperiment(simulated, s, surging)
	e.Strategies = append(e.Strategies, protections...)
	e.Warmup = surging.Duration / keyload.WarmupOneIn
	collectGarbage(e)
	if s.Results, err = Runner().Run(ctx, e); err != nil {
		return nil, err
	}
	tr.markGenerated(s, peak.Rates)
	return s, nil
}

func (tr tenantReviewer) surgeExperiment(a allocation, s *Surge, t *traffic.Traffic) *bench.Experiment {
	e := tr.simulator().experiment(a, t, cmp.Or(tr.demand.Seed, 1))
	e.NoisyTenants = []partition.Name{s.Tenant}
	e.PartitionsToday = a.partitions // The churn is that of a protection, and not that of the plan.
	return e
}

// protections returns the protections with their sizes for the traffic before a surge. As in a comparison, that is a replay
// if there can be one, and otherwise the peak of the tenant.
func (tr tenantReviewer) protections(a allocation, s *Surge, peak *keyload.TenantPeak) (_ []strategy.Strategy, err error) {
	ordinary := tr.traffic.Compared(a.partitions, tr.demand.ConsumerRate, tr.demand.MaxSimulatedRecords)
	if !ordinary.Replays() {
		if ordinary, err = tr.surgeTraffic(peak, 1, a.partitions); err != nil {
			return nil, err
		}
	}
	e := tr.surgeExperiment(a, s, ordinary)
	e.Strategies = strategy.Protections(a.partitions)
	for i, protection := range e.Strategies {
		if _, isQuota := protection.(*strategy.Quota); isQuota { // Its own sizing does not know the limit of the demand.
			e.Strategies[i] = strategy.QuotaOf(s.Quotas)
		}
	}
	collectGarbage(e)
	sized, err := bench.Sized(e)
	return slices.DeleteFunc(sized, hasNoPool), err
}

// hasNoPool reports whether a protection would only repeat plain hashing, because no tenant is large enough for a pool.
func hasNoPool(s strategy.Strategy) bool {
	perTenant, ok := s.(*strategy.PerTenant)
	return ok && len(perTenant.Pools) == 0
}

// markGenerated marks the generated keys and tenants in the results of a stress test, whose simulations take them for real
// ones. rates has the rates of the tenants before the surge.
func (t *estimate) markGenerated(s *Surge, rates map[string]float64) {
	if t.traffic.Origin == nil {
		return
	}
	mark := func(name *partition.Name, invents bool, rank int) {
		stated := slices.ContainsFunc(t.traffic.Origin.Traffic.Hot, func(k traffic.HotKey) bool { return name.Equal(name.Replace(k.Key)) })
		if invents && !stated {
			*name = name.Generated(rank)
		}
	}
	ranks := ranksOf(rates)
	markTenant := func(name *partition.Name) {
		mark(name, t.traffic.Origin.Traffic.Tenants.Count > 0, ranks[name.Generated(0)])
	}
	markQuotas := func(q *metrics.Quotas) {
		for i := 0; q != nil && i < len(q.Tenants); i++ {
			markTenant(&q.Tenants[i].Tenant)
		}
	}
	markTenant(&s.Tenant)
	markQuotas(s.Quotas)
	for _, r := range s.Results {
		r.NoisyTenants = []partition.Name{s.Tenant}
		markQuotas(r.Quotas)
		if r.LargestKey != nil {
			mark(&r.LargestKey.Key, t.traffic.Origin.HasGeneratedKeys(), 1)
		}
		for i := range r.TooLarge {
			mark(&r.TooLarge[i].Key, t.traffic.Origin.HasGeneratedKeys(), i+1)
		}
	}
}

// ranksOf returns the rank of each tenant, which is 1 for the highest rate. A tie goes to the first name.
func ranksOf(rates map[string]float64) map[partition.Name]int {
	largerFirst := func(a, b string) int { return cmp.Or(cmp.Compare(rates[b], rates[a]), cmp.Compare(a, b)) }
	ranks := map[partition.Name]int{}
	for i, name := range slices.SortedFunc(maps.Keys(rates), largerFirst) {
		ranks[partition.TenantName(name)] = i + 1
	}
	return ranks
}

// surgeTraffic returns constant traffic in which a tenant sends factor times its peak rate. It returns nil if the topic
// would exceed [traffic.MaxRate].
func (tr tenantReviewer) surgeTraffic(peak *keyload.TenantPeak, factor float64, n int) (*traffic.Traffic, error) {
	t, err := tr.traffic.Surge(peak, factor)
	if err != nil || t == nil {
		return nil, err
	}
	t.Duration = tr.traffic.ComparedTime(n, tr.demand.ConsumerRate, tr.demand.MaxSimulatedRecords)
	if factor > 1 {
		t.Duration = tr.surgeLength(t.Rate)
	}
	return t, nil
}

// surgeLength returns how long a surge with a rate in records per second is simulated.
func (tr tenantReviewer) surgeLength(rate float64) time.Duration {
	// At 150%, a record waits half as long as the surge has lasted. That wait must stand out from ordinary queueing, and from
	// the 12 ms of the clients and the network.
	const (
		processingTimes = 100 // The last records then wait five times as long as in a queue at 90%.
		fewestSeconds   = 2   // They then wait a second.
	)
	seconds := max(processingTimes*tr.demand.processingP99(), fewestSeconds)
	// With fewer records, small tenants would have none. More would take too long, and too much memory for their backlog.
	const fewestRecords = 100_000
	seconds = min(max(seconds, fewestRecords/rate), tr.demand.shortened(maxSimulatedRecords)/rate)
	return time.Duration(min(units.Round(seconds, readableDigits)*1e9, float64(keyload.LongestRun)))
}

// surgeFactors returns a function that answers: by what factor must the tenant's peak rate rise until a consumer, or the
// thread of one key, has this utilisation?
func (tr tenantReviewer) surgeFactors(a allocation, peak *keyload.TenantPeak) func(utilisation float64) float64 {
	type load struct{ own, all float64 } // the utilisation that the tenant causes, and that all tenants cause
	var loads []load
	own, all := make([]float64, a.partitions), make([]float64, a.partitions)
	partitionsOf := a.router(tr.traffic.Digests)
	for key := range tr.traffic.Keys {
		utilisation, partitions := tr.traffic.LoadOf(key, peak.Window).Rate/tr.demand.ConsumerRate, partitionsOf(key)
		keyload.Divide(all, partitions, utilisation)
		for tenant, share := range tr.traffic.TenantShares(key) {
			if tenant != peak.Tenant {
				continue
			}
			keyload.Divide(own, partitions, share*utilisation)
			if a.hasThreads() && tr.traffic.Hashed(key) {
				loads = append(loads, load{share * utilisation, utilisation})
			}
		}
	}
	own, all = keyload.ByOwner(own, tr.owners(a)), keyload.ByOwner(all, tr.owners(a))
	for consumer := range own {
		loads = append(loads, load{own[consumer] / float64(a.threads), all[consumer] / float64(a.threads)})
	}
	return func(utilisation float64) float64 {
		factor := math.Inf(1)
		for _, l := range loads {
			if l.own > 0 {
				// The load becomes all + (factor − 1) × own. The first to reach the utilisation decides.
				factor = min(factor, 1+(utilisation-l.all)/l.own)
			}
		}
		// So far the factor is on the tenant's rate in this window, which can be below its peak.
		return factor * peak.Rates[peak.Tenant] / peak.Rate
	}
}

// readableDigits is the number of significant digits in a duration or a factor, whose exact value is a free choice.
const readableDigits = 2
