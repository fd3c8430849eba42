package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/keytemplate"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A View adds an outcome to a document.
type View struct {
	*document.Document
	Results       []*scenario.Row
	Entity        string          // unit of ordering, such as "key" or "user"
	WithTenants   bool            // the table counts delayed tenants, and not keys
	Stated        []*scenario.Row // the rows that the first lines name, and that the charts are about
	changing      bool            // the scenario has changes, and so simulates a switch itself
	Grows         bool            // those changes add partitions
	today         int             // the partition count from which keys move
	InBytes       bool            // the consumers are limited in bytes
	SeveralCounts bool
	omitted       int // the optional columns up to this one do not fit the main table
	ShowsRanges   bool
	Subtitle      string
	Legend        string // of the table; AddTable makes a note of it, after any remarks on single rows
	Subject       string // of the rows: "strategy" or "key"
	NewTopic      bool   // there is no switch, and so no churn
	when          string // such as "after the growth", unless the rows have today's traffic
	rowNoun       string // replaces "row" in first lines that can stand without their table
	hasBound      bool
	Assumed       *scenario.Assumption // if set, the rows have no times and no backlogs
	condition     string               // the same in words
	origin        string               // the routing from which keys move
}

// NewView sets the basis of a document.
func NewView(d *document.Document, o *scenario.Outcome) View {
	r := o.Results[0]
	v := View{
		Document: d, Results: o.Results, Assumed: o.Assumed,
		Entity: Entity(o.OrderedBy), WithTenants: all(o.Results, func(r *scenario.Row) bool { return r.DelayedTenants != nil }),
		today: o.Scenario.PartitionsToday(), changing: o.Scenario.Changes != nil,
	}
	if o.Grown {
		v.when = "after the growth"
	}
	v.Grows = all(o.Results, func(r *scenario.Row) bool { return r.PauseSeconds != nil })
	v.hasBound = len(o.Bounds) > 0
	v.Subject, v.origin = "strategy", "key hashing"
	if o.ComparesKeys() {
		v.Subject, v.origin = "key", r.Key
	}
	v.SeveralCounts = len(layout.GroupBy(o.Results, func(r *scenario.Row) int { return r.Partitions })) > 1
	service := o.Scenario.Consumers.Service.Model()
	v.InBytes = service.PerByte
	processing := service.Distribution.String() + " processing times"
	length := units.FormatSeconds(r.DurationSeconds)
	if o.WorstWindows {
		length = ""
	}
	client := "client " + string(o.Scenario.Topic.Client)
	facts := []string{length, o.Premise.String(), processing, client}
	if o.Assumed != nil {
		facts = []string{assumedRates(o), o.Premise.String(), client}
	}
	if o.Seed != 1 { // The default would cost most screens a line.
		facts = append(facts, fmt.Sprint("seed ", o.Seed))
	}
	if r.LostRecords == nil {
		facts = append(facts, "ideal queues")
	}
	v.Basis = "Simulated: " + words.Join(", ", facts...) + "."
	v.Subtitle = v.Basis
	if o.Assumed != nil {
		v.condition = o.Condition()
		v.Subtitle = fmt.Sprintf("Simulated, %s. On %s, %s.", assumedRates(o), units.Plural(v.today, "partition"), v.condition)
	} else if r.Sweep == nil && service.Rate > 0 { // A slide must say for which load it holds.
		v.Subtitle = fmt.Sprintf("Simulated for %s at about %s, with %s per consumer thread and %s.",
			units.FormatSeconds(r.DurationSeconds),
			units.KindRate.Format(units.Round(float64(r.Records)/r.DurationSeconds, 2)),
			o.Scenario.Consumers.Service.Rate.Format(), processing)
	}
	return v
}

// OfSurge returns the view of the surge in a review. The caller sets the basis and the subtitle.
func OfSurge(d *document.Document, s *plan.Surge) View {
	v := View{
		Document: d, Entity: "key", WithTenants: true, Subject: "strategy",
		today: s.Partitions, origin: "key hashing", when: "during the surge", rowNoun: "protection",
	}
	for _, result := range s.Results {
		r := scenario.Variant{Spec: scenario.SpecOf(result.Strategy)}.Row(result)
		r.Today = r.Hashes()
		v.Results = append(v.Results, r)
	}
	return v
}

// Entity returns the noun for the records whose order is measured. The field key must not be mistaken for a key that is
// derived from it, such as {key}:{random%16}.
func Entity(orderedBy string) string {
	if orderedBy == "key" {
		return "original key"
	}
	return cmp.Or(orderedBy, "key")
}

// Name names a row within a sentence, where the commas of its title would mislead: "isolation (2 keys) on 24 partitions".
func (v View) Name(r *scenario.Row) string { return plainName(r) + v.on(r) + situationOf(r) }

