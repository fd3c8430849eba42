package dedupsim

import (
	"fmt"
	"math"

	"slices"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/units"
)

// An outageTracker injects the outage and measures its impact.
type outageTracker struct {
	p               *SimulateParameters
	arrived         int64
	duplicates      int64
	laterDuplicates int64

	isOver  bool
	backlog int64
	empty   bool // the backlog has drained
	ended   bool // the backlog drained only after the last message arrived
	drain   Duration

	delayed  int64
	delaySum float64 // seconds
	delayMax Duration

	waiting []BacklogPoint
	every   Duration // sampling interval
	next    Duration
	last    Duration // when new messages stop arriving, which ends the sampling
}

func newOutageTracker(p *SimulateParameters) *outageTracker {
	o := &outageTracker{p: p}
	if p.Outage != nil {
		o.last = math.MaxInt64
		if length := (flow{p: p}).length(); len(p.Trace) == 0 && p.Outage.Until < length {
			o.last = length
		}
		o.next, o.every = p.Outage.From, max((p.Outage.Until-p.Outage.From)/32, 1)
	}
	return o
}

func (o *outageTracker) down(now Duration) bool {
	return o.p.Outage != nil && now >= o.p.Outage.From && now < o.p.Outage.Until
}

// authorityDown reports whether the durable tier is down or, in a run without one, the hot tier.
func (o *outageTracker) authorityDown(now Duration) bool {
	return o.down(now) && (o.p.Outage.Tier != TierHot || !o.p.Durable)
}

func (o *outageTracker) apply(s *stack, now Duration) {
	if o.p.Outage == nil {
		return
	}
	down := o.down(now)
	if s.hot != nil {
		s.hot.down = down && o.p.Outage.Tier != TierDurable
	}
	if s.durable != nil {
		s.durable.down = down && o.p.Outage.Tier != TierHot
	}
}

// maxWaitingPoints limits the backlog series. Its resolution is halved when it is full.
const maxWaitingPoints = 256

// observe samples the backlog when the clock advances.
func (o *outageTracker) observe(now Duration, waiting int) {
	if o.p.Outage == nil || o.empty {
		return
	}
	if !o.isOver && now >= o.p.Outage.Until {
		o.isOver, o.backlog = true, int64(waiting)
		o.point(o.p.Outage.Until, waiting)
		if waiting == 0 {
			o.empty = true
			return
		}
	}
	if now >= o.next {
		o.point(now, waiting)
		o.next = now + o.every
	}
}

func (o *outageTracker) point(at Duration, waiting int) {
	if at > o.last {
		return
	}
	if n := len(o.waiting); n > 0 && o.waiting[n-1].At >= at {
		o.waiting = o.waiting[:n-1]
	}
	o.waiting = append(o.waiting, BacklogPoint{at, int64(waiting)})
	if len(o.waiting) <= maxWaitingPoints {
		return
	}
	kept := o.waiting[:0]
	for i, p := range o.waiting {
		if i%2 == 0 || p.At == o.p.Outage.Until {
			kept = append(kept, p)
		}
	}
	o.waiting, o.every = kept, 2*o.every
}

func (o *outageTracker) due(at Duration) {
	if o.down(at) {
		o.arrived++
	}
}

// served records the queueing delay of a delivery.
func (o *outageTracker) served(now, due Duration) {
	if !o.isOver || o.empty || now == due {
		return
	}
	o.delayed++
	o.delaySum += (now - due).Seconds()
	o.delayMax = max(o.delayMax, now-due)
}

// drained records that the backlog is empty. ended is true if all messages have arrived.
func (o *outageTracker) drained(now Duration, ended bool) {
	if o.isOver && !o.empty {
		o.empty, o.ended, o.drain = true, ended, now-o.p.Outage.Until
		o.point(now, 0)
	}
}

