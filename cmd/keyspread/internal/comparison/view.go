// Package comparison words the central table, which has balance, ordering loss and churn for each row. The command simulate
// shows that table for strategies or for keys, and plan shows it for keys. A [View] adds a [study.Table] to a document, with
// package reports.
package comparison

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// A View adds an outcome to a document. Package reports has the table and its sentences, and the view adds what only the command knows.
type View struct {
	*document.Document
	reports.Comparison
	Results []*scenario.Row // the rows of the Comparison, with their labels
	Assumed *setup.AssumedRates
	outcome *study.Table // nil for a surge
	origin  string       // the routing from which keys move
}

// NewView sets the basis and the assumptions of a document.
func NewView(d *document.Document, o *study.Table) View {
	v := viewOf(d, o.Results)
	v.PartitionsToday = o.Scenario.PartitionsToday()
	v.OrderedBy = o.OrderedBy
	v.InBytes = o.Scenario.Consumers.Service.Model().PerByte
	v.NoBound = len(o.Bounds) == 0
	v.NoSuffixes = o.NoSuffixes
	v.Assumed = o.Assumed
	v.outcome = o
	if o.Grown {
		v.When = "after the growth"
	}
	if o.ComparesKeys() {
		v.origin = o.Results[0].Key
	}
	d.Method = document.Simulated
	d.Assumptions = words.Assumptions(o.Assumptions)
	d.Basis = strings.Join(basis(o), " ")
	if sharesRates(o) {
		d.Explain("Simulated for %s.", units.FormatSeconds(o.Results[0].DurationSeconds))
	}
	if !slices.ContainsFunc(d.Assumptions, func(a document.Assumption) bool { return !a.Minor }) { // No list names the method.
		d.Basis = words.Paragraph("The figures are simulated.", d.Basis)
	}
	return v
}

// OfSurge returns the view of the surge in a review. The caller sets the basis.
func OfSurge(d *document.Document, s *plan.Surge) View {
	var rows []*scenario.Row
	for _, result := range s.Results {
		r := scenario.Variant{Spec: scenario.SpecOf(result.Strategy)}.Row(result)
		r.Today = r.Hashes()
		rows = append(rows, r)
	}
	v := viewOf(d, rows)
	v.PartitionsToday = s.Partitions
	v.When = "during the surge"
	v.NoBound = true
	return v
}

func viewOf(d *document.Document, rows []*scenario.Row) View {
	v := View{Document: d, Results: rows, origin: "key hashing"}
	for _, r := range rows {
		v.Comparison.Results = append(v.Comparison.Results, &r.Row)
	}
	return v
}

// sharesRates reports whether all rows have the same rates, and those were given.
func sharesRates(o *study.Table) bool {
	return o.Assumed == nil && o.Results[0].Situation == nil && o.Scenario.Consumers.Service.Rate != nil && !o.WorstWindows
}

// basis returns sentences on what was simulated, apart from the assumptions.
func basis(o *study.Table) (sentences []string) {
	add := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	r := o.Results[0]
	if sharesRates(o) {
		rate := units.Rate{PerSecond: units.Round(float64(r.Records)/r.DurationSeconds, 2)}
		add("The traffic is about %s, and a consumer thread processes %s.", rate.InWords(), o.Scenario.Consumers.Service.Rate.InWords())
	}
	if o.Premise.Key != "" {
		add("The records are keyed by %s.", o.Premise.Key)
	}
	if o.Premise.Durations {
		add("The records are weighted by their durations.")
	}
	if o.Premise.WindowSeconds > 0 {
		add("The load is that of the busiest window of %s.", units.FormatSeconds(o.Premise.WindowSeconds))
	} else if o.Premise.Load == words.BusiestWindow {
		add("The load is that of the busiest window.")
	}
	if r.LostRecords == nil {
		add("The consumers are ideal queues, and not Kafka clients.")
	}
	return sentences
}

