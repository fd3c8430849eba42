package views

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// Simulate compares the strategies of a simulation. Each violated assertion becomes a finding.
func Simulate(o *bench.Outcome) *reports.Document {
	header, r := o.Info(), o.Results[0]
	v := simulation{
		Document: &reports.Document{Title: join(": ", "Simulation", header.Name), Result: o}, results: o.Results,
		entity: header.Entity(),
	}
	v.severalCounts = len(groupBy(o.Results, func(r *bench.Result) int { return r.Partitions })) > 1
	facts := []string{
		units.Plural(r.Records, "record"), units.Plural(r.Partitions, "partition"), fmt.Sprint("seed ", o.Seed),
	}
	if slices.ContainsFunc(o.Results, func(other *bench.Result) bool { return other.Records != r.Records }) {
		facts[0] += " (varies by row)"
	}
	if v.severalCounts {
		facts[1] = ""
	}
	if r.LostRecords == nil {
		facts = append(facts, "ideal queues")
	} else {
		facts = append(facts, "Java clients")
	}
	v.Basis = "Simulated: " + join(", ", facts...) + "."
	v.subtitle = join(". ", header.Name, v.Basis)
	v.Warnings = mergeWarnings(o.Results, func(r *bench.Result) (string, []string) { return v.name(r), r.Warnings })
	for _, violation := range o.Violations {
		v.Checks = append(v.Checks, reports.Check{
			Subject: header.Name, Rule: violation.Assertion, Status: reports.Failed, Message: violation.String(),
		})
		v.Summarize("Assertion failed: %s", sentence(violation.String()))
	}
	v.summarize()
	v.overview()
	v.delivery()
	v.allMetrics(header.Name)
	v.changes()
	v.keys()
	v.tenants()
	v.charts()
	if r.Timings > 1 {
		report := v.Explain
		if v.showsRanges || r.Runs > 1 {
			report = v.Note
		}
		report("Values are medians of %d repetitions with different client timings. Brackets show the range.",
			r.Runs*r.Timings)
	} else if r.Runs > 1 {
		v.Note("Values are medians of %d runs. The brackets contain 95%% of the runs.", r.Runs)
	}
	if r.Runs > 1 {
		v.Note("All runs use the same key names. Named keys, tenants and charts come from the first run.")
	}
	v.Explain(`"keyspread guide metrics" defines every metric.`)
	return v.Document
}

// A simulation is the document of an outcome while it is being built.
type simulation struct {
	*reports.Document
	results       []*bench.Result
	entity        string // unit of ordering, such as "key" or "user"
	severalCounts bool
	showsRanges   bool
	subtitle      string
}

func (v simulation) name(r *bench.Result) string {
	if v.severalCounts {
		return fmt.Sprintf("%s on %d", r.Label, r.Partitions)
	}
	return r.Label
}

