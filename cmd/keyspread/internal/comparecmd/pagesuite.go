package comparecmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/reports/document"
)

// A suite is a family of package strategytest: strategies that compete on workloads.
type suite struct {
	family
	workloads []contest
}

// A contest is the results for one workload.
type contest struct {
	name        string
	from, to    string // the partition counts of a topic that grows; empty if the file does not say
	problem     string // as strategytest.Problem has it; empty if the file does not say
	description string // of the traffic; empty if the file does not say
	entries     []entry
	bound       benchmarkSummary // without values if the file has none
}

// An entry is the result of one strategy on one workload.
type entry struct {
	benchmarkSummary
	strategy, workload string
	added              int // consumers
	hindsight          bool
}

func (e entry) utilisation() float64 { return e.median("utilisation") }
func (e entry) split() float64       { return e.median("split-share") }
func (e entry) backtest() float64    { return e.median(metrics.Backtest.BenchmarkUnit()) }
func (e entry) hasBacktest() bool    { return e.backtest() >= 0 }
func (e entry) splitsAnyKey() bool   { return e.median(metrics.SplitsAnyKeyUnit) > 0 }
func (e entry) withinLimit() bool {
	return document.ToneOf(e.utilisation(), metrics.UtilisationLimit) == document.Fine
}

// newSuite returns false unless every row has a workload, a strategy and the simulator's metrics.
func newSuite(f family) (s suite, ok bool) {
	s.family = f
	var all []entry
	for _, r := range f.rows {
		e := entry{benchmarkSummary: r.benchmarkSummary, strategy: r.parameter("strategy"), workload: r.parameter("workload")}
		if e.strategy == "" || e.workload == "" || !r.isSimulated() || !(e.utilisation() >= 0) ||
			!(e.split() >= 0 || r.isBound()) {
			return s, false
		}
		for _, p := range r.parameters { // Results that differ in anything else must not share a column.
			if p.name != "strategy" && p.name != "workload" {
				e.workload += ", " + p.String()
			}
		}
		all = append(all, e)
	}
	for _, entries := range layout.GroupBy(all, func(e entry) string { return e.workload }) {
		s.workloads = append(s.workloads, s.newContest(entries))
	}
	return s, true
}

func (s suite) newContest(entries []entry) contest {
	c := contest{name: entries[0].workload}
	about := s.about[parameter{"workload", entries[0].parameter("workload")}]
	c.problem, c.from, c.to = about["problem"], about["from"], about["to"]
	c.description = about["description"]
	fewest := math.Inf(1)
	for _, e := range entries {
		if consumers := e.median("consumers"); consumers < fewest {
			fewest = consumers
		}
		if e.isBound() {
			c.bound = e.benchmarkSummary
		}
	}
	for _, e := range entries {
		e.hindsight = s.hasHindsight(e.benchmarkSummary)
		if added := e.median("consumers") - fewest; added > 0 {
			e.added = int(added)
		}
		if !e.isBound() {
			c.entries = append(c.entries, e)
		}
	}
	return c
}

func (c contest) entry(strategy string) (e entry, found bool) {
	if i := slices.IndexFunc(c.entries, func(e entry) bool { return e.strategy == strategy }); i >= 0 {
		return c.entries[i], true
	}
	return e, false
}

// strategies returns the names in the order of the subjects, although each workload runs only some of them.
func (s suite) strategies() (names []string) {
	for _, c := range s.workloads {
		next := len(names)
		for _, e := range slices.Backward(c.entries) {
			if i := slices.Index(names, e.strategy); i >= 0 {
				next = i
			} else {
				names = slices.Insert(names, next, e.strategy)
			}
		}
	}
	return names
}

// workloadTable says what the names in the conclusions stand for. It has no rows if the file does not say.
func (s suite) workloadTable() *document.Table {
	table := new(document.Table)
	for _, c := range where(s.workloads, func(c contest) bool { return c.description != "" }) {
		table.Add(cell.Text("workload", c.name), cell.Text("traffic", c.description))
	}
	return table
}

// needs returns what a team must have to deploy a strategy, or "" if the file does not say.
func (f family) needs(strategy string) string {
	about := f.about[parameter{"strategy", strategy}]
	list := map[string]string{"true": "needs hot keys", "false": "automatic"}
	partitioner := map[string]string{"true": "own partitioner", "false": "stock partitioner"}
	return label(", ", list[about["list"]], partitioner[about["partitioner"]])
}

const boundMeaning = "the lowest possible load with one thread and every key in order, " +
	"or the least ordering loss that meets the target"

const hindsightMark = "knew hot keys"

// hasHindsight reports whether a result rests on a list of hot keys that nobody could have made in advance.
func (f family) hasHindsight(b benchmarkSummary) bool {
	about := func(name string) map[string]string { return f.about[parameter{name, b.parameter(name)}] }
	return about("workload")["problem"] == movingKeysProblem && about("strategy")["list"] == "true"
}

