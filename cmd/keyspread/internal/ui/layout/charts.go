package layout

import (
	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/units"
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