func (o *outageTracker) duplicate(cause reason) {
	switch cause {
	case duplicateOutage:
		o.duplicates++
	case duplicateUnrecorded:
		o.laterDuplicates++
	}
}

// stats returns the simulated and expected impact, or nil without an outage.
func (o *outageTracker) stats(c *simulation) *OutageStats {
	p := o.p
	if p.Outage == nil {
		return nil
	}
	u := &OutageStats{
		Arrived: o.arrived, Duplicates: o.duplicates, LaterDuplicates: o.laterDuplicates,
		Backlog: o.backlog, Delayed: o.delayed, DelayMax: o.delayMax, Waiting: append([]BacklogPoint{}, o.waiting...),
		Notes: []string{},
	}
	if o.delayed > 0 {
		u.DelayMean = Duration(o.delaySum / float64(o.delayed) * 1e9)
	}
	u.expect(c)
	if o.backlog == 0 || outcomeOf(p) != outageWaits {
		return u
	}
	switch {
	case p.Capacity == 0:
		u.Notes = append(u.Notes, "Consumer throughput is unlimited, so the backlog drains instantly. Set --capacity for a drain time.")
	case len(p.Trace) == 0 && u.ExpectedDrain == nil: // the backlog never drains, and expectBacklog has added a note
	case o.ended && len(p.Trace) == 0:
		until := p.Outage.Until + *u.ExpectedDrain
		u.Notes = append(u.Notes, fmt.Sprintf("The run ends before the backlog drains. A drain time needs about %s messages (%s).",
			units.FormatCount(ceilOf(p.Rate*until.Seconds())), roundToSecond(until)))
	default:
		u.Drain = new(o.drain)
	}
	return u
}

// An outageOutcome is how deliveries are handled during the outage.
type outageOutcome uint8

const (
	outageNothing     outageOutcome = iota // no impact
	outageHotOnly                          // only the hot tier deduplicates
	outageUnprotected                      // effects are applied without a claim
	outageWaits                            // consumers block
)

// outcomeOf returns how deliveries are handled during the outage, given the failure policy and the
// failed tiers.
func outcomeOf(p *SimulateParameters) outageOutcome {
	hot := p.Hot && p.TTL > 0
	if !hot && !p.Durable || p.Filter == FilterCertain {
		return outageNothing
	}
	hotDown := hot && p.Outage.Tier != TierDurable
	durableDown := p.Durable && p.Outage.Tier != TierHot
	hotUp, durableUp := hot && !hotDown, p.Durable && !durableDown
	switch {
	case !hotDown && !durableDown:
		return outageNothing
	case p.FailurePolicy == dedup.FailClosed:
		return outageWaits
	case durableUp:
		return outageNothing
	case p.FailurePolicy == dedup.DurableOnly:
		return outageWaits
	case hotUp:
		return outageHotOnly
	}
	return outageUnprotected
}

// expect computes the expected impact of the outage analytically. Messages arrive at a constant
// rate until time L. The number of redeliveries with delay S that arrive between A and B is
//
//	rate · redelivered · |[A − S, B − S) ∩ [0, L)|
//
// This is below the steady state early in the run, when long delays have not elapsed yet.
func (u *OutageStats) expect(c *simulation) {
	p := c.p
	if len(p.Trace) > 0 {
		u.Notes = append(u.Notes, "Expected values are not available for a trace.")
		return
	}
	flow := newFlow(p)
	u.expectDuplicates(c, flow)
	u.expectBacklog(p, flow)
}

