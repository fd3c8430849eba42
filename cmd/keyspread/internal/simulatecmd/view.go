package simulatecmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// View compares the strategies of a simulation. Each violated assertion becomes a failed check.
func View(flags remedy.Flags, o *study.Table) *document.Document {
	return newSimulation(flags, o).Document
}

// Screen is like [View] for people, and has no warning that only repeats the table.
func Screen(flags remedy.Flags, o *study.Table) *document.Document {
	v := newSimulation(flags, o)
	v.Findings = v.Warnings(worder(flags))
	switch {
	case v.Grows():
		v.Next = `Next: "keyspread guide add-partitions" has the steps. Add -o figure.png, or --verbose for details.`
	case o.Assumed != nil:
		v.Next = "Next: give your --rate and --consumer-rate, here or to keyspread plan. Add --verbose for details."
	default:
		v.Next = "Next: run keyspread plan for a recommendation, or keyspread plot for charts. Add --verbose for more."
	}
	return v.Document
}

func worder(flags remedy.Flags) reports.Worder {
	return func(lists ...[]finding.Finding) []document.Finding { return words.Findings(flags, lists...) }
}

// A simulation is the document of an outcome while it is being built.
type simulation struct{ comparison.View }

func newSimulation(flags remedy.Flags, o *study.Table) simulation {
	name := o.Scenario.Name
	v := simulation{comparison.NewView(&document.Document{Title: "Simulation: " + name, Result: o}, o)}
	if name == words.UnnamedTopic {
		v.Title = "Simulation"
	}
	v.Findings = v.Comparison.AllFindings(worder(flags))
	for _, violation := range o.Violations {
		v.Checks = append(v.Checks, document.Check{
			Subject: name, Rule: violation.Assertion, Status: document.Failed, Message: describeViolation(violation),
		})
		v.Summarize("Assertion failed: %s.", describeViolation(violation))
	}
	if o.Assumed != nil {
		v.Summary = append(v.Summary, v.AssumedRates())
	}
	if start := startOfPlan(o); start != "" {
		v.Summary = append(v.Summary, start)
	} else if o.Grown {
		v.Summarize("All figures are for the traffic at the end of the growth, and not for today's.")
	}
	v.AddAnswer()
	v.AddTable()
	v.remarks(o)
	v.waysToChange(o)
	v.delivery()
	v.allMetrics(name)
	v.changes()
	v.keys()
	v.tenants()
	v.Charts = outcomeCharts{v.View, o}.all()
	return v
}

// startOfPlan says which of its groups a plan with growth has in the table. It is empty for any other source.
func startOfPlan(o *study.Table) string {
	s := o.Start
	if s == nil {
		return ""
	}
	first, when := words.Group(s.Consumers, s.Threads), "today"
	if o.Horizon > 0 {
		when = "the traffic " + reports.InYears(o.Horizon)
	}
	switch {
	case s.Later:
		return fmt.Sprintf("The figures are for %s, at the end of the growth. For today and the plan's first %s, add --rate %s.",
			when, first, s.Rate)
	case s.Simulated:
		return fmt.Sprintf("The figures are for %s, and for the %s with which the plan starts.", when, first)
	}
	return fmt.Sprintf("The figures are for %s, and for your group. The plan itself starts with %s.", when, first)
}

// remarks adds what the rows do not account for.
func (v simulation) remarks(o *study.Table) {
	if o.NoHotKey {
		v.Summarize("No key stays hot, so there is nothing to salt or isolate.")
	}
	if o.LostOrder != "" {
		v.Warn(document.Disruption, "The key itself gives up the order of every %s, so more records are out of order than the table "+
			"shows. It counts them only within each finished key.", reports.Entity(o.LostOrder))
	}
	if r := o.Results[0]; r.Runs > 1 {
		v.Basis = words.Paragraph(v.Basis,
			fmt.Sprintf("The figures are medians of %d simulations. Named keys, tenants and charts come from the first.", r.Runs*max(1, r.Timings)))
	} else if r.Timings > 1 {
		v.Explain("The figures are medians of %d simulations, in which the clients' timers start at other moments.", r.Timings)
	}
	if slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.Strategy == "salted" }) {
		v.Explain("Plain salts are the key suffixes #0, #1 and so on. To choose yours for quiet partitions, use keyspread plan --choice salted.")
	}
	v.Explain(`"keyspread guide metrics" defines every metric.`)
}

