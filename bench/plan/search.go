package plan

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/salting"
)

const (
	// searchSeed is used for all randomness that decides a size, so that it does not depend on the caller's seed.
	searchSeed = 1
	// hotFraction is the fraction of the partition limit above which a key is hot.
	hotFraction = 0.1
	// dedicatedFraction is the fraction above which a key or tenant can get partitions of its own.
	dedicatedFraction = 0.5
)

// smallest returns the smallest allocation of a choice that is within the limits of f, or nil.
func (p *Planner) smallest(ctx context.Context, f fitter, c Choice) *allocation {
	switch c {
	case Unchanged:
		return f.hashing(ctx, []int{f.demand.Partitions})
	case Threads:
		return f.first(ctx, f.countsForConsumers(), f.threadedGroups, f.withThreads)
	case Partitions:
		return f.hashing(ctx, f.counts())
	case Pinned:
		return f.pinning(ctx, p.demand.Utilisation)
	case Overflow:
		return f.overflowing(ctx)
	case Salted:
		return f.salting(ctx)
	case ShareGroup:
		return f.sharing(ctx)
	}
	return p.allocateTenants(ctx, f)
}

// A builder completes an allocation of hashed keys so that it fits, or returns nil.
type builder func(allocation) *allocation

// unchangedIf returns a builder that only tests the allocation.
func unchangedIf(fits func(allocation) bool) builder {
	return func(a allocation) *allocation {
		if fits(a) {
			return &a
		}
		return nil
	}
}

// first returns the allocation with the first partition count, and then the first group size, that build accepts.
func (f fitter) first(ctx context.Context, counts []int, groups func(partitions int) []int, build builder) *allocation {
	upper := math.MaxInt
	for _, n := range counts {
		if n > upper || ctx.Err() != nil {
			break
		}
		sizes := groups(n)
		if len(sizes) == 0 {
			continue
		}
		ideal := build(keyHash(n)) // No group does better than one consumer per partition.
		if ideal == nil {
			continue
		}
		upper = min(upper, max(4*n, 12)) // Beyond that, a smaller group could fit only by luck.
		if most := sizes[len(sizes)-1]; most < n && build(withGroup(n, most)) == nil {
			continue
		}
		for _, consumers := range sizes {
			a := ideal
			if consumers < n {
				a = build(withGroup(n, consumers))
			}
			if a != nil && f.usefulConsumers(*a) < consumers {
				a = build(withGroup(n, f.usefulConsumers(*a)))
			}
			if a != nil {
				return a
			}
		}
	}
	return nil
}

// usefulConsumers limits the group of a new partition count to the partitions that get traffic, or to today's size.
func (f fitter) usefulConsumers(a allocation) int {
	const manyKeys = 50 // per partition, which leaves none empty
	if a.partitions == f.demand.Partitions || a.consumers <= f.minConsumers || a.overflow != nil ||
		f.keys > manyKeys*a.partitions {
		return a.consumers
	}
	busy := map[int]bool{}
	partitionsOf := a.router(f.digests)
	for key := range f.keys {
		for _, p := range partitionsOf(key) {
			busy[p] = true
		}
	}
	return min(a.consumers, max(f.minConsumers, len(busy)))
}

// counts lists the partition counts to try, in ascending order. They are multiples of today's count, because each new
// partition then takes keys from only one old one. A new topic has at least one for each of today's consumers.
func (f fitter) counts() (list []int) {
	d := f.demand
	if d.To > 0 {
		return []int{d.To}
	}
	step := max(1, d.Partitions)
	lowest := cmp.Or(d.Partitions, min(d.Consumers, d.MaxPartitions), 1)
	for n := lowest; n <= d.MaxPartitions; n += step {
		if isRegular(n/step) || n == lowest || n == d.MaxPartitions {
			list = append(list, n)
		}
	}
	return list
}

