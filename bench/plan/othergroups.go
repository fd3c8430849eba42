package plan

import (
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

// This file calculates the loads of consumer groups that no plan sizes: today's, and those of other applications.

// Utilisations returns the utilisation of each consumer on today's topic, and the limit for those, which is that of
// [Advice.ConsumerTarget]. It is much quicker than [Advise], because it runs no search and no simulation.
//
// The utilisations are those of the plan [Today], except that Demand.Base is ignored if its option acts on the number of
// records, as [Overflow] and quotas do. The results for traffic that counts records and for traffic that counts processing time
// can therefore be compared.
//
// The traffic must not be nil, and the topic or the demand must have a partition count. The errors are those of Advise.
func Utilisations(t *traffic.Traffic, topic partition.Topic, d Demand) (byConsumer []float64, limit float64, err error) {
	defer fault.Recover(&err)
	d.Choice, d.LatencyP99Seconds = "", 0
	if d.deployedRemedy().countsRecords() {
		d.Base = nil
	}
	m, err := newModel(keyload.AsStated, t, topic, d)
	if err != nil {
		return nil, 0, err
	}
	return m.consumerLoads(m.today()), m.demand.consumerLimit() / m.demand.ConsumerRate, nil
}

// ConsumersFor returns the size that another consumer group needs to read the topic of the first plan, with that plan's
// routing. Each consumer of that group has one thread and the throughput consumerRate, in the unit of the demand. The argument
// today is the group's present size.
//
// The result is the smallest size, but at least today, at which the group is within the target or no busier than the plan's own
// group. It is 0 if even a consumer for each partition is not enough. The traffic, the topic and the errors are as for
// [Advice.Apply].
func (a *Advice) ConsumersFor(t *traffic.Traffic, topic partition.Topic, consumerRate float64, today int) (_ int, err error) {
	defer fault.Recover(&err)
	s, err := a.asSized(t, topic)
	if err != nil {
		return 0, err
	}
	m, alloc := s.model, s.alloc
	var admitted *throttled
	if a.Plans[0].Quotas.HeldBack() != nil {
		admitted = limiter{m}.throttle(alloc)
	}
	// The other group shares only the topic and its producers with the plan. It is taken to have plain consumers.
	alloc.shared = false
	alloc.threads = 1
	best, allowed := a.Plans[0], a.ConsumerTarget()
	if best.Containment == nil {
		allowed = max(allowed, best.Utilisation)
	}
	limit := consumerRate * allowed * (1 + roundingSlack)
	fewest := max(today, ceil(m.PeakRate()/limit))
	busiest := func(a allocation) float64 { return max(m.busiestConsumer(a), allowed*m.unluckyConsumer(a)) }
	if admitted != nil {
		fewest = max(today, 1)
		busiest = func(a allocation) float64 { return admitted.with(m.owners(a).group()).Utilisation }
	}
	// A bisection would not do: one more consumer changes the assignment, and can put two hot partitions together.
	for n := min(fewest, alloc.partitions); n <= alloc.partitions; n++ {
		alloc.consumers = n
		if busiest(alloc) <= limit {
			return max(today, n), nil
		}
	}
	if best.Containment != nil { // This group can contain the overload too.
		if others, remains := a.others(m, alloc); remains && others.busiestConsumer(others.typical(alloc)) <= limit {
			return max(today, alloc.partitions), nil
		}
	}
	return 0, nil
}

// asSized returns the situation in which another group is sized. That is the one for which the plan's own group was sized,
// unless the traffic has outgrown it.
func (a *Advice) asSized(t *traffic.Traffic, topic partition.Topic) (*situation, error) {
	if err := a.checkDeployable(); err != nil {
		return nil, err
	}
	best := a.Plans[0]
	c := Conditions{PlannedInput: true, AtHorizon: !a.measured(), Consumers: best.Consumers, Threads: best.Threads}
	s, err := a.situate(c, t, topic)
	if err != nil || a.measured() || s.Known.LowerBound {
		return s, err
	}
	if rate := s.Known.Rate * a.scaledDownBy(); rate > a.Demand.designRate() {
		c.PeakRate, c.AtHorizon = rate, false
		return a.situate(c, t, topic)
	}
	return s, nil
}
