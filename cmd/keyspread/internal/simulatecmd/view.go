package simulatecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// View compares the strategies of a simulation. Each violated assertion becomes a failed check.
func View(flags remedy.Flags, o *scenario.Outcome) *reports.Document {
	v := newSimulation(flags, o)
	v.explainSalts(o)
	return v.Document
}

// Screen is like [View] for a terminal, and has no warning that only repeats the table.
//
// With the standard strategies, one partition count must fit one screen. Those strategies include bad ones on purpose,
// so the warnings about single rows give way. The warnings about the input stay.
func Screen(flags remedy.Flags, o *scenario.Outcome, standard bool, ofInput []reports.Finding) *reports.Document {
	v := newSimulation(flags, o)
	d := v.Document
	d.Findings = words.RowFindings(flags, o.Results, func(r *scenario.Row) (string, []finding.Finding) {
		return v.Name(r), slices.DeleteFunc(slices.Clone(r.Findings), func(f finding.Finding) bool {
			overload := f.Code == finding.FallsBehind || f.Code == finding.TemporaryOverload
			return overload && r.Utilisation > 1 || standard && f.Code == finding.NoEffect
		})
	})
	if !standard && !o.ComparesKeys() {
		return d
	}
	if !o.ComparesKeys() && !slices.ContainsFunc(o.Results, func(r *scenario.Row) bool { return r.HotKeys != nil }) {
		d.Summarize("No key is hot enough, so there is nothing to salt or isolate.")
	}
	// Each further count or swept value lengthens the table, and takes no room from the rest.
	const linesPerBound = 2 // its row, and the heading of its count
	limit := layout.ScreenLines + max(0, len(o.Results)-len(o.Scenario.Strategies)) + linesPerBound*max(0, len(o.Bounds)-1)
	const next = "Next: add -o comparison.png for the figure, or --verbose for %s."
	d.Next = fmt.Sprintf(next, "details")
	hidden := 0
	for i, f := range slices.Backward(d.Findings) {
		stays := slices.Contains(ofInput, f) || f.Code == finding.HiddenBursts // The latter can make every row too low.
		if f.Severity == finding.Warning && !stays && layout.LineCount(d) > limit {
			d.Findings = slices.Delete(d.Findings, i, i+1)
			hidden++
			d.Next = fmt.Sprintf(next, units.Plural(hidden, "more warning"))
		}
	}
	if standard && len(d.Findings) > 0 && len(d.Notes) > 0 && layout.LineCount(d) > limit { // A doubt matters more than the legend.
		d.Notes, d.Details = d.Notes[1:], append(d.Details, d.Notes[0])
	}
	const saltsLines = 3 // with the blank line above the note
	if hidden == 0 && layout.LineCount(d)+saltsLines <= limit {
		v.explainSalts(o)
	}
	return d
}

// A simulation is the document of an outcome while it is being built.
type simulation struct{ comparison.View }

