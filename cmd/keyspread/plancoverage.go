package main

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
)

// adviseBothReadings plans for the keys as they are listed. If the table may be only the top of a list, it also plans
// for that reading, and keeps the doubt only if the advice differs.
func (o *planOptions) adviseBothReadings(r *runner, advise func(*traffic.Traffic) (*plan.Advice, error)) (*plan.Advice, error) {
	if o.input == nil {
		return advise(o.traffic)
	}
	isDoubt := func(f finding.Finding) bool { return f.Code == finding.Coverage }
	listed := *o.traffic
	listed.Findings = slices.DeleteFunc(slices.Clone(listed.Findings), isDoubt)
	doubt, cut, err := o.input.OpenCoverage(&listed)
	if err != nil {
		return nil, err
	} else if cut == nil {
		return advise(o.traffic)
	}
	advice, err := advise(&listed)
	if err != nil || finding.Blocked(advice.Findings) {
		return advice, err
	}
	r.source.Findings = slices.DeleteFunc(r.source.Findings, isDoubt)
	// At a stated rate, a remainder only evens out the load. Without one, it adds to the rate, and so to every figure.
	best := advice.Plans[0]
	stated := o.demand.Rate > 0
	agree := stated && best.Feasible && best.Choice == plan.Today
	if !agree && (stated || doubt.Value > 0) {
		other, err := plan.Advise(r.ctx, cut, o.topic, o.demand)
		agree = err == nil && sameAdvice(best, other.Plans[0]) // A failure of the other reading is a difference too.
	}
	switch {
	case doubt.Value == 0 && agree:
		return advice, nil
	case doubt.Value == 0:
	case !agree:
		doubt.Severity = finding.Blocker
	case best.Feasible:
		doubt.Severity = finding.Note
	default: // No plan works either way, but the figures say by how much.
		doubt.Severity = finding.Warning
	}
	advice.AddFindings(doubt)
	return advice, r.ctx.Err()
}

// sameAdvice reports whether two plans ask for the same change, or both fail for the same reason.
func sameAdvice(a, b *plan.Proposal) bool {
	sameKey := func(x, y plan.HotKey) bool { return x.Key == y.Key }
	return a.Obstacle == b.Obstacle && a.Choice == b.Choice && a.Partitions == b.Partitions &&
		a.Consumers == b.Consumers && a.Threads == b.Threads && slices.EqualFunc(a.HotKeys, b.HotKeys, sameKey)
}