// plainName names the strategy or the key of a row, whatever its count and its situation.
func plainName(r *scenario.Row) string {
	name, details := r.Kind, detailsOf(r)
	salts, salted := r.Parameters.(*strategy.Salted)
	switch {
	case r.Key == "key":
		name = "the " + Entity(r.Key)
	case r.Key != "":
		name = "the key " + r.Key
	case r.Hashes():
		name = "key hashing"
	case r.Kind == "isolated":
		name = "isolation"
	case salted && len(details) > 0 && salts.Salts > 0: // such as "8 salts"
		name, details = details[0], details[1:]
	case salted && len(details) > 0: // "chosen"
		name, details = details[0]+" salts", details[1:]
	}
	if len(details) > 0 {
		name += " (" + strings.Join(details, ", ") + ")"
	}
	return name
}

// detailsOf returns the details of a row, with the consumers that it takes for topics of its own.
func detailsOf(r *scenario.Row) []string {
	details := slices.Clone(r.Details)
	if r.ExtraConsumers == 0 {
		return details
	}
	if r.Kind == "dedicated" && len(details) > 0 { // The size is that of only one tenant's group.
		details = details[1:]
	}
	return append(details, units.Plural(r.ExtraConsumers, "more consumer"))
}

// on continues a sentence with the count of a row, if the table has several.
func (v View) on(r *scenario.Row) string {
	if !v.SeveralCounts {
		return ""
	}
	return " on " + units.Plural(r.Partitions, "partition")
}

// situationOf continues a sentence with the swept values of a row, if it has any.
func situationOf(r *scenario.Row) string {
	if r.Situation == "" {
		return ""
	}
	return " for " + r.Situation
}

// where returns the rows that meet a condition.
func where(rows []*scenario.Row, meets func(*scenario.Row) bool) []*scenario.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(r *scenario.Row) bool { return !meets(r) })
}

// FinerKey says that no key can keep the order within the limit, and what to try instead. It is empty if the bound does not
// show that.
func FinerKey(o *scenario.Outcome) string {
	r := o.Results[len(o.Results)-1]
	if len(o.Bounds) == 0 || r.Bound.SplitShare == 0 {
		return ""
	}
	order, _ := keytemplate.Parse(o.OrderedBy) // A bound needs an order.
	// With many more suffixes than partitions, their collisions even out.
	const suffixesPerPartition = 4
	finer := fmt.Sprintf("{%s}:{random%%%d}", strings.Join(order.Fields(), "}:{"), suffixesPerPartition*r.Partitions)
	return fmt.Sprintf("With the order of each %s kept, no key gets below %s. Make the consumers faster, or give up that order "+
		"with a key such as %s.", Entity(o.OrderedBy), percent(r.Bound.Utilisation), finer)
}

// UtilisationOf formats the utilisation of a row.
func UtilisationOf(r *scenario.Row) string { return percent(r.Utilisation) }

func percent(utilisation float64) string {
	return units.FormatUtilisation(utilisation, metrics.UtilisationLimit)
}

// MetricCell returns one metric of a row, with its range.
func MetricCell(column string, m metrics.Metric, r *scenario.Row) document.Cell {
	c := cell.Of(column, m.Unit, r.Value(m.Name))
	if m.Name == "utilisation" || m.Name == "meanUtilisation" {
		c.Limit = metrics.UtilisationLimit
	}
	return cell.WithRange(c, r.Intervals[m.Name])
}

// WithinAccuracy reports whether x is within 10%, 25 ms, 15 records or one percentage point of the
// reference. That is the accuracy of the Kafka model.
func WithinAccuracy(unit units.Kind, x, reference float64) bool {
	floor := map[units.Kind]float64{units.KindSeconds: 0.025, units.KindCount: 15, units.KindShare: 0.01}[unit]
	return math.Abs(x-reference) <= max(0.1*reference, floor)
}

// BriefCell leaves out a range over timings that is within the accuracy of the model.
func (v *View) BriefCell(m metrics.Metric, r *scenario.Row) document.Cell {
	c := MetricCell(m.Label, m, r)
	if i, ok := c.Value.(document.Interval); ok && r.Runs == 1 && !r.RangesOverNames(m.Name) {
		if WithinAccuracy(m.Unit, i.Low, i.Median) && WithinAccuracy(m.Unit, i.High, i.Median) && i.Median > 0 {
			c.Value = i.Median
			return c
		}
		v.ShowsRanges = true
	}
	return c
}

// Worst returns the first row in which a metric gets highest.
func Worst(rows []*scenario.Row, metric string) *scenario.Row {
	return slices.MaxFunc(rows, func(a, b *scenario.Row) int { return cmp.Compare(a.Highest(metric), b.Highest(metric)) })
}
