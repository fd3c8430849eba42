package simulatecmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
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
		return v.name(r), slices.DeleteFunc(slices.Clone(r.Findings), func(f finding.Finding) bool {
			overload := f.Code == finding.FallsBehind || f.Code == finding.TemporaryOverload
			return overload && r.Utilisation > 1 || standard && f.Code == finding.NoEffect
		})
	})
	if !standard {
		return d
	}
	if !slices.ContainsFunc(o.Results, func(r *scenario.Row) bool { return r.HotKeys != nil }) {
		d.Summarize("No key is hot enough, so there is nothing to salt or isolate.")
	}
	// Each further count or swept value lengthens the table, and takes no room from the rest.
	const linesPerBound = 2 // its row, and the heading of its count
	limit := layout.ScreenLines + max(0, len(o.Results)-len(o.Scenario.Strategies)) + linesPerBound*(len(o.Bounds)-1)
	const next = "Next: add -o comparison.png for the figure, or --verbose for %s."
	d.Next = fmt.Sprintf(next, "details")
	hidden := 0
	for i, f := range slices.Backward(d.Findings) {
		if f.Severity == finding.Warning && !slices.Contains(ofInput, f) && layout.LineCount(d) > limit {
			d.Findings = slices.Delete(d.Findings, i, i+1)
			hidden++
			d.Next = fmt.Sprintf(next, units.Plural(hidden, "more warning"))
		}
	}
	const saltsLines = 3 // with the blank line above the note
	if hidden == 0 && layout.LineCount(d)+saltsLines <= limit {
		v.explainSalts(o)
	}
	return d
}

// A simulation is the document of an outcome while it is being built.
type simulation struct {
	*reports.Document
	results       []*scenario.Row
	entity        string         // unit of ordering, such as "key" or "user"
	latency       metrics.Metric // decides between the rows
	ofTenants     bool           // it is the latency of the other tenants
	withTenants   bool           // the table counts the tenants that are delayed
	best          *scenario.Row  // the alternative that the summary and the charts state; may be nil
	protection    *scenario.Row  // the one that delays the fewest tenants; may be nil
	changing      bool           // the scenario has changes, and so simulates a switch itself
	today         int            // the partition count from which keys move
	inBytes       bool           // the consumers are limited in bytes
	severalCounts bool
	omitted       int // the optional columns up to this one do not fit the main table
	showsRanges   bool
	subtitle      string
}

