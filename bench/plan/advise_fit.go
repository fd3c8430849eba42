package plan

import (
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
)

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
