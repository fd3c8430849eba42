package plan

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/salting"
)

// This file lists the candidates of each remedy. The lists depend on the shares of the keys, but not on the rate or on
// the speed of a consumer. That is why the cost of the recommendation never falls as the rate rises.

// counts lists the partition counts of a remedy, in ascending order.
func (r ranker) counts(choice Choice) (list []int) {
	d := r.demand
	switch {
	case choice == Today || choice == Consumers:
		return []int{d.Partitions}
	case d.To > 0 && (choice != Partitions || d.To > d.Partitions):
		return []int{d.To}
	case d.To > 0:
		return nil
	case d.Partitions > 0 && (choice == Threads || choice == ShareGroup && d.keysMustStay()):
		return []int{d.Partitions} // With more partitions, threads are a candidate of Partitions.
	}
	for factor := 1; factor <= d.MaxPartitions; factor++ {
		if !isRegular(factor) {
			continue
		}
		if d.Partitions > 0 { // In a multiple, each new partition takes its keys from only one old partition.
			list = append(list, d.Partitions, factor*d.hashedToday())
		} else {
			list = append(list, factor, factor*d.Consumers)
		}
	}
	fewest := cmp.Or(d.Partitions, max(d.Consumers, weights.fewestPartitions))
	if choice == Partitions && d.Partitions > 0 {
		fewest++
	}
	most := d.MaxPartitions
	if choice.Routes() { // This only ends a search that finds nothing. Such counts would be too costly to win.
		most = min(most, weights.routedCounts*max(d.throughputBound(), fewest))
	}
	return within(list, fewest, most)
}

// isRegular reports whether n has no prime factor above 5. Such counts divide evenly among many group sizes.
func isRegular(n int) bool {
	for _, prime := range []int{2, 3, 5} {
		for n%prime == 0 {
			n /= prime
		}
	}
	return n == 1
}

// within returns the distinct numbers from lowest to highest, in ascending order. It reuses the list.
func within(list []int, lowest, highest int) []int {
	list = slices.DeleteFunc(list, func(n int) bool { return n < lowest || n > highest })
	slices.Sort(list)
	return slices.Compact(list)
}

// groups lists the numbers of consumers for a partition count, in ascending order. Apart from today's, a size is
// useful only if it gives the busiest consumer fewer partitions than the next smaller size does.
func (r ranker) groups(choice Choice, partitions int) []int {
	d := r.demand
	fewest := min(d.fewestConsumers(), partitions)
	most := cmp.Or(d.MaxConsumers, partitions)
	list := []int{fewest}
	switch choice {
	case Today:
		return list
	case ShareGroup: // Its members are the threads of the allocation.
		return []int{partitions}
	case Consumers:
		fewest++
	}
	mostEach := partitions
	if !d.isGiven(partitions) { // Under a write limit, a fast consumer needs several partitions to be kept busy.
		kept := max(1, d.ConsumerRate*float64(d.mostThreads())/d.writeRate())
		mostEach = min(partitions, ceil(weights.partitionsEach*kept))
	}
	for each := 1; each <= mostEach; each++ {
		list = append(list, (partitions+each-1)/each)
	}
	return within(list, fewest, most)
}

// The limits of a share group.
const (
	maxShareGroup = 1000 // the highest value of group.share.max.size
	// locksPerPartition is the number of full polls for which a partition has record locks by default. Further members
	// of that partition would wait for locks whenever it has a backlog.
	locksPerPartition = 4
)

// threadRange returns the fewest and the most threads that each consumer of an allocation can have. For a share group,
// they are the consumers of each partition.
func (r ranker) threadRange(choice Choice, a allocation) (fewest, most int) {
	d := r.demand
	switch {
	case choice == Today && a.shared:
		each := max(1, d.Consumers/a.partitions)
		return each, each
	case choice == ShareGroup:
		fewest = max(2, ceil(float64(d.fewestConsumers())/float64(a.partitions)))
		most = min(cmp.Or(d.MaxConsumers, maxShareGroup), maxShareGroup) / a.partitions
		if !d.isGiven(a.partitions) {
			most = min(most, locksPerPartition)
		}
		return fewest, most
	case choice == Threads:
		return d.threadsToday() + 1, d.mostThreads()
	case a.overflow != nil: // The budget of the router is for one number of threads.
		return a.threads, a.threads
	case choice == Today, choice == Consumers, choice == Partitions && (d.Partitions == 0 || d.To > 0):
		return d.threadsToday(), d.threadsToday() // The same sizes with more threads are candidates of Threads.
	}
	return d.threadsToday(), d.mostThreads()
}

// layouts lists the ways in which a remedy places keys on about n partitions, as far as they do not depend on the group.
func (r ranker) layouts(choice Choice, n int) []allocation {
	a := keyHash(n)
	if r.demand.keeps(choice) != "" && n == r.demand.Partitions && !r.evenKeys {
		a = r.layoutToday
		a.threads = r.demand.threadsToday()
	}
	switch choice {
	case Isolated:
		return r.isolations(n)
	case Salted:
		return r.saltings(n)
	case ShareGroup:
		a.shared = true
	}
	a.keyless = r.demand.remedyOf(choice) == NoKey || r.evenKeys
	return []allocation{a}
}

