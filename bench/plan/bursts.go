package plan

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
)

// This file judges a latency target on the bursts of a trace. A burst within a window can miss a short target, although the
// utilisation is low. And a burst that overloads a whole window can meet a long one.

// A Wait describes the latency in a trace whose bursts take a consumer above the target, and whose backlog drains again after
// each. The latencies are simulated if the whole trace can be replayed. Otherwise they are calculated for simple queues,
// without the details of Kafka's clients.
type Wait struct {
	// MeanRate is the mean rate of the topic over the whole trace, per second in the unit of the demand.
	MeanRate float64 `json:"meanRate"`

	// MeanUtilisation is the utilisation of the busiest consumer, averaged over the whole trace.
	MeanUtilisation float64 `json:"meanUtilisation"`

	// P99Seconds is the 99th percentile of the latency of the records.
	P99Seconds float64 `json:"p99Seconds"`

	// LongestSeconds is the latency of the slowest record.
	LongestSeconds float64 `json:"longestSeconds"`
}

// LetsBurstsWait reports whether the plan is feasible although bursts take a consumer above the target, or even above its
// capacity. The planner accepts that if the trace shows that the backlog drains, and that the latency target is met. See
// [Wait].
func (p *Proposal) LetsBurstsWait() bool { return p.Feasible && p.Wait != nil }

// replay returns the records that the simulations send, or nil for constant traffic.
func (p *planner) replay() *traffic.Traffic {
	records, _ := p.replayed()
	return records
}

// newReplay calculates the result of replay, and reports whether that covers the whole trace.
func (p *planner) newReplay() (records *traffic.Traffic, whole bool) {
	needsBursts := p.demand.LatencyP99Seconds > 0 && p.RecordedInTime() && !p.tooSparse()
	if needsBursts {
		if t := p.Arrivals(); t != nil {
			return t, true
		}
	}
	if p.Replayable() {
		return p.Replay(), true
	}
	// The peak of a large trace can show that the target is missed, although not that it is met.
	if needsBursts && !p.hasLongTarget() && p.Resolution() < p.Width {
		return p.ArrivalsAround(p.worstWindow(p.baseline()).Span), false
	}
	return nil, false
}

// tooSparse reports whether chance alone would make a sample miss the latency target. In a sample of 1%, a record stands
// for 100 that arrive together, and a few such records in a row look like a burst.
func (p *planner) tooSparse() bool {
	const queued = 12                                                                    // At a utilisation of 80%, the p99 latency of an M/D/1 queue is about so many processing times.
	repeats := p.Replay().Speed > 1 && !p.Aggregated() || p.Speed() > keyload.NearFactor // A count is spread over its step.
	return repeats && queued*p.Speed()/p.demand.serviceRate() > p.demand.LatencyP99Seconds
}

// keepsBursts reports whether the simulations have all bursts of the input, at about their length.
func (p *planner) keepsBursts() bool {
	records, whole := p.replayed()
	return whole && records.Speed <= weights.latencyMargin
}

// hasLongTarget reports whether records may wait for a whole window.
func (p *planner) hasLongTarget() bool {
	return p.Timed() && p.demand.LatencyP99Seconds >= time.Duration(p.Width).Seconds()
}

// latencyUnconfirmed reports whether bursts that no simulation has could miss the latency target.
func (p *planner) latencyUnconfirmed() bool {
	switch target := p.demand.LatencyP99Seconds; {
	case target == 0 || p.Origin != nil: // Generated traffic has only the bursts that it describes.
		return false
	case p.keepsBursts():
		return target < time.Duration(p.Resolution()).Seconds()
	}
	_, hidden := p.HiddenPeak()
	return hidden || !p.hasLongTarget() // A consumer that keeps up in every window delays no record for longer than one.
}

// plainlyTooSlow reports whether a replay misses the latency target even in plain queues, which take far less time than a
// simulation. They know neither routers with state nor quotas.
func (p *planner) plainlyTooSlow(a allocation) bool {
	if p.replay() == nil || a.overflow != nil || a.quotas != nil {
		return false
	}
	const aboveP99 = 0.01
	setup := keyload.Setup{Routing: p.routing(a), Group: p.group(a)}
	return p.LateShare(setup, p.replay(), p.demand.LatencyP99Seconds) > aboveP99
}

// waitOf returns nil unless the trace shows that the backlog of an allocation drains. Plain queues know neither routers with
// state nor quotas.
func (p *planner) waitOf(a allocation) *Wait {
	if a.overflow != nil || a.quotas != nil {
		return nil
	}
	waits := p.Waits(keyload.Setup{Routing: p.routing(a), Group: p.group(a)}, p.demand.Utilisation)
	if waits == nil {
		return nil
	}
	least := max(p.idleP99, p.demand.processingP99()) // A fluid has no latency between its bursts.
	return &Wait{
		MeanRate: p.PeakRate() / p.PeakFactor(), MeanUtilisation: waits.MeanUtilisation,
		P99Seconds: max(least, waits.P99), LongestSeconds: max(least, waits.Longest),
	}
}

