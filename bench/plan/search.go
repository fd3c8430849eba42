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

// A method is a way to route keys. Later methods ask more of producers and consumers.
type method int

const (
	hashKeys    method = iota
	pinKeys            // a table sends each large key to one partition
	isolateKeys        // each very large key has a reserved partition
	saltKeys           // a table sends hot keys to several partitions
	isolateTenants
)

const (
	// searchSeed is used for all randomness that decides a plan, so that advice does not depend on the caller's seed.
	searchSeed = 1
	// hotFraction is the fraction of the partition limit above which a key is hot.
	hotFraction = 0.1
	// dedicatedFraction is the fraction above which a key or tenant can get partitions of its own.
	dedicatedFraction = 0.5
)

// An option is the smallest allocation of one method.
type option struct {
	method      method
	*allocation         // nil if no count is within the limits
	slow        bool    // the allocation misses the latency target
	usable      float64 // see fitter
}

// tolerable returns the highest partition count that is preferred to a more intrusive plan with n partitions.
func tolerable(n int) int { return max(2*n, n+12) }

// options returns the useful options, best first. Each must save at least 5% over any simpler, feasible one.
func (p *Planner) options(ctx context.Context) ([]option, error) {
	if p.demand.PerTenant {
		o, err := p.search(ctx, isolateTenants, p.demand.MaxPartitions)
		return []option{o}, err
	}
	var list []option
	upper, smallest := p.demand.MaxPartitions, math.MaxInt
	for _, m := range []method{hashKeys, pinKeys, saltKeys} {
		o, err := p.search(ctx, m, upper)
		if err == nil && m == pinKeys {
			o, err = p.pinOrIsolate(ctx, o, upper)
		}
		if err != nil {
			return nil, err
		}
		switch {
		case p.feasible(o) && o.partitions < smallest:
			list = append(list, o)
			smallest = o.partitions
			upper = smallest * 19 / 20
		case smallest == math.MaxInt:
			list = append(list, o)
		}
		if len(p.top) == 0 || !p.hasHotKeys() && p.feasible(o) && p.demand.Choice == "" {
			break // Without hot keys, a table saves little and would need constant updates.
		}
	}
	return p.rank(list), nil
}

func (p *Planner) hasHotKeys() bool { return p.keysAbove(hotFraction*p.demand.partitionLimit()) > 0 }

// pinOrIsolate replaces a routing table with reserved partitions if that saves many partitions. It does when a key
// leaves no room for hashed keys. Reserving partitions needs a custom partitioner, so a table is preferred.
func (p *Planner) pinOrIsolate(ctx context.Context, pinned option, upper int) (option, error) {
	if p.demand.TableOnly {
		return pinned, nil
	}
	isolated, err := p.search(ctx, isolateKeys, upper)
	switch {
	case isolated.allocation == nil, p.feasible(pinned) && !p.feasible(isolated):
	case pinned.allocation == nil, p.feasible(isolated) && !p.feasible(pinned),
		pinned.partitions > tolerable(isolated.partitions),
		isolated.hashed == p.demand.Partitions && pinned.partitions > isolated.partitions: // Only the hot keys move.
		return isolated, err
	}
	return pinned, err
}

