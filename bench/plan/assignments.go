package plan

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/salting"
)

// This file says which partitions share a consumer. Kafka's assignors balance the number of partitions, and not their load, so
// an ideal assignment would promise a balance that no group gets. Range and round-robin guarantee one assignment. The sticky
// assignors and uniform leave it open, because it depends on the order in which the members joined. Such a group is judged over
// many assignments: its load is their median, and at most metrics.OverloadedShareLimit of them may be overloaded.

// An Assignment says which consumer reads each partition today; see [Demand.Assignment].
type Assignment struct {
	// Owners has the consumer of each partition. The consumers are counted from 0, and any without a partition come first, so that
	// the highest number shows the size of the group. The assignment applies to a topic and a group of just these sizes.
	Owners []int
}

// rule returns the assignor as the consumers' library runs it.
func (d *Demand) rule() assignor.Rule {
	return assignor.Rule{Assignor: d.Assignor, Library: d.ConsumerClient}
}

// sizeToday returns the size from which the group grows. It is zero for a new topic.
func (d *Demand) sizeToday() assignor.Size {
	return assignor.Size{Partitions: d.Partitions, Members: d.groupToday()}
}

// leavesOpen reports whether the assignor could give the consumers of an allocation other loads at the next rebalance.
func (d *Demand) leavesOpen(a allocation) bool {
	return 1 < a.consumers && a.consumers < a.partitions && !a.keyless && !d.rule().Guaranteed()
}

// observed returns Demand.Assignment if an allocation has its topic and group, and otherwise nil.
func (d *Demand) observed(a allocation) owners {
	if d.Assignment == nil || a.spare || a.shared || a.reassigned {
		return nil
	}
	if o := d.Assignment.Owners; a.partitions == len(o) && a.consumers == slices.Max(o)+1 {
		return o
	}
	return nil
}

// wastesConsumers reports whether today's group could give each partition its own consumer, but leaves some idle instead.
func (d *Demand) wastesConsumers() bool {
	o := d.observed(keyHash(d.Partitions))
	return len(slices.Compact(slices.Sorted(slices.Values(o)))) < len(o)
}

// An assignmentCache holds the assignments for one estimate, because the search asks for the same ones again and again.
type assignmentCache struct {
	formed  map[groupID]owners
	samples map[groupID]keyload.Assignments
	sampled int // the partitions of all groups in samples
	spreads map[spreadID]*spread
	windows map[routingID][][]float64 // only for routings without a new table, which many groups share
}

func newAssignmentCache() *assignmentCache {
	return &assignmentCache{
		formed: map[groupID]owners{}, samples: map[groupID]keyload.Assignments{}, spreads: map[spreadID]*spread{},
		windows: map[routingID][][]float64{},
	}
}

// A groupID has all that the assignments of a group depend on.
type groupID struct {
	rule           assignor.Rule
	today, planned assignor.Size
}

func (d *Demand) groupID(a allocation) groupID {
	return groupID{d.rule(), d.sizeToday(), assignor.Size{Partitions: a.partitions, Members: a.consumers}}
}

// A routingID has all that the rates of the partitions depend on.
type routingID struct {
	layoutID
	keySet   int
	overflow salting.Overflow
}

func (a allocation) routingID() routingID {
	id := routingID{layoutID: a.layoutID(), keySet: -1}
	if a.keySet != nil {
		id.keySet = a.keySet.Index
	}
	if a.overflow != nil {
		id.overflow = *a.overflow
	}
	return id
}

// A precision says in which windows of a trace, or in how many key sets, the assignments are compared.
type precision int

const (
	roughly    precision = iota // in the windows of the estimate or a few key sets, which is quick enough for every candidate
	thoroughly                  // also in the windows in which any consumer may be busiest, or in all key sets
)

type spreadID struct {
	groupID
	routingID
	precision
}

// A spread says how the rate of the busiest consumer varies over the assignments that a group can get.
type spread struct {
	typical owners           // an assignment with the median rate
	rates   keyload.Outcomes // without their owners, which would take too much memory for thousands of candidates
}

// unlucky returns the highest rate that remains once the share of assignments that may be overloaded is left out.
func (s *spread) unlucky() float64 {
	return s.rates[len(s.rates)-1-int(metrics.OverloadedShareLimit*float64(len(s.rates))+roundingSlack)].Load
}