func newSimulation(flags remedy.Flags, o *scenario.Outcome) simulation {
	name, r := o.Scenario.Name, o.Results[0]
	v := simulation{comparison.NewView(&reports.Document{Title: words.Join(": ", "Simulation", name), Result: o}, o)}
	v.Findings = words.RowFindings(flags, o.Results, func(r *scenario.Row) (string, []finding.Finding) {
		return v.Name(r), r.Findings
	})
	for _, violation := range o.Violations {
		v.Checks = append(v.Checks, reports.Check{
			Subject: name, Rule: violation.Assertion, Status: reports.Failed, Message: describeViolation(violation),
		})
		v.Summarize("Assertion failed: %s.", describeViolation(violation))
	}
	v.summarize(o)
	v.AddTable()
	v.ExplainTable()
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
	v.charts()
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

func (v *simulation) summarize(o *scenario.Outcome) {
	base := o.Results[0]
	if least := o.LeastSplit(); least != base && len(o.ByMigration()) == 1 {
		v.Best = least
	}
	if v.Best != nil {
		v.Summarize("%s.", v.Gain(v.Best))
		v.Summarize("Of the rows within the limit of %s, that row gives up the least. It %s.",
			units.FormatLimit(metrics.UtilisationLimit), v.Price(v.Best))
	}
	switch {
	case base.Livelock:
		v.Summarize("With %s, the group never recovers from evictions. Lower max.poll.records.", v.Name(base))
	case v.OfTenants && !base.KeepsUp():
		v.Summarize("With %s, the lag grows, and the worst p99 latency of the other tenants is %s in this run.", v.Name(base),
			p99(base, v.Latency.Name))
	case v.OfTenants:
		v.Summarize("With %s, the worst p99 latency of the other tenants is %s.", v.Name(base), p99(base, v.Latency.Name))
	case v.Best != nil: // The first line has the utilisation.
	case !base.KeepsUp():
		v.Summarize("With %s, the busiest consumer runs at %s, so its lag grows.", v.Name(base), comparison.UtilisationOf(base))
	default:
		v.Summarize("With %s, the busiest consumer runs at %s, and the p99 latency is %s.", v.Name(base),
			comparison.UtilisationOf(base), p99(base, v.Latency.Name))
	}
	if v.WithTenants || base.Victims != nil && *base.Victims > 0 && len(o.ByMigration()) == 1 {
		v.countVictims(base)
	}
	if i := slices.IndexFunc(v.Results, func(r *scenario.Row) bool { return r.Highest("lostRecords") > 0 }); i >= 0 {
		v.Summarize("With %s, consumers can lose up to %s.", v.Name(v.Results[i]),
			units.Plural(int64(v.Results[i].Highest("lostRecords")), "acknowledged record"))
	}
	if n := int64(base.Highest("duplicateRecords")); n > 0 {
		v.Summarize("With %s, consumers can process up to %s again.", v.Name(base), units.Plural(n, "record"))
	}
	h, which := base.Heaviest, "busiest partition"
	if base.MostLagged != nil { // A burst can cause the latency without making its partition the busiest.
		h, which = base.MostLagged, "partition with the highest lag"
	}
	const notableOneIn = 10 // A smaller key is not the cause of its partition's load.
	if base.KeysMovedShare == nil {
		v.Summarize("Client %s places no record by its key, so no key has a partition or an order today.",
			o.Scenario.Topic.Client)
	} else if h != nil && h.TopKey != nil && cell.OrNaN(base.Imbalance) > metrics.UnevenImbalance &&
		h.TopKey.Records > base.Load[h.Slot].Records/notableOneIn {
		load := base.Load[h.Slot]
		if h.TopKey.Key.Rank() == 0 { // The number of an invented key's partition is luck.
			which += " (" + words.Join("-", load.Topic.Reveal(), strconv.Itoa(load.Partition)) + ")"
		}
		v.Summarize("%s sends %s of the records on the %s.", v.underBase(words.TheKey(h.TopKey.Key)),
			units.FormatPercent(words.Fraction(h.TopKey.Records, load.Records)), which)
	}
	v.compare(o)
}

// underBase starts a sentence about the first row. It names that row if the lines above are about another one.
func (v simulation) underBase(start string) string {
	if v.Best == nil {
		return words.Capitalise(start)
	}
	return "With " + v.Name(v.Results[0]) + ", " + start
}

// p99 formats a latency metric, which may be only a lower bound.
func p99(r *scenario.Row, metric string) string {
	latency := units.FormatSeconds(cell.OrNaN(r.Value(metric)))
	if r.Value(metric) != nil && slices.Contains(r.IncompleteLatencies, metric) {
		return "at least " + latency
	}
	return latency
}

func (v simulation) countVictims(r *scenario.Row) {
	noisy, victims := units.Plural(len(r.NoisyTenants), "noisy tenant"), units.Plural(*r.Victims, "other tenant")
	if len(r.NoisyTenants) == 1 {
		noisy = words.Name(r.NoisyTenants[0].Tenant)
	}
	if *r.Victims == 0 {
		victims = "no other tenant"
	}
	v.Summarize("%s of %s delays %s.", v.underBase("the load"), noisy, victims)
}

// compare says what the other rows gain over the first.
func (v *simulation) compare(o *scenario.Outcome) {
	base := o.Results[0]
	if migrations := o.ByMigration(); len(migrations) > 1 {
		for _, r := range migrations {
			share := units.FormatPercent(r.Highest("reorderedShare"))
			if share != units.FormatPercent(r.ReorderedShare) {
				share = "up to " + share
			}
			v.Summarize("%s reorders %s of the records.", v.Name(r), share)
		}
		return
	}
	if len(v.Results) == 1 {
		if base.SplitShare > 0 {
			v.Summarize("This routing %s.", v.Price(base))
		}
		return
	}
	limit := units.FormatLimit(metrics.UtilisationLimit)
	switch least := o.LeastSplit(); {
	case least == base:
		v.Summarize("That is within the limit of %s, and no other row within it gives up less.", limit)
	case least != nil: // The first lines have stated that row.
	case v.OfTenants: // A protection leaves the noisy tenant's consumer overloaded.
	default:
		v.Summarize("No %s is within the limit of %s. %s", rowNoun(o), limit, v.wayOut(o))
	}
	if !v.WithTenants || *base.Victims == 0 {
		return
	}
	if v.Protection = o.FewestDelayed(); v.Protection == nil {
		v.Summarize("No other row delays fewer tenants.")
		return
	}
	if v.OfTenants && v.Best == nil {
		v.Best = v.Protection
	}
	delayed := fmt.Sprintf("the fewest other tenants are delayed: %d", *v.Protection.Victims)
	if *v.Protection.Victims == 0 {
		delayed = "no other tenant is delayed"
	}
	price := ""
	// Otherwise the lines above have stated a price, and the table has this one.
	if v.Best == v.Protection || v.Protection.HoldsBack() > 0 {
		price = fmt.Sprintf(" That row %s.", v.Price(v.Protection))
	}
	v.Summarize("With %s, %s.%s", v.Name(v.Protection), delayed, price)
}

func rowNoun(o *scenario.Outcome) string {
	if o.ComparesKeys() {
		return "key"
	}
	return "row"
}

// wayOut follows the news that no row is within the limit.
func (v simulation) wayOut(o *scenario.Outcome) string {
	next := "To size the topic and the group, use keyspread plan."
	options := slices.DeleteFunc(o.Options(), func(r *scenario.Row) bool { return r.HoldsBack() > 0 })
	if len(options) == 0 {
		return next
	}
	lowest := slices.MinFunc(options, func(a, b *scenario.Row) int { return cmp.Compare(a.Utilisation, b.Utilisation) })
	if even := lowest.Bound.EvenUtilisation; even > metrics.UtilisationLimit {
		return fmt.Sprintf("Perfectly even load would be %s. %s", units.FormatUtilisation(even, metrics.UtilisationLimit), next)
	}
	if o.ComparesKeys() {
		next = cmp.Or(comparison.FinerKey(o), next)
	}
	return fmt.Sprintf("The lowest is %s, at %s. %s", v.Name(lowest), comparison.UtilisationOf(lowest), next)
}

// delivery shows duplicates and lost records, if there can be any.
func (v *simulation) delivery() {
	if !slices.ContainsFunc(v.Results, func(r *scenario.Row) bool {
		return r.Highest("duplicateRecords")+r.Highest("lostRecords") > 0
	}) {
		return
	}
	t := v.Table("")
	for _, r := range v.Results {
		row := reports.Row{cell.Text(v.Subject, v.Name(r))}
		for _, name := range []string{"committedLagMax", "duplicateRecords", "lostRecords"} {
			m, _ := metrics.Lookup(name)
			row = append(row, v.BriefCell(m, r))
		}
		t.Add(row...)
	}
}

// explainSalts tells the two kinds of salts apart, if the table has both.
func (v simulation) explainSalts(o *scenario.Outcome) {
	has := func(chosen bool) bool {
		return slices.ContainsFunc(v.Results, func(r *scenario.Row) bool {
			s, salts := r.Parameters.(*strategy.Salted)
			return salts && s.Chosen == chosen
		})
	}
	if !has(true) || !has(false) {
		return
	}
	v.Note("Salts are the key suffixes #0, #1 and so on, which can hash to the same partition. Chosen salts each reach a " +
		"different partition. To get yours, use keyspread plan --choice salted.")
}

// allMetrics derives the verbose table, the CSV rows and the benchmark lines from the metric table.
func (v simulation) allMetrics(name string) {
	t, csv, names := v.VerboseTable(""), new(reports.Table), scenario.NewBenchmarkNames(name)
	for _, m := range metrics.Table {
		row := reports.Row{cell.Text("metric", m.Label)}
		for i, r := range v.Results {
			row = append(row, comparison.MetricCell(fmt.Sprintf("%d. %s", i+1, cmp.Or(r.Key, r.Strategy)), m, r))
		}
		if slices.ContainsFunc(row[1:], func(c reports.Cell) bool { return c.Value != nil }) {
			t.Add(row...)
		}
	}
	for _, r := range v.Results {
		row := reports.Row{
			cell.Text("strategy", r.Strategy), cell.Text("label", r.Label), cell.Count("partitions", r.Partitions),
			cell.Count("runs", r.Runs),
			cell.Text("basis", r.Basis), cell.Count("consumers", r.Consumers),
			cell.Count("extraPartitions", r.ExtraPartitions), cell.Count("extraConsumers", r.ExtraConsumers),
		}
		b := reports.Benchmark{Name: names.Row(r.Label, r.Partitions)}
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
	for _, r := range v.Results {
		for _, c := range r.Changes {
			t.Add(cell.Text(v.Subject, v.Name(r)), cell.Seconds("at", c.AtSeconds),
				cell.Seconds("producers switch", c.EffectiveSeconds).If(c.EffectiveSeconds > c.AtSeconds),
				cell.Count("partitions", c.Partitions).If(c.Partitions > 0),
				cell.Count("consumers", c.Consumers).If(c.Consumers > 0), cell.Count("backlog", c.Backlog),
				cell.Seconds("backlog time", c.BacklogSeconds), cell.Count("reordered", c.Reordered),
				cell.Count("held back", c.Held).Verbose(), cell.Seconds("pause", c.PauseSeconds))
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
		var noisy, victims []bench.TenantLoad
		for _, l := range r.TenantLoads {
			if l.Victim {
				victims = append(victims, l)
			} else if l.Noisy.IsZero() {
				noisy = append(noisy, l)
			}
		}
		slices.SortStableFunc(victims, func(a, b bench.TenantLoad) int { return cmp.Compare(b.Slowdown(), a.Slowdown()) })
		t := v.VerboseTable(v.Name(r) + ": largest and most affected tenants")
		for _, l := range slices.Concat(layout.First(noisy, 3), layout.First(victims, 3)) {
			t.Add(cell.Text("tenant", words.NameInCell(l.Tenant)), cell.Rate("throughput", l.DoneRate),
				cell.Rate("fair share", l.EntitledRate),
				cell.Count("partitions", l.Partitions),
				cell.Seconds("p99 latency", l.LatencyP99Seconds), cell.Seconds("without the noisy tenant",
					l.BaselineP99Seconds).If(l.Victim))
		}
		if len(victims) > 0 && r.Strategy == "per-tenant" {
			v.Explain("%s: reserved partitions do not isolate a tenant if its consumers also read other partitions.", v.Name(r))
		}
	}
}
