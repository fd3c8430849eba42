package views

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/units"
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
	for _, same := range groupBy(settings, func(s scenario.Setting) string { return s.Path }) {
		v.sweepCharts(same[0].Path)
	}
	if len(v.Charts) > 0 {
		return
	}
	for _, results := range groupBy(v.results, func(r *bench.Result) int { return r.Partitions }) {
		v.tradeoffChart(results)
	}
	lag := v.chart("lag", "Lag of the worst partition", axis("time", units.KindSeconds), axis("records", units.KindCount))
	for _, r := range v.results {
		for _, p := range r.Series {
			lag.AddPoint(v.name(r), p.Seconds, float64(p.LagMax))
		}
	}
	v.AddChart(lag)
	for i, r := range first(v.results, 12) {
		suffix := fmt.Sprintf("-%d-%s-%d", i+1, r.Strategy, r.Partitions)
		c := v.chart("load"+suffix, "Load per partition: "+v.name(r), axis("partition", units.KindCount),
			axis("records", units.KindCount))
		c.Bars = new(reports.Bars)
		for _, l := range r.Load {
			c.Bars.Values, c.Bars.Even = append(c.Bars.Values, float64(l.Records)), append(c.Bars.Even, l.Even)
			if l.Topic != "" {
				c.X.Label = "partition (topic " + l.Topic + " comes last)"
			}
		}
		v.AddChart(c)
		v.tenantCharts(r, suffix)
	}
}

func (v simulation) tradeoffChart(results []*bench.Result) {
	if len(results) < 2 {
		return
	}
	c := &reports.Chart{
		Name: "tradeoff", Title: "Strategies on " + units.Plural(results[0].Partitions,
			"partition") + " (lower is better)", Subtitle: v.subtitle, Panels: new(reports.Panels),
	}
	if v.severalCounts {
		c.Name += fmt.Sprint("-", results[0].Partitions)
	}
	for _, r := range results {
		c.Panels.Rows = append(c.Panels.Rows, reports.PanelRow{Name: r.Label, Optimal: r.ParetoOptimal})
	}
	for _, m := range metrics.Table {
		unknown := func(r *bench.Result) bool { return r.Value(m.Name) == nil }
		if !slices.Contains(tradeoffMetrics, m.Name) || slices.ContainsFunc(results, unknown) {
			continue
		}
		c.Panels.Metrics = append(c.Panels.Metrics, axis(m.Label, m.Unit))
		for i, r := range results {
			c.Panels.Rows[i].Values = append(c.Panels.Rows[i].Values, *r.Value(m.Name))
		}
	}
	v.AddChart(c)
}

var tradeoffMetrics = []string{"imbalance", "latencyP99Seconds", "reorderedShare", "fanOutMean"}

// sweepCharts plots imbalance and reordering against one swept parameter, if it is numeric.
func (v simulation) sweepCharts(path string) {
	lastField := func(path string) string { return path[strings.LastIndexByte(path, '.')+1:] }
	name, x := lastField(path), axis(path, units.KindNumber)
	if name == "distribution" {
		name, x.Label = "skew", "Zipf exponent of "+path
	}
	imbalance := v.chart("sweep-"+name+"-imbalance", "Imbalance by "+name, x, axis("imbalance", units.KindRatio))
	reordered := v.chart("sweep-"+name+"-reordered", "Reordering by "+name, x, axis("reordered records", units.KindShare))
	for _, r := range v.results {
		series, position := r.Strategy, math.NaN()
		for _, s := range r.Sweep {
			if s.Path == path {
				position, x.Unit = sweepValue(s.Value)
			} else {
				series += " " + lastField(s.Path) + "=" + s.Value
			}
		}
		if v.severalCounts {
			series += fmt.Sprint(" on ", r.Partitions)
		}
		if position >= 0 && r.Imbalance != nil {
			imbalance.X, reordered.X = x, x
			imbalance.AddPoint(series, position, *r.Imbalance)
			reordered.AddPoint(series, position, r.ReorderedShare)
		}
	}
	for _, r := range v.results {
		if name == "skew" && len(r.Sweep) == 1 && !v.severalCounts && r.Strategy == "key-hash" && r.ImbalanceFloor != nil {
			if position, _ := sweepValue(r.Sweep[0].Value); position >= 0 {
				imbalance.AddPoint("lower bound without splitting keys", position, *r.ImbalanceFloor).Reference = true
			}
		}
	}
	v.AddChart(imbalance)
	v.AddChart(reordered)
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

func (v simulation) tenantCharts(r *bench.Result, suffix string) {
	latency := v.chart("tenant-latency"+suffix, "Latency per tenant: "+v.name(r),
		logAxis("p99 latency, with a line to its value without the noisy tenant", units.KindSeconds), reports.Axis{})
	throughput := v.chart("tenant-share"+suffix, "Throughput per tenant: "+v.name(r),
		axis("throughput, with a line to the fair share", units.KindRate), reports.Axis{})
	partitions := v.chart("tenant-map"+suffix, "Records per tenant and partition: "+v.name(r),
		axis("partition", units.KindCount), reports.Axis{})
	dot := func(name string, x, reference float64) reports.Dot {
		return reports.Dot{Name: name, Value: x, Low: min(x, reference), High: max(x, reference)}
	}
	m := &reports.HeatMap{Columns: len(r.Load)}
	for _, t := range r.TenantLoads {
		if d := dot(t.Tenant, value(t.LatencyP99Seconds), value(t.BaselineP99Seconds)); d.Low > 0 {
			latency.Dots = append(latency.Dots, d)
		}
		throughput.Dots = append(throughput.Dots, dot(t.Tenant, t.DoneRate, t.EntitledRate))
		if len(t.Load) > 0 && m.Rows < 16 {
			for p, records := range t.Load {
				m.Cells = append(m.Cells, reports.HeatCell{Row: m.Rows, Column: p, Value: float64(records)})
			}
			m.Rows, m.RowNames, partitions.HeatMap = m.Rows+1, append(m.RowNames, t.Tenant), m
		}
	}
	v.AddChart(latency)
	v.AddChart(throughput)
	v.AddChart(partitions)
}
