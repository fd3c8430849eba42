package plan

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting"
)

// This file puts a saved plan into the world in which it is to be judged: a rate, a partition count and a group. A check and a
// simulation both start from there, so they cannot disagree. It reads only what survives in a plan file.

// Conditions say how the world around a plan differs from what the plan expects. The zero value stands for the plan as it starts:
// its partitions, its first group, and today's rate without growth. To change anything else, such as the throughput of a
// consumer, change the Demand in a copy of the advice.
type Conditions struct {
	// PeakRate is a rate that the user states for today's peak, in the unit of [Demand.By]. The traffic is scaled to exactly
	// this, whatever the plan or the traffic say. With 0, the rules of [Advice.ApplyUnder] decide.
	PeakRate float64

	// Partitions, Consumers and Threads are the sizes of the topic and the group. A 0 keeps the plan's. Each thread has the
	// throughput [Demand.ConsumerRate], and each key still gets only one thread.
	Partitions, Consumers, Threads int

	// AtHorizon multiplies the rate by the growth in the demand, and selects the plan's group for the horizon. Otherwise there
	// is no growth, and the group is the one with which the plan starts.
	AtHorizon bool

	// FirstGroup keeps the group with which the plan starts, even at the horizon.
	FirstGroup bool

	// PlannedInput says that the traffic is the one that the plan was made from. It then keeps the plan's rate, even if the
	// user has scaled it down for that plan.
	PlannedInput bool
}

// check returns a [*finding.FieldError] for the first invalid field.
func (c Conditions) check() error {
	if c.PeakRate != 0 && !(c.PeakRate >= traffic.MinRate && c.PeakRate <= UnlimitedRate) {
		return finding.Invalid("Conditions.PeakRate", "use a positive rate", "%g per second is out of range", c.PeakRate)
	}
	for _, size := range []struct {
		field    string
		n, limit int
	}{
		{"Partitions", c.Partitions, len(partitionNumbers)}, {"Consumers", c.Consumers, maxConsumers}, {"Threads", c.Threads, maxThreads},
	} {
		if size.n < 0 || size.n > size.limit {
			return finding.Invalid("Conditions."+size.field, fmt.Sprintf("use 1 to %d", size.limit), "%d is out of range", size.n)
		}
	}
	return nil
}

// maxConsumers is far above any real group. It keeps the list of a share group's members within memory.
const maxConsumers = 1_000_000

// Existing returns an advice that only describes a topic as it is, with plain key hashing, so that [Advice.ApplyUnder] and
// [Advice.ExperimentUnder] can judge a topic that has no plan. It reads no traffic, and runs no search.
//
// The partition count is d.Partitions, or else that of the topic. The group has d.Consumers, or else one consumer for each
// partition, with d.Threads each. d.PeakRate takes the place of a plan's rate. If it is 0, the rate is the traffic's own, and
// those methods return a [*finding.FieldError] for Demand.PeakRate if the traffic has none.
//
// Existing returns a [*finding.FieldError] if the demand is invalid, or if there is no partition count.
func Existing(topic partition.Topic, d Demand) (*Advice, error) {
	d.Base, d.OldKey, d.Groups, d.Choice, d.To = nil, nil, nil, "", 0
	d.PerThread = d.PerThread || d.Threads > 1
	if err := d.Complete(topic); err != nil {
		return nil, err
	}
	if d.Partitions == 0 {
		return nil, finding.Invalid("Demand.Partitions", "give today's count", "the partition count is unknown")
	}
	routing := &deploy.Plan{Schema: deploy.Schema, KeyEncoding: topic.Encoding.String(), Partitions: d.Partitions}
	routing.SetClient(topic.WithDefaults().Client)
	today := &Proposal{
		Choice: Today, Feasible: true, KeepsOrder: true, UtilisationLimit: d.Utilisation,
		Partitions: d.Partitions, Consumers: cmp.Or(d.Consumers, d.Partitions), Threads: max(1, d.Threads),
	}
	need := Need{Rate: d.designRate(), ConsumerRate: d.consumerLimit(), PartitionRate: d.partitionLimit()}
	return &Advice{Demand: d, Need: need, Plans: []*Proposal{today}, Routing: routing, AssumedKeys: d.AssumeEvenLoad}, nil
}

// A situation is the first plan of an advice under some conditions. Its model has the traffic at the rate to judge.
type situation struct {
	model
	alloc     allocation
	consumers int // including those that have no partition
}

// situate finds the rate, the group and the allocation of the first plan under some conditions.
func (a *Advice) situate(c Conditions, t *traffic.Traffic, topic partition.Topic) (*situation, error) {
	if err := cmp.Or(a.checkDeployable(), c.check()); err != nil {
		return nil, err
	}
	if t == nil && a.AssumedKeys {
		t = assumedTraffic()
	}
	m, err := a.read(c, t, topic)
	if err != nil {
		return nil, err
	}
	alloc, err := a.layout(m, cmp.Or(c.Partitions, a.Routing.Partitions))
	if err != nil {
		return nil, err
	}
	consumers, threads := a.Plans[0].group(c.AtHorizon && !c.FirstGroup)
	consumers, threads = cmp.Or(c.Consumers, consumers), cmp.Or(c.Threads, threads)
	switch library := m.demand.Consumer(); {
	case c.Threads > 1 && alloc.shared:
		return nil, finding.Invalid("Conditions.Threads", "count each thread as a consumer",
			"the plan has a share group, whose members keep no key in order")
	case c.Threads > 1 && library.Threads == clientlib.StreamThreads:
		return nil, finding.Invalid("Conditions.Threads", "count each stream thread as a consumer",
			"%s processes each partition in order, so it has no threads that share keys", library.Title)
	}
	s := (&situation{model: m, alloc: alloc}).withGroup(consumers, threads)
	if c.PeakRate == 0 {
		s.model = a.anchored(c, m, s.alloc)
	}
	return s, nil
}