// countsForConsumers is like counts for a remedy that changes only the consumers, and need not move any key.
func (f fitter) countsForConsumers() []int {
	if d := f.demand; d.Partitions > 0 && d.To == 0 && d.keysMustStay() {
		return []int{d.Partitions}
	}
	return f.counts()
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

// groups lists the group sizes to try for a partition count, in ascending order. Apart from the bounds, a size is
// useful only if it gives the busiest consumer fewer partitions than the next smaller one.
func (f fitter) groups(partitions int) []int {
	most := min(partitions, cmp.Or(f.demand.MaxConsumers, partitions))
	fewest := min(f.minConsumers, most)
	list := []int{fewest, most, f.keys}
	for each := 1; each <= partitions; each++ {
		list = append(list, ceil(float64(partitions)/float64(each)))
	}
	list = slices.DeleteFunc(list, func(n int) bool { return n < fewest || n > most })
	slices.Sort(list)
	return slices.Compact(list)
}

// hashing sizes a topic with unchanged producers and consumers. It keeps today's topic and group if they fit.
// Otherwise it prefers a size that would also fit other keys, and then another sample, unless that is more than twice
// the smallest.
func (f fitter) hashing(ctx context.Context, counts []int) *allocation {
	smallest := f.first(ctx, counts, f.groups, unchangedIf(f.fitsTheseKeys))
	if smallest == nil {
		return nil
	}
	today := f.demand.Partitions
	if len(counts) == 1 && smallest.partitions == today && smallest.consumers <= f.minConsumers {
		return smallest
	}
	// The bound comes from slightly less traffic, or a small change of the rate could more than double the count.
	calmer := f
	calmer.usable *= 1.05
	bound := 2 * cmp.Or(calmer.first(ctx, counts, f.groups, unchangedIf(calmer.fitsTheseKeys)), smallest).partitions
	for _, fits := range []func(allocation) bool{f.isSafe, f.fitsAnotherSample} {
		a := f.first(ctx, between(counts, smallest.partitions, bound), f.groups, unchangedIf(fits))
		if a != nil && (len(counts) > 1 || a.consumers <= 2*smallest.consumers) {
			return a
		}
	}
	return smallest
}

// between returns the counts from lower to upper, inclusive.
func between(counts []int, lower, upper int) []int {
	return slices.DeleteFunc(slices.Clone(counts), func(n int) bool { return n < lower || n > upper })
}

// minThreadedConsumers keeps a group with threads available when one consumer fails.
const minThreadedConsumers = 3

// threadedGroups is like groups for consumers with threads. If the count is not today's, the group can still double.
func (f fitter) threadedGroups(partitions int) []int {
	d := f.demand
	if d.Consumers < 2 {
		f.minConsumers = max(f.minConsumers, minThreadedConsumers)
	}
	if d.isGiven(partitions) {
		return f.groups(partitions)
	}
	return slices.DeleteFunc(f.groups(partitions), func(n int) bool { return 2*n > partitions })
}

// withThreads gives each consumer the fewest threads that are safe. Today's topic need only fit today's keys.
func (f fitter) withThreads(a allocation) *allocation {
	a.threads = f.demand.MaxThreads
	if !f.fitsTheseKeys(a) {
		return nil
	}
	fewest := ceil(f.busiestConsumer(a) / f.threadLimit())
	for threads := max(1, fewest); threads <= f.demand.MaxThreads; threads += max(1, threads/16) {
		safer := a
		safer.threads = threads
		if f.isSafe(safer) {
			return &safer
		}
	}
	if f.demand.isGiven(a.partitions) || f.isSafe(a) {
		return &a
	}
	return nil
}

// sharing sizes a share group. Kafka gives every partition the same number of consumers, whatever its load.
func (f fitter) sharing(ctx context.Context) *allocation {
	const (
		maxMembers = 1000 // the upper limit of group.share.max.size
		// By default, a partition has locks for four full polls.
		membersPerPartition = 4
	)
	for _, n := range f.countsForConsumers() {
		a := keyHash(n)
		a.shared = true
		if f.demand.Partitions == 0 && float64(n*membersPerPartition)*f.threadLimit() < f.peakRate() {
			continue
		}
		a.threads = max(1, ceil(f.busiestConsumer(a)/f.threadLimit()))
		if a.members() > maxMembers || ctx.Err() != nil {
			return nil
		}
		if f.fitsTheseKeys(a) {
			return &a
		}
	}
	return nil
}

// pinning sizes a routing table, or reserved partitions if they need fewer consumers. They do when a key leaves no
// room for hashed keys. A table moves fewer keys, and is otherwise preferred.
//
// If f allows more than the wanted utilisation, isolation uses that only for the isolated keys, and comes first.
func (f fitter) pinning(ctx context.Context, wanted float64) *allocation {
	reserved := f.isolating(ctx, wanted)
	if reserved != nil && f.demand.Utilisation > wanted {
		return reserved
	}
	table := f.first(ctx, f.counts(), f.groups, f.routing(false))
	if table == nil || reserved == nil {
		return cmp.Or(table, reserved)
	}
	if cmp.Or(reserved.consumers-table.consumers, reserved.partitions-table.partitions) < 0 {
		return reserved
	}
	return table
}

// isolating reserves the last partitions for the largest keys. The other keys stay within the wanted utilisation.
func (f fitter) isolating(ctx context.Context, wanted float64) *allocation {
	isolated := f.keysAbove(dedicatedFraction * f.partitionLimit(keyHash(1)))
	if isolated == 0 || f.demand.TableOnly {
		return nil
	}
	var counts []int
	for _, n := range f.counts() {
		counts = append(counts, min(n+isolated, f.demand.MaxPartitions))
		// To reserve some of today's partitions moves nearly every key, so only a limit on the group justifies it.
		if d := f.demand; d.Partitions == 0 || d.MaxConsumers > 0 && n+isolated > d.MaxConsumers {
			counts = append(counts, n)
		}
	}
	if f.demand.To > 0 {
		counts = f.counts()
	}
	slices.Sort(counts)
	others := f.with(func(d *Demand) { d.Utilisation = wanted })
	return f.first(ctx, slices.Compact(counts), f.groups, func(a allocation) *allocation {
		a.hashed -= isolated
		if a.hashed < 1 {
			return nil
		}
		rest := f.unplaced(a, isolated)
		for i, k := range f.top[:isolated] {
			a.table = append(a.table, route{k.key, []int{a.hashed + i}})
		}
		if f.busiestKey(a) > f.partitionLimit(a) || !others.suitsOtherKeys(rest) {
			return nil
		}
		if others.samplingRisk(rest) > maxSamplingRisk || !f.fitsTheseKeys(a) {
			return nil
		}
		return &a
	})
}

// salting sizes a routing table that splits keys. With threads, only the keys that exceed a thread need it, and each
// gets enough partitions to use half a thread on each.
func (f fitter) salting(ctx context.Context) *allocation {
	plain := f.first(ctx, f.counts(), f.groups, f.routing(true))
	oversized := f.top[:f.keysAbove(f.threadLimit())]
	if !f.demand.PerThread || len(oversized) == 0 {
		return plain
	}
	return threadsIfWorthIt(plain, f.first(ctx, f.counts(), f.threadedGroups, func(a allocation) *allocation {
		next := 0
		for _, k := range oversized {
			r := route{key: k.key}
			for range min(ceil(2*k.peak/f.demand.ConsumerRate), a.partitions) {
				r.partitions = append(r.partitions, next%a.partitions)
				next++
			}
			slices.Sort(r.partitions)
			a.table = append(a.table, r)
		}
		return f.withThreads(a)
	}))
}

// threadsIfWorthIt chooses between two sizes of a routing, either of which may be nil.
func threadsIfWorthIt(plain, threaded *allocation) *allocation {
	if plain == nil || threaded != nil && plain.members()-threaded.members() > worthSaving {
		return threaded
	}
	return plain
}

// routing returns a builder that adds a table only where it helps.
func (f fitter) routing(maySalt bool) builder {
	return func(a allocation) *allocation {
		switch {
		case f.fitsTheseKeys(a):
			return &a
		case f.exceedsCapacity(a), !maySalt && f.mustSalt(a):
			return nil
		case f.keysAbove(hotFraction*f.partitionLimit(a)) == 0:
			return nil // A table of small keys saves little, and would need constant updates.
		}
		return f.withTable(a, maySalt)
	}
}

// withTable adds a routing table that makes the allocation fit, or returns nil. It salts as few keys as possible,
// and then lists as few as possible.
func (f fitter) withTable(a allocation, maySalt bool) *allocation {
	largest, limit := min(len(f.top), max(64, 4*a.partitions)), f.partitionLimit(a)
	fewest, most := 0, 0
	if maySalt {
		fewest = max(1, f.keysAbove(limit))
		most = min(largest, max(1, f.keysAbove(hotFraction*limit)))
	}
	// Packing is slow, so rule out what cannot fit first.
	unplaced := f.unplaced(a, largest)
	if fewest > most || f.samplingRisk(unplaced) > maxSamplingRisk || !f.suitsOtherKeys(unplaced) {
		return nil
	}
	hashed := f.partitionRates(unplaced)
	for i, k := range f.top[:largest] {
		if w := floats.MaxIdx(k.rates); k.rates[w]+slices.Min(hashed[w]) > limit {
			fewest = max(fewest, i+1)
		}
	}
	for extra := range sizes(0, most-fewest, 1) {
		salted := fewest + extra
		if !f.fitsAnotherSample(f.pack(a, largest, salted)) {
			continue
		}
		for keys := range sizes(max(1, salted), largest, 2) {
			if packed := f.pack(a, keys, salted); f.fitsAnotherSample(packed) && f.suitsOtherKeys(packed) {
				return &packed
			}
		}
	}
	return nil
}

// sizes yields numbers from lower to upper, inclusive. Each step is 1/divisor of the number, and at least 1.
func sizes(lower, upper, divisor int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for n := lower; n <= upper && yield(n) && n < upper; {
			n = min(n+max(1, n/divisor), upper)
		}
	}
}

// unplaced lists top keys in the table without partitions, which removes their load.
func (f fitter) unplaced(a allocation, keys int) allocation {
	for _, k := range f.top[:keys] {
		a.table = append(a.table, route{key: k.key})
	}
	return a
}

// pack routes the given number of top keys, of which the largest may be salted.
func (f fitter) pack(a allocation, keys, salted int) allocation {
	a = f.unplaced(a, keys)
	packing := salting.Packing{Hashed: f.partitionRates(a), Split: salted}
	for _, k := range f.top[:keys] {
		packing.Keys = append(packing.Keys, k.rates)
	}
	for _, c := range f.constraints(a) {
		limits := make([]salting.Limit, slices.Max(c.owners)+1)
		for p, owner := range c.owners {
			limits[owner] = salting.Limit{Partitions: append(limits[owner].Partitions, p), Load: c.limit}
		}
		packing.Limits = append(packing.Limits, limits...)
	}
	for i, partitions := range packing.Place() {
		a.table[i].partitions = partitions
	}
	return a
}