// owners returns the consumer of each partition: today's real one, the one that the assignor guarantees, or a typical one.
func (m model) owners(a allocation) owners { return m.ownersFound(thoroughly, a) }

func (m model) ownersFound(p precision, a allocation) owners {
	if observed := m.demand.observed(a); observed != nil {
		return observed
	}
	// To move generated keys is the same as to move their partitions, so their median over key sets holds for any assignment.
	if m.demand.leavesOpen(a) && !m.dependsOnKeySet(a) {
		return m.spread(p, a).typical
	}
	if a.consumers == a.partitions {
		return a.eachPartition()
	}
	id, formed := m.demand.groupID(a), m.assignments.formed
	if formed[id] == nil {
		formed[id] = id.rule.Owners(a.partitions, a.consumers)
	}
	return formed[id]
}

// spread compares the assignments of an allocation that leaves them open.
func (m model) spread(p precision, a allocation) *spread {
	crosses := m.variesByKeySet(a)
	if crosses {
		a.keySet = nil
	} else if !m.traffic.Timed() || a.overflow != nil { // There are no further windows, or the router's loads are known only for these.
		p = roughly
	}
	c, id := m.assignments, spreadID{m.demand.groupID(a), a.routingID(), p}
	if c.spreads[id] == nil {
		s, samples := new(spread), c.samplesOf(id.groupID)
		switch {
		case crosses:
			s.rates = m.crossed(p, a, samples)
		case p == roughly && m.sharesWindows(a):
			s.rates = samples.Busiest(m.slotWindows(a, m.routing(a)))
		case p == roughly:
			s.rates = samples.Busiest(m.partitionRates(a))
		default:
			// A plan does this for dozens of groups. A long trace gets a single pass, but also has the least noise to correct.
			effort, routing := keyload.Effort{Rows: 150_000, Passes: 1}, m.routing(a)
			s.rates = m.traffic.Recounted(routing, samples.Busiest(m.slotWindows(a, routing)), effort)
		}
		s.typical = s.rates.Typical()
		for i := range s.rates {
			s.rates[i].Owners = nil
		}
		c.spreads[id] = s
	}
	return c.spreads[id]
}

// variesByKeySet reports whether the key sets give the loads of an allocation. They know no router that reacts to the load.
func (t *estimate) variesByKeySet(a allocation) bool {
	return t.dependsOnKeySet(a) && a.overflow == nil
}

// crossed returns the rates of the busiest consumer if each assignment meets other key sets, because a team knows neither.
func (t *estimate) crossed(p precision, a allocation, samples keyload.Assignments) keyload.Outcomes {
	most := keysets.Most
	if p == roughly {
		most, samples = fewKeySets, samples[:fewKeySets]
	}
	study := t.study(a, most).Crossed(samples)
	return study.Outcomes(study.Balances(owners(samples[0]).group()))
}

func (c *assignmentCache) samplesOf(id groupID) keyload.Assignments {
	if c.samples[id] == nil {
		const mostPartitions = 30_000 // Their samples take 50 MB. With fewer, each option would draw the same samples again.
		if c.sampled += id.planned.Partitions; c.sampled > mostPartitions {
			clear(c.samples)
			c.sampled = id.planned.Partitions
		}
		c.samples[id] = keyload.AssignmentsOf(id.rule, id.today, id.planned)
	}
	return c.samples[id]
}

// sharesWindows reports whether so many groups have the routing of an allocation that its own windows are worth their passes
// even for a bound.
func (m model) sharesWindows(a allocation) bool {
	return m.traffic.Timed() && a.table == nil && a.overflow == nil && m.demand.isGiven(a.partitions)
}

// slotWindows caches [keyload.Traffic.SlotWindows] for the routing of an allocation.
func (m model) slotWindows(a allocation, routing *keyload.Routing) [][]float64 {
	id := a.routingID()
	windows := m.assignments.windows[id]
	if windows == nil {
		windows = m.traffic.SlotWindows(routing)
	}
	if a.table == nil {
		m.assignments.windows[id] = windows
	}
	return windows
}