// group returns the group for the horizon, or the one with which the plan starts.
func (p *Proposal) group(atHorizon bool) (consumers, threads int) {
	if atHorizon || p.ConsumersToday == 0 {
		return p.Consumers, max(1, p.Threads)
	}
	return p.ConsumersToday, max(1, p.ThreadsToday)
}

// withGroup returns the same situation with another consumer group.
func (s *situation) withGroup(consumers, threads int) *situation {
	a := s.alloc
	a.consumers, a.threads = min(consumers, a.partitions), threads
	if a.shared { // See members for how an allocation describes a share group, and capacityShare for any remainder.
		a.threads = (consumers + a.partitions - 1) / a.partitions
	}
	return &situation{model: s.model, alloc: s.typical(a), consumers: consumers}
}

// capacityShare returns the share of a member's throughput that each of its partitions gets. A share group gives all partitions
// equally many members. So unless its size is a multiple of their count, some members divide their time between two.
func (s *situation) capacityShare() float64 {
	if !s.alloc.shared {
		return 1
	}
	return float64(s.consumers) / float64(s.alloc.members())
}

// layout returns where the first plan sends the keys of a model on n partitions. It starts from the saved routing, which names
// keys by their bytes, because the same key has another index in each input.
func (a *Advice) layout(m model, n int) (allocation, error) {
	// The loads would mix two partitioners, and a topic without a client would silently get those of murmur2.
	if client := m.client; (a.Routing.Custom != nil || client.IsFunc()) && !a.Routing.HasClient(client) {
		return allocation{}, finding.Invalid("Topic.Client", "pass the client that was planned for",
			"the plan is for %s", a.Routing.Client)
	}
	routing := a.Routing
	if n != routing.Partitions {
		routing = new(*routing)
		routing.Partitions = n
		err := m.client.Allows(n)
		if err == nil && routing.Routes() {
			err = routing.Check()
		}
		if err != nil {
			return allocation{}, finding.Invalid("Conditions.Partitions", "use another count, or plan again",
				"the routing for %d partitions does not fit %d: %s", a.Routing.Partitions, n, strings.TrimPrefix(err.Error(), "plan: "))
		}
	}
	best := a.Plans[0]
	alloc, err := deployed(routing, n, m.traffic.Table)
	if err := cmp.Or(err, checkDurations(m.traffic.Counted, best.Choice, best.Keeps)); err != nil {
		return alloc, err
	}
	alloc.fitting = best.Fit.fitting(best.Remedy(), m.demand, n)
	alloc.keyless = best.Remedy() == NoKey
	alloc.shared = best.Remedy() == ShareGroup
	if cmp.Or(best.Keeps, best.Choice).LimitsTenants() {
		alloc.quotas, err = m.demand.savedQuotas(routing)
	}
	return alloc, err
}

// savedDemand returns the demand under which other traffic is read.
func (a *Advice) savedDemand() Demand {
	d := a.Demand
	d.Base = nil
	if d.Choice == Threads { // The request has been met, and must not conflict with a changed PerThread.
		d.Choice = ""
	}
	if a.Plans[0].Remedy() == NoKey { // Later records may then all be without a key.
		d.Choice = NoKey
	}
	if a.Plans[0].Keeps == PerTenant { // Later records must have tenants.
		d.Choice = PerTenant
	}
	return d
}

// checkDeployable returns an error unless the first plan could run in production. An infeasible plan has no routing,
// and JSON leaves the routing out, because it holds real keys.
func (a *Advice) checkDeployable() error {
	switch {
	case len(a.Plans) == 0 || a.Plans[0].Obstacle != "" || a.Plans[0].Consumers < 1:
		return finding.Invalid("Plans", "resolve its obstacle, and plan again", "the first plan is not feasible")
	case a.Routing == nil:
		return finding.Invalid("Routing", "save it separately, and restore it with deploy.Load",
			"missing, as in an advice that was read from JSON")
	}
	return nil
}

// deployed returns the allocation that a routing gives the keys on n partitions. A nil routing hashes all keys.
func deployed(routing *deploy.Plan, n int, keys *keytable.Table) (a allocation, err error) {
	if n > len(partitionNumbers) {
		return a, finding.Invalid("", "", "%d partitions are too many for a plan", n)
	}
	a = keyHash(n)
	if routing == nil || !routing.Routes() {
		return a, nil
	}
	a.deployed = routing
	// Overflow gives no key a fixed place, so its loads must be calculated as in a plan. Every other routing is asked
	// where it sends each key, with the code that producers run.
	if o := routing.Overflow; o != nil {
		a.overflow = &salting.Overflow{
			KeyRate: o.KeyRate, PartitionRate: o.PartitionRate, Decay: time.Duration(o.DecaySeconds * 1e9),
			ByBytes: o.ByBytes,
		}
		return a, routing.Check()
	}
	if a.fixed, err = routing.PartitionsOf(keys); err != nil {
		return a, err
	}
	if routing.Isolated != nil {
		var isolated []int
		for _, r := range routing.Isolated {
			isolated = append(isolated, r.Partitions...)
		}
		a.reserve(keys, isolated)
	}
	return a, nil
}
