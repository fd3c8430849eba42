package plan

import (
	"math"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
)

// A pricer gives a candidate its figures and its cost, and says whether it meets the constraints of its space.
type pricer struct{ space }

// A candidate is an allocation that the search considers for one option, together with the figures that decide its cost, such
// as its utilisation and its chance of overload. The cheapest candidate of each option becomes a [Proposal].
type candidate struct {
	choice Choice
	allocation

	utilisation float64 // of the busiest consumer, or of the thread of the largest key
	written     float64 // utilisation of the busiest partition's write limit
	unlucky     float64 // utilisation under an unlucky assignment; see model.unluckyConsumer
	risk        float64 // share of the trials in which a consumer exceeds 100%; 1 with an overload
	reordered   float64 // calculated share of the records
	moved       float64 // see movedByList
	slowdown    float64 // see ranker.slowdown; 0 until that is known
	cost        float64 // in consumers; the sum of terms
	terms       Costs

	wait *Wait // set if the latency target lets bursts wait; utilisation is then the mean

	needsNoThreads bool // plain consumers keep a new or grown topic within the limit, on a moderate count
	farLarger      bool // more consumers suffice only beyond weights.largeGrowth
	foreseen       bool // see foreseenGroup
}

// isUnlucky reports whether too many of the assignments that a candidate can get are overloaded.
func (c *candidate) isUnlucky() bool { return c.unlucky > 1+roundingSlack }

// price sets the cost of a candidate from its figures.
func (p pricer) price(c *candidate) {
	c.terms = p.costs(c)
	c.cost = c.terms.total()
}

// grows reports whether a candidate adds partitions to an existing topic.
func (p pricer) grows(c *candidate) bool { return !p.isNew && c.partitions > p.demand.Partitions }

// addsThreads reports whether the consumers of a candidate have more threads than today's.
func (p pricer) addsThreads(c *candidate) bool { return c.threadsEach() > p.demand.threadsToday() }

// withinLimit reports whether the consumers and the partitions of a candidate are within Demand.Utilisation, and
// do not depend on a lucky assignment.
func (p pricer) withinLimit(c *candidate) bool {
	return p.demand.fullness(c.utilisation, c.written) <= 1+roundingSlack && !c.isUnlucky()
}

// fits reports whether a candidate is within the capacity of its consumers and its partitions, and can clear a backlog.
func (p pricer) fits(c *candidate) bool {
	if p.lowRisk && c.risk > weights.ordinaryRisk || c.isUnlucky() {
		return false
	}
	// This compares with the capacity, and not with Demand.Utilisation. To exceed that limit only adds to the cost.
	return c.utilisation <= p.ceiling*(1+roundingSlack) && c.written <= 1+roundingSlack && p.catchesUp(c)
}

// figures holds what the traffic does to an allocation with any number of threads. Threads change the capacity of a
// consumer but not its load, so all numbers of threads share one calculation. Each function calculates its result on
// the first call, because most candidates are rejected before they need it. Rates are in the unit of the demand.
type figures struct {
	pricer
	largestKey float64          // the highest rate that one key sends to one partition; 0 if the key can use several threads
	pooledKeys map[bool]float64 // caches keyOf, by allocation.sharesPartitions

	placed          func() allocation // see ranker.typical
	consumerAtLeast func() float64    // lower bound for the rate of the busiest consumer
	consumer        func() float64    // that rate itself, which for a trace takes a pass over all records
	unluckyAtLeast  func() float64    // lower bound for unlucky
	unlucky         func() float64    // that rate under an unlucky assignment
	writtenAtLeast  func() float64    // lower bound for written
	written         func() float64    // utilisation of the busiest partition's write limit
	reordered       func() float64    // share of the records
	trialPeaks      func() []float64  // rate of the busiest consumer in each trial
}

func (p pricer) figures(choice Choice, a allocation) *figures {
	// A trial ends early above some capacity. That must be the highest one that risk will be asked about.
	_, mostThreads := p.threadRange(choice, a)
	mostThreads = max(mostThreads, a.threads)
	if a.fixed != nil { // Pins that are fitted to one placement can do better than any other, which is then no bound.
		a = p.typical(a)
	}
	placed := sync.OnceValue(func() allocation { return p.typical(a) })
	f := &figures{
		pricer:          p,
		placed:          placed,
		pooledKeys:      map[bool]float64{},
		consumerAtLeast: sync.OnceValue(func() float64 { return p.consumerAtLeast(a) }),
		consumer:        sync.OnceValue(func() float64 { return p.busiestConsumer(placed()) }),
		unluckyAtLeast:  sync.OnceValue(func() float64 { return p.unluckyAtLeast(a) }),
		unlucky:         sync.OnceValue(func() float64 { return p.unluckyConsumer(placed()) }),
		writtenAtLeast:  sync.OnceValue(func() float64 { return p.writtenAtLeast(a) }),
		written:         sync.OnceValue(func() float64 { return p.writeUtilisation(placed()) }),
		reordered:       sync.OnceValue(func() float64 { return p.reorderedShare(a) }),
		trialPeaks: sync.OnceValue(func() []float64 {
			tried := p.inTrials(a)
			return p.trials().peaks(tried, p.ownersFound(roughly, tried), anyKey, weights.trials, p.capacity(mostThreads), p.capacity(1))
		}),
	}
	if a.overflow == nil { // With overflow, any key may fill its partition, which complete accounts for.
		f.largestKey = p.busiestKey(a)
	}
	return f
}

