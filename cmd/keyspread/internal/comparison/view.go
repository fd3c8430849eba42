package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/keytemplate"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// A View adds an outcome to a document.
type View struct {
	*reports.Document
	Results       []*scenario.Row
	Entity        string         // unit of ordering, such as "key" or "user"
	Latency       metrics.Metric // decides between the rows
	OfTenants     bool           // it is the latency of the other tenants
	WithTenants   bool           // the table counts the tenants that are delayed
	Best          *scenario.Row  // the alternative that the summary and the charts state; may be nil
	Protection    *scenario.Row  // the one that delays the fewest tenants; may be nil
	changing      bool           // the scenario has changes, and so simulates a switch itself
	today         int            // the partition count from which keys move
	InBytes       bool           // the consumers are limited in bytes
	SeveralCounts bool
	omitted       int // the optional columns up to this one do not fit the main table
	ShowsRanges   bool
	Subtitle      string
	Subject       string // of the rows: "strategy" or "key"
	NewTopic      bool   // there is no switch, and so no churn
	hasBound      bool
	origin        string // the routing from which keys move
}

// NewView sets the basis of a document. The caller then chooses Best and Protection, before it adds the table.
func NewView(d *reports.Document, o *scenario.Outcome) View {
	name, r := o.Scenario.Name, o.Results[0]
	v := View{
		Document: d, Results: o.Results,
		Entity: Entity(o.OrderedBy), OfTenants: o.AboutTenants(), WithTenants: o.ComparesTenants(),
		today: o.Scenario.PartitionsToday(), changing: o.Scenario.Changes != nil,
	}
	v.hasBound = len(o.Bounds) > 0
	v.Subject, v.origin = "strategy", "key-hash"
	if o.ComparesKeys() {
		v.Subject, v.origin = "key", r.Key
	}
	v.Latency, _ = metrics.Lookup(o.LatencyMetric())
	v.SeveralCounts = len(layout.GroupBy(o.Results, func(r *scenario.Row) int { return r.Partitions })) > 1
	service := o.Scenario.Consumers.Service.Model()
	v.InBytes = service.PerByte
	processing := service.Distribution.String() + " processing times"
	length := units.FormatSeconds(r.DurationSeconds)
	if o.WorstWindows {
		length = ""
	}
	facts := []string{length, o.Premise.String(), processing, "client " + string(o.Scenario.Topic.Client)}
	if o.Seed != 1 { // The default would cost most screens a line.
		facts = append(facts, fmt.Sprint("seed ", o.Seed))
	}
	if r.LostRecords == nil {
		facts = append(facts, "ideal queues")
	}
	v.Basis = "Simulated: " + words.Join(", ", facts...) + "."
	v.Subtitle = words.Join(". ", name, v.Basis)
	if r.Sweep == nil && service.Rate > 0 { // A slide must say for which load it holds.
		v.Subtitle = fmt.Sprintf("Simulated for %s at about %s, with %s per consumer thread and %s.",
			units.FormatSeconds(r.DurationSeconds),
			units.KindRate.Format(units.Round(float64(r.Records)/r.DurationSeconds, 2)),
			o.Scenario.Consumers.Service.Rate.Format(), processing)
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

// Name names a row within a sentence, where the commas of its title would mislead: "salted (8 salts) on 24 partitions".
func (v View) Name(r *scenario.Row) string {
	name := r.Kind
	if r.Key == "key" {
		name = "the " + Entity(r.Key)
	} else if r.Key != "" {
		name = "the key " + r.Key
	}
	if len(r.Details) > 0 {
		name += " (" + strings.Join(r.Details, ", ") + ")"
	}
	if v.SeveralCounts {
		name += " on " + units.Plural(r.Partitions, "partition")
	}
	return name
}

// Gain is a sentence without its full stop, which says what a row does for the busiest consumer of the first row.
func (v View) Gain(r *scenario.Row) string {
	return fmt.Sprintf("%s brings the busiest consumer from %s to %s", v.action(r), UtilisationOf(v.Results[0]), UtilisationOf(r))
}

// action names a row as something to do, such as "Salting 2 keys with chosen salts".
func (v View) action(r *scenario.Row) string {
	on := ""
	if v.SeveralCounts {
		on = " on " + units.Plural(r.Partitions, "partition")
	}
	keys := units.Plural(*cmp.Or(r.HotKeys, new(0)), "key")
	salts, salted := r.Parameters.(*strategy.Salted)
	isolation, isolated := r.Parameters.(*strategy.Isolated)
	switch {
	case r.Key != "":
		return words.Capitalise(v.Name(r))
	case r.HotKeys == nil || r.SplitsAnyKey || len(r.Details) > 1: // Only its name tells such a row from the others.
	case salted && salts.Table == nil && salts.Chosen && r.SplitShare > 0:
		return "Salting " + keys + " with chosen salts" + on
	case salted && salts.Table == nil && !salts.Chosen:
		return "Salting " + keys + " with " + units.Plural(salts.Salts, "salt") + on
	case isolated && isolation.Topic == "":
		return "Isolating " + keys + on
	}
	return "Switching to " + v.Name(r)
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
		"with a key such as %s.", Entity(o.OrderedBy), units.FormatUtilisation(r.Bound.Utilisation, metrics.UtilisationLimit), finer)
}

// anyKeyMeaning explains the mark beside the split traffic.
func (v View) anyKeyMeaning() string {
	if v.Entity == "key" {
		return layout.AnyKeyMeaning
	}
	return fmt.Sprintf("* These records split that much, but any %s can be split.", v.Entity)
}

// Stated returns the rows that the summary is about. The titles of the charts are about the same ones.
func (v View) Stated() []*scenario.Row {
	rows := slices.Compact([]*scenario.Row{v.Results[0], v.Best, v.Protection})
	return slices.DeleteFunc(rows, func(r *scenario.Row) bool { return r == nil })
}

// UtilisationOf formats the utilisation of a row.
func UtilisationOf(r *scenario.Row) string {
	return units.FormatUtilisation(r.Utilisation, metrics.UtilisationLimit)
}

// Price is a predicate that says what a row costs in order, in churn and in capacity.
func (v View) Price(r *scenario.Row) string {
	var costs words.Clauses
	salts, salted := r.Parameters.(*strategy.Salted)
	salted = salted && salts.Table == nil // A table can also pin keys.
	split, moved := units.FormatPercent(r.SplitShare), cell.OrNaN(r.RecordsMovedShare)
	switch {
	case r.SplitsAnyKey:
		costs.Add(true, "may split any %s (%s of the traffic in this run)", v.Entity, split)
	case r.SplitShare > 0 && v.Entity != "key":
		costs.Add(true, "loses the order per %s for %s of the traffic", v.Entity, split)
	case r.SplitShare > 0 && salted && r.HotKeys != nil:
		costs.Add(true, "splits %s with %s of the traffic", units.Plural(*r.HotKeys, "key"), split)
	case r.SplitShare > 0:
		costs.Add(true, "splits %s of the traffic", split)
	case moved > 0:
		costs.Add(true, "keeps every %s in order after the switch", v.Entity)
	default:
		costs.Add(true, "keeps every %s in order", v.Entity)
	}
	costs.Add(moved > 0 && r.SplitShare > 0, "moves %s", units.FormatPercent(moved))
	costs.Add(moved > 0 && r.SplitShare == 0, "moves %s of the traffic", units.FormatPercent(moved))
	added := r.Consumers + r.ExtraConsumers - v.Results[0].Consumers
	costs.Add(added > 0, "takes %s", units.Plural(added, "more consumer"))
	costs.Add(r.HoldsBack() > 0, "holds back %s", units.Plural(r.HoldsBack(), "record"))
	return costs.String()
}

// MetricCell returns one metric of a row, with its range.
func MetricCell(column string, m metrics.Metric, r *scenario.Row) reports.Cell {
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
func (v *View) BriefCell(m metrics.Metric, r *scenario.Row) reports.Cell {
	c := MetricCell(m.Label, m, r)
	if i, ok := c.Value.(reports.Interval); ok && r.Runs == 1 && !r.RangesOverNames(m.Name) {
		if WithinAccuracy(m.Unit, i.Low, i.Median) && WithinAccuracy(m.Unit, i.High, i.Median) && i.Median > 0 {
			c.Value = i.Median
			return c
		}
		v.ShowsRanges = true
	}
	return c
}
