package plan

import (
	"cmp"
	"context"
	"math"
	"slices"
)

// This file has the few cases in which the cheapest candidate is not the recommendation. For example, 4 consumers with
// 2 threads each cost less than 12 plain ones, but no team builds a pool of threads while it can change one number
// in a deployment. The other remedies have no order of their own: a fixed order gave more overloads on real traces.

// cheapestOf returns the candidate to recommend among several remedies, or nil. They must be in the order of [Choices].
// Of equal ones, it returns the first.
func (r ranker) cheapestOf(ctx context.Context, choices []Choice) *candidate {
	var found []*candidate
	for _, choice := range choices {
		// This only saves the search for a remedy that would give way at any size.
		if r.givesWay(cmp.Or(r.foreseenGroup(choice), &candidate{choice: choice}), found) {
			continue
		}
		// With real keys, most remedies can win only by their cost, so their search can end early.
		bound := math.Inf(1)
		if best := r.bestOf(found); best != nil && !r.canComeFirst(choice) && !r.isNew && !r.Origin.HasGeneratedKeys() {
			bound = best.cost
		}
		if c := r.cheapest(ctx, choice, bound); c != nil && !c.isIdle() {
			found = append(found, c)
		}
	}
	return r.bestOf(found)
}

// canComeFirst reports whether a remedy has consumers like today's, on today's count or on the one that the user proposes.
func (r ranker) canComeFirst(choice Choice) bool {
	return choice == Consumers || choice == Partitions && !r.isNew && r.demand.To > 0
}

// bestOf returns the cheapest candidate that gives way to no other, or nil.
func (r ranker) bestOf(found []*candidate) (best *candidate) {
	for _, c := range found {
		if !r.givesWay(c, found) {
			best = cheaper(best, c)
		}
	}
	return best
}

// givesWay reports whether one of the rivals is recommended before a candidate, whatever they cost. The next step of a
// deployed plan comes before all others.
func (r ranker) givesWay(c *candidate, rivals []*candidate) bool {
	return !c.foreseen && slices.ContainsFunc(rivals, func(rival *candidate) bool {
		return rival != c && (rival.foreseen || r.makesNeedless(rival, c) || r.savesGrowth(rival, c) || r.needsLess(rival, c))
	})
}

// makesNeedless reports whether consumers like today's, on today's partitions, do so well that a candidate is not worth
// its change.
func (r ranker) makesNeedless(plain, c *candidate) bool {
	stays := plain.choice == Today && r.mayStay(plain)
	if !stays && !r.suffices(plain) {
		return false
	}
	switch c.choice {
	case Consumers:
		return false
	case Today:
		return !r.nearLimit(c)
	case Threads:
		return stays || !plain.farLarger
	case Overflow:
		// No trial has a key that is larger than those of the input, and only overflow copes with one. On a real trace, more
		// consumers reached 186% where overflow reached 66%.
		enlarges := r.grows(c) || c.threads > r.demand.threadsToday()
		return stays && enlarges || r.HotKeysChange(r.demand.ConsumerRate) == nil
	}
	return true
}

// mayStay reports whether today's setup is good enough to leave its code, its producers and its topic alone.
func (r ranker) mayStay(today *candidate) bool {
	// A deployed plan has stated its risk, and passes its check while it is within the limit.
	accepted := r.demand.Base != nil && r.withinLimit(today)
	return accepted || r.isTolerable(today)
}

// savesGrowth reports whether a change to the group alone leaves the topic in a state that may stay, whereas a candidate adds
// partitions. Otherwise 3 consumers would get a larger topic because 32 threads each take them only to 84%.
func (r ranker) savesGrowth(group, c *candidate) bool {
	return r.changesOnlyGroup(group) && r.isTolerable(group) && r.grows(c) && c.choice != Overflow
}

// changesOnlyGroup reports whether a candidate adds consumers or threads, and leaves the topic and its producers alone.
func (r ranker) changesOnlyGroup(c *candidate) bool {
	return (c.choice == Consumers || c.choice == Threads) && !r.grows(c)
}

// isTolerable reports whether a candidate is near the limit at a low risk.
func (r ranker) isTolerable(c *candidate) bool {
	return r.nearLimit(c) && c.risk <= weights.ordinaryRisk
}