// AssumedRates says which rates stand in for those that the user has not given. It is empty if none does.
func (v View) AssumedRates() string {
	a := v.Assumed
	switch {
	case a == nil:
		return ""
	case a.KnownPeak:
		return fmt.Sprintf("No consumer speed was given, so this assumes %s per consumer. A peak of %s then uses half of the capacity of %s.",
			a.ConsumerRate.InWords(), a.PeakRate.InWords(), units.Plural(a.Consumers, "consumer"))
	case v.When != "":
		return fmt.Sprintf("No rate was given, so this assumes %s today, which is half of the capacity of %s.",
			a.PeakRate.InWords(), units.Plural(a.Consumers, "consumer"))
	case len(v.Setups()) > 1:
		return fmt.Sprintf("No rate was given, so this assumes %s, which is half of the capacity of %s.",
			a.PeakRate.InWords(), units.Plural(a.Consumers, "consumer"))
	}
	return fmt.Sprintf("No rate was given, so this assumes %s, which is half of the group's capacity.", a.PeakRate.InWords())
}

// AddAnswer writes the first lines.
func (v *View) AddAnswer() { v.Summary = append(v.Summary, v.Answer()...) }

// AddTable writes the main table with its warnings and its legend, and the cost of each rollout for --verbose.
func (v *View) AddTable() {
	v.Comparison.AddTable(v.Document)
	if v.MovesKeys() && v.Assumed == nil && len(v.Results[0].Changes) == 0 { // A run with changes simulates a rollout itself.
		v.rolloutTable()
	}
}

// rolloutTable gives the overtaken records and the times of each rollout.
func (v View) rolloutTable() {
	t := v.VerboseTable(fmt.Sprintf("The rollout, from %s on %s", v.origin, units.Plural(v.PartitionsToday, "partition")))
	for _, r := range v.Results {
		if !(cell.OrNaN(r.KeysMovedShare) > 0) {
			continue
		}
		backlog := cell.Seconds("backlog time", r.Switch.BacklogSeconds)
		if r.Switch.PerHour {
			backlog.Column += " per hour"
		}
		t.Add(cell.Text("to", v.Name(r)), layout.OvertakenCell(r.OvertakenRecords).If(r.Partitions <= v.PartitionsToday),
			cell.Text("when", layout.Backlogs[r.Switch.Backlog]), backlog, layout.RecoveryCell(r.Switch))
	}
	v.Explain("Newer records can overtake the backlog of the moved keys, unless the producers stop until it has drained, and then restart. " +
		"The recovery is the time that the backlog takes without that pause. Times per hour are for each hour of overload.")
	if slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.Partitions > v.PartitionsToday }) {
		v.Explain("Added partitions put more than the backlog at risk, because clients see them minutes apart. keyspread churn says how much.")
	}
}

// Name is like [reports.Comparison.Name].
func (v View) Name(r *scenario.Row) string { return v.Comparison.Name(&r.Row) }

// Entity is like [reports.Entity].
func Entity(orderedBy string) string { return reports.Entity(orderedBy) }

// FinerKey says that no key can keep the order within the target, and what to try instead. It is empty if the bound does not
// show that.
func FinerKey(o *study.Table) string {
	r := o.Results[len(o.Results)-1]
	if len(o.Bounds) == 0 || r.Bound.SplitShare == 0 {
		return ""
	}
	order, _ := keytemplate.Parse(o.OrderedBy) // A bound needs an order.
	// With many more suffixes than partitions, their collisions even out.
	const suffixesPerPartition = 4
	finer := fmt.Sprintf("{%s}:{random%%%d}", strings.Join(order.Fields(), "}:{"), suffixesPerPartition*r.Partitions)
	return fmt.Sprintf("While each %s stays in order, no key gets the busiest consumer below %s. Make the consumers faster, or give up "+
		"that order with a key such as %s.", Entity(o.OrderedBy), units.FormatUtilisation(r.Bound.Utilisation, r.Target), finer)
}
