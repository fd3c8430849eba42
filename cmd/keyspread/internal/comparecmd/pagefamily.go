package comparecmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"golang.org/x/perf/benchfmt"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A parameter is one part of a benchmark's name, such as "store=redis". A part without "=" has only a value.
type parameter struct{ name, value string }

func (p parameter) String() string { return label("=", p.name, p.value) }

// label joins the parts of a name or a heading that a benchmark has.
func label(separator string, parts ...string) string {
	return strings.Join(words.NonEmpty(parts), separator)
}

func parametersOf(benchmark string) (parameters []parameter) {
	for _, part := range strings.Split(benchmark, "/")[1:] {
		p := parameter{value: part}
		if name, value, _ := strings.Cut(part, "="); name != "" && value != "" {
			p = parameter{name, value}
		}
		parameters = append(parameters, p)
	}
	return parameters
}

func (b benchmarkSummary) function() string { return string(benchfmt.Name(b.Name).Base()) }

// parameter returns the value of a parameter, or "" if the name has none.
func (b benchmarkSummary) parameter(name string) string {
	if i := slices.IndexFunc(b.parameters, func(p parameter) bool { return p.name == name }); i >= 0 {
		return b.parameters[i].value
	}
	return ""
}

// isBound reports whether the benchmark holds the bound of a workload.
func (b benchmarkSummary) isBound() bool {
	return b.parameter("strategy") == metrics.BoundBenchmark && b.median("utilisation") >= 0 && math.IsNaN(b.median("sec/op"))
}

// isSimulated relies on the simulator always reporting reordered-share. Without that, a unit such as p99-sec is something
// that the benchmark has measured.
func (b benchmarkSummary) isSimulated() bool {
	return b.isBound() || !math.IsNaN(b.median("reordered-share"))
}

// threads returns the threads in each consumer. A benchmark reports them only if there are several.
func (b benchmarkSummary) threads() int {
	if threads := b.median(metrics.Threads.BenchmarkUnit()); threads > 1 {
		return int(threads)
	}
	return 1
}

func (b benchmarkSummary) splitMark() string {
	return layout.SplitCell(new(0.0), b.median(metrics.SplitsAnyKeyUnit) > 0).Mark
}

func (b benchmarkSummary) balanceBar() document.BarCell {
	return layout.BalanceBar(b.median("utilisation"), b.median(otherUtilisationUnit), metrics.UtilisationLimit)
}

// median returns NaN if the benchmark does not report the unit.
func (b benchmarkSummary) median(unit string) float64 {
	if i := slices.IndexFunc(b.Values, func(v benchmarkValue) bool { return v.Unit == unit }); i >= 0 {
		return b.Values[i].Median
	}
	return math.NaN()
}

// A family holds the results of one benchmark function, in groups. For example, "Dedup/store=redis/claims=new" is the
// row "redis" in the group "claims=new".
type family struct {
	name     string
	compared string // the parameter that names the rows; empty if no part of a name has "="
	rows     []familyRow
	about    descriptions
}

type familyRow struct {
	benchmarkSummary
	group, label, chartLabel string
}

// subjects are the parameters that keyspread's benchmarks compare. A filter stands before a store, and so comes first.
var subjects = []string{"strategy", "filter", "store"}

// newFamily names the rows after one of the subjects, if that has several values. Otherwise it takes the parameter with the
// most values, because that gives the fewest groups.
func newFamily(results []benchmarkSummary) family {
	f := family{name: results[0].function()}
	var named []parameter
	for _, b := range results {
		for _, p := range b.parameters {
			if p.name != "" && !slices.Contains(named, p) {
				named = append(named, p)
			}
		}
	}
	values := map[string]int{} // by the name of the parameter
	for _, p := range named {
		values[p.name]++
	}
	for _, p := range named {
		if values[p.name] > values[f.compared] {
			f.compared = p.name
		}
	}
	for _, subject := range slices.Backward(subjects) {
		if values[subject] > 1 {
			f.compared = subject
		}
	}
	for _, b := range results {
		row := familyRow{benchmarkSummary: b}
		for _, p := range b.parameters {
			if p.name == f.compared {
				row.label = label("/", row.label, p.value)
			} else {
				row.group = label(", ", row.group, p.String())
			}
		}
		row.chartLabel = row.label
		// A table has the parameter in its heading. In a chart, "redis" explains itself, but "100" does not.
		if row.label != "" && !slices.Contains(subjects, f.compared) {
			row.chartLabel = parameter{f.compared, row.label}.String()
		}
		row.label = cmp.Or(row.label, f.name)
		row.chartLabel = cmp.Or(row.chartLabel, f.name)
		f.rows = append(f.rows, row)
	}
	f.rows = slices.Concat(layout.GroupBy(f.rows, func(r familyRow) string { return r.group })...)
	return f
}

