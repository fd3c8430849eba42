package plan

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
)

// strategyPlans returns the plans of a strategy up to a partition count: the one with the fewest,
// and the next count that divides well. If there is none it returns one that says why,
// unless other strategies have done better.
func (a *planner) strategyPlans(ctx context.Context, strategy string, largest int) ([]*Proposal, error) {
	lower, err := a.smallest(ctx, strategy, largest)
	switch {
	case err != nil:
		return nil, err
	case lower == nil && (largest < a.demand.MaxPartitions || strategy != keyHash && a.keysAbove(hotFraction) == 0):
		return nil, nil
	case lower == nil:
		p, err := a.infeasible(ctx, strategy)
		return []*Proposal{p}, err
	}
	p, err := a.evaluate(ctx, *lower)
	if err != nil || a.forbidden(strategy) {
		return []*Proposal{p}, err
	}
	var list []*Proposal
	if !p.Feasible {
		list = append(list, p)
		if p, err = a.smallestSimulated(ctx, strategy, lower.partitions, largest); err != nil || p == nil {
			return list, err
		}
	}
	list = append(list, p)
	if p, err = a.robustAlternative(ctx, strategy, p, largest); err == nil && p != nil {
		list = append(list, p)
	}
	return list, err
}

// robustAlternative returns a feasible plan to think of beside one of the same strategy, nil if there
// is none: the next count that divides well and would do for other keys of the same
// weights, too; twice as many if the one is such a count itself, since that is how it grows.
func (a *planner) robustAlternative(ctx context.Context, strategy string, base *Proposal, largest int) (*Proposal, error) {
	next := a.demand.nextDivisible(base.Partitions)
	if base.SimilarKeys >= confidence && a.demand.isDivisible(base.Partitions) {
		next = 2 * base.Partitions
	}
	for ; next <= min(largest, 4*base.Partitions); next = a.demand.nextDivisible(next) {
		for hot := range a.hotKeys(strategy, next) {
			w, err := a.fitAt(ctx, candidate{strategy: strategy, hot: hot}, next)
			if err != nil {
				return nil, err
			}
			if w == nil || !a.isRobust(w) {
				continue
			}
			if p, err := a.evaluate(ctx, *w); err != nil || p.Feasible {
				return p, err
			}
		}
	}
	return nil, nil
}

// isRobust reports whether a way would do for other keys of the same weights, too, if
// need be with more salts.
func (a *planner) isRobust(w *candidate) bool {
	for w.salts > 0 && w.salts < w.partitions && a.fitProbability(*w) < confidence {
		w.salts = min(w.salts+1+w.salts/4, w.partitions)
	}
	return a.fitProbability(*w) >= confidence && a.fits(*w)
}

// forbidden reports whether a goal excludes a strategy.
func (a *planner) forbidden(strategy string) bool {
	return a.demand.KeepOrder && a.losesOrder(strategy)
}

// losesOrder reports whether records of a key may overtake each other.
func (a *planner) losesOrder(strategy string) bool {
	return strategy == salted || a.Client.IgnoresKey()
}

// smallest returns the way of a strategy with the fewest partitions whose loads are
// within what is allowed, nil if there is none up to a count. A key that is isolated or
// salted counts as one partition more, since somebody must keep the list.
func (a *planner) smallest(ctx context.Context, strategy string, largest int) (best *candidate, err error) {
	for hot := range a.hotKeys(strategy, largest) {
		if best != nil {
			largest = best.partitions + best.hot - hot - 1
		}
		w, err := a.smallestWith(ctx, candidate{strategy: strategy, hot: hot}, largest)
		if err != nil {
			return nil, err
		}
		if w != nil {
			best = w
		}
	}
	return best, nil
}