// routed completes a layout that has its group, for the routers that depend on the group.
func (r ranker) routed(choice Choice, a allocation) []allocation {
	switch choice {
	case Pinned:
		return []allocation{r.pinned(a)}
	case Salted:
		if r.demand.isGiven(a.partitions) { // Pinning the other hot keys too can make this count enough.
			return []allocation{a, r.pinned(a)}
		}
	case Overflow:
		return r.overflows(a)
	}
	return []allocation{a}
}

// overflows adds the overflow router. A key can use one thread on each partition, so each partition should have one.
// Partitions that share a thread also share its budget, and divert records while the consumer still has room. That is
// accepted only for a count that the user has given, or that the write limit demands.
func (r ranker) overflows(a allocation) (list []allocation) {
	d := r.demand
	each := a.partitionsPerConsumer()
	if each == 1 || d.isGiven(a.partitions) || d.writeRate() < d.ConsumerRate {
		list = append(list, r.withOverflow(a))
	}
	if each > 1 && each <= d.mostThreads() {
		a.threads = each
		list = append(list, r.withOverflow(a))
	}
	return list
}

// listedKeys counts the keys whose rate exceeds a share of the mean of n partitions. It includes the largest key in any
// case, so that every remedy has a size for a user who selects it.
func (r ranker) listedKeys(share float64, n int) int {
	return min(max(1, r.keysAbove(share*r.peakRate()/float64(n))), weights.listedKeys)
}

// isolations give each of the largest keys one of the last partitions.
func (r ranker) isolations(n int) (list []allocation) {
	d := r.demand
	keys := min(r.listedKeys(weights.isolatedShare, n), ceil(weights.reservedShare*float64(n)))
	order := r.inPlace(r.top[:keys])
	isolate := func(partitions int) allocation {
		a := keyHash(partitions)
		a.hashed -= keys
		for _, k := range r.top[:keys] {
			position := slices.IndexFunc(order, func(other topKey) bool { return other.key == k.key })
			a.table = append(a.table, route{k.key, []int{a.hashed + position}})
		}
		return a
	}
	// Taking the partitions from the others moves nearly every key, but can be undone.
	if keys < n && (d.Partitions == 0 || d.isGiven(n)) {
		list = append(list, isolate(n))
	}
	// Adding them moves no other key.
	grown := n + keys
	if n == d.Partitions {
		grown = d.hashedToday() + keys
	}
	if d.Partitions > 0 && d.To == 0 && grown > n && grown <= d.MaxPartitions {
		list = append(list, isolate(grown))
	}
	return list
}

// saltings spread each of the largest keys over several partitions.
func (r ranker) saltings(n int) (list []allocation) {
	if n == 1 {
		return nil
	}
	// With threads, a part must be small beside one thread, and not only beside its partition.
	parts := weights.saltsPerShare * float64(n)
	if r.demand.PerThread {
		parts *= float64(weights.referenceThreads)
	}
	var lengths []int
	for _, share := range weights.saltedShares {
		lengths = append(lengths, r.listedKeys(share, n))
	}
	for _, keys := range slices.Compact(lengths) {
		a := keyHash(n)
		for _, k := range r.top[:keys] {
			salts := min(n, max(strategy.DefaultSalts, ceil(parts*k.peak/r.peakRate())))
			a.table = append(a.table, route{k.key, spaced(a.home(r.digests, k.key)[0], salts, n)})
		}
		list = append(list, a)
	}
	return list
}

// spaced returns count of n partitions at equal distances from the first. Neighbours would tend to have one consumer.
func spaced(first, count, n int) []int {
	partitions := make([]int, count)
	for i := range partitions {
		partitions[i] = (first + i*n/count) % n
	}
	slices.Sort(partitions)
	return partitions
}

// pinned gives each of the largest keys that has no route yet the partition that keeps the load most even.
func (r ranker) pinned(a allocation) allocation {
	var packing salting.Packing
	routed := len(a.table)
	a.table = slices.Clone(a.table)
	for _, k := range r.top[routed:max(routed, r.listedKeys(weights.pinnedShare, a.partitions))] {
		a.table = append(a.table, route{key: k.key}) // Without partitions, the key adds no load yet.
		packing.Keys = append(packing.Keys, k.rates)
	}
	packing.Hashed = r.partitionRates(a)
	// Only the proportions matter, so every consumer gets the same limit.
	packing.Limits = slices.Repeat([]salting.Limit{{Load: r.peakRate()}}, a.consumers)
	for p, consumer := range r.owners(a) {
		packing.Limits[consumer].Partitions = append(packing.Limits[consumer].Partitions, p)
	}
	// Among the partitions of one consumer, a key takes the emptiest. That keeps the table good for a larger group.
	for p := range a.partitions {
		packing.Limits = append(packing.Limits, salting.Limit{Partitions: []int{p}, Load: r.peakRate()})
	}
	for i, partitions := range packing.Place() {
		a.table[routed+i].partitions = partitions
	}
	return a
}