// overview returns the main chart of the family and its conclusions, or nil if it knows of none.
func (f family) overview(measured string) *document.Document {
	d := &document.Document{Title: f.name}
	var conclusions []string
	if s, ok := newSuite(f); ok {
		conclusions = s.conclusions()
		d.Tables = append(d.Tables, s.workloadTable())
		d.AddChart(s.chart())
	} else if all := newStores(f); all != nil {
		conclusions = all.conclusions()
		d.AddChart(all.chart(f.name, measured))
	} else {
		return nil
	}
	if len(conclusions) > 0 {
		d.Summary, d.Notes = conclusions[:1:1], conclusions[1:]
	}
	return d
}

// figures returns the tables of the family, and the charts that its overview lacks. The overview may be nil.
func (f family) figures(overview *document.Document, measured string) *document.Document {
	d := &document.Document{Title: f.name}
	// Two cells of a row cannot share a heading.
	heading := f.compared
	isMetric := func(r familyRow) bool { return !math.IsNaN(r.median(heading)) }
	if heading == "" || heading == "runs" || slices.ContainsFunc(f.rows, isMetric) {
		heading = label(": ", "benchmark", heading)
	}
	const unfoldedRows = 20 // More would push the next chart a whole screen down.
	runsDiffer := slices.ContainsFunc(f.rows, func(r familyRow) bool { return r.Runs != f.rows[0].Runs })
	if !runsDiffer {
		d.Basis = "Each benchmark has " + units.Plural(f.rows[0].Runs, "run") + "."
	}
	for _, group := range layout.GroupBy(f.rows, func(r familyRow) string { return r.group }) {
		// Both kinds of metrics would not fit one table, and a reader should not mistake one for the other.
		simulatedTable := d.Table(label(", ", group[0].group, "simulated"))
		measuredTable := d.Table(group[0].group)
		if group[0].isSimulated() {
			measuredTable.Title = label(", ", group[0].group, "measured")
		}
		delay := delayUnit(group)
		for _, r := range group {
			name := cell.Text(heading, r.label)
			if f.hasHindsight(r.benchmarkSummary) {
				name.Mark = hindsightSign
			}
			simulatedCells, measuredCells := r.cells(delay)
			if simulatedCells != nil {
				simulatedTable.Add(slices.Insert(simulatedCells, 0, name)...)
			}
			if measuredCells != nil {
				measuredTable.Add(slices.Insert(measuredCells, 0, name, cell.Count("runs", r.Runs).If(runsDiffer))...)
			}
		}
	}
	d.Legend = f.legend()
	for _, t := range d.Tables {
		t.Whole = true
		t.Folded = len(f.rows) > unfoldedRows
	}
	for rows := range slices.Chunk(f.rows, document.MaxRows) {
		d.AddChart(f.comparisonChart(rows))
		rows = where(rows, func(r familyRow) bool { return !r.isBound() })
		// The first metric is the time, unless a benchmark reports none.
		for _, alike := range layout.GroupBy(rows, func(r familyRow) string { return r.Values[0].Unit }) {
			d.AddChart(f.dotChart(alike, measured))
		}
	}
	if overview != nil {
		d.Charts = slices.DeleteFunc(d.Charts, func(c *document.Chart) bool { return c.Name == overview.Charts[0].Name })
	}
	return d
}

// cells returns the figures of a row. The delay is the result of delayUnit for the whole table.
func (b benchmarkSummary) cells(delay string) (simulated, measured document.Row) {
	for i, v := range b.Values {
		// Beside the time, these ranges would only widen the table. CSV and JSON have them.
		if i > 0 && (v.Unit == "B/op" || v.Unit == "allocs/op" || strings.HasSuffix(v.Unit, "/s")) {
			v.Low, v.High = v.Median, v.Median
		}
		c := v.cell()
		if v.Unit == "split-share" {
			c.Mark = b.splitMark()
		}
		switch {
		case v.simulated != nil && isDelayUnit(v.Unit) && delay == "": // CSV and JSON have the value.
		case v.simulated != nil && isMinor(v.Unit, delay):
			simulated = append(simulated, c.Verbose())
		case v.simulated != nil:
			simulated = append(simulated, c)
		case v.Unit != metrics.SplitsAnyKeyUnit && !b.isBound(): // With -benchmem, even a bound reports allocations.
			measured = append(measured, c)
		}
	}
	return simulated, measured
}

// isMinor reports whether only verbose output has a simulated unit. That leaves one column each for the delay, the
// ordering loss and the churn, so that a table fits a terminal. Under an overload, the p99 depends on the length of the run.
func isMinor(unit, delay string) bool {
	if isDelayUnit(unit) {
		return unit != delay
	}
	return unit == "p99-sec" || unit == "reordered-share" || unit == "keys-moved-share"
}

