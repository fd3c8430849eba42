package views

import (
	"fmt"
	"math"
	"slices"
	"strings"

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
	for _, same := range groupBy(settings, func(s scenario.Setting) string { return s.Path }) {
		v.sweepCharts(same[0].Path)
	}
	if len(v.Charts) > 0 {
		return
	}
	const limit = 12
	counts := groupBy(v.results, func(r *scenario.Row) int { return r.Partitions })
	if len(counts) > limit || len(counts[0]) > limit {
		v.Explain("Charts of single results cover only the first %d partition counts and strategies.", limit)
	}
	for _, results := range first(counts, limit) {
		n := results[0].Partitions
		start := len(v.Charts)
		v.loadChart(results)
		v.latencyChart(results)
		v.lagChart(results)
		for _, c := range v.Charts[start:] {
			c.Name += fmt.Sprint("-", n)
		}
	}
}

// title adds the partition count unless the subtitle has it.
func (v simulation) title(s string, r *scenario.Row) string {
	if v.severalCounts {
		return s + ", " + units.Plural(r.Partitions, "partition")
	}
	return s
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

func (v simulation) loadChart(results []*scenario.Row) {
	c := v.chart("load", v.title("Load per partition", results[0]), partitionAxis(results...),
		axis("records", units.KindCount))
	for _, r := range results {
		bars := &reports.Bars{Name: r.Label}
		for _, l := range r.Load {
			bars.Values = append(bars.Values, float64(l.Records))
			bars.Even = append(bars.Even, l.Even)
		}
		c.Bars = append(c.Bars, bars)
	}
	v.AddChart(c)
}

func (v simulation) latencyChart(results []*scenario.Row) {
	c := v.chart("latency-ordering", v.title("Latency against reordering", results[0]),
		axis("reordered records", units.KindShare), logAxis(v.latency.Label, units.KindSeconds))
	for _, r := range results {
		m := reports.Mark{Name: r.Label, Point: reports.Point{X: r.ReorderedShare, Y: value(r.Value(v.latency.Name))}}
		if !r.KeepsUp() && !v.ofTenants {
			m.Name += " (cannot keep up)"
			m.Tone = reports.Overloaded
		} else if slices.Contains(r.IncompleteLatencies, v.latency.Name) {
			m.Name += " (at least)"
		}
		if m.Y > 0 {
			c.Marks = append(c.Marks, m)
		} else {
			c.Subtitle += " " + r.Label + " has no p99 latency."
		}
	}
	if len(results) > 1 {
		v.AddChart(c)
	}
}

func (v simulation) lagChart(results []*scenario.Row) {
	c := v.chart("lag", v.title("Lag of the worst partition", results[0]),
		axis("time", units.KindSeconds), axis("records", units.KindCount))
	for _, r := range results {
		for _, p := range r.Series {
			c.AddPoint(r.Label, p.Seconds, float64(p.LagMax))
		}
	}
	v.AddChart(c)
}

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
				imbalance.AddPoint("lower bound without salting", position, *r.ImbalanceFloor).Reference = true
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
