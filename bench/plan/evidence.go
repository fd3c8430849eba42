package plan

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file collects the figures for the charts of a review. They reuse the planner's allocations and simulations, so
// that a chart and the table of remedies never show different numbers under the same name.

// Evidence holds the data for the charts of a design review; see [Review]. Most callers only pass the advice to
// reports.ChartsOfPlan. Wherever the evidence covers a plan, it has the same figures as that plan.
type Evidence struct {
	// Hashing is the baseline with which the recommendation is compared. It is today's topic and group or, for a new topic,
	// Formula. If a new topic has no feasible plan, but plain key hashing has a size, the baseline has that size.
	Hashing *Proposal

	// Formula is plain key hashing on the count that the usual formula gives, Need.Partitions. It is nil for an existing topic.
	Formula *Proposal

	// BeforeGrowth is Hashing at today's rate, with only its size, its loads and its delay. It is nil for a new topic, and if
	// the traffic does not grow.
	BeforeGrowth *Proposal

	// Start is the first plan at today's rate, with the group that it starts with. It has the same fields as BeforeGrowth. It is
	// nil if the traffic does not grow, and for a plan that is infeasible, has a [Containment] or has only quotas.
	Start *Proposal

	// Loads has the load of each consumer of Hashing over time, in the order of the assignor, and before any growth. It is nil
	// unless the traffic has timestamps that span two windows, and the keys alone determine the loads.
	Loads *metrics.Timeline

	// Keys describes the largest keys of today's traffic. PlannedKeys is the same, unless the plans change the record key.
	Keys, PlannedKeys Skew

	// Counts has the load on the plan's partition count and on its neighbours, in ascending order. For an existing topic, it
	// starts at today's count. It is nil for a plan with a [Containment], whose traffic no count can handle.
	Counts []CountEvidence

	// Course is like [Capacity.Course], for the group with which the first plan starts.
	Course []LoadAt

	// OtherRates has the loads of [Advice.Proposed] from a quarter of its rate to four times that rate, in ascending order. It is
	// set only for [Overflow]. Under the other options, the loads are proportional to the rate.
	OtherRates []LoadAt

	// Resizes says how many keys would move for every count above ResizedFrom, up to four times that count or up to the first
	// plan's. It is nil if the client hashes no key. With very many keys, the shares come from a sample of them, except at the
	// plan's count and at the first three multiples.
	Resizes []metrics.Resize

	// ResizedFrom is today's partition count or, for a new topic, the plan's. If a new topic has no feasible plan, it is the
	// count of [Advice.ReorderingWayOut], or else that of the baseline.
	ResizedFrom int

	// Before and After are simulations of the same records. Before has the baseline with Kafka's default settings. After has
	// the first plan, and is nil if that is infeasible. Unless there is a trace to replay, both are nil for a healthy topic and
	// for a new topic with a feasible plan, because they would show no backlog.
	Before, After *bench.Result

	// Replayed is true if those simulations replay the trace, and false if they send steady traffic at the rates of its busiest
	// window.
	Replayed bool

	// Tenants compares the user and the tenant as the record key, and has a stress test. It is nil with fewer than two tenants.
	Tenants *TenantReview
}

// A Skew describes the largest keys and tenants of some traffic.
type Skew struct {
	// Distinct is the number of different keys.
	Distinct int

	// Hot is the number of keys that count as hot in [metrics.ConsumerLoad.HotUtilisation].
	Hot int

	// Generated is true if the keys are generated, so that the partitions of the real keys are unknown.
	Generated bool

	// Largest has up to ten keys with the highest peak rates, largest first.
	Largest []HotKey

	// Tenants is the same list for the tenants. It is nil with fewer than two.
	Tenants []HotKey
}

// A CountEvidence has the load on one partition count, without the plan and with it; see [Evidence.Counts].
type CountEvidence struct {
	// Hashing is for plain key hashing, with today's threads.
	Hashing Capacity

	// Planned is for the routing and the threads of the first plan or, if that is infeasible, of [Advice.ReorderingWayOut]. It
	// is nil if those are the same as for Hashing, and for [PerTenant].
	Planned *Capacity
}

