package plan

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
)

// strategyPlans returns a strategy's smallest plan and a more robust alternative. If nothing fits,
// it returns an infeasible proposal with the reason, unless another strategy has already
// succeeded.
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

// robustAlternative returns a plan larger than base that divides evenly among consumers and stays within capacity
// if the keys change, or nil. If base already has both properties, the search starts at twice its partition count.
func (a *planner) robustAlternative(ctx context.Context, strategy string, base *Proposal,
	largest int) (*Proposal, error) {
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

// isRobust reports whether w is likely to stay within capacity if other keys have the same rates.
// It increases w.salts if that is necessary.
func (a *planner) isRobust(w *candidate) bool {
	for w.salts > 0 && w.salts < w.partitions && a.fitProbability(*w) < confidence {
		w.salts = min(w.salts+1+w.salts/4, w.partitions)
	}
	return a.fitProbability(*w) >= confidence && a.fits(*w)
}

// forbidden reports whether the demand rules out a strategy.
func (a *planner) forbidden(strategy string) bool {
	return a.demand.KeepOrder && a.losesOrder(strategy)
}

// losesOrder reports whether a strategy can reorder the records of a key.
func (a *planner) losesOrder(strategy string) bool {
	return strategy == salted || a.Client.IgnoresKey()
}

// smallest returns the candidate with the fewest partitions that is within capacity, or nil. In this comparison
// each hot key costs as much as one partition, because someone must maintain the list of hot keys.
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

// smallestWith is like smallest for a fixed number of hot keys.
func (a *planner) smallestWith(ctx context.Context, w candidate, largest int) (*candidate, error) {
	first := a.demand.minPartitions()
	if a.Random { // The chance of fitting grows with the count, so use binary search.
		return searchFirst(largest-first+1, func(i int) (*candidate, error) { return a.fitAt(ctx, w, first+i) })
	}
	for n := first; n <= largest; n++ {
		if found, err := a.fitAt(ctx, w, n); err != nil || found != nil {
			return found, err
		}
	}
	return nil, nil
}

// smallestSimulated returns the smallest plan that passes the simulation, or nil. It tries counts in (above,
// largest] that divide evenly among consumers. Its binary search assumes that more partitions never hurt.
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

// searchFirst returns the first non-nil result of find in [0, n) by binary search, or nil.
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

// choose returns the candidate with n partitions that is within capacity and has the fewest hot keys, or nil.
func (a *planner) choose(ctx context.Context, strategy string, n int) (*candidate, error) {
	for hot := range a.hotKeys(strategy, n) {
		if w, err := a.fitAt(ctx, candidate{strategy: strategy, hot: hot}, n); err != nil || w != nil {
			return w, err
		}
	}
	return nil, nil
}

// hotKeys yields the numbers of hot keys to try with up to n partitions.
func (a *planner) hotKeys(strategy string, n int) iter.Seq[int] {
	first, last := 1, a.keysAbove(hotFraction)
	switch strategy {
	case keyHash:
		first, last = 0, 0
	case isolated:
		last = min(last, n-1)
	case salted:
		first = max(1, a.keysAbove(1)) // Every key above the partition limit must be salted.
	}
	return func(yield func(int) bool) {
		for hot := first; hot <= last && yield(hot); hot++ {
		}
	}
}

// hotFraction is the fraction of the partition limit above which a key counts as hot.
const hotFraction = 0.25

// keysAbove counts the keys that exceed a fraction of the partition limit.
func (a *planner) keysAbove(part float64) int {
	n := 0
	for n < len(a.loads.hot) &&
		a.loads.hot[n].share*a.demand.designRate() > part*a.demand.partitionLimit()*(1+roundingSlack) {
		n++
	}
	return n
}

// fitAt returns w with n partitions and the fewest salts that keep it within capacity, or nil if it cannot fit.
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

// salts returns the range of salt counts to try. For synthetic keys the range is a single count, chosen so that
// each part of the largest key uses at most half of the spare capacity of an average partition.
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
	if !a.withinCapacity(a.loads.shares(w)) { // The unsalted keys already exceed capacity.
		return 1, 0
	}
	return max(2, ceil(heaviest/allowed)), w.partitions
}

// fits reports whether a candidate is within capacity. For synthetic keys, this must hold in 95%
// of random placements.
func (a *planner) fits(w candidate) bool {
	if !a.Random {
		return a.withinCapacity(a.loads.shares(w))
	}
	low, _ := metrics.Wilson(a.countFittingPlacements(w, metrics.Placements/10))
	return low >= confidence
}

// confidence is the share of random placements that must be within capacity.
const confidence = 0.95

// withinCapacity reports whether every partition and consumer stays within its limit.
func (a *planner) withinCapacity(shares []float64) bool {
	d := a.demand
	return d.designRate()*slices.Max(shares) <= d.partitionLimitAt(len(shares))*(1+roundingSlack) &&
		d.designRate()*slices.Max(roundRobinShares(shares, d.largestGroup())) <= d.consumerLimit()*(1+roundingSlack)
}

// fitProbability estimates the share of random placements that are within capacity.
func (a *planner) fitProbability(w candidate) float64 {
	within, all := a.countFittingPlacements(w, metrics.Placements/10)
	return float64(within) / float64(all)
}

// countFittingPlacements draws random placements. It returns the number within capacity and the number drawn.
func (a *planner) countFittingPlacements(w candidate, all int64) (within, _ int64) {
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
		if reached, ok := weights.CountOverloads(limit.places, int64(max(0, share*a.loads.total))+1, all, a.RandomSeed); ok {
			over = max(over, reached)
		}
	}
	return all - over, all
}

// compare ranks proposals by feasibility, preserved ordering, even division among members, and
// finally score.
func (a *planner) compare(x, y *Proposal) int {
	rank := func(p *Proposal) []float64 {
		return []float64{indicator(!p.Feasible), indicator(a.losesOrder(p.Strategy)),
			indicator(!a.demand.dividesEvenly(p.Partitions)), a.score(p)}
	}
	return cmp.Or(slices.Compare(rank(x), rank(y)), cmp.Compare(x.Partitions, y.Partitions))
}

// score returns the partition count multiplied by three penalties; lower is better. They are up to 2 for the risk
// of overload if the keys change, 1.25 for uneven division among consumers, and 2 for needing a custom partitioner.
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
