package dedupsim

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// advise adds what a run shows to the result.
func (run *Run) advise(r *SimulateResult) {
	prefix := ""
	if run.Label != "" {
		prefix = run.Label + ": "
	}
	if _, err := dedup.ParseFields(run.Parameters.Key); err != nil {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s%v", prefix, err))
	}
	for _, why := range run.Why {
		what := "applied again"
		if why.Kind == "loss" {
			what = "never applied"
		}
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s%s %s: %s", prefix, thousands(why.Count), what, why.Text))
	}
	if run.Stuck > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s%s still wait at the end: the lease of %s keeps a crashed claim for too long", prefix, thousands(run.Stuck), run.Parameters.Lease))
	}
	p := &run.Parameters
	run.adviseLength(r)
	run.adviseOutage(r, prefix)
	if len(p.Trace) > 0 || p.Redelivered == 0 || !p.Hot || p.Durable {
		return
	}
	longest, bounded := p.Delay.Longest()
	switch {
	case !bounded:
		r.Advice = append(r.Advice, fmt.Sprintf("%sdelays have no longest: %.3g of the redeliveries come after a ttl of %s; a durable tier catches them",
			prefix, p.Delay.LaterThan(p.TTL, p.Tick), p.TTL))
	case p.TTL < longest:
		r.Advice = append(r.Advice, fmt.Sprintf("%sa ttl of %s or more, with a margin for clocks that differ, or a durable tier, covers every redelivery", prefix, longest))
	case p.TTL == longest:
		r.Advice = append(r.Advice, fmt.Sprintf("%sthe ttl is exactly the longest redelivery: enough with one clock, and not with several", prefix))
	}
}

// warnOnce adds a warning that several runs have in common.
func (r *SimulateResult) warnOnce(text string) {
	if !slices.Contains(r.Warnings, text) {
		r.Warnings = append(r.Warnings, text)
	}
}

// adviseLength warns of a run that ends before it shows what it would show later on.
func (run *Run) adviseLength(r *SimulateResult) {
	p := &run.Parameters
	if len(p.Trace) > 0 {
		return
	}
	length := flow{p: p}.length()
	if p.Hot && length < p.TTL {
		text := fmt.Sprintf("the messages come for %s, less than the ttl of %s: the hot tier does not fill, and its peak is not what remembering costs (rate · ttl, %s records); ",
			length, p.TTL, thousands(ceilOf(p.Rate*p.TTL.Seconds())))
		if needed := p.Rate * p.TTL.Seconds(); needed > maxMessages {
			text += fmt.Sprintf("that takes more than the %s messages of a run: give a lower rate over a longer time, which has the same shares", thousands(maxMessages))
		} else {
			text += "give more messages, or as many at a lower rate, which has the same shares"
		}
		r.warnOnce(text)
	}
	if late := p.Delay.late(); p.Redelivered > 0 && length < late {
		r.warnOnce(fmt.Sprintf("the messages come for %s, and redeliveries up to %s later: while messages come, fewer of the deliveries are repeats than later on; give more messages, or as many at a lower rate",
			length, late))
	}
}

// adviseOutage warns of an outage that meets no messages.
func (run *Run) adviseOutage(r *SimulateResult, prefix string) {
	p := &run.Parameters
	if p.Outage == nil {
		return
	}
	length := flow{p: p}.length()
	switch {
	case run.Outage.Arrived == 0:
		r.warnOnce(fmt.Sprintf("outage from %s until %s: nothing comes in that time, and it changes nothing", p.Outage.From, p.Outage.Until))
	case len(p.Trace) > 0:
	case p.Outage.From >= length:
		r.warnOnce(fmt.Sprintf("outage from %s until %s: the last message comes before, at %s: it meets %s redeliveries and no first delivery; give more messages or an earlier outage",
			p.Outage.From, p.Outage.Until, length, thousands(run.Outage.Arrived)))
	case p.Outage.Until > length:
		r.warnOnce(fmt.Sprintf("outage from %s until %s: the last message comes within it, at %s: what follows the outage is not what it would be in production; give more messages or a shorter outage",
			p.Outage.From, p.Outage.Until, length))
	}
	for _, note := range run.Outage.Notes {
		r.Warnings = append(r.Warnings, prefix+"outage: "+note)
	}
}

// length is how long messages come, in whole ticks.
func (f flow) length() Span {
	return Span(float64(f.p.Messages)/f.p.Rate*1e9) / f.p.Tick * f.p.Tick
}

// late is a delay that few exceed: the longest, or of those without a longest one that
// one in twenty exceeds.
func (d Delay) late() Span {
	if d.Kind == "exponential" {
		return 3 * d.Spans[0]
	}
	longest, _ := d.Longest()
	return longest
}
