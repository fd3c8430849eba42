package layout

import (
	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/reports/document"
)

// Axis returns a linear axis.
func Axis(label string, unit units.Kind) document.Axis {
	return document.Axis{Label: label, Unit: unit}
}

// LogAxis returns a logarithmic axis, which says so.
func LogAxis(label string, unit units.Kind) document.Axis {
	return document.Axis{Label: label, Remark: "log scale", Unit: unit, Log: true}
}

// NewTenantChart returns a chart for [AddTenantLatency].
func NewTenantChart(title, subtitle string) *document.Chart {
	subtitle += " Behind an overloaded consumer, the wait grows with the length of the run."
	x := LogAxis("worst p99 of other tenants", units.KindSeconds)
	return &document.Chart{Name: "tenants", Title: title, Subtitle: subtitle, X: x}
}

// AddTenantLatency adds the worst latency of the other tenants under one strategy.
func AddTenantLatency(c *document.Chart, name string, r *bench.Result, tone document.Tone) {
	if x := cell.OrNaN(r.TenantP99MaxSeconds); x > 0 {
		c.Dots = append(c.Dots, document.Dot{Name: name, Value: x, Low: x, High: x, Tone: tone})
	} else {
		c.Subtitle += " There is no p99 latency for " + name + "."
	}
}

// NewLagChart returns a chart for [AddLag].
func NewLagChart(title, subtitle string) *document.Chart {
	return &document.Chart{
		Name: "lag", Title: title, Subtitle: subtitle,
		X: Axis("time", units.KindSeconds), Y: document.CountAxis("record").WithRemark("waiting on the worst partition"),
	}
}

// AddLag ends its line with the traffic. After that, lag falls only because the producers have stopped. It returns the
// highest lag of the line, which is from one run, whereas r.LagMax can be the median of several.
func AddLag(c *document.Chart, name string, r *bench.Result, tone document.Tone) (highest int64) {
	for _, p := range r.Series {
		c.AddPoint(name, min(p.Seconds, r.DurationSeconds), float64(p.LagMax)).Tone = tone
		highest = max(highest, p.LagMax)
		if p.Seconds >= r.DurationSeconds {
			break
		}
	}
	return highest
}

// Lags reports whether a run has more lag than the noise of short queues, which is not worth a chart.
func Lags(r *bench.Result) bool { return r.LagEpisodes > 0 || overloaded(r) }

func overloaded(r *bench.Result) bool { return r.Utilisation > 1 || !r.KeepsUp() }

// LagTrend continues a title that starts with "The lag". If an overload still builds up lag when the traffic ends, the height
// would only reflect the length of the run, so the result has the rate of growth instead.
func LagTrend(r *bench.Result) string {
	// The lag of a consumer's partitions rises in turns, so the highest point need not be the last. With a lower share of the
	// run, a burst that is already draining would count as growth.
	const late = 0.8
	var peak, half bench.SeriesPoint
	for _, p := range r.Series {
		if p.LagMax >= peak.LagMax {
			peak = p
		}
	}
	if !overloaded(r) || peak.Seconds < late*r.DurationSeconds {
		return "peaks at " + units.Plural(r.LagMax, "record")
	}
	peak.Seconds = min(peak.Seconds, r.DurationSeconds)
	for _, p := range r.Series { // The overload may have begun late, so the rate is that of the upper half of the rise.
		if p.Seconds < peak.Seconds && p.LagMax <= peak.LagMax/2 {
			half = p
		}
	}
	return "grows by " + units.FormatRate(units.Round(float64(peak.LagMax-half.LagMax)/(peak.Seconds-half.Seconds), 2))
}
