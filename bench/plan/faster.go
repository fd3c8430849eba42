package plan

import (
	"cmp"
	"context"
	"math"
)

// Teams often cure lag by making the consumer faster, which unlike added partitions can be undone. This file gives that cure a
// size. None of it affects the recommendation.

// faster returns how fast today's consumers must become, or nil if that is not what today's topic lacks.
func (w whatIf) faster(ctx context.Context, best *remedy) (*Faster, error) {
	d := w.demand
	if d.Partitions == 0 || w.writeUtilisation(w.today()) > 1 {
		return nil, nil
	}
	today := w.today()
	factor, err := w.neededSpeed(ctx, best)
	if err != nil || factor <= 1+roundingSlack {
		return nil, err
	}
	_, key := w.largestKey()
	if d.deployedRemedy().Reorders() { // Only a part of the key reaches one thread.
		key = w.busiestKey(today)
	}
	f := &Faster{Factor: factor, KeyUtilisation: key / d.ConsumerRate}
	needed := ceil(factor * float64(today.threads))
	allowed := needed <= d.MaxThreads || d.isDefault(MaxThreadsLimit)
	// Threads are an answer only if the largest key fits into one of them.
	if !d.PerThread || today.shared || f.KeyUtilisation > min(w.ceiling, weights.fullKey) || !allowed || needed > maxThreads {
		return f, nil
	}
	c := w.threadsOnTodaysCount(ctx, needed, factor)
	if c == nil {
		return f, nil
	}
	// Threads shorten neither the time of a record nor the burst of one key, so they can miss a target that the factor meets.
	met, err := w.simulator().meetsLatency(ctx, c.allocation)
	if met {
		f.Threads, f.Consumers = c.threads, w.groupSize(c.allocation)
	}
	return f, err
}

// threadsOnTodaysCount returns the candidate of [Threads] that a plan for today's partitions has, or nil. So a plan that adds
// partitions names the same group as one that does not. Today's consumers must become faster by a factor, which would take
// so many threads if no consumer were ever down.
func (w whatIf) threadsOnTodaysCount(ctx context.Context, needed int, factor float64) *candidate {
	kept := with(w, func(d *Demand) {
		d.To = 0
		if needed > d.MaxThreads { // The question is then what that default forbids to today's group.
			d.Consumers = cmp.Or(d.Consumers, d.groupToday())
			d.MaxConsumers, d.MaxThreads = d.Consumers, maxThreads
		}
	})
	if w.demand.LatencyP99Seconds > 0 {
		kept.ceiling = min(kept.ceiling, w.utilisation(w.today())/factor)
	}
	return kept.cheapest(ctx, Threads, math.Inf(1))
}

// neededSpeed returns Faster.Factor, or at most 1 if there is no such advice.
func (w whatIf) neededSpeed(ctx context.Context, best *remedy) (float64, error) {
	d := w.demand
	today := w.loadsOf(Today, w.today())
	forLimit := max(d.fullness(today.utilisation, 0), today.unlucky)
	if d.LatencyP99Seconds == 0 {
		return forLimit, nil
	}
	// Each step of the search takes a simulation. That is not worth the wait if a larger group does, or if the advice is to
	// relax the target.
	if best.obstacle == TooSlow || best.obstacle == "" && w.changesOnlyGroup(best.candidate) {
		return 0, nil
	}
	if met, err := w.meetsTargets(ctx); met || err != nil {
		return 0, err
	}
	// The limit is only a first guess. A group at 104% needs a factor of 1.3 for the limit, but can need 5 to work off a burst
	// within a short target. With a long target, it can need less than the limit does.
	const precision = 1.05 // The advice has two digits, and the margin for the latency is wider than this.
	tooLow, enough := 1.0, math.Inf(1)
	if !w.simulator().mayWait() {
		tooLow = max(1, forLimit)
	}
	_, fastest := d.consumerRates()
	for factor := max(precision, forLimit); enough > precision*tooLow; factor = min(2*tooLow, math.Sqrt(tooLow*enough)) {
		if factor*d.ConsumerRate > fastest {
			return 0, nil
		}
		met, err := w.withSpeed(factor).meetsTargets(ctx)
		switch {
		case err != nil:
			return 0, err
		case met:
			enough = factor
		default:
			tooLow = factor
		}
	}
	return enough, nil
}

// withSpeed returns a confirmer whose consumers are so many times faster.
func (cf confirmer) withSpeed(factor float64) confirmer {
	faster := with(cf, func(d *Demand) { d.ConsumerRate *= factor })
	faster.runs = cf.runs.fresh()
	return faster
}

// meetsTargets reports whether today's group meets the latency target, and is above the limit only in bursts that may wait.
func (cf confirmer) meetsTargets(ctx context.Context) (bool, error) {
	today := cf.today()
	if cf.demand.fullness(cf.utilisation(today), 0) <= 1+roundingSlack {
		return cf.simulator().meetsLatency(ctx, today)
	}
	if !cf.simulator().mayWait() {
		return false, nil
	}
	wait, err := cf.acceptedWait(ctx, cf.judge(Today, today))
	return wait != nil, err
}