func (v simulation) summarize() {
	incomplete := func(r *bench.Result) bool { return slices.Contains(r.IncompleteLatencies, "latencyP99Seconds") }
	p99 := func(r *bench.Result) float64 {
		if r.LatencyP99Seconds == nil || incomplete(r) {
			return math.Inf(1)
		}
		return *r.LatencyP99Seconds
	}
	base, bound := v.results[0], ""
	if base.LatencyP99Seconds != nil && incomplete(base) {
		bound = "at least "
	}
	v.Summarize("With %s, p99 latency is %s and the busiest consumer peaks at %s utilisation.", v.name(base),
		bound+units.FormatSeconds(value(base.LatencyP99Seconds)), units.FormatPercent(base.UtilisationMax))
	if i := slices.IndexFunc(v.results, func(r *bench.Result) bool { return r.Highest("lostRecords") > 0 }); i >= 0 {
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
	if h != nil && h.TopKey != nil && value(base.Imbalance) > metrics.UnevenImbalance {
		load := base.Load[h.Slot]
		v.Summarize("Key %s sends %s of the records on the %s (%s).", keyName(h.TopKey.KeyText),
			units.FormatPercent(fraction(h.TopKey.Records, load.Records)), which,
			join("-", load.Topic, strconv.Itoa(load.Partition)))
	}
	// Rows with another swept workload are not alternatives to the first row.
	alternatives := groupBy(v.results, sweptWorkload)[0]
	migrations := groupBy(alternatives, func(r *bench.Result) scenario.Migration { return r.Migration })
	if len(migrations) > 1 {
		for _, same := range migrations {
			share := units.FormatPercent(same[0].Highest("reorderedShare"))
			if share != units.FormatPercent(same[0].ReorderedShare) {
				share = "up to " + share
			}
			v.Summarize("%s reorders %s of the records.", v.name(same[0]), share)
		}
		return
	}
	if base.Victims != nil && *base.Victims > 0 {
		best := slices.MinFunc(alternatives, func(a, b *bench.Result) int {
			return *cmp.Or(a.Victims, base.Victims) - *cmp.Or(b.Victims, base.Victims)
		})
		v.Summarize("Noisy tenants slow down %s.", units.Plural(*base.Victims, "other tenant"))
		if best != base {
			v.Summarize("%s reduces that to %d.", v.name(best), *best.Victims)
		}
		if best != base && best.ReorderedRecords > 0 {
			v.Summarize("%s", v.ordering(best))
		}
		return
	}
	// A short run can hide an overload from the p99 latency.
	alternatives = slices.DeleteFunc(slices.Clone(alternatives), func(r *bench.Result) bool { return r != base && !r.KeepsUp() })
	// A gain below 10% is within the noise of one run.
	if best := slices.MinFunc(alternatives,
		func(a, b *bench.Result) int { return cmp.Compare(p99(a), p99(b)) }); p99(best) < 0.9*p99(base) &&
		(bound == "" || p99(best) < 0.9**base.LatencyP99Seconds) {
		v.Summarize("%s lowers p99 latency to %s. %s", v.name(best), units.FormatSeconds(p99(best)), v.ordering(best))
	} else if base.ReorderedRecords > 0 {
		v.Summarize("%s of the records are processed out of order.", units.FormatPercent(base.ReorderedShare))
	}
}

func sweptWorkload(r *bench.Result) (values string) {
	for _, s := range r.Sweep {
		if strings.HasPrefix(s.Path, "workload.") {
			values += s.Value + "\n"
		}
	}
	return values
}

func (v simulation) ordering(r *bench.Result) string {
	switch {
	case r.ReorderedRecords > 0:
		return fmt.Sprintf("It processes %s of the records out of order.", units.FormatPercent(r.ReorderedShare))
	case r.OrderedKeyShare < 1:
		return fmt.Sprintf("No record was reordered, but some %ss use several partitions.", v.entity)
	}
	return "It keeps the order of every " + v.entity + "."
}

func metricCell(column string, m metrics.Metric, r *bench.Result) reports.Cell {
	median := r.Value(m.Name)
	c := cell(column, m.Unit, median)
	if i, ok := r.Intervals[m.Name]; ok && median != nil && i[0] != i[1] {
		c.Value = reports.Interval{Median: *median, Low: i[0], High: i[1]}
	}
	return c
}

// withinAccuracy reports whether x is within 10%, 25 ms, 15 records or one percentage point of the
// reference. That is the accuracy of the Kafka model.
func withinAccuracy(unit units.Kind, x, reference float64) bool {
	floor := map[units.Kind]float64{units.KindSeconds: 0.025, units.KindCount: 15, units.KindShare: 0.01}[unit]
	return math.Abs(x-reference) <= max(0.1*reference, floor)
}

// briefCell leaves out a range over timings that is within the accuracy of the model.
func (v *simulation) briefCell(m metrics.Metric, r *bench.Result) reports.Cell {
	c := metricCell(m.Label, m, r)
	if i, ok := c.Value.(reports.Interval); ok && r.Runs == 1 {
		if withinAccuracy(m.Unit, i.Low, i.Median) && withinAccuracy(m.Unit, i.High, i.Median) && i.Median > 0 {
			return cell(m.Label, m.Unit, &i.Median)
		}
		v.showsRanges = true
	}
	return c
}

// delivery shows duplicates and lost records, if there can be any.
func (v *simulation) delivery() {
	if !slices.ContainsFunc(v.results, func(r *bench.Result) bool {
		return r.Highest("duplicateRecords")+r.Highest("lostRecords") > 0
	}) {
		return
	}
	t := v.Table("")
	for _, r := range v.results {
		row := reports.Row{text("strategy", v.name(r))}
		for _, name := range []string{"committedLagMax", "duplicateRecords", "lostRecords"} {
			m, _ := metrics.Lookup(name)
			row = append(row, v.briefCell(m, r))
		}
		t.Add(row...)
	}
}

// overviewMetrics are the columns of the main table. Metrics that do not apply are left out.
var overviewMetrics = []string{"imbalance", "lagMax", "latencyP99Seconds", "reorderedShare", "fairness", "victims"}

func (v *simulation) overview() {
	t := v.Table("")
	for _, r := range v.results {
		row := reports.Row{text("strategy", r.Label), count("partitions", r.Partitions).If(v.severalCounts)}
		for _, m := range metrics.Table {
			if slices.Contains(overviewMetrics, m.Name) {
				row = append(row, v.briefCell(m, r))
			}
		}
		t.Add(row...)
		if r.QuotaRejected != nil && *r.QuotaRejected+*r.QuotaDelayed+*r.QuotaHeld > 0 {
			affected := ""
			if len(r.TenantDelays) > 0 {
				affected = " It affects " + r.TenantDelays[0].Tenant + " most."
			}
			v.Note("%s: the quota delays %s and rejects %s.%s", v.name(r), units.Plural(*r.QuotaDelayed+*r.QuotaHeld, "record"),
				units.FormatCount(int64(*r.QuotaRejected)), affected)
		}
		if n := slices.IndexFunc(r.Load, func(l bench.SlotLoad) bool { return l.Topic != "" }); n >= 0 {
			v.Note("%s also uses %s outside the topic.", v.name(r), units.Plural(len(r.Load)-n, "partition"))
		}
	}
}

// allMetrics derives the verbose table, the CSV rows and the benchmark lines from the metric table.
func (v simulation) allMetrics(name string) {
	t, csv, names := v.VerboseTable(""), new(reports.Table), bench.NewBenchmarkNames(name)
	for _, m := range metrics.Table {
		row := reports.Row{text("metric", m.Label)}
		for i, r := range v.results {
			row = append(row, metricCell(fmt.Sprintf("%d. %s", i+1, r.Strategy), m, r))
		}
		if slices.ContainsFunc(row[1:], func(c reports.Cell) bool { return c.Value != nil }) {
			t.Add(row...)
		}
	}
	for _, r := range v.results {
		row := reports.Row{
			text("strategy", r.Strategy), text("label", r.Label), count("partitions", r.Partitions), count("runs", r.Runs),
			text("basis", r.Basis),
		}
		b := reports.Benchmark{Name: names.Of(r)}
		for _, m := range metrics.Table {
			row = append(row, metricCell(m.Name, m, r))
			if unit, ok := benchUnits[m.Name]; ok {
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
			t.Add(text("strategy", v.name(r)), seconds("at", c.AtSeconds),
				seconds("producers switch", c.EffectiveSeconds).If(c.EffectiveSeconds > c.AtSeconds),
				count("partitions", c.Partitions).If(c.Partitions > 0),
				count("consumers", c.Consumers).If(c.Consumers > 0), count("backlog", c.Backlog),
				seconds("backlog time", c.BacklogSeconds), count("reordered", c.Reordered),
				count("held back", c.Held).Verbose(), seconds("pause", c.PauseSeconds))
		}
	}
}

func (v simulation) keys() {
	t := v.VerboseTable("The most reordered " + v.entity + " of each strategy")
	for _, r := range v.results {
		for _, k := range first(r.WorstKeys, 1) {
			t.Add(text("strategy", v.name(r)), text(v.entity, keyName(k.KeyText)),
				share("reordered", fraction(k.Reordered, k.Records)),
				count("partitions", k.FanOut), count("resequencer buffer", k.ResequencerMax))
		}
		for _, k := range r.HeavyKeys {
			for _, s := range k.Salting {
				report := v.Explain
				if s.Reached == 1 { // The strategy has no effect on this key, which the reader must see.
					report = v.Note
				}
				if s.Reached < s.Possible {
					report("%s: the %d parts of key %s hash to only %d of %d partitions.", v.name(r), s.Parts, keyName(k.KeyText),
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
			} else if l.Noisy == "" {
				noisy = append(noisy, l)
			}
		}
		slices.SortStableFunc(victims, func(a, b bench.TenantLoad) int { return cmp.Compare(b.Slowdown(), a.Slowdown()) })
		t := v.VerboseTable(v.name(r) + ": largest and most affected tenants")
		for _, l := range slices.Concat(first(noisy, 3), first(victims, 3)) {
			t.Add(text("tenant", l.Tenant), rate("throughput", l.DoneRate), rate("fair share", l.EntitledRate),
				count("partitions", l.Partitions),
				seconds("p99 latency", l.LatencyP99Seconds), seconds("without the noisy tenant", l.BaselineP99Seconds).If(l.Victim))
		}
		if len(victims) > 0 && (r.Strategy == "dedicated" || r.Strategy == "tiered") {
			v.Explain("%s: dedicated partitions do not isolate a tenant if its consumers also read other partitions.", v.name(r))
		}
	}
}

// benchUnits names the metrics of the benchmark output. BenchmarkStrategy reports the same units,
// so that benchstat can join both.
var benchUnits = map[string]string{
	"imbalance": "imbalance", "bytesImbalance": "bytes-imbalance", "lagMax": "lag-max",
	"latencyP50Seconds": "p50-sec", "latencyP99Seconds": "p99-sec", "reorderedShare": "reordered-share",
	"resequencerMax": "resequencer-records", "fanOutMax": "fan-out", "orderedKeyShare": "ordered-key-share",
}
