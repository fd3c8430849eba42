package plan

import (
	"cmp"
	"context"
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
func (s simulator) replay() *traffic.Traffic {
	records, _ := s.replayed()
	return records
}

// newReplay calculates the result of replay, and reports whether that covers the whole trace.
func (s simulator) newReplay() (records *traffic.Traffic, whole bool) {
	needsBursts := s.demand.LatencyP99Seconds > 0 && s.traffic.RecordedInTime() && !s.tooSparse()
	if needsBursts {
		if t := s.traffic.Arrivals(); t != nil {
			return t, true
		}
	}
	if s.traffic.Replayable() {
		return s.traffic.Replay(), true
	}
	// The peak of a large trace can show that the target is missed, although not that it is met.
	if needsBursts && !s.hasLongTarget() && s.traffic.Resolution() < s.traffic.Width {
		return s.traffic.ArrivalsAround(s.worstWindow(s.baseline()).Span), false
	}
	return nil, false
}

// tooSparse reports whether chance alone would make a sample miss the latency target. In a sample of 1%, a record stands
// for 100 that arrive together, and a few such records in a row look like a burst.
func (s simulator) tooSparse() bool {
	// At a utilisation of 80%, the p99 latency of an M/D/1 queue is about so many processing times.
	const queued = 12
	// A count is spread over its step.
	repeats := s.traffic.Replay().Speed > 1 && !s.traffic.Aggregated() || s.traffic.Speed() > keyload.NearFactor
	return repeats && queued*s.traffic.Speed()/s.demand.serviceRate() > s.demand.LatencyP99Seconds
}

// keepsBursts reports whether the simulations have all bursts of the input, at about their length.
func (s simulator) keepsBursts() bool {
	records, whole := s.replayed()
	return whole && records.Speed <= weights.latencyMargin
}

// hasLongTarget reports whether records may wait for a whole window.
func (s simulator) hasLongTarget() bool {
	return s.traffic.Timed() && s.demand.LatencyP99Seconds >= time.Duration(s.traffic.Width).Seconds()
}

// latencyUnconfirmed reports whether bursts that no simulation has could miss the latency target.
func (s simulator) latencyUnconfirmed() bool {
	switch target := s.demand.LatencyP99Seconds; {
	case target == 0 || s.traffic.Origin != nil: // Generated traffic has only the bursts that it describes.
		return false
	case s.keepsBursts():
		return target < time.Duration(s.traffic.Resolution()).Seconds()
	}
	_, hidden := s.traffic.HiddenPeak()
	return hidden || !s.hasLongTarget() // A consumer that keeps up in every window delays no record for longer than one.
}

// plainlyTooSlow reports whether a replay misses the latency target even in plain queues, which take far less time than a
// simulation. They know neither routers with state nor quotas.
func (s simulator) plainlyTooSlow(a allocation) bool {
	if s.replay() == nil || a.overflow != nil || a.quotas != nil {
		return false
	}
	const aboveP99 = 0.01
	setup := keyload.Setup{Routing: s.routing(a), Group: s.group(a)}
	return s.traffic.LateShare(setup, s.replay(), s.demand.LatencyP99Seconds) > aboveP99
}

// waitOf returns nil unless the trace shows that the backlog of an allocation drains. Plain queues know neither routers with
// state nor quotas.
func (s simulator) waitOf(a allocation) *Wait {
	if a.overflow != nil || a.quotas != nil {
		return nil
	}
	waits := s.traffic.Waits(keyload.Setup{Routing: s.routing(a), Group: s.group(a)}, s.demand.Utilisation)
	if waits == nil {
		return nil
	}
	least := max(s.idleP99, s.demand.processingP99()) // A fluid has no latency between its bursts.
	return &Wait{
		MeanRate: s.traffic.PeakRate() / s.traffic.PeakFactor(), MeanUtilisation: waits.MeanUtilisation,
		P99Seconds: max(least, waits.P99), LongestSeconds: max(least, waits.Longest),
	}
}

// replayedWait returns a wait with the latencies of its simulation, if that has the same bursts. Either may be nil.
func (s simulator) replayedWait(w *Wait, r *bench.Result) *Wait {
	if w == nil || r == nil || r.LatencyMaxSeconds == nil || !s.keepsBursts() {
		return w
	}
	replayed := *w
	replayed.P99Seconds = p99(r)
	replayed.LongestSeconds = *r.LatencyMaxSeconds
	return &replayed
}

// mayWait reports whether the trace can excuse a window above the limit. A recovery target needs spare capacity at the peak.
func (s simulator) mayWait() bool {
	return s.demand.LatencyP99Seconds > 0 && s.demand.OutageSeconds == 0 && s.traffic.RecordedInTime() && !s.latencyUnconfirmed()
}

// letBurstsWait gives a remedy its smallest size that is above the limit only in bursts, and meets the latency target. The
// remedy stays as it is if it has no such size, or a cheaper one.
func (cf confirmer) letBurstsWait(ctx context.Context, r *remedy) error {
	forbidden := cf.forbids(r.choice) // A user who proposes another count learns that today's would do.
	if cf.isNew || !cf.simulator().mayWait() || forbidden != "" && forbidden != OtherCount || cf.demand.keeps(r.choice) == PerTenant {
		return nil
	}
	for _, a := range cf.waitingSizes(r) {
		c := cf.judge(r.choice, a)
		if cf.withinLimit(c) || r.obstacle == "" && cf.withinLimit(r.candidate) && c.terms.Running >= r.terms.Running {
			break
		}
		wait, err := cf.acceptedWait(ctx, c)
		if err != nil {
			return err
		}
		if wait != nil {
			c.wait = wait
			c.unlucky *= wait.MeanUtilisation / c.utilisation
			c.utilisation = wait.MeanUtilisation
			c.risk = 0 // The trials count the overloads of one window, which this candidate accepts.
			cf.price(c)
			r.candidate, r.obstacle = c, forbidden
			break
		}
	}
	return nil
}

// waitingSizes lists the allocations that letBurstsWait tries, smallest first.
func (cf confirmer) waitingSizes(r *remedy) (list []allocation) {
	d := cf.demand
	switch {
	case r.choice == Today:
		return []allocation{cf.today()}
	case r.choice == Consumers && !cf.today().shared && (r.candidate == nil || !cf.withinLimit(r.candidate) || cf.simulator().hasLongTarget()):
		for _, size := range cf.groups(Consumers, d.Partitions) {
			list = append(list, cf.today().resized(size))
		}
	case r.choice == Partitions && cf.simulator().hasLongTarget():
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
func (cf confirmer) acceptedWait(ctx context.Context, c *candidate) (*Wait, error) {
	d := cf.demand
	// The p99 of a long trace overlooks a rare burst, however late its records are. So the backlog of the worst window may
	// take only this many times the target. With 1, the target would be for the slowest record.
	const slowest = 2
	backlog := (c.utilisation - 1) * time.Duration(cf.traffic.Width).Seconds()
	if backlog > slowest*d.LatencyP99Seconds || d.fullness(0, c.written) > 1 {
		return nil, nil
	}
	limit := d.Utilisation
	if cf.grows(c) && d.To == 0 { // A new count must last, as in count.go.
		limit /= weights.carriedPeaks
	}
	wait := cf.simulator().waitOf(c.allocation)
	if wait != nil && c.unlucky*wait.MeanUtilisation/c.utilisation > 1 { // Under an unlucky assignment, the backlog would not drain.
		return nil, nil
	}
	if wait == nil || wait.MeanUtilisation > limit || wait.P99Seconds*weights.latencyMargin > d.LatencyP99Seconds {
		return nil, nil
	}
	// Without a whole replay, the target is at least a window. The Kafka model adds little to a wait of that length.
	if cf.simulator().keepsBursts() {
		if met, err := cf.simulator().meetsLatency(ctx, c.allocation); !met {
			return nil, err
		}
	}
	return wait, nil
}

// applyWait judges later traffic by its queues, for a plan that lets bursts wait.
func (s simulator) applyWait(load *Load, a allocation) {
	d := s.demand
	if !s.mayWait() || d.fullness(0, s.writeUtilisation(a)) > 1 {
		return
	}
	if load.Wait = s.waitOf(a); load.Wait != nil {
		load.Fits = load.Wait.MeanUtilisation <= d.Utilisation && load.Wait.P99Seconds <= d.LatencyP99Seconds
	}
}
