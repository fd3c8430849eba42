package plan

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
)

// This file sizes a new or grown topic in two steps. A partition count lasts for years, and a group can change every day,
// so the count comes first: it is the first listed count that carries twice the peak. The cost then selects only the group.
// In one search for both, the saving of a single consumer would decide the count, and 10% more traffic could halve it.

// newTopic returns the count and the group of a remedy for a topic that does not exist yet, or nil.
func (r ranker) newTopic(ctx context.Context, choice Choice) *candidate {
	plainCount, count := r.lastingCounts(choice)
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
	if !prefersPlain && r.demand.Consumers == 0 && threaded != nil && threaded.cost < r.PeakRate()/r.capacity(r.demand.threadsToday()) {
		return threaded
	}
	plain := r.withoutThreads().groupFrom(ctx, choice, plainCount)
	if r.keepsStated(plain) || prefersPlain && plain != nil && r.withinLimit(plain) && plain.partitions <= moderate {
		plain.needsNoThreads = true
		return plain
	}
	return cheaper(plain, threaded)
}

// grownCount returns a function that gives the count of a remedy's plan, if its cheapest candidate has n partitions.
func (r ranker) grownCount(choice Choice) func(n int) int {
	lasting := sync.OnceValue(func() int {
		_, threaded := r.lastingCounts(choice)
		return threaded
	})
	return func(n int) int {
		switch {
		case r.demand.isGiven(n):
			return n
		case lasting() < r.demand.countCap() || n <= lasting():
			return lasting()
		}
		// A count that ends at the cap may not carry the peak, and the next plan would then grow the topic again.
		return r.countsFrom(n)[0]
	}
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

// withoutThreads returns a ranker whose consumers get no more threads than they have today.
func (r ranker) withoutThreads() ranker {
	plain := r.with(func(d *Demand) { d.MaxThreads = 1 })
	plain.ceiling = r.ceiling
	return plain
}

// lastingCounts returns the counts that a remedy needs with plain consumers, and with threads where those are possible.
func (r ranker) lastingCounts(choice Choice) (plain, threaded int) {
	plain = r.withoutThreads().firstCount(choice)
	canAdd := r.demand.mostThreads() > r.demand.threadsToday()
	if plain <= weights.threadedPartitions || !canAdd || choice == Overflow { // A budget is for one thread.
		return plain, plain
	}
	return plain, max(weights.threadedPartitions, r.firstCount(choice))
}

// listedCounts returns the counts for a new topic, or today's count times 2, 3, 4, 6, 8, 12 and so on. In a multiple, each
// new partition takes its keys from only one old partition.
func (d *Demand) listedCounts() (list []int) {
	if d.Partitions == 0 {
		return slices.Clone(weights.counts)
	}
	for n := d.Partitions; n < MaxPartitions; n *= 2 {
		list = append(list, 2*n, 3*n)
	}
	return within(list, 1, MaxPartitions)
}

// cheaper returns the cheaper of two candidates, either of which may be nil.
func cheaper(a, b *candidate) *candidate {
	if a == nil || b != nil && b.cost < a.cost {
		return b
	}
	return a
}

// firstCount returns the first count that carries the required rate of a remedy, whatever counts the user allows.
func (r ranker) firstCount(choice Choice) int {
	for _, n := range r.demand.listedCounts() {
		if n >= r.demand.countCap() || r.carries(choice, n) {
			return n
		}
	}
	return MaxPartitions
}

// countCap returns the count from which more partitions only make it less likely that two large keys meet. Twelve
// keys would otherwise get 720 partitions.
func (d *Demand) countCap() int { return weights.formulaFactor * d.throughputBound() }

// countsFrom lists the counts that the user allows, starting as near to the given one as possible.
func (r ranker) countsFrom(first int) []int {
	d := r.demand
	if d.To > 0 {
		return []int{d.To}
	}
	last := d.MaxPartitions - d.MaxPartitions%max(1, d.Partitions)
	first = min(max(first, d.Consumers), last)
	return within(append(d.listedCounts(), last), first, last)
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
	calm := r.with(func(d *Demand) { d.MaxConsumers = consumers })
	calm.ceiling = min(r.ceiling, r.demand.Utilisation)
	return calm
}

// unlistedCounts returns the last resorts on both sides of a count, nearest first. With at most 10 consumers and 32
// partitions, for example, 30 divide evenly, but no listed count does. Real keys can also collide on every listed count.
func (r ranker) unlistedCounts(choice Choice, first int) (larger, smaller []int) {
	d := r.demand
	if d.To > 0 || d.MaxConsumers == 0 && choice != ShareGroup && r.Origin.HasGeneratedKeys() {
		return nil, nil
	}
	larger = within(r.counts(choice), first+1, 2*first) // Beyond that, the listed counts divide about as evenly.
	smaller = within(r.counts(choice), d.Partitions+1, first-1)
	slices.Reverse(smaller)
	return larger, smaller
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

// carries reports whether n partitions carry the required rate of a remedy, with the most threads.
func (r ranker) carries(choice Choice, n int) bool {
	threads := r.demand.mostThreads()
	if choice == ShareGroup {
		threads = r.demand.plannedSharers()
	}
	required := r.requiredRate(choice) * (1 - roundingSlack)
	if float64(n)*r.partitionLimit(allocation{threads: threads}) < required { // Not even equal partitions would do.
		return false
	}
	if choice == Overflow { // The router needs the room that routerHasRoom describes.
		return weights.overflowImbalance*required <= float64(n)*r.demand.partitionLimit() && r.overflowCarries(n, required)
	}
	return r.carriedBy(choice, n, threads) >= required
}

// requiredRate returns the rate that the count of a new or grown topic must carry.
func (r ranker) requiredRate(choice Choice) float64 {
	d, ceiling := r.demand, r.keyCeiling(choice)
	peaks := weights.carriedPeaks
	// For overflow, spare partitions cost order every day: the partitions of a consumer share its budget, so a key is
	// diverted while that consumer still has room. On the back-test, twice the peak diverted 15% instead of 7%.
	if choice == Overflow {
		peaks = 1
	}
	rate := max(d.designRate(), min(peaks*d.PeakRate, weights.keyPart*ceiling))
	// No count exceeds the ceiling. A key that has its own partition or thread comes this near to it, despite the noise
	// of a sample, and more partitions would then not help at all.
	const nearly = 0.98
	return min(rate, nearly*ceiling)
}

// keyCeiling returns the rate of the topic at which the largest key that a remedy cannot split reaches the limit by
// itself. No count carries more. The rate is infinite without such a key.
func (r ranker) keyCeiling(choice Choice) float64 {
	if choice == NoKey || r.evenKeys {
		return math.Inf(1)
	}
	d, split := r.demand, 0
	limit := d.consumerLimit()
	switch choice {
	case Salted:
		split = sizing.MaxListed
	case Overflow:
		split = keyload.TopKeys
	case ShareGroup:
		limit *= float64(d.plannedSharers())
	}
	_, key := r.largestKeyAfter(split)
	if !choice.Routes() { // A router can separate keys that the client does not.
		key = max(key, r.inseparable())
	}
	_, written := cmp.Or(r.inBytes, r.estimate).largestKeyAfter(split)
	return d.designRate() * min(limit/key, d.writeLimit()/written)
}

// carriedBy is like carried for a remedy on n partitions. A table can be replaced as the traffic grows, unlike the count, so
// the count is judged with the table that it would get when it is nearly full.
func (r ranker) carriedBy(choice Choice, n, threads int) float64 {
	a := r.routed(choice, r.layout(choice, n))[0]
	a.threads = threads
	if choice.ListsKeys() {
		f := r.fittingFor(choice, a)
		f.LimitShare = sizing.LowestTargetFactor / float64(n*threads) * (1 + roundingSlack)
		f.AtLeast, f.capacityShare = 1, 0
		// Salting dozens of small keys would save partitions, but order is worth more. Only with threads can such a key
		// be too large.
		if threads == 1 {
			f.atMost = sizing.Hot(r.largest, n)
		}
		a = r.draft(a, f)
	}
	return r.carried(a)
}

// carried returns the highest rate of the topic at which an allocation is within its limits in nine trials of ten, if
// each partition has a consumer of its own with the allocation's threads.
func (r ranker) carried(a allocation) float64 {
	d := r.demand
	a.consumers = a.partitions
	if a.overflow != nil { // The router diverts more as the traffic grows, so the answer takes a search.
		even := float64(a.partitions) * d.partitionLimit()
		return highestWith(0, even, func(rate float64) bool { return r.overflowCarries(a.partitions, rate) })
	}
	rate := r.unluckyRate(a)
	written := rate
	if r.inBytes != nil {
		written = r.inBytes.unluckyRate(a)
	}
	return d.designRate() / d.fullness(r.utilisationOf(a, rate, r.busiestKey(a)), written/d.writeRate())
}

// overflowCarries reports whether n partitions with the overflow router carry a rate.
func (r ranker) overflowCarries(n int, rate float64) bool {
	growth := rate / r.demand.designRate()
	a := r.withOverflow(keyHash(n)).afterGrowth(growth)
	limit := r.demand.partitionLimit() / growth
	// Unlike those of unluckyRate, these trials can end as soon as they exceed the limit.
	peaks := r.trials().peaks(a, a.eachPartition(), unlistedKeys, weights.trials, limit, math.Inf(1))
	return quantile(weights.carriedTrials, peaks) <= limit
}

// unluckyRate returns the rate that the busiest partition exceeds in one trial of ten. The listed keys keep their names,
// because a list that has gone stale can be replaced, unlike the count.
func (t *estimate) unluckyRate(a allocation) float64 {
	return quantile(weights.carriedTrials, t.trials().allPeaks(a, a.eachPartition(), unlistedKeys, weights.trials))
}

// capacityOf returns the rate that the remedy and the threads of a candidate would carry on n partitions.
func (r ranker) capacityOf(c *candidate, n int) (highest float64) {
	if n == c.partitions {
		highest = r.carried(c.allocation)
	}
	if n != c.partitions || c.choice.ListsKeys() {
		highest = max(highest, r.carriedBy(cmp.Or(r.demand.remedyOf(c.choice), Partitions), n, c.threads))
	}
	return highest
}

// explainCount returns the reasons for the count of a new or grown topic.
func (p *planner) explainCount(ctx context.Context, c *candidate) (*Count, error) {
	d := p.demand
	count := &Count{RequiredRate: p.requiredRate(c.choice)}
	if ceiling := p.keyCeiling(c.choice); weights.keyPart*ceiling < weights.carriedPeaks*d.PeakRate {
		count.KeyCeiling = ceiling
	}
	count.UnevenKeys = c.partitions >= d.countCap() && p.capacityOf(c, c.partitions) < count.RequiredRate*(1-roundingSlack)
	if smaller := within(d.listedCounts(), 1, c.partitions-1); len(smaller) > 0 {
		count.Smaller = slices.Max(smaller)
		count.SmallerRate = p.capacityOf(c, count.Smaller)
	}
	count.Irregular = !slices.Contains(d.listedCounts(), c.partitions)
	count.ForConsumers = p.countWithoutWriteLimit(c)
	if !p.isNew || !p.addsThreads(c) {
		return count, nil
	}
	plain := *p
	plain.ranker = p.withoutThreads()
	r := plain.size(ctx, cmp.Or(d.remedyOf(c.choice), Partitions))
	if r.candidate == nil || !p.fits(r.candidate) {
		return count, nil
	}
	fast, err := plain.meetLatency(ctx, r, math.Inf(1))
	if fast {
		count.WithoutThreads = &Size{Partitions: r.partitions, Consumers: r.members(), Utilisation: r.utilisation}
	}
	return count, err
}

// countWithoutWriteLimit returns Count.ForConsumers.
func (r ranker) countWithoutWriteLimit(c *candidate) int {
	if r.demand.To > 0 || r.demand.writeLimit() >= r.demand.consumerLimit()*float64(c.threads) {
		return 0
	}
	unlimited := r.with(func(d *Demand) {
		d.PartitionRate = cmp.Or(d.PartitionRate, DefaultPartitionRate())
		d.PartitionRate.PerSecond = UnlimitedRate
	})
	count, threaded := unlimited.lastingCounts(c.choice)
	if r.addsThreads(c) || c.hasThreads() && !r.isNew {
		count = threaded
	}
	if count = unlimited.countsFrom(count)[0]; count >= c.partitions {
		return 0
	}
	return count
}
