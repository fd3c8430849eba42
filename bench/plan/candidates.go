package plan

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/salting"
)

// This file lists the candidates of each remedy. The lists depend on the shares of the keys, but not on the rate or on
// the speed of a consumer, apart from bounds that leave out useless sizes. That is why the cost of the recommendation
// for an existing topic never falls as the rate rises. Only a remedy with a list of keys is an exception, because its table
// aims at the limit; see tables.go.
//
// A candidate is built in the order of these functions: counts, layout, groups, routed, threadRange and fittings.

// A space is the set of candidates that a search may consider.
type space struct {
	model
	ceiling      float64 // the highest utilisation of a consumer: 1, or less for a recovery or latency target
	isNew        bool    // the topic does not exist yet
	chosen       bool    // the remedy for an existing topic is chosen, and is now sized as in groups.go
	paidCount    int     // a candidate costs at least so many partitions; see existingTopic
	lowRisk      bool    // only a candidate with at most weights.ordinaryRisk fits
	evenKeys     bool    // pretend that the keys are spread evenly
	ignoresWaits bool    // pretend that no consumer waits while it has a backlog; see catchup.go

	fewestTreated int         // see Fit.AtLeast
	imposed       *allocation // the partitions and the routing that another group has decided; usually nil
}

// changeDemand also renews what follows from the demand; see with.
func (s *space) changeDemand(change func(*Demand)) {
	s.model.changeDemand(change)
	s.ceiling = 1 / s.demand.recovery()
	s.isNew = s.demand.Partitions == 0
}

// counts lists the partition counts of a remedy, in ascending order. A new or grown topic gets one of these only
// if no count of count.go has a group.
func (s space) counts(choice Choice) (list []int) {
	d := s.demand
	switch {
	case s.imposed != nil:
		return []int{s.imposed.partitions}
	case choice == Today || choice == Consumers:
		return []int{d.Partitions}
	case d.To > 0 && (choice != Partitions || d.To > d.Partitions):
		return []int{d.To}
	case d.To > 0:
		return nil
	case d.Partitions > 0 && (choice == Threads || choice == ShareGroup && d.KeysMustStay()):
		return []int{d.Partitions} // With more partitions, threads are a candidate of Partitions.
	}
	// Trying every count would take long, and would find one that fits only by a lucky hash. So the list has only
	// regular numbers, and their multiples of today's count or of the stated group.
	for _, factor := range regularNumbers(d.MaxPartitions) {
		if d.Partitions > 0 { // In a multiple, each new partition takes its keys from only one old partition.
			list = append(list, factor*d.Partitions)
		} else {
			list = append(list, factor, factor*cmp.Or(d.MaxConsumers, d.Consumers))
		}
	}
	fewest := cmp.Or(d.Partitions, max(d.Consumers, weights.counts[0]))
	if choice == Partitions && d.Partitions > 0 {
		fewest++
	}
	most := d.MaxPartitions
	if choice.Routes() {
		most = min(most, s.mostRouted())
	}
	return within(list, fewest, most)
}

// mostRouted returns the count that ends the search for a router, which would be too costly to win beyond it.
func (s space) mostRouted() int {
	d := s.demand
	return weights.formulaFactor * max(d.throughputBound(), cmp.Or(d.Partitions, max(d.Consumers, weights.counts[0])))
}

// regularNumbers returns the numbers from 1 to most that have no prime factor above 5, in no particular order. Such
// counts divide evenly among many group sizes.
func regularNumbers(most int) (list []int) {
	for twos := 1; twos <= most; twos *= 2 {
		for threes := twos; threes <= most; threes *= 3 {
			for n := threes; n <= most; n *= 5 {
				list = append(list, n)
			}
		}
	}
	return list
}

// within returns the distinct numbers from lowest to highest, in ascending order. It reuses the list.
func within(list []int, lowest, highest int) []int {
	list = slices.DeleteFunc(list, func(n int) bool { return n < lowest || n > highest })
	slices.Sort(list)
	return slices.Compact(list)
}