// dotChart shows the first metric of all rows on one axis. It returns nil if a value is negative.
func (f family) dotChart(rows []familyRow, measured string) *document.Chart {
	c := &document.Chart{Name: "benchmark-" + strings.ToLower(f.name), Wide: true}
	var medians, lows []float64
	for _, r := range rows {
		v := r.Values[0]
		c.Dots = append(c.Dots, document.Dot{Group: r.group, Name: r.chartLabel, Value: v.Median, Low: v.Low, High: v.High})
		medians = append(medians, v.Median)
		lows = append(lows, v.Low)
	}
	if slices.Min(lows) < 0 {
		return nil
	}
	metric := rows[0].Values[0].cell()
	c.Subtitle = "The median and the range of the runs"
	if rows[0].Values[0].Unit == "sec/op" {
		metric.Column = "time per operation"
		c.Subtitle += ", " + measured
	}
	c.X = layout.Axis(metric.Column, metric.Unit)
	if slices.Min(lows) > 0 { // Benchmarks often differ by orders of magnitude.
		c.X = layout.LogAxis(metric.Column, metric.Unit)
	}
	c.Title = fmt.Sprintf("%s: the %s is %s", f.name, metric.Column,
		rangeText(metric.Unit, slices.Min(medians), slices.Max(medians)))
	return c
}

// comparisonChart is the main chart of simulate. It returns nil unless the rows have the metrics of a strategy.
func (f family) comparisonChart(rows []familyRow) *document.Chart {
	c := &document.Chart{
		Name: "comparison-" + strings.ToLower(f.name), Title: "What each strategy gains in balance, and what it costs",
		Subtitle: "Simulated", Limit: metrics.UtilisationLimit,
		Table: &document.BarTable{Columns: layout.ComparisonColumns("hashing")}, Wide: true,
	}
	delay := delayUnit(rows)
	if delay != "" {
		c.Table.Columns = slices.Insert(c.Table.Columns, 1, layout.DelayColumn(delay == delayedTenantsUnit))
	}
	fewest := math.Inf(1)
	for _, r := range f.rows {
		fewest = min(fewest, r.median("consumers"))
	}
	for _, r := range rows {
		cells := []document.BarCell{r.balanceBar(), {Value: r.median("split-share")}, {Value: r.median("records-moved-share")}}
		if math.IsNaN(cells[0].Value) || math.IsNaN(cells[1].Value) && !r.isBound() {
			return nil
		}
		cells[1].Suffix = r.splitMark()
		cells[1].Note = layout.ReorderedNote(r.median("reordered-share"))
		row := document.BarRow{
			Group: r.group, Name: r.chartLabel, Remark: f.needs(r.parameter("strategy")), Bound: r.isBound(), Cells: cells,
		}
		// The remark gives the whole group, because a file may have no row without added consumers.
		if consumers := r.median("consumers"); consumers > fewest {
			row.Remark = label(", ", row.Remark, units.Plural(int(consumers), "consumer"))
		}
		if r.threads() > 1 {
			row.Remark = label(", ", row.Remark, units.Plural(r.threads(), "thread"))
		}
		if f.hasHindsight(r.benchmarkSummary) {
			row.Remark = label(", ", row.Remark, hindsightMark)
		}
		if delay != "" {
			row.Cells = slices.Insert(cells, 1, layout.DelayBar(r.median(delay)))
		}
		c.Table.Rows = append(c.Table.Rows, row)
	}
	return c
}

// knownMetrics are those that a simulated benchmark can report, in the order of the columns.
var knownMetrics = append(slices.Clone(metrics.Table), metrics.Consumers, metrics.Threads, metrics.Backtest)

// identifyMetrics marks the values that come from the simulator, and puts them last, in their usual order.
func (b benchmarkSummary) identifyMetrics() {
	if !b.isSimulated() {
		return
	}
	position := func(v benchmarkValue) int {
		return slices.IndexFunc(knownMetrics, func(m metrics.Metric) bool { return m.BenchmarkUnit() == v.Unit })
	}
	slices.SortStableFunc(b.Values, func(x, y benchmarkValue) int { return position(x) - position(y) })
	for i, v := range b.Values {
		if at := position(v); at >= 0 {
			b.Values[i].simulated = &knownMetrics[at]
		}
	}
}

func (v benchmarkValue) cell() document.Cell {
	c := cell.Number(v.Unit, v.Median)
	switch m := v.simulated; {
	case m != nil && (m.Name == "utilisation" || m.Name == "otherUtilisation" || m.Name == metrics.Backtest.Name):
		c = cell.Utilisation(m.Label, v.Median, metrics.UtilisationLimit)
		c = c.Judged(document.ToneOf(v.Median, metrics.UtilisationLimit))
	case m != nil:
		c = cell.Of(m.Label, m.Unit, v.Median)
	case strings.Contains(v.Unit, "sec/") || strings.HasSuffix(v.Unit, "-sec"):
		c.Unit = units.KindSeconds
	case strings.HasSuffix(v.Unit, "-B") || v.Unit == "B/op" || v.Unit == "B/s":
		c.Unit = units.KindBytes
	}
	if v.Low != v.High {
		c.Value = document.Interval{Median: v.Median, Low: v.Low, High: v.High}
	}
	return c
}