func newSimulation(flags remedy.Flags, o *scenario.Outcome) simulation {
	name, r := o.Scenario.Name, o.Results[0]
	v := simulation{
		Document: &reports.Document{Title: words.Join(": ", "Simulation", name), Result: o}, results: o.Results,
		entity: cmp.Or(o.OrderedBy, "key"), ofTenants: o.AboutTenants(), withTenants: o.ComparesTenants(),
		today: o.Scenario.PartitionsToday(), changing: o.Scenario.Changes != nil,
	}
	v.latency, _ = metrics.Lookup(o.LatencyMetric())
	v.severalCounts = len(layout.GroupBy(o.Results, func(r *scenario.Row) int { return r.Partitions })) > 1
	service := o.Scenario.Consumers.Service.Model()
	v.inBytes = service.PerByte
	processing := service.Distribution.String() + " processing times"
	length := units.FormatSeconds(r.DurationSeconds)
	if !slices.ContainsFunc(o.Results, func(other *scenario.Row) bool { return other.Records != r.Records }) {
		length = units.Plural(r.Records, "record") + " in " + length
	}
	facts := []string{length, processing, "client " + string(o.Scenario.Topic.Client), fmt.Sprint("seed ", o.Seed)}
	if r.LostRecords == nil {
		facts = append(facts, "ideal queues")
	}
	v.Basis = "Simulated: " + words.Join(", ", facts...) + "."
	v.subtitle = words.Join(". ", name, v.Basis)
	if r.Sweep == nil && service.Rate > 0 { // A slide must say for which load it holds.
		v.subtitle = fmt.Sprintf("Simulated for %s at about %s, with %s per consumer thread and %s.",
			units.FormatSeconds(r.DurationSeconds),
			units.KindRate.Format(units.Round(float64(r.Records)/r.DurationSeconds, 2)),
			o.Scenario.Consumers.Service.Rate.Format(), processing)
	}
	v.Findings = words.RowFindings(flags, o.Results, func(r *scenario.Row) (string, []finding.Finding) {
		return v.name(r), r.Findings
	})
	for _, violation := range o.Violations {
		v.Checks = append(v.Checks, reports.Check{
			Subject: name, Rule: violation.Assertion, Status: reports.Failed, Message: describeViolation(violation),
		})
		v.Summarize("Assertion failed: %s.", describeViolation(violation))
	}
	v.summarize(o)
	v.overview()
	v.explainTable()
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
		if v.showsRanges || r.Runs > 1 {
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

// name names a row within a sentence, where the commas of its title would mislead: "salted (8 salts) on 24 partitions".
func (v simulation) name(r *scenario.Row) string {
	name := r.Kind
	if len(r.Details) > 0 {
		name += " (" + strings.Join(r.Details, ", ") + ")"
	}
	if v.severalCounts {
		name += " on " + units.Plural(r.Partitions, "partition")
	}
	return name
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
	switch {
	case base.Livelock:
		v.Summarize("With %s, the group never recovers from evictions. Lower max.poll.records.", v.name(base))
	case v.ofTenants && !base.KeepsUp():
		v.Summarize("With %s, the lag grows, and the worst p99 latency of the other tenants is %s in this run.", v.name(base),
			p99(base, v.latency.Name))
	case v.ofTenants:
		v.Summarize("With %s, the worst p99 latency of the other tenants is %s.", v.name(base), p99(base, v.latency.Name))
	case !base.KeepsUp():
		v.Summarize("With %s, the busiest consumer runs at %s, so its lag grows.", v.name(base), utilisationOf(base))
	default:
		v.Summarize("With %s, the busiest consumer runs at %s, and the p99 latency is %s.", v.name(base),
			utilisationOf(base), p99(base, v.latency.Name))
	}
	if v.withTenants || base.Victims != nil && *base.Victims > 0 && len(o.ByMigration()) == 1 {
		v.countVictims(base)
	}
	if i := slices.IndexFunc(v.results, func(r *scenario.Row) bool { return r.Highest("lostRecords") > 0 }); i >= 0 {
		v.Summarize("With %s, consumers can lose up to %s.", v.name(v.results[i]),
			units.Plural(int64(v.results[i].Highest("lostRecords")), "acknowledged record"))
	}
	if n := int64(base.Highest("duplicateRecords")); n > 0 {
		v.Summarize("With %s, consumers can process up to %s again.", v.name(base), units.Plural(n, "record"))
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
		v.Summarize("%s sends %s of the records on the %s.", words.Capitalise(words.TheKey(h.TopKey.Key)),
			units.FormatPercent(words.Fraction(h.TopKey.Records, load.Records)), which)
	}
	v.compare(o)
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
	v.Summarize("The load of %s delays %s.", noisy, victims)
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
			v.Summarize("%s reorders %s of the records.", v.name(r), share)
		}
		return
	}
	if len(v.results) == 1 {
		if base.SplitShare > 0 {
			v.Summarize("That %s.", v.price(base))
		}
		return
	}
	limit := units.FormatLimit(metrics.UtilisationLimit)
	switch least := o.LeastSplit(); {
	case least == base:
		v.Summarize("That is within the limit of %s, and no other row within it gives up less.", limit)
	case least != nil:
		v.best = least
		v.Summarize("Of the rows within the limit of %s, %s gives up the least, and runs at %s. It %s.",
			limit, v.name(least), utilisationOf(least), v.price(least))
	case v.ofTenants: // A protection leaves the noisy tenant's consumer overloaded.
	default:
		v.Summarize("No row is within the limit of %s. %s", limit, v.wayOut(o.Options()))
	}
	if !v.withTenants || *base.Victims == 0 {
		return
	}
	if v.protection = o.FewestDelayed(); v.protection == nil {
		v.Summarize("No other row delays fewer tenants.")
		return
	}
	if v.ofTenants && v.best == nil {
		v.best = v.protection
	}
	delayed := fmt.Sprintf("the fewest other tenants are delayed: %d", *v.protection.Victims)
	if *v.protection.Victims == 0 {
		delayed = "no other tenant is delayed"
	}
	price := ""
	// Otherwise the lines above have stated a price, and the table has this one.
	if v.best == v.protection || v.protection.HoldsBack() > 0 {
		price = fmt.Sprintf(" That row %s.", v.price(v.protection))
	}
	v.Summarize("With %s, %s.%s", v.name(v.protection), delayed, price)
}