// groups lists the numbers of consumers for a partition count, in ascending order. Apart from today's, a size is
// useful only if it gives the busiest consumer fewer partitions than the next smaller size does.
func (s space) groups(choice Choice, partitions int) []int {
	// For example, 12 partitions give groups of 12, 6, 4, 3, 2 and 1. With 7 to 11 consumers, some consumer still has
	// two partitions, as with 6.
	d := s.demand
	if s.imposed != nil && s.imposed.hasPools() { // A tenant's partitions protect it only with their own consumers.
		return within([]int{partitions}, 1, cmp.Or(d.MaxConsumers, partitions))
	}
	spares := 0
	if s.isNew || s.chosen { // 7 consumers are no faster than 6, but are still as fast when one is down.
		spares = 1
	}
	most := min(cmp.Or(d.MaxConsumers, math.MaxInt), partitions+spares)
	fewest := min(d.fewestConsumers(), most)
	if s.isNew && d.Consumers == 0 {
		fewest = min(2, most)
	}
	list := []int{fewest}
	if busy := s.mostBusy(choice); busy < partitions && choice != Today {
		most = min(most, max(fewest, busy+spares))
		list = append(list, busy, busy+spares)
	}
	switch choice {
	case Today:
		return list
	case ShareGroup: // Its members are the threads of the allocation.
		return []int{partitions}
	case Consumers:
		if !d.wastesConsumers() {
			fewest++ // Today's size is the candidate of Today.
		}
	}
	if s.lowRisk { // A size between the useful ones still relieves some partitions, which can be just enough.
		list = append(list, most)
	}
	// Under a sticky assignor, each further consumer makes it less likely that two hot partitions meet.
	if s.isSettled(partitions) && !d.rule().Guaranteed() && !s.evenKeys && !choice.ListsKeys() && choice != Overflow {
		stepDivisor := 16                        // Every size up to 32 is tried, and then steps of 6%. Each takes all assignments.
		if s.traffic.Origin.HasGeneratedKeys() { // Each also takes the key sets.
			stepDivisor = 5
		}
		list = slices.AppendSeq(list, sizes(fewest, most, stepDivisor))
	}
	mostEach := partitions
	if !s.isSettled(partitions) { // Under a write limit, a fast consumer needs several partitions to be kept busy.
		kept := max(1, d.ConsumerRate*float64(d.mostThreads())/d.writeRate())
		mostEach = min(partitions, ceil(weights.partitionsEach*kept))
	}
	for each := 1; each <= mostEach; each++ {
		size := (partitions + each - 1) / each
		list = append(list, size, size+spares)
	}
	return within(list, fewest, most)
}

// mostBusy returns the most consumers, or partitions, that can get records under a remedy. For example, 14 keys that stay in
// order have work for at most 14. The result is MaxPartitions without such a bound.
//
// Other remedies keep a few keys apart only among many idle consumers. Pins do that without any, so those consumers are worth
// their cost only if the demand rules out pins.
func (s space) mostBusy(choice Choice) int {
	d := s.demand
	canPin := d.selects(Pinned) && !d.KeysMustStay() && !s.traffic.KeysExpire()
	if s.evenKeys || d.remedyOf(choice).Reorders() || !canPin && choice != Pinned {
		return MaxPartitions
	}
	if s.traffic.Keys > min(len(s.traffic.Top), keyload.LargeKeys) { // No table can list so many keys, or records without a key.
		return MaxPartitions
	}
	return s.traffic.Keys
}

// isSettled reports whether a count is selected before its group, by the user or as in count.go.
func (s space) isSettled(partitions int) bool {
	return s.isNew || s.chosen || s.demand.isGiven(partitions)
}

// isPoolSize reports whether a number of threads is one that people configure: 1, 2, 4, 8, 12, 16, 24, 32, 48 and so on.
// A pool of 25 would be fitted to a rate that is only a guess.
func isPoolSize(threads int) bool {
	if threads%12 == 0 {
		threads /= 12
	}
	return bits.OnesCount(uint(threads)) == 1
}

const maxShareGroup = 1000 // the highest value of group.share.max.size

