package spreadcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// This file has what all views need to explain an answer: its legend, its assumptions and its basis.

// define adds the terms for the columns that a table has. Those of verbose columns become details.
func define(d *document.Document, t *document.Table, terms []document.Term) {
	has := func(name string, verbose bool) bool {
		return slices.ContainsFunc(slices.Concat(t.SplitColumns(t.Rows, verbose)...),
			func(c document.Column) bool { return c.Name == name })
	}
	for _, term := range terms {
		detail := fmt.Sprintf("%s: %s.", term.Name, term.Meaning)
		switch {
		case slices.Contains(d.Legend, term), slices.Contains(d.Details, detail): // An earlier table has the column.
		case !t.Verbose && has(term.Name, false):
			d.Legend = append(d.Legend, term)
		case has(term.Name, true):
			d.Explain("%s", detail)
		}
	}
}

// wordAssumptions is like [words.Assumptions], for commands that have no flags for the window and the assignor.
func wordAssumptions(list []finding.Assumption) []document.Assumption {
	worded := words.Assumptions(list)
	for i, a := range worded {
		switch a.Setting {
		case finding.PeakWindow:
			worded[i].Change = ""
		case finding.Assignor:
			worded[i].Change = "--consumer-client"
		}
	}
	return worded
}

func assumes(assumptions []finding.Assumption, setting finding.Setting) bool {
	return slices.ContainsFunc(assumptions, func(a finding.Assumption) bool { return a.Setting == setting })
}

// withoutAssumed leaves a premise only what the assumptions do not say.
func withoutAssumed(p words.Premise, assumptions []finding.Assumption) words.Premise {
	if assumes(assumptions, finding.SteadyTraffic) {
		p.Load = ""
	}
	return p
}

// knownPartitioner names the partitioner of a stated or detected client, for the basis of an answer. Otherwise it is empty.
func knownPartitioner(client string, assumptions []finding.Assumption) string {
	if client == "" || client == "observed" || assumes(assumptions, finding.Client) {
		return ""
	}
	return reports.Partitioner(client)
}

// basis lists the facts that an answer rests on, of which some may be unknown.
func basis(facts ...string) string { return strings.Join(words.NonEmpty(facts), ", ") }

// title names the input, if that has a name.
func title(subject, input string) string {
	if input == "" {
		return subject
	}
	return subject + ": " + input
}
