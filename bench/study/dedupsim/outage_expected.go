package dedupsim

import (
	"fmt"
	"math"
	"slices"
)

// expect sets what arithmetic expects of an outage, from the distribution of the
// delays and not from what was drawn. Messages come evenly until the last one at L; a
// redelivery of one that came at t is due at t + S, so that of those with a delay S
//
//	rate · redelivered · |[A − S, B − S) ∩ [0, L)|
//
// come between A and B: long after the first message that is the steady rate, and in
// the beginning, while longer delays have not passed, it is less.
func (u *OutageUse) expect(c *claimRun) {
	p := c.p
	if len(p.Trace) > 0 {
		u.Notes = append(u.Notes, "expected: a trace has no rate and no distribution of delays")
		return
	}
	flow := newFlow(p)
	u.expectDuplicates(c, flow)
	u.expectBacklog(p, flow)
}

func (u *OutageUse) expectDuplicates(c *claimRun, flow flow) {
	p := c.p
	outcome := outcomeOf(p)
	if outcome == outageNothing || outcome == outageWaits || p.Redelivered == 0 {
		u.ExpectedDuplicates, u.ExpectedLaterDuplicates = new(0.0), new(0.0)
		return
	}
	hasCrash := p.Causes.Crash > 0
	forgets := !p.Durable || p.DurableTTL > 0
	switch {
	case !c.keys.ofStableEffect(p):
		u.Notes = append(u.Notes, fmt.Sprintf("expected duplicates: the key %s does not stand for one effect in all its deliveries", p.Key))
		return
	case p.Chain > 1 && (hasCrash || forgets || outcome == outageHotOnly):
		u.Notes = append(u.Notes, "expected duplicates: in a chain of redeliveries they depend on what became of those before, which is left to the run")
		return
	case len(p.FlushHot) > 0 && (!p.Durable || outcome == outageHotOnly):
		u.Notes = append(u.Notes, "expected duplicates: the hot tier loses its records in the run, which arithmetic leaves to the run")
		return
	case p.Sliding && (!p.Durable || outcome == outageHotOnly):
		u.Notes = append(u.Notes, "expected duplicates: lifetimes that slide are left to the run")
		return
	}
	// A redelivery counts if the effect was applied by the delivery before (no crash
	// ahead of it), which did not die before its mark (it would be applied again
	// anyway), if it is in time for the records that there would be, and too late for
	// those that there are.
	counts := 1 - p.Causes.unapplied() - p.Causes.unmarked()
	least, most := Span(-1), Span(math.MaxInt64)
	switch {
	case !p.Durable:
		most = p.TTL
	case p.DurableTTL > 0:
		most = p.DurableTTL
	}
	if outcome == outageHotOnly {
		least = p.TTL
	}
	from, until, last := p.Outage.From, p.Outage.Until, flow.last
	during, later := 0.0, 0.0
	for k, delays := range flow.sums {
		for _, s := range delays {
			if s <= least || s > most {
				continue
			}
			during += overlap(from-s, until-s, 0, last) / float64(len(delays))
			if k == len(flow.sums)-1 {
				// First applied in the outage, and back after it.
				later += overlap(max(from-p.EffectTime, until-s), until, 0, last) / float64(len(delays))
			}
		}
	}
	perSecond := p.Rate * p.Redelivered * counts
	u.ExpectedDuplicates, u.ExpectedLaterDuplicates = new(perSecond*during), new(perSecond*later)
}

