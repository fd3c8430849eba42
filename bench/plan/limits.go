package plan

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/internal/breaking"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
)

// This file tells package breaking what a changed world does to the load of a plan. It needs only the model.

// A strain is a situation whose world can be changed in one way at a time.
type strain struct {
	*situation
	plan *Proposal

	named   *situation // see withNames
	key     int
	tenants *keyload.Tenants // nil without any
	tenant  int
	plateau float64                   // see beyondPlateau
	reread  map[keyload.Reading]model // see atRate

	latest        breaking.Change // Both bottlenecks need the same changed situation, which can take a pass over the keys.
	latestChanged *situation
}

// limits returns what would have to happen for a situation to fail, if it runs the given plan.
func (s *situation) limits(plan *Proposal) (metrics.Limits, error) {
	d, a := s.demand, s.alloc
	st := &strain{situation: s, plan: plan, named: s.withNames(), reread: map[keyload.Reading]model{}}
	subject := breaking.Subject{
		Rate: d.designRate(), Bytes: d.By == placement.Bytes,
		Consumers: s.consumers, Threads: a.threadsEach(), ThreadRate: d.ConsumerRate, PerThread: d.PerThread,
		Erratic: !s.dependsOnKeySet(a) && d.rule().Guaranteed() && !a.keyless && !a.shared,
		Target:  d.consumerTarget(), StatesLimit: d.PartitionRate.PerSecond > 0,
		Open: d.leavesOpen(a) && a.quotas == nil && plan.Containment == nil && !plan.LetsBurstsWait(),
		Load: st.load,
	}
	if subject.Erratic && s.hasExactRates(a) && a.overflow == nil && a.quotas == nil && !plan.LetsBurstsWait() {
		subject.LoadAtMost = s.ifPeaksCoincide()
	}
	if !math.IsInf(d.writeRate(), 1) && plan.Containment == nil {
		subject.WriteTarget = d.Utilisation
	}
	if !d.Compacted {
		subject.RetentionSeconds = d.RetentionSeconds
	}
	if plan.Containment == nil { // Otherwise the largest key is past every limit, and the plan says so.
		subject.Key, subject.Tenant = st.largestKey(), st.largestTenant()
	}
	list, err := subject.Limits()
	for i := range list {
		list[i].Group = d.Group
		if l := &list[i]; a.overflow != nil && l.Change == metrics.RateGrows && l.Bottleneck == metrics.BusiestConsumer {
			l.Target = s.asScheduled(plan, l.Target)
		}
	}
	return list, err
}

// ifPeaksCoincide returns the utilisation of a group that has lost consumers, if all partitions had their peaks in one window.
// That needs one pass over the rows for all sizes of the group, and the real utilisation needs one for each.
func (s *situation) ifPeaksCoincide() func(lost int) float64 {
	peaks := s.highestRates(s.alloc, s.alloc.eachPartition())
	var key float64
	if s.alloc.hasThreads() {
		key = s.busiestKey(s.alloc)
	}
	return func(lost int) float64 {
		a := s.withGroup(s.consumers-lost, s.alloc.threadsEach()).alloc
		a.spare = false
		return s.utilisationOf(a, slices.Max(keyload.ByOwner(peaks, s.owners(a))), key)
	}
}

// asScheduled returns the rate at which the headroom or the schedule ends a group with the overflow router, if that is the same
// limit. Their search is coarser, and one page must not have two figures for one thing.
func (s *situation) asScheduled(plan *Proposal, target *float64) *float64 {
	const coarseness = 0.02 // See highestWith.
	rate := cmp.Or(plan.AtStart().Headroom, new(Headroom)).Rate
	if len(plan.Schedule) > 1 {
		rate = plan.Schedule[0].LastRate
	}
	if target != nil && scalar.EqualWithinRel(rate, *target, coarseness) {
		return &rate
	}
	return target
}

// withNames returns a situation in which generated keys keep the names of its simulation, if its table or its quotas were made
// for those. Any other situation stays as it is, and has the median over the key sets.
func (s *situation) withNames() *situation {
	a := s.alloc
	if a.keySet == nil || a.fitting == nil && a.quotas == nil {
		return s
	}
	a = s.forSimulation(a)
	fixed, partitionsOf := make([][]int, s.traffic.Keys), a.router(s.traffic.Digests)
	for key := range fixed {
		fixed[key] = partitionsOf(key)
	}
	a.fixed, a.keySet, a.fitting = fixed, nil, nil
	named := *s.traffic
	named.Origin = nil
	return &situation{model: s.withRates(&named), alloc: a, consumers: s.consumers}
}

