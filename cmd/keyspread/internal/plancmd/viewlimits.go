package plancmd

import (
	"fmt"
	"strconv"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// limits shows what would have to happen for the plan to fail.
type limits struct{ planView }

// add adds the table, and for verbose output the commands that try its rows.
func (l limits) add(d *document.Document) {
	if l.Limits == nil {
		return
	}
	d.Tables = append(d.Tables, reports.LimitsTable(l.heading(), "Planned", l.Limits))
	if l.forReview {
		return
	}
	trial := balance.Trial{Save: l.Site.Save, Arguments: words.ShellPath(l.Site.PlanFile)}
	if l.hasHorizon() { // A saved plan would otherwise run at its horizon.
		trial.Flags = func(limit metrics.Limit) []words.Flag {
			return []words.Flag{{Name: "consumers", Value: strconv.Itoa(limit.Consumers)}}
		}
	}
	balance.AddTrials(d, l.Limits, trial)
}

// heading says for which date and for which load the limits are. Their table has the size of the group.
func (l limits) heading() string {
	var when string
	switch {
	case l.Today != nil && l.best.Choice != plan.Today: // "Today" would mean the topic as it is.
		when = " with the plan"
		if l.hasHorizon() {
			when = " as the plan starts"
		}
	case l.hasHorizon():
		when = " today"
	}
	switch {
	case l.best.Containment != nil:
		return fmt.Sprintf("%s%s, for the other keys", reports.WhatBreaksFirst, when)
	case l.best.LetsBurstsWait():
		return fmt.Sprintf("%s%s, for the mean load", reports.WhatBreaksFirst, when)
	}
	return reports.WhatBreaksFirst + when
}