// A Capacity has the load on one partition count, and the rate that this count handles, if each partition has its own consumer.
type Capacity struct {
	// Partitions is the partition count.
	Partitions int

	// Remedy is the option in force, as in [Proposal.Remedy]. It is empty for plain key hashing.
	Remedy Choice

	// Threads is the number of threads in each consumer or, in a share group, of members for each partition.
	Threads int

	// These have the same meaning as in a [Proposal]. WriteUtilisation is 0 if no write limit applies.
	Utilisation, WriteUtilisation, CarriedRate float64

	// Course has the loads at rising rates, from today's peak up to the rate at which the target is reached. It is set only for
	// [Overflow] with growing traffic. Under the other options, the loads are proportional to the rate.
	Course []LoadAt
}

// A LoadAt holds a rate of the topic, and the utilisations of the busiest consumer and of the busiest partition's writes at
// that rate.
type LoadAt struct{ Rate, Utilisation, WriteUtilisation float64 }

// shownKeys is the highest length of the lists in a Skew. It only keeps the charts readable.
const shownKeys = 10

// A reviewer collects the [Evidence].
type reviewer struct{ *planner }

// evidence computes what the charts of a review show, by comparing the best remedy with a baseline. It is separate from
// the advice, because its further simulations take time that only a review needs. The advice must not be blocked.
func (rv reviewer) evidence(ctx context.Context, a *Advice, best *remedy, remedies []*remedy) (e *Evidence, err error) {
	e = new(Evidence)
	baseline := rv.unchanged(cmp.Or(rv.demand.Partitions, min(rv.demand.throughputBound(), rv.demand.MaxPartitions)))
	baseline = rv.typical(baseline)
	surged := baseline // See Surge.Partitions.
	hashed := slices.IndexFunc(remedies, func(r *remedy) bool { return r.choice == Partitions && r.candidate != nil })
	// A review compares the plan with what would happen without it. That is today's topic or, for a new topic, the
	// count from the usual formula. A refusal shows how far plain hashing gets at its own best size, if it has one.
	switch {
	case a.Today != nil:
		e.Hashing = a.Find(Today)
		baseline = rv.present().today()
	case hashed >= 0 && best.obstacle == "":
		e.Formula = rv.proposal(rv.formula(baseline))
		e.Hashing = e.Formula
	case hashed >= 0:
		e.Hashing = a.Find(Partitions)
		e.Formula = rv.proposal(rv.formula(baseline))
		baseline = remedies[hashed].allocation
	default: // The table of remedies shows the formula's count instead, so it needs all figures.
		r := rv.formula(baseline)
		if r.simulated, err = rv.simulator().simulate(ctx, baseline, rv.demand.Seed).result(); err != nil {
			return nil, err
		}
		if rv.backtester != nil {
			r.backtest = rv.backtester.testLater(baseline)
		}
		e.Formula = rv.proposal(r)
		e.Hashing = e.Formula
	}

	present := rv.present()
	e.Keys, e.PlannedKeys = reviewer{present}.skew(), rv.skew()
	if a.Today != nil && rv.demand.growth() != 1 {
		e.BeforeGrowth = reviewer{present}.todayBeforeGrowth(e.Hashing)
	}
	proposal := proposed(best, remedies)
	e.Loads = reviewer{present}.loadsOverTime(baseline)
	if best.flood == nil {
		rv.addCounts(ctx, e, proposal)
	}
	if best.obstacle == "" {
		first := a.Plans[0].AtStart()
		group := best.withGroupOf(first)
		e.Course = rv.course(group, first.Headroom.Rate)
		if rv.demand.growth() != 1 && best.flood == nil && best.choice != Quota {
			e.Start = rv.start(first, group)
		}
	}
	if proposal != nil && proposal.overflow != nil {
		e.OtherRates = rv.otherRates(proposal.allocation)
	}
	if proposal != nil {
		rv.addResizes(e, proposal.partitions)
	} else {
		rv.addResizes(e, baseline.partitions)
	}

	// The protections for tenants are routers themselves, so the surge needs a topic with plain hashing.
	if best.obstacle == "" && rv.demand.remedyOf(best.choice) == "" {
		surged = best.allocation
		surged.quotas = nil
	} else if best.obstacle == "" || rv.isNew && proposal != nil {
		surged = rv.typical(proposal.withPlainHashing())
	} else if rv.isNew {
		surged = baseline
	}
	if e.Tenants, err = (tenantReviewer{rv.confirmer}).reviewTenants(ctx, a, surged); err != nil {
		return nil, err
	}

	var planned *allocation
	if best.obstacle == "" {
		planned = &best.allocation
	}
	healthy := planned != nil && a.Plans[0].Choice == Today && a.Plans[0].Poll == nil &&
		rv.demand.fullness(best.utilisation, best.written) <= 1
	if (healthy || planned != nil && a.Today == nil) && rv.simulator().replay() == nil {
		return e, ctx.Err() // The runs would show only the noise of short queues.
	}
	return e, cmp.Or(rv.addRuns(ctx, e, baseline, planned), ctx.Err())
}

