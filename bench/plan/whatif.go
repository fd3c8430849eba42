package plan

import (
	"context"
	"slices"
)

// whatIf explains a recommendation by ranking again with one thing changed. None of that affects the recommendation.
type whatIf struct{ describer }

// evenConsumers returns the group of the cheapest plan for evenly spread keys, if the best candidate needs several
// times as many. Otherwise it returns 0.
func (w whatIf) evenConsumers(ctx context.Context, best *remedy) int {
	// A plan can fit and still be absurd, with hundreds of consumers that mostly idle so that the largest keys stay
	// apart. A finer key is then the better cure. The comparison is with a ranked plan and not with the formula, so
	// that today's group and the user's limits count on both sides.
	even := w.chooser
	even.evenKeys = true
	even.ceiling = best.ceiling // A latency target needs idle consumers under any key.
	plain := slices.DeleteFunc(w.allowed(), func(c Choice) bool { return c.Routes() || c.IgnoresOrder() })
	c := even.cheapestOf(ctx, plain)
	if c == nil || float64(best.members()) <= weights.coarseFactor*float64(c.members()) {
		return 0
	}
	return c.members()
}

// actRate returns the highest rate at which today's setup, which is above the limit, is still the recommendation.
// It returns 0 for a setup within the limit.
func (w whatIf) actRate(ctx context.Context, today *candidate) float64 {
	if w.costs(today).Excess == 0 {
		return 0
	}
	// The cost of staying rises with the rate, until a change is worth its effort. That is at the latest where a
	// consumer or a partition is full.
	full := min(w.ceiling/today.utilisation, 1/today.written, 1/today.unlucky)
	growth := highestWith(1, full, func(growth float64) bool {
		grown := with(w.chooser, func(d *Demand) { d.slowDown(growth) })
		c := grown.cheapestOf(ctx, w.allowed())
		return c != nil && c.choice == Today
	})
	return growth * w.demand.designRate()
}

// fewestConsumers returns the cheapest group for today's topic if it could shrink, or 0 if that is not smaller.
func (w whatIf) fewestConsumers(ctx context.Context, today *candidate) int {
	// A plan never shrinks a group, but it can mention that a smaller one would do. With a latency target or a share
	// group, only a simulation could tell.
	if w.demand.LatencyP99Seconds > 0 || today.shared {
		return 0
	}
	fromOne := with(w, func(d *Demand) { d.Consumers, d.Assignment = 1, nil })
	fromOne.ceiling = w.demand.consumerLimit() / w.demand.ConsumerRate // A saving is not worth exceeding the limit.
	c := fromOne.cheapestOf(ctx, []Choice{Today, Consumers})
	if c == nil || c.consumers >= today.consumers {
		return 0
	}
	return c.consumers
}

// explainCount returns the reasons for the count of a new or grown topic.
func (w whatIf) explainCount(ctx context.Context, c *candidate) (*Count, error) {
	d := w.demand
	count := &Count{RequiredRate: counter{w.space}.requiredRate(c.choice)}
	if ceiling := (counter{w.space}).keyCeiling(c.choice); weights.keyPart*ceiling < weights.carriedPeaks*d.PeakRate {
		count.KeyCeiling = ceiling
	}
	count.UnevenKeys = c.partitions >= d.countCap() && counter{w.space}.capacityOf(c, c.partitions) < count.RequiredRate*(1-roundingSlack)
	if smaller := within(d.listedCounts(), 1, c.partitions-1); len(smaller) > 0 {
		count.Smaller = slices.Max(smaller)
		count.SmallerRate = counter{w.space}.capacityOf(c, count.Smaller)
	}
	count.Irregular = !slices.Contains(d.listedCounts(), c.partitions)
	count.ForConsumers = counter{w.space}.countWithoutWriteLimit(c)
	if !w.isNew || !w.addsThreads(c) {
		return count, nil
	}
	var err error
	count.WithoutThreads, err = w.planWithoutThreads(ctx)
	return count, err
}