// threadRange returns the fewest and the most threads that each consumer of an allocation can have. For a share group,
// they are the consumers of each partition.
func (s space) threadRange(choice Choice, a allocation) (fewest, most int) {
	// The ranges keep the remedies apart, so that each row of the table shows what its name says. For example,
	// Consumers may not add threads, or it would be the same plan as Threads.
	d := s.demand
	switch {
	case choice == Today && a.shared:
		each := max(1, d.Consumers/a.partitions)
		return each, each
	case choice == ShareGroup:
		// With one member for each partition, a share group would give up order and gain nothing over an ordinary
		// group.
		fewest = max(2, ceil(float64(d.fewestConsumers())/float64(a.partitions)))
		most = min(cmp.Or(d.MaxConsumers, maxShareGroup), maxShareGroup) / a.partitions
		return fewest, min(most, slices.Max(sharersByPoll()))
	case choice == Threads:
		return d.threadsToday() + 1, d.mostThreads()
	case choice == Overflow && d.isFinal(a.partitions) && a.threads >= a.partitionsPerConsumer():
		// Further threads leave the budget as it is. The router levels partitions that are above it, and their keys use them.
		return max(a.threads, d.threadsToday()), d.mostThreads()
	case a.overflow != nil && s.imposed == nil: // The budget of the router is for one number of threads.
		return a.threads, a.threads
	case s.isNew: // Plain consumers have a search of their own.
		return min(d.threadsToday()+1, d.mostThreads()), d.mostThreads()
	case choice == Today, choice == Consumers, choice == Partitions && d.To > 0:
		return d.threadsToday(), d.threadsToday() // The same sizes with more threads are candidates of Threads.
	}
	return d.threadsToday(), d.mostThreads()
}

// layout returns how a remedy places keys on n partitions, as far as that does not depend on the group.
func (s space) layout(choice Choice, n int) allocation {
	if s.imposed != nil {
		a := *s.imposed
		a.threads, a.shared = s.demand.threadsToday(), choice == ShareGroup
		return a
	}
	a := keyHash(n)
	// A change to the group alone leaves the producers as they are, so it is judged under their deployed routing.
	if s.demand.keeps(choice) != "" && n == s.demand.Partitions && !s.evenKeys {
		a = s.layoutToday
		a.threads = s.demand.threadsToday()
	}
	a.shared = a.shared || choice == ShareGroup
	a.keyless = s.demand.remedyOf(choice) == NoKey || s.evenKeys
	return a
}

// routed adds any overflow router to a layout that has its group. The router's budget is a consumer's capacity divided
// among its partitions, so it cannot be built sooner.
func (s space) routed(choice Choice, a allocation) []allocation {
	if choice == Overflow {
		return s.overflows(a)
	}
	return []allocation{a}
}

// overflows returns an allocation with the overflow router: with its present threads, with a thread for each
// partition, or both. On a final count, the threads can also be the most that a consumer may have.
func (s space) overflows(a allocation) (list []allocation) {
	// A key can use one thread on each partition, so each partition should have a thread. Partitions that share a
	// thread also share its budget, and divert records while the consumer still has room. That is accepted only for a
	// count that is settled, or that the write limit demands.
	d := s.demand
	each := a.partitionsPerConsumer()
	a.threads = d.threadsToday()
	if each <= a.threads || s.isSettled(a.partitions) || d.writeRate() < d.ConsumerRate {
		list = append(list, s.withOverflow(a))
	}
	if threads := min(each, d.mostThreads()); threads > a.threads && (threads == each || d.isFinal(a.partitions)) {
		a.threads = threads
		list = append(list, s.withOverflow(a))
	}
	return list
}

// isolate isolates some keys of an allocation that hashes its keys. They must be fewer than its partitions.
func (s space) isolate(a allocation, keys []keyload.TopKey) allocation {
	serialised, homes := make([][]byte, len(keys)), make([]int, len(keys))
	for i, k := range keys {
		serialised[i] = s.traffic.Table.Key(k.Key)
		homes[i] = a.home(s.traffic.Digests, k.Key)[0]
		// A key stays where a deployed routing has put it. So a key that is isolated today keeps its partition.
		if today := s.layoutToday; today.partitions == a.partitions && today.fixed != nil && len(today.fixed[k.Key]) == 1 {
			homes[i] = today.fixed[k.Key][0]
		}
	}
	own := salting.Isolate(serialised, homes, a.partitions)
	for i, k := range keys {
		a.table = append(a.table, route{k.Key, []int{own[i]}})
	}
	a.reserve(s.traffic.Table, own)
	return a
}
