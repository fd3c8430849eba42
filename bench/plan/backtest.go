package plan

import (
	"context"
	"math"
)

// A Backtest is an out-of-sample test of an option. The planner sizes the option from the first half of a trace alone, and
// applies the result to the second half. The first half is scaled to the peak rate of the whole trace, so that growth is not
// held against the plan.
//
// It does not affect the recommendation, because a single outcome is weaker evidence than the Monte Carlo trials behind
// [Proposal.Risk]. If the first plan fails its back-test, the advice has a warning.
type Backtest struct {
	// Partitions is the partition count of the plan for the first half.
	Partitions int `json:"partitions"`

	// Consumers is the size of the group in that plan.
	Consumers int `json:"consumers"`

	// Utilisation is that of the busiest consumer in the busiest window of the second half.
	Utilisation float64 `json:"utilisation"`

	// Outcome is the verdict. It also covers the write limit of the partitions.
	Outcome Outcome `json:"outcome"`
}

// An Outcome is the verdict of a [Backtest].
type Outcome string

// These are the outcomes. To exceed the target is no failure, because the margin above it exists for traffic that changes.
const (
	// Passed means that no consumer or partition exceeded its capacity.
	Passed Outcome = "passed"

	// Inconclusive means that one did, but the trace is a scaled sample whose sampling error may explain the excess.
	Inconclusive Outcome = "inconclusive"

	// Failed means that one did, and that sampling error does not explain it.
	Failed Outcome = "failed"
)

// A backtester has the models for the two halves of a trace.
type backtester struct {
	before, after model
	measured      bool // the trace is not a scaled sample
}

// newBacktester returns nil unless the traffic was recorded with usable times.
func newBacktester(m model) *backtester {
	halves := m.traffic.Split(2)
	if halves == nil || !m.traffic.RecordedInTime() {
		return nil
	}
	first, second := halves[0], halves[1]
	// The first half is scaled to the peak of the whole trace.
	first.ScaleTo(m.traffic.RecordedRate())

	// The second half keeps its rate relative to the whole. If it was calmer, scaling it up would test the plan against
	// traffic that never occurred.
	later := *m.demand
	later.PeakRate *= min(1, second.Peak()/float64(second.Width)/(m.traffic.Peak()/float64(m.traffic.Width)))
	return &backtester{before: m.forSample(first, *m.demand), after: m.forSample(second, later), measured: m.traffic.Measured}
}

// backtest returns nil without a trace, or if the remedy has no size for the first half.
func (bt *backtester) backtest(ctx context.Context, whole *remedy) *Backtest {
	switch {
	case bt == nil, whole.candidate == nil, whole.flood != nil, whole.choice.treatsHotKeys() && len(bt.before.traffic.Top) == 0:
		return nil
	case whole.choice == Quota: // A tenant that sends more later would be held back, which no utilisation shows.
		return nil
	case whole.wait != nil: // The replay has both halves, and their peaks are no failure.
		return nil
	case whole.choice == Today:
		// Today's setup was not fitted to the trace, so there is nothing to size again.
		return bt.testLater(whole.allocation)
	}
	// The plan for the whole trace has seen the second half, and would always pass. So the same remedy is sized again
	// from the first half alone, under the ceiling that any latency target has given it.
	before := newRanker(bt.before)
	before.ceiling = whole.ceiling
	c := before.cheapest(ctx, whole.choice, math.Inf(1))
	if c == nil {
		return nil
	}
	return bt.testLater(c.allocation)
}

// testLater applies an allocation to the second half.
func (bt *backtester) testLater(a allocation) *Backtest {
	b := &Backtest{Partitions: a.partitions, Consumers: a.members(), Utilisation: bt.after.utilisation(a)}
	// The margin below the limit exists for traffic that changes. To use it up is no failure, and only an overload is.
	full := with(bt.after, func(d *Demand) {
		d.Utilisation = 1
		d.OutageSeconds = 0
	})
	switch {
	case max(b.Utilisation, full.writeUtilisation(a)) <= 1+roundingSlack:
		b.Outcome = Passed
	case !bt.measured && full.withinError(a):
		b.Outcome = Inconclusive
	default:
		b.Outcome = Failed
	}
	return b
}
