package plancmd

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A TimeComparison holds the advice for several processing times, for a user who has not given one.
type TimeComparison struct {
	Schema string        `json:"schema"` // set by TimesView
	Input  string        `json:"input"`
	Times  []TimedAdvice `json:"times"` // the shortest first

	Premise words.Premise `json:"-"`
}

// A TimedAdvice is the advice for one processing time.
type TimedAdvice struct {
	ProcessingSeconds float64 `json:"processingSeconds"`
	*plan.Advice
}

func (a TimedAdvice) grows() bool {
	return a.Today != nil && a.Plans[0].Feasible && a.Plans[0].Partitions > a.Today.Partitions
}

// TimesView shows the recommendation for each processing time. Threads are not for every consumer, so for a new topic it
// also shows the count that consumers without them need.
func TimesView(c *TimeComparison) *document.Document {
	c.Schema = layout.Schema("times")
	t := new(document.Table)
	d := &document.Document{Title: "Plans by processing time", Result: c, Rows: t.Each}
	d.Basis = "Simulated: " + words.Join(", ", c.Premise.String(), "exponential processing times") + "."
	first := c.Times[0]
	if finding.Blocked(first.Findings) {
		d.Findings = words.Findings(remedy.All, first.Findings)
		return d
	}
	d.Summarize("The plan for %s depends on how long one record takes. Choose the row that is closest to your consumer.",
		units.Rate{PerSecond: first.Need.Rate}.Format())
	if first.AssumedKeys {
		d.Summarize("%s", words.AssumesEvenKeys)
	}
	for _, a := range c.Times {
		t.Add(timeRow(a)...)
	}
	d.Tables = []*document.Table{t}
	if i := slices.IndexFunc(c.Times, func(a TimedAdvice) bool { return !a.Plans[0].Feasible && a.Oversized != nil }); i >= 0 {
		d.Note("From %s, %s alone is too much for one thread.",
			units.FormatSeconds(c.Times[i].ProcessingSeconds), keyNames(c.Times[i].Oversized.HotKey))
	}
	if slices.ContainsFunc(c.Times, TimedAdvice.grows) {
		d.Note("Adding partitions cannot be undone. Measure the time first: the whole plan says how to avoid them.")
	}
	if first.Demand.PerThread {
		d.Note("%s", threadsMeaning)
	}
	d.Next = "Next: add the time, as in --processing-time 20ms, for the whole plan."
	return d
}

func timeRow(a TimedAdvice) document.Row {
	best := a.Plans[0]
	choice := string(best.Choice)
	if !best.Feasible {
		choice = "none fits"
	}
	row := document.Row{
		cell.Text("processing time", units.FormatSeconds(a.ProcessingSeconds)), cell.Text("remedy", choice),
		cell.Count("partitions", best.Partitions).If(best.Feasible), groupCell(best).If(best.Feasible),
		cell.Utilisation("utilisation", best.Utilisation, consumerLimit(a.Advice)).If(best.Feasible),
	}
	if a.Today != nil || !a.Demand.PerThread { // Every remedy for an existing topic may use threads, if there are any.
		return row
	}
	plain := "none fits"
	if p := a.Find(plan.Partitions); p.Feasible {
		plain = units.Plural(p.Partitions, "partition") + ", " + units.Plural(p.Consumers, "consumer")
	}
	return append(row, cell.Text("without threads", plain))
}
