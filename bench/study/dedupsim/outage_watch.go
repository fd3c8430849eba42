package dedupsim

import (
	"fmt"
	"math"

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
	ended   bool // it drained only after the last message arrived
	drain   Duration

	delayed  int64
	delaySum float64 // seconds
	delayMax Duration

	waiting []BacklogPoint
	every   Duration // sampling interval
	next    Duration
	last    Duration // sampling stops here, when first deliveries end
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

// authorityDown reports whether the authoritative tier is down.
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

func (o *outageTracker) duplicate(why reason) {
	switch why {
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
		Backlog: o.backlog, Delayed: o.delayed, DelayMax: o.delayMax, Waiting: append([]BacklogPoint{}, o.waiting...), Notes: []string{},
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
	case len(p.Trace) == 0 && u.ExpectedDrain == nil: // never drains; expectBacklog added a note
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
	outageNothing outageOutcome = iota // no impact
	outageHotOnly                      // only the hot tier deduplicates
	outageBlind                        // effects are applied without a claim
	outageWaits                        // consumers block
)

// outcomeOf combines the failure policy with the unavailable tiers.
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
	return outageBlind
}