// proposed returns the best remedy or, if that is infeasible, the cheapest that only the order of hot keys rules out.
// It may return nil.
func proposed(best *remedy, remedies []*remedy) *remedy {
	if best.obstacle == "" {
		return best
	}
	for _, r := range slices.SortedStableFunc(slices.Values(remedies), cheaperFirst) {
		if r.obstacle == BreaksOrder && !r.choice.IgnoresOrder() {
			return r
		}
	}
	return nil
}

// withPlainHashing returns the same topic and group without a router. A share group becomes one consumer per partition.
func (a allocation) withPlainHashing() allocation {
	if a.shared {
		return keyHash(a.partitions)
	}
	plain := withGroup(a.partitions, a.consumers)
	plain.threads = a.threads
	return plain
}

// withGroupOf returns the same topic and routing, with the consumers and the threads of a proposal.
func (a allocation) withGroupOf(p *Proposal) allocation {
	if a.shared {
		a.threads = p.Consumers / a.consumers
		return a
	}
	a.threads = p.Threads
	return a.resized(p.Consumers)
}

// formula describes plain hashing on the count for even load, whether or not that fits. It is never feasible.
func (rv reviewer) formula(a allocation) *remedy {
	return &remedy{choice: Partitions, candidate: rv.judge(Partitions, a), ceiling: rv.ceiling, obstacle: Overloaded}
}

// skew describes the keys of the planner's traffic.
func (rv reviewer) skew() Skew {
	s := Skew{Distinct: rv.traffic.Table.Distinct(), Hot: len(breakdown{rv.model}.hotKeys()),
		Generated: rv.traffic.Origin.HasGeneratedKeys()}
	for _, k := range rv.traffic.LargestKeys(shownKeys) {
		key := rv.hotKey(k.Key, k.Peak, nil)
		key.Key = rv.nameOf(k.Key)
		s.Largest = append(s.Largest, key)
	}
	tenants := rv.traffic.Tenants()
	if tenants == nil || len(tenants.Names) < 2 {
		return s
	}
	peaks := tenants.Peaks()
	for rank, i := range traffic.Largest(shownKeys, len(peaks), func(i int) float64 { return peaks[i] }) {
		tenant := HotKey{Key: partition.TenantName(tenants.Names[i]), Rate: peaks[i], Share: peaks[i] / rv.traffic.PeakRate()}
		if tenant.Invented = rv.traffic.Origin != nil && rv.traffic.Origin.Traffic.Tenants.Count > 0; tenant.Invented {
			tenant.Key = tenant.Key.Generated(rank + 1)
		}
		s.Tenants = append(s.Tenants, tenant)
	}
	return s
}

// todayBeforeGrowth returns Evidence.BeforeGrowth, given today's topic after the growth.
func (rv reviewer) todayBeforeGrowth(grown *Proposal) *Proposal {
	d := *rv.demand
	d.GrowthPerYear = 0
	now, a := newRanker(rv.forSample(rv.traffic.Sample, d)), rv.today()
	usages := breakdown{rv.model}.usages(a, breakdown{rv.model}.hotKeys()) // The same keys must count as hot at both times.
	for i, utilisation := range now.consumerLoads(a) {
		usages[i] = usages[i].At(utilisation)
	}
	return rv.describeToday(now, grown, a, usages)
}

// start returns Evidence.Start, given the first plan with its starting group.
func (rv reviewer) start(first *Proposal, a allocation) *Proposal {
	now := newRanker(rv.rollout.beforeGrowth())
	return rv.describeToday(now, first, a, breakdown{now.model}.usages(a, breakdown{rv.model}.hotKeys()))
}

