package plan

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
)

// This file sizes a new or grown topic in two steps. A partition count lasts for years, and a group can change every day,
// so the count comes first: it is the first listed count that carries twice the peak. The cost then selects only the group.
// In one search for both, the saving of a single consumer would decide the count, and 10% more traffic could halve it.

// A counter finds the partition count that carries a rate, whatever the group.
type counter struct{ space }

// grownCount returns a function that gives the count of a remedy's plan, if its cheapest candidate has n partitions.
func (k counter) grownCount(choice Choice) func(n int) int {
	lasting := sync.OnceValue(func() int {
		_, threaded := k.lastingCounts(choice)
		return threaded
	})
	return func(n int) int {
		switch {
		case k.demand.isGiven(n):
			return n
		case lasting() < k.demand.countCap() || n <= lasting():
			return lasting()
		}
		// A count that ends at the cap may not carry the peak, and the next plan would then grow the topic again.
		return k.countsFrom(n)[0]
	}
}

// withoutThreads returns a space whose consumers get no more threads than they have today.
func (s space) withoutThreads() space {
	plain := with(s, func(d *Demand) { d.MaxThreads = 1 })
	plain.ceiling = s.ceiling
	return plain
}

// lastingCounts returns the counts that a remedy needs with plain consumers, and with threads where those are possible.
func (k counter) lastingCounts(choice Choice) (plain, threaded int) {
	plain = counter{k.withoutThreads()}.firstCount(choice)
	canAdd := k.demand.mostThreads() > k.demand.threadsToday()
	if plain <= weights.threadedPartitions || !canAdd || choice == Overflow { // A budget is for one thread.
		return plain, plain
	}
	return plain, max(weights.threadedPartitions, k.firstCount(choice))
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

// firstCount returns the first count that carries the required rate of a remedy, whatever counts the user allows.
func (k counter) firstCount(choice Choice) int {
	for _, n := range k.demand.listedCounts() {
		if n >= k.demand.countCap() || k.carries(choice, n) {
			return n
		}
	}
	return MaxPartitions
}

// countCap returns the count from which more partitions only make it less likely that two large keys meet. Twelve
// keys would otherwise get 720 partitions.
func (d *Demand) countCap() int { return weights.formulaFactor * d.throughputBound() }

// countsFrom lists the counts that the user allows, starting as near to the given one as possible.
func (s space) countsFrom(first int) []int {
	d := s.demand
	if d.To > 0 {
		return []int{d.To}
	}
	last := d.MaxPartitions - d.MaxPartitions%max(1, d.Partitions)
	first = min(max(first, d.Consumers), last)
	return within(append(d.listedCounts(), last), first, last)
}

// unlistedCounts returns the last resorts on both sides of a count, nearest first. With at most 10 consumers and 32
// partitions, for example, 30 divide evenly, but no listed count does. Real keys can also collide on every listed count.
func (s space) unlistedCounts(choice Choice, first int) (larger, smaller []int) {
	d := s.demand
	if d.To > 0 || d.MaxConsumers == 0 && choice != ShareGroup && s.traffic.Origin.HasGeneratedKeys() {
		return nil, nil
	}
	larger = within(s.counts(choice), first+1, 2*first) // Beyond that, the listed counts divide about as evenly.
	smaller = within(s.counts(choice), d.Partitions+1, first-1)
	slices.Reverse(smaller)
	return larger, smaller
}

// carries reports whether n partitions carry the required rate of a remedy, with the most threads.
func (k counter) carries(choice Choice, n int) bool {
	threads := k.demand.mostThreads()
	if choice == ShareGroup {
		threads = k.demand.plannedSharers()
	}
	required := k.requiredRate(choice) * (1 - roundingSlack)
	if float64(n)*k.partitionLimit(allocation{threads: threads}) < required { // Not even equal partitions would do.
		return false
	}
	if choice == Overflow { // The router needs the room that routerHasRoom describes.
		return weights.overflowImbalance*required <= float64(n)*k.demand.partitionLimit() && k.overflowCarries(n, required)
	}
	return k.carriedBy(choice, n, threads) >= required
}

// requiredRate returns the rate that the count of a new or grown topic must carry.
func (k counter) requiredRate(choice Choice) float64 {
	d, ceiling := k.demand, k.keyCeiling(choice)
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
func (k counter) keyCeiling(choice Choice) float64 {
	if choice == NoKey || k.evenKeys {
		return math.Inf(1)
	}
	d, split := k.demand, 0
	limit := d.consumerLimit()
	switch choice {
	case Salted:
		split = sizing.MaxListed
	case Overflow:
		split = keyload.TopKeys
	case ShareGroup:
		limit *= float64(d.plannedSharers())
	}
	_, key := k.largestKeyAfter(split)
	if !choice.Routes() { // A router can separate keys that the client does not.
		key = max(key, k.inseparable())
	}
	_, written := cmp.Or(k.inBytes, k.estimate).largestKeyAfter(split)
	return d.designRate() * min(limit/key, d.writeLimit()/written)
}

// carriedBy is like carried for a remedy on n partitions. A table can be replaced as the traffic grows, unlike the count, so
// the count is judged with the table that it would get when it is nearly full.
func (k counter) carriedBy(choice Choice, n, threads int) float64 {
	a := k.routed(choice, k.layout(choice, n))[0]
	a.threads = threads
	if choice.ListsKeys() {
		f := k.fittingFor(choice, a)
		f.LimitShare = sizing.LowestTargetFactor / float64(n*threads) * (1 + roundingSlack)
		f.AtLeast, f.capacityShare = 1, 0
		// Salting dozens of small keys would save partitions, but order is worth more. Only with threads can such a key
		// be too large.
		if threads == 1 {
			f.atMost = sizing.Hot(k.largest, n)
		}
		a = k.draft(a, f)
	}
	return k.carried(a)
}

// carried returns the highest rate of the topic at which an allocation is within its limits in nine trials of ten, if
// each partition has a consumer of its own with the allocation's threads.
func (k counter) carried(a allocation) float64 {
	d := k.demand
	a.consumers = a.partitions
	if a.overflow != nil { // The router diverts more as the traffic grows, so the answer takes a search.
		even := float64(a.partitions) * d.partitionLimit()
		return highestWith(0, even, func(rate float64) bool { return k.overflowCarries(a.partitions, rate) })
	}
	rate := k.unluckyRate(a)
	written := rate
	if k.inBytes != nil {
		written = k.inBytes.unluckyRate(a)
	}
	return d.designRate() / d.fullness(k.utilisationOf(a, rate, k.busiestKey(a)), written/d.writeRate())
}

// overflowCarries reports whether n partitions with the overflow router carry a rate.
func (k counter) overflowCarries(n int, rate float64) bool {
	growth := rate / k.demand.designRate()
	a := k.withOverflow(keyHash(n)).afterGrowth(growth)
	limit := k.demand.partitionLimit() / growth
	// Unlike those of unluckyRate, these trials can end as soon as they exceed the limit.
	peaks := k.trials().peaks(a, a.eachPartition(), unlistedKeys, weights.trials, limit, math.Inf(1))
	return quantile(weights.carriedTrials, peaks) <= limit
}

// unluckyRate returns the rate that the busiest partition exceeds in one trial of ten. The listed keys keep their names,
// because a list that has gone stale can be replaced, unlike the count.
func (t *estimate) unluckyRate(a allocation) float64 {
	return quantile(weights.carriedTrials, t.trials().allPeaks(a, a.eachPartition(), unlistedKeys, weights.trials))
}

// capacityOf returns the rate that the remedy and the threads of a candidate would carry on n partitions.
func (k counter) capacityOf(c *candidate, n int) (highest float64) {
	if n == c.partitions {
		highest = k.carried(c.allocation)
	}
	if n != c.partitions || c.choice.ListsKeys() {
		highest = max(highest, k.carriedBy(cmp.Or(k.demand.remedyOf(c.choice), Partitions), n, c.threads))
	}
	return highest
}

// countWithoutWriteLimit returns Count.ForConsumers.
func (k counter) countWithoutWriteLimit(c *candidate) int {
	if k.demand.To > 0 || k.demand.writeLimit() >= k.demand.consumerLimit()*float64(c.threads) {
		return 0
	}
	unlimited := with(k, func(d *Demand) { d.setWriteRate(UnlimitedRate) })
	count, threaded := counter{unlimited.space}.lastingCounts(c.choice)
	if c.threadsEach() > k.demand.threadsToday() || c.hasThreads() && !k.isNew {
		count = threaded
	}
	if count = unlimited.countsFrom(count)[0]; count >= c.partitions {
		return 0
	}
	return count
}
