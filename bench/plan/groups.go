package plan

import (
	"cmp"
	"context"
	"math"
	"slices"
)

// This file selects the group for a count that count.go has settled.

// withoutThreads returns a ranker whose consumers get no more threads than they have today.
func (r ranker) withoutThreads() ranker {
	r.space = r.space.withoutThreads()
	return r
}

// newTopic returns the count and the group of a remedy for a topic that does not exist yet, or nil.
func (r ranker) newTopic(ctx context.Context, choice Choice) *candidate {
	plainCount, count := counter{r.space}.lastingCounts(choice)
	if choice == Threads {
		return r.groupFrom(ctx, choice, count)
	}
	var threaded *candidate
	// Hashing with threads is the remedy Threads, and the members of a share group have none.
	if r.demand.mostThreads() > r.demand.threadsToday() && choice != Partitions && choice != ShareGroup {
		threaded = r.groupFrom(ctx, choice, count)
	}
	// Most clients have no pool of threads that keeps keys in order, so plain consumers come first on a moderate count. A
	// count that is moderate only because a maximum has cut it could leave them without any room.
	moderate := r.countsFrom(weights.plainPartitions)[0]
	prefersPlain := r.demand.To > 0 || plainCount <= max(moderate, weights.plainPartitions)
	// This only saves the search among hundreds of plain consumers, each of which costs 1.
	if !prefersPlain && r.demand.Consumers == 0 && threaded != nil &&
		threaded.cost < r.traffic.PeakRate()/r.capacity(r.demand.threadsToday()) {
		return threaded
	}
	plain := r.withoutThreads().groupFrom(ctx, choice, plainCount)
	if r.keepsStated(plain) || prefersPlain && plain != nil && r.withinLimit(plain) && plain.partitions <= moderate {
		plain.needsNoThreads = true
		return plain
	}
	return cheaper(plain, threaded)
}

// resize gives the cheapest candidate for an existing topic the sizes of a plan. A topic that grows gets the given count,
// because a second repartition costs as much as the first. A group that changes anyway is within the limit and can
// lose a consumer, if any group on its count does. The result keeps the cost by which the remedy is chosen.
func (r ranker) resize(ctx context.Context, c *candidate, count int) *candidate {
	d := r.demand
	addsThreads := c.threads > d.threadsToday()
	sameGroup := c.choice == Today || c.members() == d.groupToday() && !addsThreads
	if !r.grows(c) && (sameGroup || r.withinLimit(c) && r.survives(c.allocation)) {
		return c
	}
	if !addsThreads {
		r = r.withoutThreads()
	}
	r.chosen = true
	r.ceiling = min(r.ceiling, max(d.Utilisation, c.utilisation)) // The plan may be no busier than the candidate.
	var sized *candidate
	if r.grows(c) {
		sized = r.groupFrom(ctx, c.choice, count)
	}
	if sized == nil {
		sized = r.withinLimitOf(d.MaxConsumers).groupOn(c.choice, c.partitions)
	}
	if sized == nil {
		sized = cmp.Or(r.groupOn(c.choice, c.partitions), c)
	}
	sized.cost, sized.terms = c.cost, c.terms
	return sized
}

// inPlace is like resize for a candidate that adds partitions, but sizes its remedy for today's count. It returns nil if no group
// on that count is within the limit at a low risk, and for all remedies but [Overflow] and [ShareGroup].
//
// Those two can divide any load on any count. More partitions only divert fewer records, or save some round trips. That
// can cost less, but is no reason for a step that cannot be undone.
func (r ranker) inPlace(c *candidate) *candidate {
	d := r.demand
	if c.choice != Overflow && c.choice != ShareGroup || !r.grows(c) || d.To > 0 {
		return nil
	}
	calm := r.withinLimitOf(d.MaxConsumers)
	calm.chosen, calm.lowRisk = true, true
	sized := calm.groupOn(c.choice, d.Partitions)
	if sized == nil || !r.withinLimit(sized) {
		return nil
	}
	sized.cost, sized.terms = c.cost, c.terms
	return sized
}