// wayOut follows the news that no row is within the limit.
func (v simulation) wayOut(options []*scenario.Row) string {
	const next = "To size the topic and the group, use keyspread plan."
	options = slices.DeleteFunc(options, func(r *scenario.Row) bool { return r.HoldsBack() > 0 })
	if len(options) == 0 {
		return next
	}
	lowest := slices.MinFunc(options, func(a, b *scenario.Row) int { return cmp.Compare(a.Utilisation, b.Utilisation) })
	if even := lowest.Bound.EvenUtilisation; even > metrics.UtilisationLimit {
		return fmt.Sprintf("Perfectly even load would be %s. %s", units.FormatUtilisation(even, metrics.UtilisationLimit), next)
	}
	return fmt.Sprintf("The lowest is %s, at %s. %s", v.name(lowest), utilisationOf(lowest), next)
}

func utilisationOf(r *scenario.Row) string {
	return units.FormatUtilisation(r.Utilisation, metrics.UtilisationLimit)
}

// price is a predicate that says what a row costs in order, in churn and in capacity.
func (v simulation) price(r *scenario.Row) string {
	var costs words.Clauses
	salts, salted := r.Parameters.(*strategy.Salted)
	salted = salted && salts.Table == nil // A table can also pin keys.
	split, moved := units.FormatPercent(r.SplitShare), cell.OrNaN(r.RecordsMovedShare)
	switch {
	case r.SplitsAnyKey:
		costs.Add(true, "may split any %s (%s of the traffic in this run)", v.entity, split)
	case r.SplitShare > 0 && salted && r.HotKeys != nil && v.entity == "key":
		costs.Add(true, "splits %s with %s of the traffic", units.Plural(*r.HotKeys, "key"), split)
	case r.SplitShare > 0:
		costs.Add(true, "splits %s of the traffic", split)
	case moved > 0:
		costs.Add(true, "keeps every %s in order after the switch", v.entity)
	default:
		costs.Add(true, "keeps every %s in order", v.entity)
	}
	costs.Add(moved > 0 && r.SplitShare > 0, "moves %s", units.FormatPercent(moved))
	costs.Add(moved > 0 && r.SplitShare == 0, "moves %s of the traffic", units.FormatPercent(moved))
	added := r.Consumers + r.ExtraConsumers - v.results[0].Consumers
	costs.Add(added > 0, "takes %s", units.Plural(added, "more consumer"))
	costs.Add(r.HoldsBack() > 0, "holds back %s", units.Plural(r.HoldsBack(), "record"))
	return costs.String()
}

func metricCell(column string, m metrics.Metric, r *scenario.Row) reports.Cell {
	c := cell.Of(column, m.Unit, r.Value(m.Name))
	if m.Name == "utilisation" || m.Name == "meanUtilisation" {
		c.Limit = metrics.UtilisationLimit
	}
	return cell.WithRange(c, r.Intervals[m.Name])
}

// withinAccuracy reports whether x is within 10%, 25 ms, 15 records or one percentage point of the
// reference. That is the accuracy of the Kafka model.
func withinAccuracy(unit units.Kind, x, reference float64) bool {
	floor := map[units.Kind]float64{units.KindSeconds: 0.025, units.KindCount: 15, units.KindShare: 0.01}[unit]
	return math.Abs(x-reference) <= max(0.1*reference, floor)
}

// briefCell leaves out a range over timings that is within the accuracy of the model.
func (v *simulation) briefCell(m metrics.Metric, r *scenario.Row) reports.Cell {
	c := metricCell(m.Label, m, r)
	if i, ok := c.Value.(reports.Interval); ok && r.Runs == 1 && !r.RangesOverNames(m.Name) {
		if withinAccuracy(m.Unit, i.Low, i.Median) && withinAccuracy(m.Unit, i.High, i.Median) && i.Median > 0 {
			c.Value = i.Median
			return c
		}
		v.showsRanges = true
	}
	return c
}