// consumerAtLeast returns a lower bound for busiestConsumer, without a pass over all records or all key sets.
func (m model) consumerAtLeast(a allocation) float64 {
	return m.rateAtLeast(a, m.ownersFound(roughly, a))
}

// unluckyAtLeast returns a lower bound for unluckyConsumer, and is as quick as consumerAtLeast.
func (m model) unluckyAtLeast(a allocation) float64 {
	switch {
	case !m.demand.leavesOpen(a) || m.dependsOnKeySet(a) && (a.overflow != nil || a.fitting != nil):
		return 0
	case m.dependsOnKeySet(a): // The 90th percentile of so few exceeds the 98th of all key sets once in 500 cases.
		return m.spread(roughly, a).rates.Range().High
	case m.hasExactRates(a) && !m.sharesWindows(a): // The exact rate can be below the estimate.
		return m.spread(roughly, a).unlucky() / keyload.WindowError
	}
	return m.spread(roughly, a).unlucky()
}

// consumerRates is like busiestConsumer for each assignment that the group can get. It returns nil unless that is open.
func (m model) consumerRates(a allocation) *spread {
	if !m.demand.leavesOpen(a) {
		return nil
	}
	s := m.spread(thoroughly, a)
	if a.overflow == nil || !m.hasExactRates(a) {
		return s
	}
	// The real router is less even than the fluid. A replay for the typical assignment shows by how much.
	return &spread{typical: s.typical, rates: s.rates.Per(s.rates.Range().Median / m.highestRate(a, s.typical))}
}

// unluckyConsumer returns the rate that the busiest consumer exceeds in only the tolerated share of the assignments. It is 0
// unless the assignment is open.
func (m model) unluckyConsumer(a allocation) float64 {
	if s := m.consumerRates(a); s != nil {
		return s.unlucky()
	}
	return 0
}

// A Variation says how the utilisation of the busiest consumer depends on what nobody can choose: where generated keys hash,
// and which partitions an assignor puts on one consumer. It is zero if the utilisation depends on neither.
type Variation struct {
	// UtilisationRange has the 10th and the 90th percentile of the utilisation.
	UtilisationRange *[2]float64 `json:"utilisationRange,omitempty"`

	// OverloadedAssignments is the share of the possible assignments under which a consumer exceeds its capacity. A plan is
	// feasible only if that is at most 2%. It is nil if the assignor guarantees which partitions share a consumer, as range
	// does, and if no consumer has several.
	OverloadedAssignments *float64 `json:"overloadedAssignments,omitempty"`
}

// DependsOnLuck reports whether too many of the possible assignments are overloaded, whatever the typical load is.
func (v Variation) DependsOnLuck() bool {
	return v.OverloadedAssignments != nil && *v.OverloadedAssignments > metrics.OverloadedShareLimit+roundingSlack
}

// variation returns that of an allocation that has its key set.
func (m model) variation(a allocation) (v Variation) {
	var low, high float64
	if m.variesByKeySet(a) {
		g := m.rankedBy(a)
		r := m.medians(a, g).Utilisation
		low, high = r.Low*float64(g.Threads), r.High*float64(g.Threads)
	}
	if s := m.consumerRates(a); s != nil {
		v.OverloadedAssignments = new(s.rates.ShareAbove(m.capacity(a.threads)))
		low, high = s.rates.Range().Low, s.rates.Range().High
	}
	if high > 0 {
		key := 0.0
		if a.hasThreads() {
			key = m.busiestKey(a)
		}
		if m.demand.observed(a) == nil && v.OverloadedAssignments != nil { // The typical assignment was counted, and the ends may not be.
			typical := m.busiestConsumer(a)
			low, high = min(low, typical), max(high, typical)
		}
		v.UtilisationRange = &[2]float64{m.utilisationOf(a, low, key), m.utilisationOf(a, high, key)}
	}
	return v
}

// unluckyAssignment returns the finding for an allocation that [Variation.DependsOnLuck].
func (m model) unluckyAssignment(a allocation) finding.Finding {
	rates := m.consumerRates(a).rates
	return finding.Finding{
		Code: finding.UnluckyAssignment, Value: rates.ShareAbove(m.capacity(a.threads)), Limit: m.utilisationOf(a, rates[len(rates)-1].Load, 0),
	}
}