// cheaper returns the cheaper of two candidates, either of which may be nil.
func cheaper(a, b *candidate) *candidate {
	if a == nil || b != nil && b.cost < a.cost {
		return b
	}
	return a
}

// groupFrom returns the cheapest group on a count, or on another count if the constraints demand that. It may return nil.
func (r ranker) groupFrom(ctx context.Context, choice Choice, first int) (best *candidate) {
	d := r.demand
	listed := r.countsFrom(first)
	// Once every key is pinned to a partition of its own, further partitions stay empty.
	if enough := max(r.mostBusy(choice), d.Consumers, weights.counts[0]); choice == Pinned && d.To == 0 &&
		d.Partitions < enough && enough < listed[0] {
		listed = slices.Insert(listed, 0, enough)
	}
	first = listed[0]
	if choice.Routes() {
		listed = within(listed, first, max(first, r.mostRouted()))
	}
	// A small group divides more partitions more evenly: the busiest of 22 consumers gets 38% more than the mean of 48
	// partitions, and 1% more of 240. So the size that the user has stated is worth a later count.
	if r.isNew && d.Consumers > 0 {
		moderate := within(slices.Clone(listed), first, max(first, d.countCap()))
		if c := r.withinLimitOf(d.Consumers).firstGroup(ctx, choice, moderate); c != nil {
			return c
		}
	}
	calm := r.withinLimitOf(d.MaxConsumers)
	larger, smaller := r.unlistedCounts(choice, first)
	capped := d.MaxConsumers > 0 && d.MaxConsumers < first
	if capped {
		best = calm.firstGroup(ctx, choice, slices.Concat(listed, larger, smaller))
	} else {
		best = calm.groupOn(choice, first)
	}
	if best != nil {
		return best
	}

	// Only now may the topic start above the limit. Under a maximum, the count decides by how much.
	if capped {
		// Fewer partitions would not carry the peak, and more would cost more than their evenness saves.
		for _, n := range within(slices.Concat(listed, larger, smaller), first/2, 4*first) {
			best = cheaper(best, r.firstGroup(ctx, choice, []int{n}))
		}
	}
	if best != nil {
		return best
	}
	return r.firstGroup(ctx, choice, slices.Concat(listed, larger, smaller))
}

// withinLimitOf returns a ranker for the groups that are within the limit, with at most so many consumers unless that is 0.
func (r ranker) withinLimitOf(consumers int) ranker {
	calm := with(r, func(d *Demand) { d.MaxConsumers = consumers })
	calm.ceiling = min(r.ceiling, r.demand.Utilisation)
	return calm
}

// firstGroup returns the group on the first of some counts that has one, or nil.
func (r ranker) firstGroup(ctx context.Context, choice Choice, counts []int) *candidate {
	for _, n := range counts {
		if ctx.Err() != nil {
			break
		}
		if c := r.groupOn(choice, n); c != nil {
			return c
		}
	}
	return nil
}

// groupOn returns the cheapest group for n partitions, or nil. If any group can lose a consumer, so can
// the result. The cost alone would miss that wherever all trials fail, as they do for a list of keys that come and go.
func (r ranker) groupOn(choice Choice, n int) *candidate {
	if d := r.demand; r.isNew && d.Consumers > 0 && d.MaxConsumers != d.Consumers { // A stated group comes before the cost.
		if c := r.withinLimitOf(d.Consumers).groupOn(choice, n); r.keepsStated(c) {
			return c
		}
	}
	cheapest := func(mustSurvive bool) *candidate {
		s := r.newSearch(choice, math.Inf(1))
		s.mustSurvive = mustSurvive
		s.tryGroups(r.layout(choice, n))
		return s.best
	}
	best := cheapest(false)
	if best == nil || r.survives(best.allocation) {
		return best
	}
	return cmp.Or(cheapest(true), best)
}