// suffices reports whether a candidate changes at most the size of the group, and is within the limit at a low risk.
func (r ranker) suffices(c *candidate) bool {
	return (c.choice == Today || c.choice == Consumers) && r.withinLimit(c) && c.risk <= weights.ordinaryRisk
}

// enough returns Advice.Enough.
func (p *planner) enough(remedies []*remedy) Choice {
	for _, r := range remedies {
		confirmed := r.simulated != nil && (r.obstacle == "" || r.obstacle == OtherCount)
		if confirmed && p.suffices(r.candidate) {
			return r.choice
		}
	}
	return ""
}

// nearLimit reports whether a candidate is within the limit, or so little above it that it may stay there.
func (r ranker) nearLimit(c *candidate) bool {
	return max(c.utilisation, c.written) <= r.demand.Utilisation+weights.keptExcess+roundingSlack
}

// sufficientGroup enlarges a candidate of [Consumers] until it suffices, if any group does. Like resize, it keeps the cost.
func (r ranker) sufficientGroup(c *candidate) *candidate {
	d := r.demand
	upTo := func(most int) *candidate {
		if r.suffices(c) && c.members() <= most {
			return c
		}
		calm := r.withinLimitOf(min(most, cmp.Or(d.MaxConsumers, most)))
		calm.chosen, calm.lowRisk = true, true
		return calm.groupOn(Consumers, c.partitions)
	}
	sized := upTo(math.MaxInt)
	if sized == nil {
		return c
	}
	// The plan can have further consumers to survive the loss of one, which must not be what brings threads.
	sized.farLarger = upTo(weights.largeGrowth*d.groupToday()) == nil
	sized.cost, sized.terms = c.cost, c.terms
	return sized
}

// grownTopic is like existingTopic for [Partitions]. Where threads alone would do, the only reason to add partitions is to
// do without threads. So the candidate then has consumers like today's, unless that takes a far larger group.
func (r ranker) grownTopic(ctx context.Context, bound float64) *candidate {
	d := r.demand
	most := weights.largeGrowth*d.groupToday() + 1 // One may be a spare.
	evenLoadFits := r.PeakRate() <= float64(most*d.threadsToday())*d.consumerLimit()
	if d.mostThreads() == d.threadsToday() || !evenLoadFits || !r.threadsAloneDo() {
		return r.existingTopic(ctx, Partitions, bound)
	}
	plain := r.withoutThreads().existingTopic(ctx, Partitions, math.Inf(1))
	switch {
	case plain == nil || !r.withinLimit(plain) || plain.risk > weights.ordinaryRisk || plain.members() > most:
		return r.existingTopic(ctx, Partitions, bound)
	case plain.cost >= bound:
		return nil
	}
	plain.needsNoThreads = true
	return plain
}

// threadsAloneDo reports whether today's topic and group are within the limit with the most threads.
func (r ranker) threadsAloneDo() bool {
	a := r.layout(Threads, r.demand.Partitions).resized(r.demand.groupToday())
	a.threads = r.demand.mostThreads()
	return r.withinLimit(r.judge(Threads, a))
}

// needsLess reports whether a candidate needs what the team may not have, and plain hashing does well enough without it:
// another group than the stated one, a pool of threads for a new or grown topic, or the names of keys that are only described.
func (r ranker) needsLess(hashing, c *candidate) bool {
	if hashing.choice.Routes() || hashing.choice.IgnoresOrder() || !r.withinLimit(hashing) {
		return false
	}
	if r.isStated(hashing) && c.partitions > 0 && !r.isStated(c) { // A candidate without a size could still have that group.
		return true
	}
	if r.addsThreads(c) && hashing.needsNoThreads && (r.isNew || c.choice == Threads && r.grows(c)) {
		return true
	}
	listsGenerated := c.fitting != nil || slices.ContainsFunc(c.table, func(listed route) bool { return r.isGenerated(listed.key) })
	affordable := float64(hashing.members()) <= weights.coarseFactor*float64(c.members()) && (r.grows(c) || !r.grows(hashing))
	return listsGenerated && c.deployed == nil && affordable
}
