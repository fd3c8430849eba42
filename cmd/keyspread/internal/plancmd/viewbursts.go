package plancmd

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
)

// This file says what bursts mean for the latency. A sentence is empty if it does not apply.

// unconfirmedLatency says that the input cannot show whether the latency target is met.
func (v planView) unconfirmedLatency() string {
	switch {
	case !v.LatencyUnconfirmed:
		return ""
	case v.Window == nil:
		return "The latency target is not confirmed, because an input without times shows no bursts."
	}
	return "The latency target is not confirmed: this trace is too coarse, sparse or long to replay all of its bursts at this rate."
}

// acceptedWait says why a plan may be above the limit.
func (v planView) acceptedWait() string {
	if !v.best.LetsBurstsWait() {
		return ""
	}
	return fmt.Sprintf("Bursts wait up to %s and then drain, with a p99 of %s for a target of %s. On average, the busiest consumer is at %s.",
		units.FormatSeconds(v.best.Wait.LongestSeconds), units.FormatSeconds(*v.best.LatencyP99Seconds),
		units.FormatSeconds(v.Demand.LatencyP99Seconds), v.utilisation(v.best.Wait.MeanUtilisation))
}

// hasCalculatedWait reports whether some p99 is for the whole trace, although the simulations have only its peak.
func (v planView) hasCalculatedWait() bool {
	return slices.ContainsFunc(v.Plans, func(p *plan.Proposal) bool { return p.Wait != nil && !v.Window.Replayed })
}

// latencyPeriod names the time that the latencies refer to.
func (v planView) latencyPeriod() string {
	if v.hasCalculatedWait() {
		return v.simulatedPeriod() + ", but calculated over the whole input where an overload drains"
	}
	return v.simulatedPeriod()
}

// waitInstead names the latency target under which today's setup could stay.
func (v planView) waitInstead() string {
	today, d := v.Find(plan.Today), v.Demand
	wantsMore := d.OutageSeconds > 0 || d.Choice != "" || d.To > 0 || v.hasOldKey()
	if today.Wait == nil || today.Wait.MeanUtilisation > v.limit() || written(today) > d.Utilisation || wantsMore {
		return ""
	}
	// Few teams would wait for hours, so only a step that cannot be undone is worth a line about that.
	if today.Wait.LongestSeconds > time.Hour.Seconds() && !v.grows(v.best) {
		return ""
	}
	const margin = 1.25 // The planner wants 10% of room in each of several runs.
	seconds := margin * today.Wait.LongestSeconds
	if !v.Window.Replayed { // No shorter target could be confirmed.
		seconds = max(seconds, v.Window.Seconds)
	}
	target := time.Duration(math.Ceil(seconds/60)) * time.Minute
	if target.Seconds() <= d.LatencyP99Seconds { // Something other than the target rules today out.
		return ""
	}
	return fmt.Sprintf("Nothing has to change if a burst may wait up to %s%s.", units.FormatSeconds(today.Wait.LongestSeconds),
		v.hint(" (--latency-p99 %v)", units.Duration(target)))
}
