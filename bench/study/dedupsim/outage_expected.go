package dedupsim

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/units"
)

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
	lo, most := Duration(-1), Duration(math.MaxInt64)
	switch {
	case !p.Durable:
		most = p.TTL
	case p.DurableTTL > 0:
		most = p.DurableTTL
	}
	if outcome == outageHotOnly {
		lo = p.TTL
	}
	from, until, last := p.Outage.From, p.Outage.Until, flow.last
	during, later := 0.0, 0.0
	for k, delays := range flow.sums {
		for _, s := range delays {
			if s <= lo || s > most {
				continue
			}
			during += overlap(from-s, until-s, 0, last) / float64(len(delays))
			if k == len(flow.sums)-1 {
				// First applied during the outage and redelivered after it.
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
	lo, most := 0.0, *u.ExpectedBacklog/(p.Capacity-steady)
	if most*1e9 > float64(maxDuration) {
		return
	}
	for range 60 {
		middle := (lo + most) / 2
		if *u.ExpectedBacklog+flow.between(until, until+Duration(middle*1e9), forever) > p.Capacity*middle {
			lo = middle
		} else {
			most = middle
		}
	}
	u.ExpectedDrain = new(Duration(math.Round(most * 1e9)))
}

// A flow is the analytical model of deliveries over time.
type flow struct {
	p    *SimulateParameters
	last Duration // when first deliveries stop
	// sums[k] holds equally weighted samples of the time from a message to its redelivery k.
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

// between returns the expected deliveries in [from, until) if first deliveries stop at last.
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
		lo, most := ceilDiv(d.Values[0], tick), ceilDiv(d.Values[1], tick)
		n := most - lo + 1
		if n <= flowSamples {
			for s := lo; s <= most; s++ {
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