// waysToChange offers --set for the defaults of a scenario or a plan, and for those that no flag or description replaces.
func (v simulation) waysToChange(o *study.Table) {
	for i, a := range v.Assumptions {
		if override := scenario.Override(a.Setting); override != "" && (!o.OfInput || a.Change == "") {
			v.Assumptions[i].Change = "--set " + words.ShellQuote(override)
		}
	}
}

func describeViolation(b scenario.Violation) string {
	if b.Incomplete {
		return fmt.Sprintf("%s with %d partitions: %s is incomplete because some records were not processed",
			b.Label, b.Partitions, b.Metric)
	}
	value := "not available"
	if b.Value != nil {
		value = fmt.Sprintf("%.6g", *b.Value)
	}
	if b.WorstTiming {
		value += " in the worst timing"
	}
	return fmt.Sprintf("%s with %d partitions: %s is %s, expected %s %.6g",
		b.Label, b.Partitions, b.Metric, value, b.Operator, b.Limit)
}

// delivery shows duplicates, if there can be any. The main table of a growth has them already.
func (v simulation) delivery() {
	if v.Grows() || v.Assumed != nil || v.Worst("duplicateRecords").Highest("duplicateRecords") == 0 {
		return
	}
	t := v.Table("")
	for _, r := range v.Results {
		row := document.Row{cell.Text("with", v.Name(r))}
		for _, name := range []string{"committedLagMax", "duplicateRecords", "lostRecords"} {
			m, _ := metrics.Lookup(name)
			row = append(row, metricCell(m.Label, m, r))
		}
		t.Add(row...)
	}
}

// metricCell has no value for the times and the backlogs of an untimed row.
func metricCell(column string, m metrics.Metric, r *scenario.Row) document.Cell {
	return reports.MetricCell(column, m.Name, r.Result).If(r.Value(m.Name) != nil)
}

// allMetrics derives the verbose table, the CSV rows and the benchmark lines from the metric table.
func (v simulation) allMetrics(name string) {
	t, csv, names := v.VerboseTable(""), new(document.Table), scenario.NewBenchmarkNames(name)
	for _, m := range metrics.Table {
		row := document.Row{cell.Text("metric", m.Label)}
		for i, r := range v.Results {
			row = append(row, metricCell(fmt.Sprintf("%d. %s", i+1, cmp.Or(r.Key, r.Strategy)), m, r))
		}
		if slices.ContainsFunc(row[1:], func(c document.Cell) bool { return c.Value != nil }) {
			t.Add(row...)
		}
	}
	swept := sweptPaths(v.Results)
	for _, r := range v.Results {
		row := document.Row{
			cell.Text("strategy", r.Strategy), cell.Text("label", r.Label), cell.Count("partitions", r.Partitions),
			cell.Count("runs", r.Runs),
			cell.Text("basis", r.Basis), cell.Count("consumers", r.Consumers),
			cell.Count("extraPartitions", r.ExtraPartitions), cell.Count("extraConsumers", r.ExtraConsumers),
		}
		b := document.Benchmark{Name: names.Row(r.Label, r.Partitions)}
		for _, m := range metrics.Table {
			row = append(row, metricCell(m.Name, m, r))
			if unit := m.BenchmarkUnit(); unit != "" {
				b.Add(unit, string(m.Better), r.Value(m.Name))
			}
		}
		csv.Add(append(row, sweptCells(r, row, swept)...)...)
		v.Benchmarks = append(v.Benchmarks, b)
	}
	v.Rows = csv.Each
}

// sweptPaths returns the settings that any of the rows has a swept value for.
func sweptPaths(rows []*scenario.Row) (paths []string) {
	for _, r := range rows {
		for _, s := range r.Sweep {
			if !slices.Contains(paths, s.Path) {
				paths = append(paths, s.Path)
			}
		}
	}
	return paths
}