// smallestWith returns the way with the fewest partitions for so many hot keys.
func (a *planner) smallestWith(ctx context.Context, w candidate, largest int) (*candidate, error) {
	first := a.demand.minPartitions()
	if a.Random { // the more partitions the likelier, so there is no need to try each
		return searchFirst(largest-first+1, func(i int) (*candidate, error) { return a.fitAt(ctx, w, first+i) })
	}
	for n := first; n <= largest; n++ {
		if found, err := a.fitAt(ctx, w, n); err != nil || found != nil {
			return found, err
		}
	}
	return nil, nil
}

// smallestSimulated returns the feasible plan with the fewest partitions above a count,
// among those that divide well, nil if there is none. More partitions are taken to be better.
func (a *planner) smallestSimulated(ctx context.Context, strategy string, above, largest int) (*Proposal, error) {
	var counts []int
	for n := a.demand.nextDivisible(above); n <= largest; n = a.demand.nextDivisible(n) {
		counts = append(counts, n)
	}
	return searchFirst(len(counts), func(i int) (*Proposal, error) {
		w, err := a.choose(ctx, strategy, counts[i])
		if err != nil || w == nil {
			return nil, err
		}
		p, err := a.evaluate(ctx, *w)
		if err != nil || !p.Feasible {
			return nil, err
		}
		return p, nil
	})
}

// searchFirst returns what find returns for the lowest index below n for which it is not
// nil, if it is not nil for all above that either; nil if there is none.
func searchFirst[T any](n int, find func(i int) (*T, error)) (best *T, err error) {
	for from := 0; from < n; {
		middle := (from + n) / 2
		found, err := find(middle)
		if err != nil {
			return nil, err
		}
		if found != nil {
			best, n = found, middle
		} else {
			from = middle + 1
		}
	}
	return best, nil
}

// choose returns the way of a strategy over n partitions with the fewest hot keys with
// which all is within what is allowed; nil if there is none.
func (a *planner) choose(ctx context.Context, strategy string, n int) (*candidate, error) {
	for hot := range a.hotKeys(strategy, n) {
		if w, err := a.fitAt(ctx, candidate{strategy: strategy, hot: hot}, n); err != nil || w != nil {
			return w, err
		}
	}
	return nil, nil
}

// hotKeys yields how many keys a strategy may isolate or salt over up to n partitions.
func (a *planner) hotKeys(strategy string, n int) iter.Seq[int] {
	first, last := 1, a.keysAbove(hotFraction)
	switch strategy {
	case keyHash:
		first, last = 0, 0
	case isolated:
		last = min(last, n-1)
	case salted:
		first = max(1, a.keysAbove(1)) // no other number would do
	}
	return func(yield func(int) bool) {
		for hot := first; hot <= last && yield(hot); hot++ {
		}
	}
}

// hotFraction is which part of what a partition may get makes a key hot: lighter ones are
// not what makes partitions uneven.
const hotFraction = 0.25

// keysAbove returns how many keys have more than a part of what one partition may get.
func (a *planner) keysAbove(part float64) int {
	n := 0
	for n < len(a.loads.hot) && a.loads.hot[n].share*a.demand.designRate() > part*a.demand.partitionLimit()*(1+roundingSlack) {
		n++
	}
	return n
}

// fitAt returns the way over n partitions, with the fewest salts, if all is within what
// is allowed, else nil.
func (a *planner) fitAt(ctx context.Context, w candidate, n int) (*candidate, error) {
	w.partitions = n
	if w.hashedPartitions() < 1 {
		return nil, nil
	}
	if !a.Random {
		if err := a.loads.compute(ctx, w.hashedPartitions()); err != nil {
			return nil, err
		}
	}
	if w.strategy != salted {
		if a.fits(w) {
			return &w, nil
		}
		return nil, nil
	}
	lower, upper := a.salts(w)
	for w.salts = lower; w.salts <= upper; w.salts++ {
		if a.fits(w) {
			return &w, nil
		}
	}
	return nil, nil
}

