package plancmd

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// This file words what a plan says about a throughput that was measured, and not stated.

// sharedLimit says that the consumers may share a limit, if that decides the answer. It is usually empty.
func (v planView) sharedLimit() string {
	if f, found := finding.Find(v.Findings, finding.SharedLimit); found {
		return words.Risk(f)
	}
	return ""
}

// withheldAbove returns the count above which only a stated throughput would give a plan. It is usually 0.
func (v planView) withheldAbove() int {
	f, _ := finding.Find(v.Findings, finding.SharedLimit)
	return f.Partitions
}

// planAgain is the step that leads to the withheld partitions. It returns nil if none are withheld.
func (v planView) planAgain() []reports.Step {
	f, _ := finding.Find(v.Findings, finding.SharedLimit)
	if f.Partitions == 0 {
		return nil
	}
	text := words.SharedLimitCheck(f) + " If the consumers are simply too few, plan with their throughput"
	if v.Site.HasProperties {
		text += ", and add your -X properties"
	}
	return []reports.Step{{Action: "plan-again", Text: text + ":", Command: v.Site.Stated}}
}

// moreConsumers says what a larger group gains on a measured throughput, unless the doubt itself is stated. For a refusal,
// that is a lower factor than today's group needs.
func (v planView) moreConsumers() string {
	p := v.Find(plan.Consumers)
	switch {
	case !v.Demand.LimitsCount():
	case v.best.Feasible && v.best.Consumers > v.Today.Consumers && v.sharedLimit() == "":
		return "More consumers help only if they share no limit, such as a database."
	case !v.best.Feasible && v.Faster != nil && p.Utilisation > v.limit() && p.Utilisation < v.Today.Utilisation:
		return fmt.Sprintf("With %s, each must be %s faster.", steps.GroupOf(p), times(p.Utilisation/v.limit()))
	}
	return ""
}
