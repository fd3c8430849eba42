package dedupsim

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/units"
)

func (run *Run) advise(r *SimulateResult) {
	prefix := labelPrefix(run.Label)
	if _, err := dedup.ParseFields(run.Parameters.Key); err != nil {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s%v", prefix, err))
	}
	for _, cause := range run.Reasons {
		what := "duplicated"
		if cause.Kind == "loss" {
			what = "lost"
		}
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s%s %s. %s", prefix, units.FormatCount(cause.Count), what, cause.Text))
	}
	if run.Stuck > 0 {
		r.Warnings = append(r.Warnings,
			fmt.Sprintf("%s%s effects are stuck behind crashed claims. Shorten the lease of %s.",
				prefix, units.FormatCount(run.Stuck), run.Parameters.Lease))
	}
	p := &run.Parameters
	run.adviseLength(r)
	run.adviseOutage(r, prefix)
	if len(p.Trace) > 0 || p.Redelivered == 0 || !p.Hot || p.Durable {
		return
	}
	longest, bounded := p.Delay.longest()
	switch {
	case !bounded:
		r.Advice = append(r.Advice, fmt.Sprintf("%s%s of redeliveries arrive after the TTL of %s. Add a durable tier to catch them.",
			prefix, units.FormatPercent(p.Delay.laterThan(p.TTL, p.Tick)), p.TTL))
	case p.TTL < longest:
		r.Advice = append(r.Advice, fmt.Sprintf("%sTo catch every redelivery, use a TTL of %s plus a margin, or add a durable tier.", prefix, longest))
	case p.TTL == longest:
		r.Advice = append(r.Advice, fmt.Sprintf("%sThe TTL equals the longest redelivery delay. Add a margin for clock skew.",
			prefix))
	}
}

// warnOnce adds a warning unless another run already added it.
func (r *SimulateResult) warnOnce(text string) {
	if !slices.Contains(r.Warnings, text) {
		r.Warnings = append(r.Warnings, text)
	}
}

// adviseLength warns if the run is too short to reach a steady state.
func (run *Run) adviseLength(r *SimulateResult) {
	p := &run.Parameters
	if len(p.Trace) > 0 {
		return
	}
	length := flow{p: p}.length()
	if p.Hot && length < p.TTL {
		text := fmt.Sprintf("The run (%s) is shorter than the TTL (%s), so the hot tier stays below its full %s records. ",
			length, p.TTL, units.FormatCount(ceilOf(p.Rate*p.TTL.Seconds())))
		if needed := p.Rate * p.TTL.Seconds(); needed > maxMessages {
			text += fmt.Sprintf("Lower --rate; a run is limited to %s messages.", units.FormatCount(maxMessages))
		} else {
			text += "Raise --messages or lower --rate."
		}
		r.warnOnce(text)
	}
	if p.Redelivered == 0 { // The delay may be unset.
		return
	}
	if late := p.Delay.late(); length < late {
		r.warnOnce(fmt.Sprintf("The run (%s) is shorter than the redelivery delay (up to %s), so it does not reach a steady state. Raise --messages or lower --rate.",
			length, late))
	}
}

// adviseOutage warns if the outage affects no deliveries or lasts beyond the last new message.
func (run *Run) adviseOutage(r *SimulateResult, prefix string) {
	p := &run.Parameters
	if p.Outage == nil {
		return
	}
	length := flow{p: p}.length()
	switch {
	case run.Outage.Arrived == 0:
		r.warnOnce(fmt.Sprintf("No deliveries arrive during the outage from %s to %s.", p.Outage.From, p.Outage.Until))
	case len(p.Trace) > 0:
	case p.Outage.From >= length:
		r.warnOnce(fmt.Sprintf("The outage from %s to %s starts after the last message (%s) and affects only %s redeliveries. Raise --messages or start it earlier.",
			p.Outage.From, p.Outage.Until, length, units.FormatCount(run.Outage.Arrived)))
	case p.Outage.Until > length:
		r.warnOnce(fmt.Sprintf("The outage from %s to %s outlasts the last message (%s), so recovery is too fast. Raise --messages or shorten it.",
			p.Outage.From, p.Outage.Until, length))
	}
	for _, note := range run.Outage.Notes {
		r.Warnings = append(r.Warnings, prefix+note)
	}
}

// length returns how long new messages keep arriving, rounded down to a tick.
func (f flow) length() Duration {
	return Duration(float64(f.p.Messages)/f.p.Rate*1e9) / f.p.Tick * f.p.Tick
}

// late returns the maximum delay, or the 95th percentile if the delay is unbounded.
func (d Delay) late() Duration {
	if d.Kind == "exponential" {
		return 3 * d.Values[0]
	}
	longest, _ := d.longest()
	return longest
}
