package simulatecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// View compares the strategies of a simulation. Each violated assertion becomes a failed check.
func View(flags remedy.Flags, o *scenario.Outcome) *document.Document {
	return newSimulation(flags, o).Document
}

// Screen is like [View] for a terminal, and has no warning that only repeats the table.
//
// With the standard strategies, one partition count must fit one screen. Those strategies include bad ones on purpose,
// so the warnings about single rows give way before those about the input.
func Screen(flags remedy.Flags, o *scenario.Outcome, standard bool, ofInput []document.Finding) *document.Document {
	v := newSimulation(flags, o)
	d := v.Document
	d.Findings = words.RowFindings(flags, o.Results, func(r *scenario.Row) (string, []finding.Finding) {
		return v.Name(r), slices.DeleteFunc(slices.Clone(r.Findings), func(f finding.Finding) bool {
			overload := f.Code == finding.FallsBehind || f.Code == finding.TemporaryOverload
			return overload && (r.Utilisation > 1 || v.OnlyMigrations())
		})
	})
	next := "Next: run keyspread plan for a recommendation. Add -o figure.png, or --verbose for %s."
	if o.Assumed != nil {
		next = "Next: give your --rate and --consumer-rate, here or to plan. Add --verbose for %s."
	}
	d.Next = fmt.Sprintf(next, "details")
	if v.Grows {
		d.Next = `Next: "keyspread guide add-partitions" has the steps. Add -o figure.png, or --verbose for details.`
	}
	if !standard && !o.ComparesKeys() {
		return d
	}
	hotInBytes := slices.ContainsFunc(ofInput, func(f document.Finding) bool { return f.Code == finding.UnevenBytes })
	if !o.ComparesKeys() && !hotInBytes && !slices.ContainsFunc(o.Results, func(r *scenario.Row) bool { return r.HotKeys != nil }) {
		d.Note("No key stays hot, so there is nothing to salt or isolate.")
	}
	// Each further count or swept value lengthens the table, and takes no room from the rest.
	const rowsOfOneCount = 7
	limit := layout.ScreenLines + max(0, len(d.Tables[0].Rows)-rowsOfOneCount)
	matters := func(f document.Finding) int {
		switch {
		case f.Code == finding.HotKeysChange && slices.ContainsFunc(o.Results, func(r *scenario.Row) bool { return r.Hindsight }):
			return 3 // This decides which rows the first lines name.
		case f.Code == finding.HiddenBursts: // This can make every row too low.
			return 2
		case slices.Contains(ofInput, f):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(d.Findings, func(a, b document.Finding) int { return matters(b) - matters(a) })
	hidden := 0
	hideWarnings := func(kept int) { // So many warnings about the input stay, however full the screen is.
		for i, f := range slices.Backward(d.Findings) {
			stays := f.Severity != finding.Warning || f.Leads || matters(f) > 0 && len(d.Page().Warnings) <= kept
			if !stays && layout.LineCount(d) > limit {
				d.Findings = slices.Delete(d.Findings, i, i+1)
				hidden++
				d.Next = fmt.Sprintf(next, units.Plural(hidden, "more warning"))
			}
		}
	}
	hideWarnings(layout.ScreenWarnings)
	for _, t := range d.Tables[1:] { // The first lines have the repeated records.
		t.Verbose = t.Verbose || layout.LineCount(d) > limit
	}
	if layout.LineCount(d) > limit { // Paragraphs take fewer lines.
		d.Summary = []string{strings.Join(d.Summary, " ")}
		notes := append(d.Notes, d.Basis)
		d.Notes, d.Basis = nil, strings.Join(notes, " ")
		if layout.LineCount(d) > limit && v.Legend != "" { // The remarks on single rows stay for --verbose.
			notes[0] = v.Legend
			d.Basis = strings.Join(notes, " ")
		}
	}
	if limit == layout.ScreenLines { // A longer table scrolls anyway.
		hideWarnings(1)
	}
	return d
}

// A simulation is the document of an outcome while it is being built.
type simulation struct{ comparison.View }

func newSimulation(flags remedy.Flags, o *scenario.Outcome) simulation {
	name, r := o.Scenario.Name, o.Results[0]
	v := simulation{comparison.NewView(&document.Document{Title: words.Join(": ", "Simulation", name), Result: o}, o)}
	if name == words.UnnamedTopic {
		v.Title = "Simulation"
	}
	v.Findings = words.RowFindings(flags, o.Results, func(r *scenario.Row) (string, []finding.Finding) {
		return v.Name(r), r.Findings
	})
	for _, violation := range o.Violations {
		v.Checks = append(v.Checks, document.Check{
			Subject: name, Rule: violation.Assertion, Status: document.Failed, Message: describeViolation(violation),
		})
		v.Summarize("Assertion failed: %s.", describeViolation(violation))
	}
	title := v.AddAnswer()
	v.addHarm(o)
	v.AddTable()
	if o.LostOrder != "" {
		v.Note("The key itself splits every %s. Reordered counts only the records of each finished key.", comparison.Entity(o.LostOrder))
	}
	if o.NoSuffixes {
		v.Note("Plain salts are left out, because these keys are not text and cannot take a suffix such as #0. " +
			"For chosen salts, the producers then need the keyspread partitioner, which leaves the key unchanged.")
	}
	v.delivery()
	v.allMetrics(name)
	v.changes()
	v.keys()
	v.tenants()
	v.charts(title)
	if r.Timings > 1 {
		report := v.Explain
		if v.ShowsRanges || r.Runs > 1 {
			report = v.Note
		}
		report("Values are medians of %d repetitions with different client timings. Parentheses show the range.",
			r.Runs*r.Timings)
	} else if r.Runs > 1 {
		v.Note("Values are medians of %d runs. The ranges contain 95%% of the runs.", r.Runs)
	}
	if r.Runs > 1 {
		v.Note("Named keys, tenants and charts come from the first run.")
	}
	if slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.Strategy == "salted" }) {
		v.Explain("Salts are the key suffixes #0, #1 and so on, which can hash to the same partition. Chosen salts each reach a " +
			"different partition. To get yours, use keyspread plan --choice salted.")
	}
	v.Explain(`"keyspread guide metrics" defines every metric.`)
	return v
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

// addHarm continues the first lines with the harm that no utilisation shows.
func (v simulation) addHarm(o *scenario.Outcome) {
	today := v.Today()
	if today[0].KeysMovedShare == nil {
		v.Summarize("Client %s places no record by its key, so no key has a partition or an order today.", o.Scenario.Topic.Client)
	}
	if i := slices.IndexFunc(v.Results, func(r *scenario.Row) bool { return r.Livelock }); i >= 0 {
		v.Summarize("With %s, the group never recovers from evictions. Lower max.poll.records.", v.Name(v.Results[i]))
	}
	if r := comparison.Worst(v.Results, "duplicateRecords"); r.Highest("duplicateRecords") > 0 {
		v.Summarize("With %s, consumers can process up to %s again.", v.Name(r), units.Plural(int64(r.Highest("duplicateRecords")), "record"))
	}
}

// delivery shows duplicates, if there can be any. The main table of a growth has them already.
func (v *simulation) delivery() {
	if v.Grows || comparison.Worst(v.Results, "duplicateRecords").Highest("duplicateRecords") == 0 {
		return
	}
	t := v.Table("")
	for _, r := range v.Results {
		row := document.Row{cell.Text(v.Subject, v.Name(r))}
		for _, name := range []string{"committedLagMax", "duplicateRecords", "lostRecords"} {
			m, _ := metrics.Lookup(name)
			row = append(row, v.BriefCell(m, r))
		}
		t.Add(row...)
	}
}

// allMetrics derives the verbose table, the CSV rows and the benchmark lines from the metric table.
func (v simulation) allMetrics(name string) {
	t, csv, names := v.VerboseTable(""), new(document.Table), scenario.NewBenchmarkNames(name)
	for _, m := range metrics.Table {
		row := document.Row{cell.Text("metric", m.Label)}
		for i, r := range v.Results {
			row = append(row, comparison.MetricCell(fmt.Sprintf("%d. %s", i+1, cmp.Or(r.Key, r.Strategy)), m, r))
		}
		if slices.ContainsFunc(row[1:], func(c document.Cell) bool { return c.Value != nil }) {
			t.Add(row...)
		}
	}
	for _, r := range v.Results {
		row := document.Row{
			cell.Text("strategy", r.Strategy), cell.Text("label", r.Label), cell.Count("partitions", r.Partitions),
			cell.Count("runs", r.Runs),
			cell.Text("basis", r.Basis), cell.Count("consumers", r.Consumers),
			cell.Count("extraPartitions", r.ExtraPartitions), cell.Count("extraConsumers", r.ExtraConsumers),
		}
		b := document.Benchmark{Name: names.Row(r.Label, r.Partitions)}
		for _, m := range metrics.Table {
			row = append(row, comparison.MetricCell(m.Name, m, r))
			if unit := m.BenchmarkUnit(); unit != "" {
				b.Add(unit, string(m.Better), r.Value(m.Name))
			}
		}
		csv.Add(row...)
		v.Benchmarks = append(v.Benchmarks, b)
	}
	v.Rows = csv.Each
}

func (v simulation) changes() {
	title := "Changes during the run"
	if v.Results[0].Timings > 1 {
		title += ", for the timing with the median p99 latency"
	}
	t := v.Table(title)
	t.Verbose = v.Grows
	for _, r := range v.Results {
		for _, c := range r.Changes {
			t.Add(cell.Text(v.Subject, r.Title), cell.Count("from", r.Partitions).If(v.SeveralCounts), cell.Seconds("at", c.AtSeconds),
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
	t := v.VerboseTable("The most reordered " + v.Entity + " of each row")
	for _, r := range v.Results {
		for _, k := range layout.First(r.WorstKeys, 1) {
			t.Add(cell.Text("row", v.Name(r)), cell.Text(v.Entity, words.NameInCell(k.Key)),
				cell.Share("reordered", words.Fraction(k.Reordered, k.Records)),
				cell.Count("partitions", k.FanOut), cell.Count("resequencer buffer", k.ResequencerMax))
		}
		for _, k := range r.HeavyKeys {
			for _, s := range k.Salting {
				report := v.Explain
				if s.Reached == 1 { // The strategy has no effect on this key, which the reader must see.
					report = v.Note
				}
				if s.Reached < s.Possible && k.Key.Rank() == 0 { // For an invented key, that is the luck of one name.
					report("%s: the %d parts of %s hash to only %d of %d partitions.", v.Name(r), s.Parts, words.TheKey(k.Key),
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
		t := v.VerboseTable(v.Name(r) + ": the noisy tenant, and the slowest of the others")
		for _, l := range slices.Concat(layout.First(noisy, 3), layout.First(others, 3)) {
			t.Add(cell.Text("tenant", words.NameInCell(l.Tenant)), cell.Rate("throughput", l.DoneRate),
				cell.Rate("fair share", l.EntitledRate), cell.Count("partitions", l.Partitions),
				cell.Seconds("p99 latency", l.LatencyP99Seconds))
		}
		if delayed(r) > 0 && r.Strategy == "per-tenant" {
			v.Explain("%s: reserved partitions do not isolate a tenant if its consumers also read other partitions.", v.Name(r))
		}
	}
}
