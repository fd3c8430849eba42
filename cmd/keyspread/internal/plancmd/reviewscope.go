package plancmd

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// This file says which date and which consumer group the figures of a review are for.

// groupName names the consumer group that the figures are for. It is empty for a plan with one group.
func (v planView) groupName() string { return v.Demand.Group }

// groupByRow is the group of a table whose rows differ in that.
const groupByRow = "as each row says"

// scope is that of the figures of the plans, which are for the horizon.
func (v planView) scope(group string) reports.Scope {
	s := reports.Scope{Rate: v.rateOf(v.Need.Rate), GroupName: v.groupName(), Group: group}
	if v.hasHorizon() {
		s.When = v.horizon()
	}
	return s
}

// startScope is that of the first row of the schedule: today's peak, and the group with which a feasible plan starts.
func (v planView) startScope() reports.Scope {
	return reports.Scope{Rate: v.rateOf(v.Demand.PeakRate), GroupName: v.groupName(), Group: groupOf(v.best.AtStart())}
}

func (v planView) rateOf(x float64) units.Rate {
	return units.Rate{PerSecond: x, Bytes: v.Demand.By == placement.Bytes}
}

// addScope ends the title of each table with a scope.
func addScope(s reports.Scope, tables ...*document.Table) {
	for _, t := range tables {
		if last := len(t.Title) - 1; last >= 0 && t.Title[last] != '.' {
			t.Title = strings.TrimSuffix(t.Title, ":") + "."
		}
		t.Title = words.Paragraph(t.Title, s.String())
	}
}

// busiestOf names the consumer that a plan is judged by, as in "the busiest of 8 consumers with 5 threads each".
func (v planView) busiestOf(p *plan.Proposal) string {
	busiest := "the busiest of " + groupOf(p)
	switch {
	case p.Consumers == 1 && p.Threads > 1:
		busiest = fmt.Sprintf("the only consumer (%d threads)", p.Threads)
	case p.Consumers == 1:
		busiest = "the only consumer"
	case p.Remedy() == plan.ShareGroup:
		busiest = "the busiest in " + groupOf(p)
	}
	if name := v.groupName(); name != "" {
		return fmt.Sprintf("%s (group %s)", busiest, name)
	}
	return busiest
}