// describeToday returns a proposal with its loads at today's rate, for which the ranker and the usages are.
func (rv reviewer) describeToday(now ranker, grown *Proposal, a allocation, usages []keyload.Usage) *Proposal {
	c := now.judge(grown.Choice, a)
	out := &Proposal{
		Choice: grown.Choice, Keeps: grown.Keeps, Partitions: grown.Partitions, Consumers: grown.Consumers, Threads: grown.Threads,
		Utilisation: c.utilisation, Loads: breakdown{rv.model}.describeLoads(a, usages), Delay: breakdown{now.model}.delay(c),
		Imbalance: grown.Imbalance, KeepsOrder: grown.KeepsOrder, SplitShare: grown.SplitShare, SplitsAnyKey: grown.SplitsAnyKey,
		RecordsMovedShare: grown.RecordsMovedShare, HotKeys: grown.HotKeys,
	}
	breakdown{now.model}.addWrites(out, a)
	return out
}

// addCounts sets Evidence.Counts. The proposal may be nil.
func (rv reviewer) addCounts(ctx context.Context, e *Evidence, proposal *remedy) {
	d := rv.demand
	planned := rv.evenCount()
	if proposal != nil {
		planned = proposal.partitions
	}
	counts := within(append(d.listedCounts(), d.Partitions, planned), 1, MaxPartitions)
	const beyond = 2 // So many larger counts show whether more partitions would help.
	counts = counts[:min(len(counts), slices.Index(counts, planned)+1+beyond)]
	const below = 3 // Still smaller counts would leave less of the chart to those that are in question.
	for rv.isNew && slices.Index(counts, planned) > below && counts[1] <= rv.evenCount() {
		counts = counts[1:]
	}

	differs := proposal != nil && !proposal.hasPools() && (proposal.threads > d.threadsToday() || d.remedyOf(proposal.choice) != "")
	for _, n := range counts {
		if ctx.Err() != nil {
			return
		}
		hashed := keyHash(n)
		hashed.threads = d.threadsToday()
		c := CountEvidence{Hashing: rv.describeCount("", rv.typical(hashed), counter{rv.space}.carried(hashed))}
		if differs {
			a := rv.onCount(proposal.candidate, n)
			c.Planned = new(rv.describeCount(d.remedyOf(proposal.choice), a, rv.carriedOn(proposal.candidate, a)))
		}
		e.Counts = append(e.Counts, c)
	}
}

// onCount returns the remedy and the threads of a candidate on n partitions, each of which has a consumer of its own.
func (rv reviewer) onCount(c *candidate, n int) allocation {
	if c.partitions == n && c.consumers == n {
		return c.allocation
	}
	remedy := cmp.Or(rv.demand.remedyOf(c.choice), Partitions)
	a := rv.layout(remedy, n)
	a.threads = c.threads
	if remedy == Overflow {
		return rv.typical(rv.withOverflow(a))
	}
	if remedy.ListsKeys() && n > 1 { // A list needs a second partition.
		return rv.withTable(a, rv.fittingFor(remedy, a))
	}
	return rv.typical(a)
}

// carriedOn returns Capacity.CarriedRate for a result of onCount. The search for a count judges the overflow router with one
// thread for each partition, which would understate a pool of threads.
func (rv reviewer) carriedOn(c *candidate, a allocation) float64 {
	if a.sharesPartitions() {
		return rv.limitRate(newRanker(rv.model).loadsOf(c.choice, a))
	}
	return counter{rv.space}.capacityOf(c, a.partitions)
}

func (rv reviewer) describeCount(remedy Choice, a allocation, carried float64) Capacity {
	return Capacity{
		Partitions: a.partitions, Remedy: remedy, Threads: a.threads,
		Utilisation: rv.utilisation(a), WriteUtilisation: rv.writeUtilisation(a), CarriedRate: carried, Course: rv.course(a, carried),
	}
}

// course returns Capacity.Course for an allocation that reaches a limit at the given rate. Only a chart of the growth needs it.
func (rv reviewer) course(a allocation, last float64) (loads []LoadAt) {
	d := rv.demand
	if a.overflow == nil || d.growth() == 1 {
		return nil
	}
	const steps = 12 // The load is level, and then rises steadily, so a few points show its shape.
	for i := range steps {
		rate := d.PeakRate * math.Pow(last/d.PeakRate, float64(i)/steps)
		loads = append(loads, rv.loadAt(a, rate))
		if last <= d.PeakRate {
			return loads
		}
	}
	if horizon := d.designRate(); d.PeakRate < horizon && horizon < last { // Other charts have this figure too.
		loads = append(loads, rv.loadAt(a, horizon))
		slices.SortFunc(loads, func(x, y LoadAt) int { return cmp.Compare(x.Rate, y.Rate) })
	}
	return append(loads, LoadAt{last, d.consumerLimit() / d.ConsumerRate, d.Utilisation})
}