// delivery shows duplicates and lost records, if there can be any.
func (v *simulation) delivery() {
	if !slices.ContainsFunc(v.results, func(r *scenario.Row) bool {
		return r.Highest("duplicateRecords")+r.Highest("lostRecords") > 0
	}) {
		return
	}
	t := v.Table("")
	for _, r := range v.results {
		row := reports.Row{cell.Text("strategy", v.name(r))}
		for _, name := range []string{"committedLagMax", "duplicateRecords", "lostRecords"} {
			m, _ := metrics.Lookup(name)
			row = append(row, v.briefCell(m, r))
		}
		t.Add(row...)
	}
}

// explainSalts tells the two kinds of salts apart, if the table has both.
func (v simulation) explainSalts(o *scenario.Outcome) {
	has := func(chosen bool) bool {
		return slices.ContainsFunc(v.results, func(r *scenario.Row) bool {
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
		for i, r := range v.results {
			row = append(row, metricCell(fmt.Sprintf("%d. %s", i+1, r.Strategy), m, r))
		}
		if slices.ContainsFunc(row[1:], func(c reports.Cell) bool { return c.Value != nil }) {
			t.Add(row...)
		}
	}
	for _, r := range v.results {
		row := reports.Row{
			cell.Text("strategy", r.Strategy), cell.Text("label", r.Label), cell.Count("partitions", r.Partitions),
			cell.Count("runs", r.Runs),
			cell.Text("basis", r.Basis), cell.Count("consumers", r.Consumers),
			cell.Count("extraPartitions", r.ExtraPartitions), cell.Count("extraConsumers", r.ExtraConsumers),
		}
		b := reports.Benchmark{Name: names.Row(r.Label, r.Partitions)}
		for _, m := range metrics.Table {
			row = append(row, metricCell(m.Name, m, r))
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
	if v.results[0].Timings > 1 {
		title += ", for the timing with the median p99 latency"
	}
	t := v.Table(title)
	for _, r := range v.results {
		for _, c := range r.Changes {
			t.Add(cell.Text("strategy", v.name(r)), cell.Seconds("at", c.AtSeconds),
				cell.Seconds("producers switch", c.EffectiveSeconds).If(c.EffectiveSeconds > c.AtSeconds),
				cell.Count("partitions", c.Partitions).If(c.Partitions > 0),
				cell.Count("consumers", c.Consumers).If(c.Consumers > 0), cell.Count("backlog", c.Backlog),
				cell.Seconds("backlog time", c.BacklogSeconds), cell.Count("reordered", c.Reordered),
				cell.Count("held back", c.Held).Verbose(), cell.Seconds("pause", c.PauseSeconds))
		}
	}
}

func (v simulation) keys() {
	t := v.VerboseTable("The most reordered " + v.entity + " of each strategy")
	for _, r := range v.results {
		for _, k := range layout.First(r.WorstKeys, 1) {
			t.Add(cell.Text("strategy", v.name(r)), cell.Text(v.entity, words.NameInCell(k.Key)),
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
					report("%s: the %d parts of %s hash to only %d of %d partitions.", v.name(r), s.Parts, words.TheKey(k.Key),
						s.Reached, s.Partitions)
				}
			}
		}
	}
}

func (v simulation) tenants() {
	for _, r := range v.results {
		var noisy, victims []bench.TenantLoad
		for _, l := range r.TenantLoads {
			if l.Victim {
				victims = append(victims, l)
			} else if l.Noisy.IsZero() {
				noisy = append(noisy, l)
			}
		}
		slices.SortStableFunc(victims, func(a, b bench.TenantLoad) int { return cmp.Compare(b.Slowdown(), a.Slowdown()) })
		t := v.VerboseTable(v.name(r) + ": largest and most affected tenants")
		for _, l := range slices.Concat(layout.First(noisy, 3), layout.First(victims, 3)) {
			t.Add(cell.Text("tenant", words.NameInCell(l.Tenant)), cell.Rate("throughput", l.DoneRate),
				cell.Rate("fair share", l.EntitledRate),
				cell.Count("partitions", l.Partitions),
				cell.Seconds("p99 latency", l.LatencyP99Seconds), cell.Seconds("without the noisy tenant",
					l.BaselineP99Seconds).If(l.Victim))
		}
		if len(victims) > 0 && r.Strategy == "per-tenant" {
			v.Explain("%s: reserved partitions do not isolate a tenant if its consumers also read other partitions.", v.name(r))
		}
	}
}
