package plan

import (
	"cmp"
	"context"
	"math"
	"slices"
)

// whatIf explains a recommendation by ranking again with one thing changed. None of that affects the recommendation.
type whatIf struct{ describer }

// isDefault reports whether the user may never have chosen a limit. Such a limit must not silently force added
// partitions, whereas the advice should not begin with what the user has ruled out.
func (d *Demand) isDefault(limit Limit) bool {
	return limit == MaxThreadsLimit && d.MaxThreads == d.defaultMaxThreads() ||
		limit == PartitionLimit && d.PartitionRate.PerSecond == 0
}

// A relaxation lifts one limit of a demand.
type relaxation struct {
	limit   Limit
	applies func(*Demand) bool
	lift    func(*Demand)
}

// relaxations has the limits that are easiest to lift first.
var relaxations = []relaxation{
	{
		limit:   MaxThreadsLimit,
		applies: func(d *Demand) bool { return d.PerThread },
		lift:    func(d *Demand) { d.MaxThreads = maxThreads },
	},
	{
		limit:   MaxConsumersLimit,
		applies: func(d *Demand) bool { return d.MaxConsumers > 0 },
		lift:    func(d *Demand) { d.MaxConsumers = 0 },
	},
	{
		limit:   CountLimit,
		applies: func(d *Demand) bool { return d.To > 0 },
		lift:    func(d *Demand) { d.To = 0 },
	},
	{
		limit:   MaxPartitionsLimit,
		applies: func(d *Demand) bool { return d.MaxPartitions < MaxPartitions && !d.LimitsCount() },
		lift:    func(d *Demand) { d.MaxPartitions = MaxPartitions },
	},
	{
		limit:   RecoveryLimit,
		applies: func(d *Demand) bool { return d.OutageSeconds > 0 },
		lift:    func(d *Demand) { d.OutageSeconds = 0 },
	},
	{
		limit:   PartitionLimit,
		applies: func(d *Demand) bool { return d.writeLimit() < d.designRate() },
		lift:    func(d *Demand) { d.PartitionRate.PerSecond = UnlimitedRate },
	},
	{
		limit:   KeysLimit,
		applies: func(d *Demand) bool { return d.KeysMustStay() && d.Partitions > 0 },
		lift: func(d *Demand) {
			d.Partitions = 0
			d.Base = nil
		},
	},
}

// binding returns the first limit without which there would be a plan. If the recommendation adds partitions that the
// user has not asked for, it returns the first default without which the cheapest plan would not. It may return nil.
func (w whatIf) binding(ctx context.Context, best *remedy) (*Binding, error) {
	// "No plan fits" is of little use without the limit to change. The limits interact, so the only sure way to find
	// that one is to lift each in turn, and rank again.
	d := w.demand
	refused := best.obstacle != ""
	grows := func(c *candidate) bool { return d.To == 0 && w.grows(c) }
	if best.choice == Quota { // It has only one size.
		return nil, nil
	}
	// A plan that failed in its simulation already names its cause.
	if !refused && !grows(best.candidate) || best.obstacle == TooSlow || best.obstacle == Contradicted {
		return nil, nil
	}
	for _, relax := range relaxations {
		if !relax.applies(d) || !refused && !d.isDefault(relax.limit) {
			continue
		}
		relaxed := with(w, func(d *Demand) {
			d.Consumers = cmp.Or(d.Consumers, d.groupToday()) // A limit on the group must not also change today's.
			d.PartitionRate = cmp.Or(d.PartitionRate, DefaultPartitionRate())
			relax.lift(d)
		})
		if !refused && !relaxed.fitsTodaysCount(ctx) { // That saves the search among all larger counts.
			continue
		}
		var c *candidate
		if relax.limit == MaxConsumersLimit {
			var err error
			if c, err = relaxed.waitingGroup(ctx); err != nil {
				return nil, err
			}
		}
		if c == nil {
			c = relaxed.cheapestOf(ctx, relaxed.allowed())
		}
		if c == nil || !refused && grows(c) {
			continue
		}
		// The user will act on this plan too, so it must pass the same simulation as a recommendation.
		r := &remedy{choice: c.choice, candidate: c, ceiling: relaxed.ceiling}
		if err := relaxed.confirm(ctx, r, math.Inf(1)); err != nil {
			return nil, err
		}
		if r.obstacle == "" && (refused || !grows(r.candidate)) {
			return &Binding{Limit: relax.limit, Plan: relaxed.proposal(r)}, nil
		}
	}
	return nil, nil
}

// fitsTodaysCount reports whether any allowed remedy has a candidate that adds no partitions.
func (w whatIf) fitsTodaysCount(ctx context.Context) bool {
	kept := with(w, func(d *Demand) { d.MaxPartitions = d.Partitions })
	return slices.ContainsFunc(w.allowed(), func(c Choice) bool { return kept.cheapest(ctx, c, math.Inf(1)) != nil })
}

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
	full := min(w.ceiling/today.utilisation, 1/today.written)
	growth := highestWith(1, full, func(growth float64) bool {
		grown := with(w, func(d *Demand) { // More traffic is the same as less capacity.
			d.ConsumerRate /= growth
			d.PartitionRate = cmp.Or(d.PartitionRate, DefaultPartitionRate())
			d.PartitionRate.PerSecond /= growth
		})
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
	fromOne := with(w, func(d *Demand) { d.Consumers = 1 })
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
	plain := w.confirmer
	plain.ranker = w.withoutThreads()
	r := plain.size(ctx, cmp.Or(d.remedyOf(c.choice), Partitions))
	if r.candidate == nil || !w.fits(r.candidate) {
		return count, nil
	}
	fast, err := plain.meetLatency(ctx, r, math.Inf(1))
	if fast {
		count.WithoutThreads = &Size{Partitions: r.partitions, Consumers: r.members(), Utilisation: r.utilisation}
	}
	return count, err
}