// chart draws the strategies against the workloads.
func (s suite) chart() *document.Chart {
	c := s.comparisonChart(s.rows) // One workload leaves room for bars, and for the churn.
	if len(s.workloads) > 1 || c == nil {
		c = &document.Chart{
			Name: "comparison-" + strings.ToLower(s.name), Limit: metrics.UtilisationLimit, Grid: s.grid(), Wide: true,
		}
		c.Title = "What each strategy gains in balance, and what it costs in order"
	}
	c.Title = cmp.Or(s.boundFinding(), c.Title)
	if len(s.workloads) == 1 {
		c.Title = cmp.Or(s.workloads[0].containment(), c.Title)
	}
	legend := []string{fmt.Sprintf("Simulated: the busiest consumer's load against its capacity, with a target of %s. "+
		`"Unordered" is the ordering loss: the share of the records without an order guarantee.`, units.FormatLimit(c.Limit))}
	if delayUnit(s.rows) != "" {
		legend = append(legend, `"Delayed" counts the ordinary keys or tenants that queue behind an overload, `+
			`and "others" is the busiest consumer of the ordinary keys.`)
	}
	if slices.ContainsFunc(s.rows, func(r familyRow) bool { return r.median(metrics.SplitsAnyKeyUnit) > 0 }) {
		legend = append(legend, layout.AnyKeyMeaning)
	}
	if slices.ContainsFunc(s.strategies(), func(name string) bool { return s.needs(name) != "" }) {
		legend = append(legend, "A strategy either needs the hot keys or tenants in advance, or is automatic. "+
			"It uses the client's stock partitioner, or its own.")
	}
	if slices.ContainsFunc(s.rows, familyRow.isBound) {
		legend = append(legend, fmt.Sprintf("The bound is %s.", boundMeaning))
	}
	if c.Grid != nil && slices.ContainsFunc(s.workloads, contest.hasBacktest) {
		legend = append(legend, `"On new traffic" is the load in the second half of a trace, given the hot keys of the first.`)
	}
	c.Subtitle = strings.Join(legend, " ")
	return c
}

func (c contest) hasBacktest() bool { return slices.ContainsFunc(c.entries, entry.hasBacktest) }

// A gridColumn shows one unit of the results for a workload.
type gridColumn struct {
	document.GridColumn
	unit string
}

// columns returns the figures by which a workload is judged.
func (c contest) columns() (columns []gridColumn) {
	add := func(unit, label string, kind units.Kind) {
		column := document.GridColumn{Title: c.name, Axis: layout.Axis(label, kind)}
		column.Utilisations = unit == "utilisation" || unit == metrics.Backtest.BenchmarkUnit()
		columns = append(columns, gridColumn{column, unit})
	}
	add("utilisation", "busiest consumer", units.KindShare)
	switch unit := delayUnit(c.entries); unit {
	case delayedKeysUnit:
		add(unit, "keys delayed", units.KindShare)
	case delayedTenantsUnit:
		add(unit, "tenants delayed", units.KindCount)
	}
	if c.problem == growthProblem {
		add("keys-moved-share", "keys moved", units.KindShare)
	}
	if c.hasBacktest() {
		add(metrics.Backtest.BenchmarkUnit(), metrics.Backtest.Label, units.KindShare)
	}
	return columns
}

// cell is empty for a result that is missing, because that has no values. The costs stand below the utilisation.
func (c gridColumn) cell(b benchmarkSummary, costs []string) document.GridCell {
	cell := document.GridCell{Value: b.median(c.unit)}
	if loss := b.median("split-share"); loss > 0 && !b.isBound() { // The bound's load is that with every key in order.
		cell.OrderingLoss = loss
	}
	switch {
	case c.unit == "utilisation":
		cell.Notes = costs
		if others := b.balanceBar().Note; others != "" {
			cell.Notes = append([]string{others}, costs...)
		}
	case isDelayUnit(c.unit):
		cell.Tone = layout.DelayBar(cell.Value).Tone
	}
	return cell
}

func (s suite) grid() *document.Grid {
	g := new(document.Grid)
	for _, c := range s.workloads {
		for _, column := range c.columns() {
			g.Columns = append(g.Columns, column.GridColumn)
		}
	}
	add := func(row document.GridRow, result func(contest) (benchmarkSummary, []string)) {
		for _, c := range s.workloads {
			for _, column := range c.columns() {
				row.Cells = append(row.Cells, column.cell(result(c)))
			}
		}
		g.Rows = append(g.Rows, row)
	}
	for _, name := range s.strategies() {
		add(document.GridRow{Name: name, Remark: s.needs(name)}, func(c contest) (benchmarkSummary, []string) {
			e, _ := c.entry(name)
			return e.benchmarkSummary, e.costs()
		})
	}
	if !slices.ContainsFunc(s.rows, familyRow.isBound) {
		return g
	}
	bounds := document.GridRow{Name: metrics.BoundBenchmark, Remark: layout.BoundName, Bound: true}
	add(bounds, func(c contest) (benchmarkSummary, []string) {
		if split := c.bound.median("split-share"); split > 0 {
			return c.bound, []string{"or " + units.FormatPercent(split) + " unordered"}
		}
		return c.bound, nil
	})
	return g
}

// costs returns the notes of a cell.
func (e entry) costs() (notes []string) {
	if e.split() > 0 {
		notes = append(notes, units.FormatPercent(e.split())+e.splitMark()+" unordered")
	}
	if e.added > 0 {
		notes = append(notes, "+"+units.Plural(e.added, "consumer"))
	}
	if e.threads() > 1 {
		notes = append(notes, units.Plural(e.threads(), "thread"))
	}
	if e.hindsight {
		notes = append(notes, hindsightMark)
	}
	return notes
}