func (u *OutageStats) expectDuplicates(c *simulation, flow flow) {
	p := c.p
	outcome := outcomeOf(p)
	if outcome == outageNothing || outcome == outageWaits || p.Redelivered == 0 {
		u.ExpectedDuplicates, u.ExpectedLaterDuplicates = new(0.0), new(0.0)
		return
	}
	hasCrash := p.Causes.Crash > 0
	forgets := !p.Durable || p.DurableTTL > 0
	switch {
	case !c.keys.identifiesEffect(p):
		u.Notes = append(u.Notes, fmt.Sprintf("Expected duplicates are not available, because key %s does not identify an effect.", p.Key))
		return
	case p.Redeliveries > 1 && (hasCrash || forgets || outcome == outageHotOnly):
		u.Notes = append(u.Notes, "Expected duplicates are not available with several redeliveries per message.")
		return
	case len(p.FlushHot) > 0 && (!p.Durable || outcome == outageHotOnly):
		u.Notes = append(u.Notes, "Expected duplicates are not available when the hot tier is flushed.")
		return
	case p.Sliding && (!p.Durable || outcome == outageHotOnly):
		u.Notes = append(u.Notes, "Expected duplicates are not available with a sliding TTL.")
		return
	}
	// Count only redeliveries that a healthy store would have caught: the previous delivery
	// completed, and its record is unexpired but is in no tier that is still up.
	counts := 1 - p.Causes.unapplied() - p.Causes.unrecorded()
	lo, upper := Duration(-1), Duration(math.MaxInt64)
	switch {
	case !p.Durable:
		upper = p.TTL
	case p.DurableTTL > 0:
		upper = p.DurableTTL
	}
	if outcome == outageHotOnly {
		lo = p.TTL
	}
	from, until, last := p.Outage.From, p.Outage.Until, flow.last
	during, later := 0.0, 0.0
	for k, delays := range flow.sums {
		for _, s := range delays {
			if s <= lo || s > upper {
				continue
			}
			during += overlap(from-s, until-s, 0, last) / float64(len(delays))
			if k == len(flow.sums)-1 {
				// Count the messages that are first applied during the outage and redelivered
				// after it.
				later += overlap(max(from-p.ProcessingTime, until-s), until, 0, last) / float64(len(delays))
			}
		}
	}
	perSecond := p.Rate * p.Redelivered * counts
	u.ExpectedDuplicates, u.ExpectedLaterDuplicates = new(perSecond*during), new(perSecond*later)
}

func (u *OutageStats) expectBacklog(p *SimulateParameters, flow flow) {
	steady := p.Rate * (1 + p.Redelivered*float64(p.Redeliveries))
	if p.Capacity > 0 && p.Capacity <= steady {
		u.Notes = append(u.Notes, fmt.Sprintf(
			"Up to %s deliveries/s arrive, but consumers handle only %s. The backlog never drains, even without an outage.",
			units.FormatNumber(steady), units.FormatNumber(p.Capacity)))
		return
	}
	if outcomeOf(p) != outageWaits {
		u.ExpectedBacklog = new(0.0)
		return
	}
	from, until := p.Outage.From, p.Outage.Until
	u.ExpectedBacklog = new(flow.between(from, until, flow.last))
	if p.Capacity == 0 {
		return
	}
	// Bisect for the time at which the backlog reaches zero, assuming that messages keep arriving.
	const forever = Duration(math.MaxInt64)
	lo, upper := 0.0, *u.ExpectedBacklog/(p.Capacity-steady)
	if upper*1e9 > float64(maxDuration) {
		return
	}
	for range 60 {
		middle := (lo + upper) / 2
		if *u.ExpectedBacklog+flow.between(until, until+Duration(middle*1e9), forever) > p.Capacity*middle {
			lo = middle
		} else {
			upper = middle
		}
	}
	u.ExpectedDrain = new(Duration(math.Round(upper * 1e9)))
}

// A flow is the analytical model of deliveries over time.
type flow struct {
	p    *SimulateParameters
	last Duration // when new messages stop arriving
	// sums[k] holds equally likely values of the time from a first delivery to its redelivery k,
	// counted from 0.
	sums [][]Duration
}

// flowSamples is the number of quantiles that approximate a continuous distribution.
const flowSamples = 4096