// withRates returns a model for other rates of the same keys, in the same windows. It shares the routings and the assignments.
func (m model) withRates(t *keyload.Traffic) model {
	known := m.assignments
	m = m.withEstimate(&estimate{traffic: t, keySets: m.keySets, hashings: m.hashings, inBytes: m.inBytes}, *m.demand)
	m.assignments.formed, m.assignments.samples = known.formed, known.samples
	return m
}

func (st *strain) largestKey() (s breaking.Sender) {
	if st.alloc.keyless || st.client.IgnoresKey() {
		return s
	}
	st.key, s.Rate = st.traffic.Largest()
	if s.Rate > 0 && st.key != st.traffic.Null && st.traffic.Routable(st.key) && !st.isGenerated(st.key) {
		s.Name = st.traffic.Table.Name(st.key, st.traffic.Encoding)
	}
	return s
}

func (st *strain) largestTenant() (s breaking.Sender) {
	st.tenants = st.named.traffic.Tenants()
	if st.tenant, s.Rate = st.tenants.Largest(); s.Rate == 0 {
		return s
	}
	name := st.tenants.Names[st.tenant]
	if q := st.alloc.quotas; q != nil {
		s.Quota = cmp.Or(q.Listed[name], q.Default)
	}
	if st.traffic.Origin == nil {
		s.Name = partition.TenantName(name)
	}
	return s
}

// load is [breaking.Subject.Load].
func (st *strain) load(c breaking.Change, b metrics.Bottleneck) (_ float64, err error) {
	if st.latestChanged == nil || c != st.latest {
		if st.latestChanged, err = st.changed(c); err != nil {
			return 0, err
		}
		st.latest = c
	}
	s := st.latestChanged
	m, a := with(s.model, func(d *Demand) { d.ConsumerRate *= s.capacityShare() }), s.alloc
	// Pools are planned for all of their traffic, but a quota still ends the growth of a tenant.
	isThrottled := a.quotas != nil && (c != breaking.Change{} && c.What != metrics.TimeGrows && c.Lost == 0 || st.plan.Quotas.HeldBack() != nil)
	switch {
	case isThrottled && b == metrics.BusiestPartition:
		return slices.Max(limiter{m}.throttle(a).written) / m.demand.writeRate(), nil
	case isThrottled:
		const ample = 1e9
		loads := m.traffic.Tenants().Under(m.simulatedSetup(a), nil)
		if admitted := loads.Utilisation(*a.quotas); c.What != metrics.KeyGrows || admitted < loads.Utilisation(a.quotas.Times(ample)) {
			return admitted, nil
		}
		return m.utilisation(a), nil // No quota stops the key yet, so this is the median over its names, as in a simulation.
	case b == metrics.BusiestPartition:
		return m.writeUtilisation(a), nil
	case b == metrics.UnluckyAssignment:
		return m.utilisationOf(a, m.unluckyConsumer(a), 0), nil
	case st.plan.Containment != nil:
		return m.utilisationBeside(a, st.plan.Containment.partitions()), nil
	case st.plan.LetsBurstsWait():
		return m.traffic.Balance(m.routing(a), m.group(a)).MeanUtilisation, nil
	case a.overflow != nil && st.traffic.Whole && !m.traffic.Whole && (c.What == metrics.KeyGrows || c.What == metrics.TenantGrows):
		return st.beyondPlateau(m.utilisation(a)), nil
	}
	return m.utilisation(a), nil
}

// beyondPlateau corrects the load of a trace with a larger key under the overflow router. That load comes from the fluid, which
// keeps a hot partition at another level than the real router does. The real level holds until the fluid rises above its own.
func (st *strain) beyondPlateau(fluid float64) float64 {
	if st.plateau == 0 {
		unchanged := st.named.withKeyTimes(st.key, 1)
		st.plateau = unchanged.utilisation(unchanged.alloc)
	}
	replayed := st.utilisation(st.alloc)
	if fluid <= st.plateau*(1+roundingSlack) {
		return replayed
	}
	return max(replayed, fluid)
}