// writtenAtLeast lets the search for a larger topic reject the counts that break the write limit, before it finds the median
// key set for each group. The result is 0 where no quick bound is at hand.
func (p pricer) writtenAtLeast(a allocation) float64 {
	limit := p.demand.writeRate()
	if math.IsInf(limit, 1) || p.isNew || p.demand.isGiven(a.partitions) || p.inBytes != nil || p.hasExactRates(a) {
		return 0
	}
	return p.expectedRate(a, a.eachPartition()) / limit
}

// inTrials returns an allocation as the trials find it. The group of a new topic has one consumer down. The remedies
// for an existing topic are not held to that, because they compete with a group whose team has chosen its own margin.
func (p pricer) inTrials(a allocation) allocation {
	if p.isNew {
		return a.oneDown()
	}
	return a
}

// risk returns the share of the trials in which a consumer of an allocation, or the thread of one key, exceeds 100%.
func (f *figures) risk(a allocation) float64 {
	threads := f.inTrials(a).threads
	overloads := floats.Count(func(peak float64) bool { return peak >= f.capacity(threads) }, f.trialPeaks())
	return float64(overloads) / float64(weights.trials)
}

// complete sets all figures of a candidate to their true values.
func (f *figures) complete(c *candidate) {
	f.setLoads(c)
	c.risk = f.risk(c.allocation)
	// The trials ask whether other keys would bring an overload. Their luck is no help if these keys already do.
	if max(c.utilisation, c.written) > 1+roundingSlack {
		c.risk = 1
	}
	c.reordered = f.reordered()
	c.moved = f.movedByList(c.allocation)
	f.price(c)
}

// setLoads sets the figures that decide whether a candidate fits.
func (f *figures) setLoads(c *candidate) {
	placed := f.placed()
	c.keySet, c.table, c.isolation, c.hashed = placed.keySet, placed.table, placed.isolation, placed.hashed
	c.utilisation = f.utilisationOf(c.allocation, f.consumer(), f.keyOf(c.allocation))
	c.unlucky = f.utilisationOf(c.allocation, f.unlucky(), 0)
	c.written = f.written()
	c.slowdown = backlogs{f.model}.slowdown(c.allocation)
}

// keyOf returns the highest rate that one key sends to one thread of an allocation, which has its key set.
func (f *figures) keyOf(a allocation) float64 {
	// A key that the router leaves on a partition still has only one thread there, however many the consumer has.
	if a.overflow == nil || !a.hasThreads() {
		return f.largestKey
	}
	shares := a.sharesPartitions()
	if _, known := f.pooledKeys[shares]; !known {
		f.pooledKeys[shares] = f.busiestKey(a)
	}
	return f.pooledKeys[shares]
}

// loadsOf is like judge, but leaves out the trials and the cost.
func (p pricer) loadsOf(choice Choice, a allocation) *candidate {
	c := &candidate{choice: choice, allocation: a}
	p.figures(choice, a).setLoads(c)
	return c
}

// judge returns an allocation as a candidate, whether or not it meets the constraints.
func (p pricer) judge(choice Choice, a allocation) *candidate {
	c := &candidate{choice: choice, allocation: a}
	p.figures(choice, a).complete(c)
	return c
}

// routerHasRoom reports whether the group of a new or grown topic leaves room for any overflow router. The nearer all
// partitions are to their budgets, the more records the router diverts, and the less evenly.
func (p pricer) routerHasRoom(a allocation) bool {
	if a.overflow == nil || p.demand.isGiven(a.partitions) {
		return true
	}
	even := p.traffic.PeakRate() * float64(a.partitionsPerConsumer()) / float64(a.partitions)
	return weights.overflowImbalance*even <= p.ceiling*p.capacity(a.threads)
}

// reorderedShare estimates the share of the records that a remedy processes out of order at the peak. It is rough, but
// it grows smoothly with the rate, and a simulation of every candidate would take minutes.
func (p pricer) reorderedShare(a allocation) float64 {
	if a.overflow != nil {
		// Every diverted record counts, because it leaves the queue in which the earlier records of its key wait.
		return p.divertedRate(a) / p.traffic.PeakRate()
	}
	if !a.salts() { // That includes NoKey and ShareGroup, which are feasible only if no order is needed.
		return 0
	}
	partitionsOf := a.router(p.traffic.Digests)
	return p.reorderedBySalts(p.traffic.Top, func(k keyload.TopKey) bool { return len(partitionsOf(k.Key)) > 1 })
}

// reorderedBySalts is like reorderedShare for a table that splits some of the given keys.
func (p pricer) reorderedBySalts(keys []keyload.TopKey, splits func(keyload.TopKey) bool) float64 {
	salted := make([]float64, len(p.traffic.Windows))
	for _, k := range keys {
		if splits(k) {
			floats.Add(salted, k.Rates)
		}
	}
	return weights.saltedReordering * slices.Max(salted) / p.traffic.PeakRate()
}
