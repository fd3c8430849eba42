package views

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/reports"
)

func (v simulation) chart(name, title string, x, y reports.Axis) *reports.Chart {
	return &reports.Chart{Name: name, Title: title, Subtitle: v.subtitle, X: x, Y: y}
}

func (v simulation) charts() {
	var settings []scenario.Setting
	for _, r := range v.results {
		settings = append(settings, r.Sweep...)
	}
	// The parameter with the most values comes first, because its charts need the fewest lines.
	sweeps := groupBy(settings, func(s scenario.Setting) string { return s.Path })
	values := func(same []scenario.Setting) int {
		return len(groupBy(same, func(s scenario.Setting) string { return s.Value }))
	}
	slices.SortStableFunc(sweeps, func(a, b []scenario.Setting) int { return values(b) - values(a) })
	for _, same := range sweeps {
		v.sweepCharts(same[0].Path)
	}
	if len(v.Charts) > 0 {
		return
	}
	if len(sweeps) > 0 { // The values are not numbers, so each result gets a row.
		c := v.chart("sweep", v.sweepTitle(v.latency), logAxis(v.latency.Label, v.latency.Unit), reports.Axis{})
		for _, r := range v.results {
			if x := value(r.Value(v.latency.Name)); x > 0 {
				c.Dots = append(c.Dots, reports.Dot{Name: v.sweptName(r, ""), Value: x, Low: x, High: x})
			}
		}
		v.AddChart(c)
	}
	for _, results := range groupBy(v.results, func(r *scenario.Row) int { return r.Partitions }) {
		charts := []*reports.Chart{v.loadChart(results), v.orderingChart(results), v.lagChart(results)}
		if v.ofTenants { // By the latency of all tenants, doing nothing would look best.
			charts = []*reports.Chart{v.tenantChart(results), v.loadChart(results), v.lagChart(results)}
		}
		for _, c := range charts {
			if n := results[0].Partitions; v.severalCounts {
				c.Name += fmt.Sprint("-", n)
				c.Title += ", on " + units.Plural(n, "partition")
			}
			v.AddChart(c)
		}
		if len(v.Charts) >= chartedCounts {
			v.Explain("The charts end at %s.", units.Plural(results[0].Partitions, "partition"))
			break
		}
	}
}

var strategyNames = map[string]string{
	"key-hash": "hashing", "salted": "salting", "isolated": "isolation", "share-group": "share group",
	"shared": "shared partitions", "dedicated": "dedicated partitions", "shuffle-shard": "shuffle sharding",
}

// strategyName names a strategy without its parameters.
func strategyName(s strategy.Strategy) string {
	if shared, ok := s.(*strategy.Shared); ok {
		switch {
		case shared.Quota != nil && shared.Fair:
			return "quota and fair queuing"
		case shared.Quota != nil:
			return "quota"
		case shared.Fair:
			return "fair queuing"
		}
	}
	name := scenario.SpecOf(s).Name
	return cmp.Or(strategyNames[name], name)
}

// plainLabel names a row in a chart. It has parameters only if nothing else tells it from another row.
func plainLabel(r *scenario.Row, all []*scenario.Row) string {
	plain := func(r *scenario.Row) string { return join(", ", strategyName(r.Parameters), string(r.Migration)) }
	if slices.ContainsFunc(all, func(other *scenario.Row) bool { return other != r && plain(other) == plain(r) }) {
		return r.Label
	}
	return plain(r)
}

// contrast states a metric for the first row, and for the row with the lowest value if that is another.
func contrast(rows []*scenario.Row, subject, metric string) string {
	m, _ := metrics.Lookup(metric)
	with := func(r *scenario.Row) string {
		return m.Unit.Format(value(r.Value(metric))) + " with " + plainLabel(r, rows)
	}
	lowest := rows[0]
	for _, r := range rows {
		if value(r.Value(metric)) < value(lowest.Value(metric)) && !slices.Contains(r.IncompleteLatencies, metric) {
			lowest = r
		}
	}
	if lowest == rows[0] {
		return subject + " " + with(lowest)
	}
	return fmt.Sprintf("%s %s, and %s", subject, with(rows[0]), with(lowest))
}

// partitionAxis explains the numbers of the partitions if a strategy has a second topic.
func partitionAxis(results ...*scenario.Row) reports.Axis {
	for _, r := range results {
		if n := len(r.Load); n > 0 && !r.Load[n-1].Topic.IsZero() {
			return axis("partition, with topic "+r.Load[n-1].Topic.Reveal()+" last", units.KindCount)
		}
	}
	return axis("partition", units.KindCount)
}