func newFlow(p *SimulateParameters) flow {
	f := flow{p: p, last: Duration(math.Round(float64(p.Messages) / p.Rate * 1e9))}
	if p.Redelivered == 0 {
		return f
	}
	var before []Duration
	random := randomAt(p.Seed, streamExpected, 0)
	for k := range p.Redeliveries {
		sum := p.Delay.samples(p.Tick, k, p.Redeliveries)
		if k > 0 {
			if p.Delay.Kind != "list" { // shuffle to make successive delays independent
				for i := len(sum) - 1; i > 0; i-- {
					j := random.below(int64(i + 1))
					sum[i], sum[j] = sum[j], sum[i]
				}
			}
			for i := range sum {
				sum[i] += before[i]
			}
		}
		f.sums, before = append(f.sums, sum), sum
	}
	return f
}

// between returns the expected number of deliveries in [from, until) if new messages stop arriving
// at last.
func (f flow) between(from, until, last Duration) float64 {
	n := overlap(from, until, 0, last)
	for _, delays := range f.sums {
		for _, s := range delays {
			n += f.p.Redelivered * overlap(from-s, until-s, 0, last) / float64(len(delays))
		}
	}
	return n * f.p.Rate
}

func overlap(a, b, from, until Duration) float64 {
	return max(min(b, until)-max(a, from), 0).Seconds()
}

// samples returns equally likely values for the delay of redelivery k.
func (d Delay) samples(tick Duration, k, chain int) []Duration {
	var list []Duration
	switch d.Kind {
	case "list":
		for i := range d.Values {
			s := d.Values[(i*chain+k)%len(d.Values)]
			list = append(list, Duration(ceilDiv(s, tick))*tick)
		}
	case "uniform":
		lo, upper := ceilDiv(d.Values[0], tick), ceilDiv(d.Values[1], tick)
		n := upper - lo + 1
		if n <= flowSamples {
			for s := lo; s <= upper; s++ {
				list = append(list, Duration(s)*tick)
			}
			break
		}
		for i := range flowSamples {
			list = append(list, Duration((float64(lo)-0.5+float64(n)*(float64(i)+0.5)/flowSamples)*float64(tick)))
		}
	case "exponential":
		for i := range flowSamples {
			x := -math.Log1p(-(float64(i) + 0.5) / flowSamples)
			list = append(list, Duration(ceilDiv(Duration(x*float64(d.Values[0])), tick))*tick)
		}
	default:
		list = []Duration{Duration(ceilDiv(d.Values[0], tick)) * tick}
	}
	return list
}

// share converts the weight of a crash point to a fraction of all redeliveries.
func (c Causes) share(step float64) float64 {
	steps := c.CrashAt.BeforeClaim + c.CrashAt.AfterClaim + c.CrashAt.AfterEffect + c.CrashAt.AfterComplete
	if c.Crash == 0 || steps == 0 {
		return 0
	}
	return c.Crash / (c.Crash + c.LostAck + c.Retry) * step / steps
}

// unapplied returns the fraction of redeliveries whose effect has not been applied.
func (c Causes) unapplied() float64 { return c.share(c.CrashAt.BeforeClaim + c.CrashAt.AfterClaim) }

// unrecorded returns the fraction of redeliveries whose effect was applied but not completed.
func (c Causes) unrecorded() float64 { return c.share(c.CrashAt.AfterEffect) }

// identifiesEffect reports whether the key is unique to an effect and stable across redeliveries.
func (k *keyBuilder) identifiesEffect(p *SimulateParameters) bool {
	names := k.fields.Names()
	for _, name := range names {
		switch {
		case name == "delivery_id":
			return false
		case (name == "timestamp" || name == "payload_hash") && p.Causes.Retry > 0:
			return false
		}
	}
	return slices.Contains(names, "payment_id") || slices.Contains(names, "payload_hash") ||
		slices.Contains(names, "email_id") && (p.Recipients == 1 || slices.Contains(names, "recipient"))
}
