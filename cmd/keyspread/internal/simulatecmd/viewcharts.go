package simulatecmd

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// charts adds all charts. The first one has the title.
func (v simulation) charts(title string) {
	if v.Grows() {
		v.AddChart(v.GrowthFigure(title))
		title = v.sweepTitle(busiestConsumer())
	}
	before := len(v.Charts)
	var settings []scenario.Setting
	for _, r := range v.Results {
		settings = append(settings, r.Sweep...)
	}
	// The parameter with the most values comes first, because its charts need the fewest lines.
	sweeps := layout.GroupBy(settings, func(s scenario.Setting) string { return s.Path })
	values := func(same []scenario.Setting) int {
		return len(layout.GroupBy(same, func(s scenario.Setting) string { return s.Value }))
	}
	slices.SortStableFunc(sweeps, func(a, b []scenario.Setting) int { return values(b) - values(a) })
	for _, same := range sweeps {
		v.sweepCharts(same[0].Path, title)
	}
	hasCurves := len(v.Charts) > before
	if !v.OnlyMigrations() {
		v.AddChart(v.Figure(title))
	}
	if hasCurves { // The curves show a sweep better than a chart of each value would.
		return
	}
	if v.WithTenants() && v.Assumed == nil {
		v.AddChart(v.tenantChart())
	}
	// More panels or lines than these could not be told apart. The charts then keep the rows that the summary states.
	const legible = 4
	v.Stated = layout.First(v.Stated, legible)
	rows := v.Results
	if len(rows) > legible {
		rows = v.Stated
	}
	if !v.InBytes { // The chart counts records, and would contradict the table.
		v.AddChart(v.loadChart(rows))
	}
	if v.Assumed == nil {
		v.AddChart(v.lagChart(rows))
	}
}

func busiestConsumer() metrics.Metric {
	m, _ := metrics.Lookup("utilisation")
	m.Label = "load of the busiest consumer"
	return m
}

// contrast gives a figure for each of the stated rows.
func (v simulation) contrast(subject string, figure func(*scenario.Row) string) string {
	var figures []string
	for _, r := range v.Stated {
		figures = append(figures, figure(r)+" with "+v.Name(r))
	}
	return subject + " " + strings.Join(figures, ", ")
}

// partitionAxis explains the numbers of the partitions if a strategy has a second topic.
func partitionAxis(results ...*scenario.Row) document.Axis {
	for _, r := range results {
		if n := len(r.Load); n > 0 && !r.Load[n-1].Topic.IsZero() {
			return layout.Axis("partition", units.KindCount).WithRemark("with the separate topic last")
		}
	}
	return layout.Axis("partition", units.KindCount)
}

func (v simulation) loadChart(results []*scenario.Row) *document.Chart {
	title := v.contrast("The imbalance is", func(r *scenario.Row) string { return units.FormatRatio(cell.OrNaN(r.Imbalance)) })
	c := v.NewChart("load", title, partitionAxis(results...), document.CountAxis("record"))
	if results[0].Namings > 0 {
		c.Subtitle += " The bars are for a typical set of generated keys."
	}
	for _, r := range results {
		bars := &document.Bars{Name: v.Name(r), Imbalance: *cmp.Or(r.Imbalance, new(0.0))}
		for _, l := range r.Load {
			bars.Values = append(bars.Values, float64(l.Records))
			bars.Even = append(bars.Even, l.Even)
		}
		for _, k := range layout.First(r.HeavyKeys, 1) {
			for _, records := range k.Records {
				bars.Highlight = wording.TheKey(k.Key)
				bars.Highlighted = append(bars.Highlighted, float64(records))
			}
		}
		c.Bars = append(c.Bars, bars)
	}
	return c
}

// tenantLatency is the metric of the tenants that are not noisy.
const tenantLatency = "tenantP99MaxSeconds"

func delayed(r *scenario.Row) float64 { return cell.OrNaN(r.Value("delayedTenants")) }

// tenantChart is for the first count, because a row for each strategy at each count would be too many.
func (v simulation) tenantChart() *document.Chart {
	if !slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return delayed(r) > 0 }) {
		return nil
	}
	title := v.contrast("The number of delayed tenants is", func(r *scenario.Row) string { return units.FormatNumber(delayed(r)) })
	c := layout.NewTenantChart(title, v.Subtitle)
	for _, r := range v.Results {
		name := v.Name(r)
		if slices.Contains(r.IncompleteLatencies, tenantLatency) {
			name += " (at least)"
		}
		if r.Hindsight {
			name += ", given the hot keys in advance"
		}
		if r.Partitions == v.Results[0].Partitions || slices.Contains(v.Stated, r) {
			layout.AddTenantLatency(c, name, r.Result, "")
		}
	}
	return c
}

func (v simulation) lagChart(results []*scenario.Row) *document.Chart {
	if !slices.ContainsFunc(results, func(r *scenario.Row) bool { return layout.Lags(r.Result) }) {
		return nil
	}
	title := v.contrast("The lag", func(r *scenario.Row) string { return layout.LagTrend(r.Result) })
	c := layout.NewLagChart(title, v.Subtitle)
	for _, r := range results {
		layout.AddLag(c, v.Name(r), r.Result, "")
	}
	if results[0].Runs > 1 || results[0].Timings > 1 {
		c.Subtitle += " A peak in the title is the median of several runs, and the lines show one of them."
	}
	return c
}