// utilisationBeside is like utilisation for the consumers that read more than the contained partitions.
func (m model) utilisationBeside(a allocation, contained []int) (highest float64) {
	loads := m.consumerLoads(a)
	for p, consumer := range m.owners(a) {
		if !slices.Contains(contained, p) {
			highest = max(highest, loads[consumer])
		}
	}
	return highest
}

func (st *strain) changed(c breaking.Change) (*situation, error) {
	s := *st.situation
	switch c.What {
	case metrics.RateGrows:
		return st.atRate(c.Factor)
	case metrics.TimeGrows:
		s.model = with(s.model, func(d *Demand) { d.ConsumerRate /= c.Factor })
	case metrics.ConsumersLost:
		s.alloc.spare = false
		left := s.consumers - c.Lost
		if n := s.alloc.partitions; s.alloc.shared && left > n { // A partition can count only on members that no other one has.
			left -= left % n
		}
		return s.withGroup(left, s.alloc.threadsEach()), nil
	case metrics.KeyGrows:
		if s.alloc.fitting == nil { // Quotas are made for the tenants, so the name of a key remains a matter of chance.
			return s.withKeyTimes(st.key, c.Factor), nil
		}
		return st.named.withKeyTimes(st.key, c.Factor), nil
	case metrics.TenantGrows:
		return st.named.weighted(st.tenants.WeightsFor(st.tenant, c.Factor)), nil
	}
	return &s, nil
}

// atRate returns the situation if all keys send so many times as much.
func (st *strain) atRate(factor float64) (*situation, error) {
	s := *st.situation
	rate := factor * s.demand.designRate()
	// Far from its own rate, a trace counts as a sample. A plan or a check at that rate would read it so, and must agree.
	if reading := s.traffic.ReadingAt(factor); reading != s.traffic.ReadingAt(1) {
		if _, known := st.reread[reading]; !known {
			d := *s.demand
			d.PeakRate, d.GrowthPerYear, d.Base = d.nearestValid(rate), 0, nil
			m, err := newModel(keyload.AsStated, s.traffic.Counted, partition.Topic{Client: s.client, Encoding: s.traffic.Encoding}, d)
			if err != nil {
				return nil, err
			}
			st.reread[reading] = m
		}
		s.model = st.reread[reading]
	}
	// More traffic is the same as less capacity, and as lower budgets and quotas.
	growth := rate / s.demand.designRate()
	s.model = with(s.model, func(d *Demand) { d.slowDown(growth) })
	if s.alloc.overflow != nil {
		s.alloc = s.alloc.afterGrowth(growth)
	}
	if s.alloc.quotas != nil {
		s.alloc.quotas = new(s.alloc.quotas.Times(1 / growth))
	}
	return &s, nil
}

// withKeyTimes returns the situation if one key sends so many times as much.
func (s situation) withKeyTimes(key int, factor float64) *situation {
	before, a := s.model, s.alloc
	grown := s.traffic.WithKeyTimes(key, factor)
	grown.Whole = grown.Whole && a.overflow == nil // The real router would get the records as they were recorded.
	s.model = s.withRates(grown)
	if w := before.inBytes; w != nil {
		s.inBytes = &estimate{traffic: w.traffic.WithKeyTimes(key, factor), keySets: w.keySets, hashings: w.hashings}
	}
	if a.keySet == nil {
		return &s
	}
	// As a key grows, its neighbours matter more, so another key set becomes the median.
	median := func(g keyload.Group) allocation {
		return before.underKeySet(a, before.study(a, keysets.Most).TypicalFor(grown, g))
	}
	s.alloc = median(before.rankedBy(a))
	s.alloc.keySet.byPartition = func() allocation { return median(keyload.EachAlone(a.partitions)) }
	return &s
}

// weighted returns the situation if the load of each key is multiplied by its weight.
func (s situation) weighted(weights []float64) *situation {
	sample, d := s.traffic.Weighted(weights), *s.demand
	sample.Whole = sample.Whole && s.alloc.overflow == nil // See withKeyTimes.
	d.PeakRate *= sample.Peak() / s.traffic.Peak()
	s.model = s.forSample(sample, d)
	s.alloc = s.typical(s.alloc)
	return &s
}