// sweptCells returns a column for the key and for each swept path. The cell is empty if a strategy lacks the parameter. A name that
// another column has, such as consumers, gets the prefix "swept-".
func sweptCells(r *scenario.Row, others document.Row, paths []string) (cells document.Row) {
	if r.Key != "" {
		cells = append(cells, cell.Text("key", r.Key))
	}
	for _, path := range paths {
		column := path
		if slices.ContainsFunc(others, func(c document.Cell) bool { return c.Column == path }) {
			column = "swept-" + path
		}
		cells = append(cells, cell.Text(column, settingOf(r, path)))
	}
	return cells
}

func (v simulation) changes() {
	title := "Changes during the simulation"
	if v.Results[0].Timings > 1 {
		title += ", for the timing with the median p99 latency"
	}
	t := v.Table(title)
	t.Verbose = v.Grows()
	for _, r := range v.Results {
		for _, c := range r.Changes {
			t.Add(cell.Text("with", v.Name(r)), cell.Seconds("at", c.AtSeconds),
				cell.Seconds("first producer", c.EffectiveSeconds).If(c.Partitions > 0),
				cell.Seconds("last producer", c.LastProducerSeconds).If(c.Partitions > 0),
				cell.Seconds("group", c.GroupSeconds).If(c.Partitions > 0),
				cell.Count("partitions", c.Partitions).If(c.Partitions > 0),
				cell.Count("consumers", c.Consumers).If(c.Consumers > 0), cell.Count("backlog", c.Backlog),
				cell.Seconds("backlog time", c.BacklogSeconds),
				cell.Count("held back", c.Held).If(c.Partitions > 0))
		}
	}
}

func (v simulation) keys() {
	entity := reports.Entity(v.OrderedBy)
	t := v.VerboseTable("The " + entity + " with the most records out of order")
	for _, r := range v.Results {
		for _, k := range layout.First(r.WorstKeys, 1) {
			t.Add(cell.Text("with", v.Name(r)), cell.Text(entity, words.NameInCell(k.Key)),
				cell.Share("reordered", words.Fraction(k.Reordered, k.Records)),
				cell.Count("partitions", k.FanOut), cell.Count("resequencer buffer", k.ResequencerMax))
		}
		for _, k := range r.HeavyKeys {
			for _, s := range k.Salting {
				switch {
				case s.Reached >= s.Possible, k.Key.Rank() > 0: // For a generated key, that is the luck of one name.
				case s.Reached == 1:
					v.Warn(document.Disruption, "With %s, the %d parts of %s all hash to one partition, so its load is not spread.",
						v.Name(r), s.Parts, wording.TheKey(k.Key))
				default:
					v.Explain("With %s, the %d parts of %s hash to only %d of %d partitions.", v.Name(r), s.Parts, wording.TheKey(k.Key),
						s.Reached, s.Partitions)
				}
			}
		}
	}
}

func (v simulation) tenants() {
	for _, r := range v.Results {
		var noisy, others []bench.TenantLoad
		for _, l := range r.TenantLoads {
			if slices.ContainsFunc(r.NoisyTenants, l.Tenant.Equal) {
				noisy = append(noisy, l)
			} else {
				others = append(others, l)
			}
		}
		slices.SortStableFunc(others, func(a, b bench.TenantLoad) int {
			return cmp.Compare(cell.OrNaN(b.LatencyP99Seconds), cell.OrNaN(a.LatencyP99Seconds))
		})
		t := v.VerboseTable("The noisy tenant and the slowest of the others, with " + v.Name(r))
		for _, l := range slices.Concat(layout.First(noisy, 3), layout.First(others, 3)) {
			t.Add(cell.Text("tenant", words.NameInCell(l.Tenant)), cell.Rate("throughput", l.DoneRate),
				cell.Rate("fair share", l.EntitledRate), cell.Count("partitions", l.Partitions),
				cell.Seconds("p99 latency", l.LatencyP99Seconds))
		}
		if v.Delayed(&r.Row) > 0 && r.Strategy == "per-tenant" {
			v.Explain("With %s, a tenant is not isolated if its consumers also read other partitions.", v.Name(r))
		}
	}
}