// otherRates returns Evidence.OtherRates.
func (rv reviewer) otherRates(a allocation) (loads []LoadAt) {
	// These rates are 19% apart, so a straight line between them is off by a few points. Each can cost a replay of a trace.
	const doublings, steps = 2, 4
	for i := -doublings * steps; i <= doublings*steps; i++ {
		loads = append(loads, rv.loadAt(a, rv.demand.designRate()*math.Exp2(float64(i)/steps)))
	}
	return loads
}

// loadAt returns the loads of an allocation with the overflow router at some rate.
func (rv reviewer) loadAt(a allocation, rate float64) LoadAt {
	growth := rate / rv.demand.designRate()
	grown := a.afterGrowth(growth)
	return LoadAt{rate, growth * rv.utilisation(grown), growth * rv.writeUtilisation(grown)}
}

// addResizes sets Evidence.Resizes.
func (rv reviewer) addResizes(e *Evidence, planned int) {
	e.ResizedFrom = cmp.Or(rv.demand.Partitions, planned)
	keySets := func(n int) *keysets.Sets {
		if n > max(MaxPartitions, e.ResizedFrom) || !rv.dependsOnKeySet(keyHash(n)) {
			return nil
		}
		return rv.keySets().Sets
	}
	g := keysets.Growth{From: e.ResizedFrom, Last: max(keysets.Multiples*e.ResizedFrom, planned), Planned: planned, Sets: keySets}
	e.Resizes = keysets.Resizes(rv.traffic, g)
}

// comparedTraffic returns the records for Evidence.Before and Evidence.After.
func (rv reviewer) comparedTraffic(baseline allocation) (*traffic.Traffic, error) {
	// These runs are drawn over time, and one stray timestamp would squeeze the whole replay into a corner.
	if t := rv.simulator().replay(); t != nil && len(rv.traffic.Rows) <= keyload.MaxReplayedRecords && !rv.traffic.HasStrayTimes() {
		return new(*t), nil
	}
	t, err := rv.traffic.During(rv.worstWindow(baseline))
	if err != nil {
		return nil, err
	}
	t.Duration = rv.traffic.ComparedTime(baseline.partitions, rv.demand.ConsumerRate, rv.demand.MaxSimulatedRecords)
	return t, nil
}

// addRuns simulates the baseline, and the plan unless that is nil.
func (rv reviewer) addRuns(ctx context.Context, e *Evidence, baseline allocation, planned *allocation) error {
	t, err := reviewer{rv.present()}.comparedTraffic(baseline)
	if err != nil {
		return err
	}
	e.Replayed = t.Replays()
	before := rv.present().simulator().experiment(baseline, t, rv.demand.Seed)
	if rv.old != nil {
		if t, err = rv.comparedTraffic(rv.today()); err != nil {
			return err
		}
	}
	if rv.demand.Partitions > 0 || planned != nil { // Otherwise no group has, or is told to change, the default settings.
		before.Kafka = nil
	}
	started := rv.runs.background.start(ctx, Runner(), before)
	if planned != nil {
		if e.After, err = rv.runOn(ctx, *planned, t); err != nil {
			return err
		}
	}
	e.Before, err = started.result()
	return err
}

// runOn simulates a plan with the given traffic. As in the plan's own figures, the router has time to settle.
func (rv reviewer) runOn(ctx context.Context, a allocation, t *traffic.Traffic) (*bench.Result, error) {
	if t.Replays() {
		return rv.simulator().simulate(ctx, a, rv.demand.Seed).result()
	}
	e := rv.simulator().experiment(a, t, rv.demand.Seed)
	e.Warmup = min(a.settling(), t.Duration/2)
	return rv.simulator().run(ctx, e)
}

// loadsOverTime returns [Evidence.Loads] for an allocation.
func (rv reviewer) loadsOverTime(a allocation) *metrics.Timeline {
	if !rv.traffic.Timed() || a.keyless || a.overflow != nil || a.quotas != nil {
		return nil
	}
	now, hot := breakdown{rv.rollout.beforeGrowth()}, breakdown{rv.model}.hotKeys()
	a = now.typical(a)
	timeline, err := now.traffic.Timeline(keyload.Setup{Routing: now.routing(a), Group: now.group(a)}, hot)
	if err != nil { // The traffic is too short.
		return nil
	}
	loads, sources := now.memberLoads(a, now.usages(a, hot))
	return timeline.Describe(sources, loads, rv.nameOf)
}