// replayedWait returns a wait with the latencies of its simulation, if that has the same bursts. Either may be nil.
func (p *planner) replayedWait(w *Wait, r *bench.Result) *Wait {
	if w == nil || r == nil || r.LatencyMaxSeconds == nil || !p.keepsBursts() {
		return w
	}
	replayed := *w
	replayed.P99Seconds = p99(r)
	replayed.LongestSeconds = *r.LatencyMaxSeconds
	return &replayed
}

// mayWait reports whether the trace can excuse a window above the limit. A recovery target needs spare capacity at the peak.
func (p *planner) mayWait() bool {
	return p.demand.LatencyP99Seconds > 0 && p.demand.OutageSeconds == 0 && p.RecordedInTime() && !p.latencyUnconfirmed()
}

// letBurstsWait gives a remedy its smallest size that is above the limit only in bursts, and meets the latency target. The
// remedy stays as it is if it has no such size, or a cheaper one.
func (p *planner) letBurstsWait(ctx context.Context, r *remedy) error {
	forbidden := p.forbids(r.choice) // A user who proposes another count learns that today's would do.
	if p.isNew || !p.mayWait() || forbidden != "" && forbidden != OtherCount || p.demand.keeps(r.choice) == PerTenant {
		return nil
	}
	for _, a := range p.waitingSizes(r) {
		c := p.judge(r.choice, a)
		if p.withinLimit(c) || r.obstacle == "" && p.withinLimit(r.candidate) && c.terms.Running >= r.terms.Running {
			break
		}
		wait, err := p.acceptedWait(ctx, c)
		if err != nil {
			return err
		}
		if wait != nil {
			c.wait = wait
			c.utilisation = wait.MeanUtilisation
			c.risk = 0 // The trials count the overloads of one window, which this candidate accepts.
			p.price(c)
			r.candidate, r.obstacle = c, forbidden
			break
		}
	}
	return nil
}

// waitingGroup returns a larger group that lets bursts wait, or nil.
func (p *planner) waitingGroup(ctx context.Context) (*candidate, error) {
	if !p.mayWait() || !slices.Contains(p.allowed(), Consumers) {
		return nil, nil
	}
	r := &remedy{choice: Consumers, obstacle: Overloaded}
	err := p.letBurstsWait(ctx, r)
	return r.candidate, err
}

// waitingSizes lists the allocations that letBurstsWait tries, smallest first.
func (p *planner) waitingSizes(r *remedy) (list []allocation) {
	d := p.demand
	switch {
	case r.choice == Today:
		return []allocation{p.today()}
	case r.choice == Consumers && !p.today().shared && (r.candidate == nil || !p.withinLimit(r.candidate) || p.hasLongTarget()):
		for _, size := range p.groups(Consumers, d.Partitions) {
			list = append(list, p.today().resized(size))
		}
	case r.choice == Partitions && p.hasLongTarget():
		// Each count takes a simulation, so the counts double.
		for n := cmp.Or(d.To, 2*d.Partitions); n <= cmp.Or(d.To, d.MaxPartitions); n *= 2 {
			a := withGroup(n, min(n, cmp.Or(d.MaxConsumers, n)))
			a.threads = d.threadsToday()
			list = append(list, a)
		}
	}
	return list
}

// acceptedWait returns nil unless the backlog of a candidate drains, meets the latency target, and has its mean within the
// limit.
func (p *planner) acceptedWait(ctx context.Context, c *candidate) (*Wait, error) {
	d := p.demand
	// The p99 of a long trace overlooks a rare burst, however late its records are. So the backlog of the worst window may
	// take only this many times the target. With 1, the target would be for the slowest record.
	const slowest = 2
	backlog := (c.utilisation - 1) * time.Duration(p.Width).Seconds()
	if backlog > slowest*d.LatencyP99Seconds || d.fullness(0, c.written) > 1 {
		return nil, nil
	}
	limit := d.Utilisation
	if p.grows(c) && d.To == 0 { // A new count must last, as in count.go.
		limit /= weights.carriedPeaks
	}
	wait := p.waitOf(c.allocation)
	if wait == nil || wait.MeanUtilisation > limit || wait.P99Seconds*weights.latencyMargin > d.LatencyP99Seconds {
		return nil, nil
	}
	// Without a whole replay, the target is at least a window. The Kafka model adds little to a wait of that length.
	if p.keepsBursts() {
		if met, err := p.meetsLatency(ctx, c.allocation); !met {
			return nil, err
		}
	}
	return wait, nil
}

// applyWait judges later traffic by its queues, for a plan that lets bursts wait.
func (p *planner) applyWait(load *Load, a allocation) {
	d := p.demand
	if !p.mayWait() || d.fullness(0, p.writeUtilisation(a)) > 1 {
		return
	}
	if load.Wait = p.waitOf(a); load.Wait != nil {
		load.Fits = load.Wait.MeanUtilisation <= d.Utilisation && load.Wait.P99Seconds <= d.LatencyP99Seconds
	}
}