func (v simulation) loadChart(results []*scenario.Row) *reports.Chart {
	title := contrast(results, "The imbalance is", "imbalance")
	c := v.chart("load", title, partitionAxis(results...), axis("records", units.KindCount))
	for _, r := range results {
		bars := &reports.Bars{Name: plainLabel(r, results)}
		for _, l := range r.Load {
			bars.Values = append(bars.Values, float64(l.Records))
			bars.Even = append(bars.Even, l.Even)
		}
		c.Bars = append(c.Bars, bars)
	}
	return c
}

// orderingChart has no data for a single row.
func (v simulation) orderingChart(results []*scenario.Row) *reports.Chart {
	c := v.chart("ordering", contrast(results, "The p99 latency is", v.latency.Name),
		axis("records processed out of order", units.KindShare), logAxis("p99 latency", units.KindSeconds))
	if len(results) == 1 {
		return c
	}
	for _, r := range results {
		m := reports.Mark{Name: v.latencyLabel(r, results)}
		m.X, m.Y = r.ReorderedShare, value(r.LatencyP99Seconds)
		if !r.KeepsUp() {
			m.Name += ": overloaded"
			m.Tone = reports.Overloaded
		}
		if m.Y > 0 {
			c.Marks = append(c.Marks, m)
		} else {
			c.Subtitle += " There is no p99 latency for " + plainLabel(r, results) + "."
		}
	}
	return c
}

func (v simulation) latencyLabel(r *scenario.Row, all []*scenario.Row) string {
	if slices.Contains(r.IncompleteLatencies, v.latency.Name) {
		return plainLabel(r, all) + " (at least)"
	}
	return plainLabel(r, all)
}

func (v simulation) tenantChart(results []*scenario.Row) *reports.Chart {
	c := newTenantChart(contrast(results, "The other tenants wait", v.latency.Name), v.subtitle)
	for _, r := range results {
		addTenantLatency(c, v.latencyLabel(r, results), r.Result, "")
	}
	return c
}

func (v simulation) lagChart(results []*scenario.Row) *reports.Chart {
	c := newLagChart("", v.subtitle)
	var peaks []int64
	for _, r := range results {
		peaks = append(peaks, addLag(c, plainLabel(r, results), r.Result, ""))
	}
	c.Title = fmt.Sprintf("The lag reaches %s with %s", units.Plural(peaks[0], "record"), plainLabel(results[0], results))
	if i := slices.Index(peaks, slices.Min(peaks)); i > 0 {
		c.Title += fmt.Sprintf(", and %s with %s", units.FormatCount(peaks[i]), plainLabel(results[i], results))
	}
	if results[0].Runs > 1 || results[0].Timings > 1 {
		c.Subtitle += " This is one of several runs."
	}
	return c
}

// The review has the next two charts too.

func newTenantChart(title, subtitle string) *reports.Chart {
	x := logAxis("worst p99 of other tenants", units.KindSeconds)
	return &reports.Chart{Name: "tenants", Title: title, Subtitle: subtitle, X: x}
}

func addTenantLatency(c *reports.Chart, name string, r *bench.Result, tone reports.Tone) {
	if x := value(r.TenantP99MaxSeconds); x > 0 {
		c.Dots = append(c.Dots, reports.Dot{Name: name, Value: x, Low: x, High: x, Tone: tone})
	} else {
		c.Subtitle += " There is no p99 latency for " + name + "."
	}
}

func newLagChart(title, subtitle string) *reports.Chart {
	return &reports.Chart{
		Name: "lag", Title: title, Subtitle: subtitle,
		X: axis("time", units.KindSeconds), Y: axis("records, waiting on the worst partition", units.KindCount),
	}
}

// addLag ends its line with the traffic. After that, lag falls only because the producers have stopped. It returns the
// highest lag of the line, which is from one run, whereas r.LagMax can be the median of several.
func addLag(c *reports.Chart, name string, r *bench.Result, tone reports.Tone) (highest int64) {
	for _, p := range r.Series {
		c.AddPoint(name, min(p.Seconds, r.DurationSeconds), float64(p.LagMax)).Tone = tone
		highest = max(highest, p.LagMax)
		if p.Seconds >= r.DurationSeconds {
			break
		}
	}
	return highest
}

func lastField(path string) string { return path[strings.LastIndexByte(path, '.')+1:] }