// salts returns the least and the largest number of salts to try. Of given keys it is
// known which do. Where placements are random the part of a key on one partition is to
// take up to half of what other keys leave there on average.
func (a *planner) salts(w candidate) (lower, upper int) {
	heaviest, allowed := a.loads.hot[0].share, a.demand.partitionLimitAt(w.partitions)/a.demand.designRate()
	if a.Random {
		others := 1.0
		for _, key := range a.loads.hot[:w.hot] {
			others -= key.share
		}
		headroom := max(allowed-others/float64(w.partitions), heaviest/float64(w.partitions))
		lower = min(max(2, ceil(2*heaviest/headroom)), w.partitions)
		return lower, lower
	}
	if !a.withinCapacity(a.loads.shares(w)) { // even without the hot keys
		return 1, 0
	}
	return max(2, ceil(heaviest/allowed)), w.partitions
}

// fits reports whether all loads of a way are within what is allowed; of random keys,
// in 95 % of placements.
func (a *planner) fits(w candidate) bool {
	if !a.Random {
		return a.withinCapacity(a.loads.shares(w))
	}
	low, _ := metrics.Wilson(a.placements(w, metrics.Placements/10))
	return low >= confidence
}

// confidence is how many random placements must be within what is allowed.
const confidence = 0.95

// withinCapacity reports whether each partition and each consumer gets what it may at most.
func (a *planner) withinCapacity(shares []float64) bool {
	d := a.demand
	return d.designRate()*slices.Max(shares) <= d.partitionLimitAt(len(shares))*(1+roundingSlack) &&
		d.designRate()*slices.Max(roundRobinShares(shares, d.largestGroup())) <= d.consumerLimit()*(1+roundingSlack)
}

// fitProbability returns the share of random placements of the keys in which all is within what
// is allowed.
func (a *planner) fitProbability(w candidate) float64 {
	within, all := a.placements(w, metrics.Placements/10)
	return float64(within) / float64(all)
}

// placements returns in how many of so many random placements of the keys all is within
// what is allowed.
func (a *planner) placements(w candidate, all int64) (within, _ int64) {
	d := a.demand
	if w.strategy == isolated && d.designRate()*a.loads.hot[0].share > d.partitionLimitAt(w.partitions)*(1+roundingSlack) {
		return 0, all
	}
	weights := a.loads.weights(w)
	over := int64(0)
	for _, limit := range []struct {
		places int
		rate   float64
	}{{w.hashedPartitions(), d.partitionLimitAt(w.partitions)}, {d.consumers(w.hashedPartitions()), d.consumerLimit()}} {
		share := limit.rate/d.designRate()*(1+roundingSlack) - a.loads.undecided/float64(limit.places)
		if reached, ok := weights.Reaching(limit.places, int64(max(0, share*a.loads.total))+1, all, a.RandomSeed); ok {
			over = max(over, reached)
		}
	}
	return all - over, all
}

// compare ranks proposals: feasible ones first; then those that keep the order of all
// keys; then those that give all members of a group as many partitions; then those with
// the fewest partitions, see [adviser.worth].
func (a *planner) compare(x, y *Proposal) int {
	rank := func(p *Proposal) []float64 {
		return []float64{indicator(!p.Feasible), indicator(a.losesOrder(p.Strategy)), indicator(!a.demand.dividesEvenly(p.Partitions)), a.score(p)}
	}
	return cmp.Or(slices.Compare(rank(x), rank(y)), cmp.Compare(x.Partitions, y.Partitions))
}

// score returns what the partitions of a plan count: a quarter more if they do not
// divide well, so that 12 are better than 11, but 7 than 12; up to twice as many if they
// suit these keys by chance; and twice as many if every producer needs a partitioner of
// one's own.
func (a *planner) score(p *Proposal) float64 {
	score := float64(p.Partitions) * (2 - p.SimilarKeys)
	if !a.demand.isDivisible(p.Partitions) {
		score *= 1.25
	}
	if p.Strategy != keyHash {
		score *= 2
	}
	return score
}

func indicator(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