// rank puts feasible options first, and then those that lack only consumers or permission to reorder. The first
// place goes to the simplest option that is not much larger than the smallest.
func (p *Planner) rank(list []option) []option {
	class := func(o option) int {
		switch {
		case o.allocation == nil:
			return 4
		case o.slow:
			return 3
		case p.breaksOrder(o):
			return 2
		case p.lacksConsumers(o):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(list, func(a, b option) int { return cmp.Compare(class(a), class(b)) })
	best := slices.IndexFunc(list, func(o option) bool {
		if o.allocation == nil || o.partitions <= p.demand.Consumers {
			return true // Fewer partitions would only leave consumers idle.
		}
		return !slices.ContainsFunc(list, func(other option) bool {
			return class(other) == class(o) && o.partitions > tolerable(other.partitions)
		})
	})
	// A selected choice is missing if it saves nothing. The next simpler one then takes its place.
	selected := false
	for m := saltKeys; m >= hashKeys; m-- {
		selected = selected || m.choice() == p.demand.Choice
		if i := slices.IndexFunc(list, func(o option) bool { return o.method == m }); selected && i >= 0 {
			return moveToFront(list, i)
		}
	}
	return moveToFront(list, best)
}

func moveToFront(list []option, i int) []option {
	return slices.Concat(list[i:i+1], list[:i], list[i+1:])
}

func (p *Planner) feasible(o option) bool {
	return o.allocation != nil && !o.slow && !p.lacksConsumers(o) && !p.breaksOrder(o)
}

func (p *Planner) lacksConsumers(o option) bool {
	return p.demand.MaxConsumers > 0 && o.consumers > p.demand.MaxConsumers
}

func (p *Planner) breaksOrder(o option) bool {
	return p.demand.KeepOrder && (o.method == saltKeys || p.source.Client.IgnoresKey())
}

// search finds the option of one method. If it misses the latency target, a bisection finds how much of the
// capacity can be used.
func (p *Planner) search(ctx context.Context, m method, upper int) (option, error) {
	const steps = 6
	best := option{method: m}
	f := p.fitter
	low, high := 0.0, p.usable
	for range steps {
		a := p.smallest(ctx, f, m, upper)
		fast, err := p.meetsLatency(ctx, a)
		switch {
		case err != nil:
			return best, err
		case a == nil:
			low = f.usable
		case fast:
			low = f.usable
			best = option{method: m, allocation: a, usable: f.usable}
		default:
			high = f.usable
			if best.allocation == nil || best.slow {
				best = option{method: m, allocation: a, usable: f.usable, slow: true}
			}
		}
		if low == high || best.slow && p.demand.tooSlow() {
			break
		}
		f.usable = (low + high) / 2
	}
	return best, ctx.Err()
}

// smallest returns the smallest allocation that suits the consumer group, or else one with as many consumers as it
// needs. It returns nil if no count up to upper fits.
func (p *Planner) smallest(ctx context.Context, f fitter, m method, upper int) *allocation {
	if m == isolateTenants {
		return p.allocateTenants(ctx, f)
	}
	a := f.first(ctx, m, f.counts(m, upper), math.MaxInt)
	if a == nil || m == isolateKeys {
		return a
	}
	preferred, limit := f.forGroup(ctx, m, *a, f.demand.Consumers), f.demand.MaxConsumers
	if limit > 0 && preferred.consumers > limit {
		return f.forGroup(ctx, m, *a, limit)
	}
	return preferred
}

// forGroup adapts an allocation that has one consumer per partition to a group of the given size. If the size is 0 or
// too small, the result has as few consumers as fit.
func (f fitter) forGroup(ctx context.Context, m method, a allocation, group int) *allocation {
	fewest := f.withFewestConsumers(a)
	if group == 0 {
		return fewest
	}
	// An existing topic rarely divides evenly among the group, so slightly fewer consumers can fit better.
	for consumers := group; f.demand.Partitions > 0 && consumers > max(0, group-4); consumers-- {
		if shared := f.first(ctx, m, []int{a.partitions}, consumers); shared != nil {
			return shared
		}
	}
	if shared := f.first(ctx, m, f.groupCounts(a.partitions, group), group); shared != nil || f.demand.Partitions == 0 {
		return cmp.Or(shared, fewest)
	}
	for consumers := range sizes(group+1, fewest.consumers-1, 12) {
		if shared := f.first(ctx, m, []int{a.partitions}, consumers); shared != nil {
			return shared
		}
	}
	return fewest
}

// withFewestConsumers gives each consumer more partitions for as long as the allocation fits.
func (f fitter) withFewestConsumers(a allocation) *allocation {
	for each := 2; a.consumers > 1; each++ {
		fewer := a
		fewer.consumers = ceil(float64(a.partitions) / float64(each))
		if fewer.consumers < a.consumers && !f.fits(fewer) {
			break
		}
		a = fewer
	}
	return &a
}

// counts lists the numbers of hashed partitions to try, in ascending order.
func (f fitter) counts(m method, upper int) (list []int) {
	lower, from := ceil(f.peakRate()/(f.usable*f.demand.partitionLimit())), f.demand.Partitions
	if m == isolateKeys {
		lower = lower - f.dedicatedKeys()
		upper = upper - f.dedicatedKeys()
	}
	for n := max(1, lower); n <= upper; n++ {
		var try bool
		switch {
		case from > 0: // Only a multiple keeps the keys of different partitions apart.
			try = n%from == 0
		case m == hashKeys:
			try = isRegular(n) || n == upper
		default: // Larger steps keep the search fast when the count is far above the lower bound.
			try = list == nil || n > list[len(list)-1]+(n-lower)/12 || n == upper
		}
		if try {
			list = append(list, n)
		}
	}
	return list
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

// groupCounts lists the counts to try for a group of the given size, given that n partitions suffice. The list is
// short, because more partitions do not reduce the load of a consumer.
func (f fitter) groupCounts(n, group int) (list []int) {
	step := cmp.Or(f.demand.Partitions, group)
	for count := max(1, n/step) * step; count <= min(3*max(n, step), f.demand.MaxPartitions); count += step {
		list = append(list, count)
	}
	return list
}

func (f fitter) dedicatedKeys() int {
	return f.keysAbove(dedicatedFraction * f.usable * f.demand.partitionLimit())
}

// first returns the allocation for the first count that fits, or nil.
func (f fitter) first(ctx context.Context, m method, counts []int, maxConsumers int) *allocation {
	for _, n := range counts {
		a := keyHash(n)
		a.consumers = min(n, maxConsumers)
		if ctx.Err() != nil || m != saltKeys && f.mustSalt() ||
			m == isolateKeys && f.dedicatedKeys() == 0 || f.peakRate() > float64(maxConsumers)*f.consumerLimit() {
			return nil
		}
		if m == isolateKeys {
			for _, k := range f.top[:f.dedicatedKeys()] {
				a.table = append(a.table, route{k.key, []int{a.partitions}})
				a.partitions++
				a.consumers++
			}
		}
		if m == pinKeys || m == saltKeys {
			if routed := f.withTable(a, m == saltKeys); routed != nil {
				return routed
			}
		} else if f.fits(a) || f.canKeep(a) {
			return &a
		}
	}
	return nil
}

// withTable adds a routing table that makes the allocation fit, or returns nil. It salts as few keys as possible,
// and then lists as few as possible.
func (f fitter) withTable(a allocation, maySalt bool) *allocation {
	largest, limit := min(len(f.top), max(64, 4*a.partitions)), f.partitionLimit()
	fewest, most := 0, 0
	if maySalt {
		fewest = max(1, f.keysAbove(limit))
		most = min(largest, max(1, f.keysAbove(hotFraction*limit)))
	}
	// Packing is slow, so rule out what cannot fit first.
	unplaced := f.unplaced(a, largest)
	if fewest > most || f.samplingRisk(unplaced) > maxSamplingRisk || f.hashRisk(unplaced) > maxHashRisk {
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
		if !f.fitsTheseKeys(f.pack(a, largest, salted)) {
			continue
		}
		for keys := range sizes(max(1, salted), largest, 2) {
			if packed := f.pack(a, keys, salted); f.fitsTheseKeys(packed) && f.hashRisk(packed) <= maxHashRisk {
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
