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
func (ch chooser) cheapestOf(ctx context.Context, choices []Choice) *candidate {
	var found []*candidate
	for _, choice := range choices {
		// This only saves the search for a remedy that would give way at any size.
		if ch.givesWay(cmp.Or(ch.foreseenGroup(choice), &candidate{choice: choice}), found) {
			continue
		}
		// With real keys, most remedies can win only by their cost, so their search can end early.
		bound := math.Inf(1)
		if best := ch.bestOf(found); best != nil && !ch.canComeFirst(choice) && !ch.isNew && !ch.traffic.Origin.HasGeneratedKeys() {
			bound = best.cost
		}
		if c := ch.cheapest(ctx, choice, bound); c != nil && !c.isIdle() {
			found = append(found, c)
		}
	}
	return ch.bestOf(found)
}

// canComeFirst reports whether a remedy has consumers like today's, on today's count or on the one that the user proposes.
func (ch chooser) canComeFirst(choice Choice) bool {
	return choice == Consumers || choice == Partitions && !ch.isNew && ch.demand.To > 0
}

// bestOf returns the cheapest candidate that gives way to no other, or nil.
func (ch chooser) bestOf(found []*candidate) (best *candidate) {
	for _, c := range found {
		if !ch.givesWay(c, found) {
			best = cheaper(best, c)
		}
	}
	return best
}

// givesWay reports whether one of the rivals is recommended before a candidate, whatever they cost. The next step of a
// deployed plan comes before all others.
func (ch chooser) givesWay(c *candidate, rivals []*candidate) bool {
	return !c.foreseen && slices.ContainsFunc(rivals, func(rival *candidate) bool {
		return rival != c && (rival.foreseen || ch.makesNeedless(rival, c) || ch.savesGrowth(rival, c) || ch.needsLess(rival, c))
	})
}

// makesNeedless reports whether consumers like today's, on today's partitions, do so well that a candidate is not worth
// its change.
func (ch chooser) makesNeedless(plain, c *candidate) bool {
	stays := plain.choice == Today && ch.mayStay(plain)
	if !stays && !ch.suffices(plain) {
		return false
	}
	switch c.choice {
	case Consumers:
		return false
	case Today:
		return !ch.nearLimit(c)
	case Threads:
		return stays || !plain.farLarger
	case Overflow:
		// No trial has a key that is larger than those of the input, and only overflow copes with one. On a real trace, more
		// consumers reached 186% where overflow reached 66%.
		enlarges := ch.grows(c) || c.threads > ch.demand.threadsToday()
		return stays && enlarges || ch.traffic.HotKeysChange(ch.demand.ConsumerRate) == nil
	}
	return true
}

// mayStay reports whether today's setup is good enough to leave its code, its producers and its topic alone.
func (ch chooser) mayStay(today *candidate) bool {
	// A deployed plan has stated its risk, and passes its check while it is within the limit.
	accepted := ch.demand.Base != nil && ch.withinLimit(today)
	return accepted || ch.isTolerable(today)
}

// savesGrowth reports whether a change to the group alone leaves the topic in a state that may stay, whereas a candidate adds
// partitions. Otherwise 3 consumers would get a larger topic because 32 threads each take them only to 84%.
func (ch chooser) savesGrowth(group, c *candidate) bool {
	return ch.changesOnlyGroup(group) && ch.isTolerable(group) && ch.grows(c) && c.choice != Overflow
}

// changesOnlyGroup reports whether a candidate adds consumers or threads, and leaves the topic and its producers alone.
func (ch chooser) changesOnlyGroup(c *candidate) bool {
	return (c.choice == Consumers || c.choice == Threads) && !ch.grows(c)
}

// isTolerable reports whether a candidate is near the limit at a low risk.
func (p pricer) isTolerable(c *candidate) bool {
	return p.nearLimit(c) && c.risk <= weights.ordinaryRisk
}

// suffices reports whether a candidate changes at most the size of the group, and is within the limit at a low risk.
func (p pricer) suffices(c *candidate) bool {
	return (c.choice == Today || c.choice == Consumers) && p.withinLimit(c) && c.risk <= weights.ordinaryRisk
}

// nearLimit reports whether a candidate is within the limit, or so little above it that it may stay there.
func (p pricer) nearLimit(c *candidate) bool {
	return max(c.utilisation, c.written) <= p.demand.Utilisation+weights.keptExcess+roundingSlack && !c.isUnlucky()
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
	evenLoadFits := r.traffic.PeakRate() <= float64(most*d.threadsToday())*d.consumerLimit()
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
func (ch chooser) needsLess(hashing, c *candidate) bool {
	if hashing.choice.Routes() || hashing.choice.IgnoresOrder() || !ch.withinLimit(hashing) {
		return false
	}
	if ch.isStated(hashing) && c.partitions > 0 && !ch.isStated(c) { // A candidate without a size could still have that group.
		return true
	}
	if ch.addsThreads(c) && hashing.needsNoThreads && (ch.isNew || c.choice == Threads && ch.grows(c)) {
		return true
	}
	listsGenerated := c.fitting != nil || slices.ContainsFunc(c.table, func(listed route) bool { return ch.isGenerated(listed.key) })
	affordable := float64(hashing.members()) <= weights.coarseFactor*float64(c.members()) && (ch.grows(c) || !ch.grows(hashing))
	return listsGenerated && c.deployed == nil && affordable
}