func (u *OutageUse) expectBacklog(p *SimulateParameters, flow flow) {
	steady := p.Rate * (1 + p.Redelivered*float64(p.Chain))
	if p.Capacity > 0 && p.Capacity <= steady {
		u.Notes = append(u.Notes, fmt.Sprintf(
			"expected backlog and drain: up to %s deliveries a second come, of which the consumers handle %s: they fall behind with or without an outage, and what waits is never gone while messages come",
			rounded(steady), rounded(p.Capacity)))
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
	// The first instant at which what has come is what could be handled, while
	// messages go on; what is left at an instant only falls.
	const forever = Span(math.MaxInt64)
	least, most := 0.0, *u.ExpectedBacklog/(p.Capacity-steady)
	if most*1e9 > float64(maxSpan) {
		return
	}
	for range 60 {
		middle := (least + most) / 2
		if *u.ExpectedBacklog+flow.between(until, until+Span(middle*1e9), forever) > p.Capacity*middle {
			least = middle
		} else {
			most = middle
		}
	}
	u.ExpectedDrain = new(Span(math.Round(most * 1e9)))
}

// A flow is what comes when, by distribution.
type flow struct {
	p    *SimulateParameters
	last Span // end of the first deliveries
	// sums are samples of the time from a message to each of its redeliveries, as
	// many for each; all weigh the same.
	sums [][]Span
}

// flowSamples is how many samples stand for a continuous distribution.
const flowSamples = 4096

func newFlow(p *SimulateParameters) flow {
	f := flow{p: p, last: Span(math.Round(float64(p.Messages) / p.Rate * 1e9))}
	if p.Redelivered == 0 {
		return f
	}
	var before []Span
	random := randomAt(p.Seed, streamExpected, 0)
	for k := range p.Chain {
		sum := p.Delay.samples(p.Tick, k, p.Chain)
		if k > 0 {
			if p.Delay.Kind != "list" { // in another order, so that they are independent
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

// between returns how many deliveries come between two instants if the messages end
// at last.
func (f flow) between(from, until, last Span) float64 {
	n := overlap(from, until, 0, last)
	for _, delays := range f.sums {
		for _, s := range delays {
			n += f.p.Redelivered * overlap(from-s, until-s, 0, last) / float64(len(delays))
		}
	}
	return n * f.p.Rate
}

// overlap returns how long two times overlap, in seconds.
func overlap(a, b, from, until Span) float64 {
	return max(min(b, until)-max(a, from), 0).Seconds()
}

// samples returns delays that stand for the distribution, each as likely as the others:
// of a list what the messages in turn get as their redelivery k.
func (d Delay) samples(tick Span, k, chain int) []Span {
	var list []Span
	switch d.Kind {
	case "list":
		for i := range d.Spans {
			s := d.Spans[(i*chain+k)%len(d.Spans)]
			list = append(list, Span(ceilDiv(s, tick))*tick)
		}
	case "uniform":
		least, most := ceilDiv(d.Spans[0], tick), ceilDiv(d.Spans[1], tick)
		n := most - least + 1
		if n <= flowSamples {
			for s := least; s <= most; s++ {
				list = append(list, Span(s)*tick)
			}
			break
		}
		for i := range flowSamples {
			list = append(list, Span((float64(least)-0.5+float64(n)*(float64(i)+0.5)/flowSamples)*float64(tick)))
		}
	case "exponential":
		for i := range flowSamples {
			x := -math.Log1p(-(float64(i) + 0.5) / flowSamples)
			list = append(list, Span(ceilDiv(Span(x*float64(d.Spans[0])), tick))*tick)
		}
	default:
		list = []Span{Span(ceilDiv(d.Spans[0], tick)) * tick}
	}
	return list
}

// share returns the part of the redeliveries before which the consumer died at a step
// of that weight.
func (c Causes) share(step float64) float64 {
	steps := c.CrashAt.BeforeClaim + c.CrashAt.AfterClaim + c.CrashAt.AfterEffect + c.CrashAt.AfterMark
	if c.Crash == 0 || steps == 0 {
		return 0
	}
	return c.Crash / (c.Crash + c.Blip + c.Retry) * step / steps
}

// unapplied is the share of redeliveries of an effect that has not happened.
func (c Causes) unapplied() float64 { return c.share(c.CrashAt.BeforeClaim + c.CrashAt.AfterClaim) }

// unmarked is the share of those of an effect that happened and was not marked.
func (c Causes) unmarked() float64 { return c.share(c.CrashAt.AfterEffect) }

// ofStableEffect tells whether the key of generated messages stands for one effect and
// is the same in all its deliveries.
func (k *keyMaker) ofStableEffect(p *SimulateParameters) bool {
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