func lastField(path string) string { return path[strings.LastIndexByte(path, '.')+1:] }

// sweptName names the line of a row: by its strategy and its swept values, apart from that of one path.
func (v simulation) sweptName(r *scenario.Row, except string) string {
	name := r.Curve
	if r.Migration != "" {
		name += ", " + r.Migration
	}
	twins := slices.DeleteFunc(slices.Clone(v.Results), func(other *scenario.Row) bool {
		return !slices.Equal(other.Sweep, r.Sweep) || other.Partitions != r.Partitions ||
			other.Migration != r.Migration || other.Curve != r.Curve
	})
	if len(twins) > 1 { // The scenario lists the strategy several times, with other parameters.
		name += fmt.Sprintf(" #%d", slices.Index(twins, r)+1)
	}
	for _, s := range r.Sweep {
		if s.Path != except {
			name += ", " + lastField(s.Path) + " " + s.Value
		}
	}
	if v.SeveralCounts() {
		name += fmt.Sprint(" on ", r.Partitions)
	}
	if r.Hindsight {
		name += ", given the hot keys in advance"
	}
	return name
}

// sweepTitle states the range of a metric over all rows.
func (v simulation) sweepTitle(m metrics.Metric) string {
	rows := slices.DeleteFunc(slices.Clone(v.Results), func(r *scenario.Row) bool { return r.Value(m.Name) == nil })
	if len(rows) == 0 {
		return ""
	}
	byValue := func(a, b *scenario.Row) int { return cmp.Compare(*a.Value(m.Name), *b.Value(m.Name)) }
	// The latency of an overloaded row only reflects the length of the run, unless the other tenants are protected.
	grows := func(r *scenario.Row) bool {
		return m.Unit == units.KindSeconds && !r.KeepsUp() && (m.Name != tenantLatency || delayed(r) != 0)
	}
	lowest, highest := slices.MinFunc(rows, byValue), slices.MaxFunc(rows, byValue)
	with := func(r *scenario.Row) string {
		text := fmt.Sprintf("%s (%s)", m.Unit.Format(*r.Value(m.Name)), v.sweptName(r, ""))
		if slices.Contains(r.IncompleteLatencies, m.Name) {
			return "at least " + text
		}
		return text
	}
	switch {
	case grows(lowest):
		return fmt.Sprintf("The %s keeps growing, even at best (%s)", m.Label, v.sweptName(lowest, ""))
	case grows(highest):
		return fmt.Sprintf("The %s is %s at best, and keeps growing at worst (%s)", m.Label, with(lowest), v.sweptName(highest, ""))
	}
	return fmt.Sprintf("The %s ranges from %s to %s", m.Label, with(lowest), with(highest))
}

// sweepCharts plots every row against one swept parameter, if that is numeric. The title is that of the utilisation.
func (v simulation) sweepCharts(path, title string) {
	name, x := lastField(path), layout.Axis(scenario.Heading(path), units.KindNumber)
	if name == "distribution" {
		name, x.Label = "skew", "Zipf exponent of "+path
	}
	positions := map[*scenario.Row]float64{}
	for _, r := range v.Results {
		if i := slices.IndexFunc(r.Sweep, func(s scenario.Setting) bool { return s.Path == path }); i >= 0 {
			if positions[r], x.Unit = sweepValue(r.Sweep[i].Value); math.IsNaN(positions[r]) {
				return
			}
		}
	}
	ends := slices.Sorted(maps.Values(positions))
	imbalance, _ := metrics.Lookup("imbalance")
	reordered, _ := metrics.Lookup("reorderedShare")
	reordered.Label = "share of the records out of order"
	utilisation := busiestConsumer()
	latency, _ := metrics.Lookup("latencyP99Seconds")
	if slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return delayed(r) > 0 || r.QuotaHeld != nil }) {
		latency, _ = metrics.Lookup(tenantLatency)
	}
	suffixes := []string{"utilisation", "latency", "imbalance", "reordered"}
	for i, m := range []metrics.Metric{utilisation, latency, imbalance, reordered} {
		c := v.NewChart("sweep-"+name+"-"+suffixes[i], v.sweepTitle(m), x, layout.Axis(m.Label, m.Unit))
		switch m {
		case utilisation:
			c.Title, c.Limit = title, metrics.UtilisationLimit
		case latency:
			c.Y = layout.LogAxis(m.Label, m.Unit)
		}
		for _, r := range v.Results {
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
			if m == imbalance && name == "skew" && len(r.Sweep) == 1 && !v.SeveralCounts() &&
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
	if x, err := units.ParseShare(s); err == nil && strings.HasSuffix(s, "%") {
		return x, units.KindShare
	}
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
	if n, err := units.ParseQuantity(s); err == nil {
		return n, units.KindCount
	}
	if size, err := units.ParseSize(s); err == nil {
		return float64(size), units.KindBytes
	}
	return math.NaN(), units.KindNumber
}
