package plan

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

// This file decides at which rate a saved plan meets other traffic. That traffic may be a sample, and a quiet sample would hide
// an overload, so the plan's rate stands. But a busier one is evidence, which only a rate from the user can scale down.

// LaterRate returns the Demand.PeakRate with which to plan again for later traffic; see [Advice.Deployed]. It follows the rules
// of [Advice.Apply], so that a new plan does not call a topic healthy that fails that check. The result is 0 if the rate is to
// come from the timestamps of the traffic.
func (a *Advice) LaterRate(t *traffic.Traffic, topic partition.Topic) (rate float64) {
	rate = a.Demand.PeakRate // This is the result after an error or a panic, which recurs when the caller plans.
	defer fault.Recover(new(error))
	s, err := a.situate(Conditions{}, t, topic)
	switch {
	case err != nil:
		return rate
	case s.traffic.Measured:
		return 0
	case s.demand.PeakRate == rate || s.demand.PeakRate == s.traffic.Known.Rate:
		return s.demand.PeakRate
	}
	const digits = 5 // People read this rate.
	return units.Round(s.demand.PeakRate, digits)
}

// measured reports whether the plan took its rate from the times of a trace, or has no rate at all.
func (a *Advice) measured() bool {
	return a.Window != nil && !a.Window.Scaled || a.Demand.PeakRate == 0
}

// read returns a model for the traffic at the rate of the whole topic that the conditions give.
func (a *Advice) read(c Conditions, t *traffic.Traffic, topic partition.Topic) (model, error) {
	d, rule := a.savedDemand(), keyload.AtLeastKnown
	if !c.AtHorizon {
		d.GrowthPerYear = 0
	}
	switch {
	case c.PeakRate > 0:
		d.PeakRate, rule = c.PeakRate, keyload.AsStated
	case a.measured():
		rule = keyload.OwnPeakFirst
	case c.PlannedInput:
		rule = keyload.AsStated
	}
	return newModel(rule, t, topic.Resized(0), d) // The count comes from the plan.
}

// anchored returns the model for a later sample, at the scale at which the other keys have their planned rate.
//
// A sample is usually scaled to the planned peak. But most of that peak was the flood, which may since have grown, ended or
// changed its key. The other keys would then seem to have shrunk, or to send all of the flood themselves. The same
// goes for a tenant that is held back, whose excess no longer reaches the topic, and for a burst that the plan lets wait.
func (a *Advice) anchored(c Conditions, m model, alloc allocation) model {
	if m.traffic.Measured {
		return m
	}
	// The rates in a plan are those at its horizon, and the conditions may have less growth or more.
	best := a.Plans[0]
	grown := a.Demand.PeakRate * m.demand.growth() / cmp.Or(a.Need.Rate, a.Demand.designRate())
	if others := m.notHeldBack(best.Quotas); len(others.Rows) > 0 && best.UnthrottledRate > 0 {
		return a.scaled(c, m, others, grown*best.UnthrottledRate)
	}
	if best.LetsBurstsWait() && m.traffic.RecordedInTime() { // A quiet hour has the planned mean, and not the burst's rate.
		return a.scaled(c, m, m.traffic.Sample, min(m.traffic.PeakRate(), grown*best.Wait.MeanRate*m.traffic.PeakFactor()))
	}
	if best.Containment == nil {
		return m
	}
	isContained := alloc.isolatedOn(best.Containment.partitions())
	floods := map[int]bool{}
	for known := -1; known < len(floods); { // Leaving out a new flood raises the scale, which can show the next one.
		known = len(floods)
		others := m.traffic.Only(func(key int) bool { return !isContained(key) && !floods[key] })
		if len(others.Rows) == 0 {
			break
		}
		m = a.scaled(c, m, others, grown*best.Containment.OtherRate)
		for _, k := range m.traffic.Top[:m.traffic.KeysAbove(m.demand.consumerLimit())] {
			floods[k.Key] = true
		}
	}
	return m
}

// scaled returns a model in which a part of the sample has its planned rate, unless the sample itself shows a higher one.
func (a *Advice) scaled(c Conditions, m model, part keyload.Sample, rate float64) model {
	factor := rate / (part.Peak() * m.traffic.Scale)
	if !c.PlannedInput {
		factor = max(factor, m.traffic.Known.Rate/m.demand.PeakRate)
	}
	const digits = 6 // An unchanged input then keeps the saved rate, despite rounding errors.
	if factor = units.Round(factor, digits); factor == 1 {
		return m
	}
	d := *m.demand
	d.PeakRate *= factor
	return m.forSample(m.traffic.Sample, d)
}