// sweptName names a row by its strategy and its swept values, apart from that of one path.
func (v simulation) sweptName(r *scenario.Row, except string) string {
	name := join(", ", strategyName(r.Parameters), string(r.Migration))
	twins := slices.DeleteFunc(slices.Clone(v.results), func(other *scenario.Row) bool {
		return !slices.Equal(other.Sweep, r.Sweep) || other.Partitions != r.Partitions ||
			other.Migration != r.Migration || strategyName(other.Parameters) != strategyName(r.Parameters)
	})
	if len(twins) > 1 { // The scenario lists the strategy several times, with other parameters.
		name += fmt.Sprintf(" #%d", slices.Index(twins, r)+1)
	}
	for _, s := range r.Sweep {
		if s.Path != except {
			name += ", " + lastField(s.Path) + " " + s.Value
		}
	}
	if v.severalCounts {
		name += fmt.Sprint(" on ", r.Partitions)
	}
	return name
}

// sweepTitle states the range of a metric over all rows.
func (v simulation) sweepTitle(m metrics.Metric) string {
	rows := slices.DeleteFunc(slices.Clone(v.results), func(r *scenario.Row) bool { return r.Value(m.Name) == nil })
	if len(rows) == 0 {
		return ""
	}
	byValue := func(a, b *scenario.Row) int { return cmp.Compare(*a.Value(m.Name), *b.Value(m.Name)) }
	with := func(r *scenario.Row) string {
		text := fmt.Sprintf("%s (%s)", m.Unit.Format(*r.Value(m.Name)), v.sweptName(r, ""))
		if slices.Contains(r.IncompleteLatencies, m.Name) {
			return "at least " + text
		}
		return text
	}
	return fmt.Sprintf("The %s ranges from %s to %s", m.Label,
		with(slices.MinFunc(rows, byValue)), with(slices.MaxFunc(rows, byValue)))
}

// sweepCharts plots every row against one swept parameter, if that is numeric. The first chart has the latency that
// decides between the rows.
func (v simulation) sweepCharts(path string) {
	name, x := lastField(path), axis(path, units.KindNumber)
	if name == "distribution" {
		name, x.Label = "skew", "Zipf exponent of "+path
	}
	positions := map[*scenario.Row]float64{}
	for _, r := range v.results {
		if i := slices.IndexFunc(r.Sweep, func(s scenario.Setting) bool { return s.Path == path }); i >= 0 {
			if positions[r], x.Unit = sweepValue(r.Sweep[i].Value); math.IsNaN(positions[r]) {
				return
			}
		}
	}
	ends := slices.Sorted(maps.Values(positions))
	imbalance, _ := metrics.Lookup("imbalance")
	reordered, _ := metrics.Lookup("reorderedShare")
	reordered.Label = "share of reordered records"
	suffixes := []string{"latency", "imbalance", "reordered"}
	for i, m := range []metrics.Metric{v.latency, imbalance, reordered} {
		c := v.chart("sweep-"+name+"-"+suffixes[i], v.sweepTitle(m), x, axis(m.Label, m.Unit))
		if m == v.latency {
			c.Y = logAxis(m.Label, m.Unit)
		}
		for _, r := range v.results {
			y := r.Value(m.Name)
			if y == nil || c.Y.Log && *y == 0 {
				continue
			}
			if position, swept := positions[r]; swept {
				c.AddPoint(v.sweptName(r, path), position, *y)
			} else { // The strategy lacks the parameter, and is the same for all its values.
				c.AddPoint(v.sweptName(r, path), ends[0], *y)
				c.AddPoint(v.sweptName(r, path), ends[len(ends)-1], *y)
			}
			if m == imbalance && name == "skew" && len(r.Sweep) == 1 && !v.severalCounts &&
				r.Strategy == "key-hash" && r.ImbalanceFloor != nil {
				c.AddPoint("lower bound without salting", positions[r], *r.ImbalanceFloor).Reference = true
			}
		}
		v.AddChart(c)
	}
}

// sweepValue converts a swept value to its base unit, so that 90s sorts before 2m. It returns NaN
// for a value that is not a quantity.
func sweepValue(s string) (float64, units.Kind) {
	if x, err := units.ParseFactor(strings.TrimPrefix(s, "zipf:")); err == nil {
		return x, units.KindNumber
	}
	if d, err := units.ParseDuration(s); err == nil {
		return d.Seconds(), units.KindSeconds
	}
	if r, err := units.ParseRate(s); err == nil && r.Bytes {
		return r.PerSecond, units.KindBytes
	} else if err == nil {
		return r.PerSecond, units.KindRate
	}
	return math.NaN(), units.KindNumber
}
