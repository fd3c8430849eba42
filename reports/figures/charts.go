package figures

import (
	"cmp"
	"fmt"
	"image/color"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// A chart with more lines or rows than these limits is illegible, so the rest are left out.
const (
	maxLines = 14
	maxRows  = 20
)

// overloaded is the multiple of the even share above which a bar is highlighted.
const overloaded = 1.2

// truncate returns the first n items, and states on the figure if there were more.
func truncate[T any](c *canvas, items []T, n int) []T {
	if len(items) <= n {
		return items
	}
	c.caption(fmt.Sprintf("Only the first %d of %d series are shown.", n, len(items)), subtitleStyle)
	return items[:n]
}

func (c *canvas) lines(chart *reports.Chart) error {
	p := c.newPlot(chart.X, chart.Y)
	var legend []legendEntry
	for i, series := range truncate(c, chart.Lines, maxLines) {
		var points plotter.XYs
		for _, point := range series.Points {
			if err := cmp.Or(checkValues(chart.X, point.X), checkValues(chart.Y, point.Y)); err != nil {
				return err
			}
			points = append(points, plotter.XY(point))
		}
		slices.SortStableFunc(points, func(a, b plotter.XY) int { return cmp.Compare(a.X, b.X) })
		style := draw.LineStyle{Color: lineColours[i%len(lineColours)], Width: 1.8, Dashes: lineDashes[i%len(lineDashes)]}
		if series.Reference {
			style.Width, style.Dashes = 1.4, []vg.Length{2, 3}
		} else if len(points) <= 25 {
			p.Add(markers(points, style.Color, 3))
		} else if len(points) > 500 {
			style.Width, style.Dashes = 0.8, nil
		}
		p.Add(&plotter.Line{XYs: points, LineStyle: style})
		if len(points) == 1 {
			p.Add(markers(points, style.Color, 5))
			legend = append(legend, swatch(series.Name, style.Color))
		} else {
			legend = append(legend, legendEntry{series.Name, style})
		}
	}
	extend(&p.X, chart.X.Log, 1.02)
	extend(&p.Y, chart.Y.Log, 1.1)
	c.legend(legend...)
	c.caption(chart.Y.Label, axisStyle)
	p.Draw(c.Canvas)
	return nil
}

func markers(points plotter.XYs, fill color.Color, radius vg.Length) plot.Plotter {
	return &plotter.Scatter{
		XYs: points, GlyphStyle: draw.GlyphStyle{Color: fill, Radius: radius, Shape: draw.CircleGlyph{}},
	}
}

// label returns a text at a data position. It is vertically centred.
func label(x, y float64, s string, style text.Style, offset vg.Point) plot.Plotter {
	style.YAlign = draw.YCenter
	return &plotter.Labels{
		XYs: plotter.XYs{{X: x, Y: y}}, Labels: []string{s}, TextStyle: []text.Style{style}, Offset: offset,
	}
}

func (c *canvas) bars(chart *reports.Chart) error {
	b, n := chart.Bars, len(chart.Bars.Values)
	even := b.Even
	if len(even) != n {
		even = slices.Repeat([]float64{stat.Mean(b.Values, nil)}, n)
	}
	if err := cmp.Or(checkValues(chart.Y, slices.Concat(b.Values, even)...),
		checkValues(chart.Y, b.HighlightValue)); err != nil {
		return err
	}
	// Beyond maxBars partitions, each bar shows the maximum of a group, so that no peak is lost.
	const maxBars = 300
	group := (n + maxBars - 1) / maxBars
	bin := func(i int, value float64) plotter.HistogramBin {
		first := i / group * group
		return plotter.HistogramBin{Min: float64(first) - 0.39, Max: float64(min(first+group, n)) - 0.61, Weight: value}
	}
	normal, high := &plotter.Histogram{FillColor: blue}, &plotter.Histogram{FillColor: orange}
	reference := &plotter.Line{LineStyle: referenceLine}
	for first := 0; first < n; first += group {
		end := min(first+group, n)
		i := first + floats.MaxIdx(b.Values[first:end])
		layer := normal
		if b.Values[i] > overloaded*even[i] {
			layer = high
		}
		layer.Bins = append(layer.Bins, bin(i, b.Values[i]))
		reference.XYs = append(reference.XYs, plotter.XY{X: float64(first) - 0.5, Y: even[i]}, plotter.XY{
			X: float64(end) - 0.5, Y: even[i],
		})
	}
	p := c.newPlot(chart.X, chart.Y)
	p.Add(normal, high)
	legend := []legendEntry{{"even share", referenceLine}}
	if len(high.Bins) > 0 {
		legend = append(legend, swatch(fmt.Sprintf("above %g× the even share", overloaded), orange))
	}
	if b.Highlight != "" && b.HighlightIndex >= 0 && b.HighlightIndex < n {
		p.Add(&plotter.Histogram{
			FillColor: vermillion, Bins: []plotter.HistogramBin{bin(b.HighlightIndex, b.HighlightValue)},
		})
		legend = append(legend, swatch(shorten(b.Highlight, 50), vermillion))
	}
	p.Add(reference)
	if peak := floats.MaxIdx(b.Values); even[peak] > 0 {
		style := noteStyle
		style.XAlign = draw.XCenter
		p.Add(label(float64(peak), b.Values[peak], units.FormatRatio(b.Values[peak]/even[peak]), style, vg.Point{Y: 9}))
	}
	p.X.Tick.Marker = indexTicks(n)
	extend(&p.Y, false, 1.12)
	c.legend(legend...)
	if group > 1 {
		c.caption(fmt.Sprintf("%s (each bar is the maximum of %d)", chart.Y.Label, group), axisStyle)
	} else {
		c.caption(chart.Y.Label, axisStyle)
	}
	p.Draw(c.Canvas)
	return nil
}

// nameRows labels the Y axis with one name per row, from top to bottom.
func (c *canvas) nameRows(p *plot.Plot, names []string) {
	var ticks plot.ConstantTicks
	for i, name := range names {
		ticks = append(ticks, plot.Tick{Value: float64(-i), Label: shorten(c.escape(name), 38)})
	}
	p.Y.Min, p.Y.Max, p.Y.Tick.Marker = 0.5-float64(len(names)), 0.5, ticks
}

func (c *canvas) dots(chart *reports.Chart) error {
	p := c.newPlot(chart.X, chart.Y)
	var names []string
	for i, dot := range truncate(c, chart.Dots, maxRows) {
		if err := checkValues(chart.X, dot.Value, dot.Low, dot.High); err != nil {
			return err
		}
		y := float64(-i)
		p.Add(
			&plotter.Line{
				XYs: plotter.XYs{{X: dot.Low, Y: y}, {X: dot.High, Y: y}}, LineStyle: draw.LineStyle{Color: darkBlue, Width: 1.6},
			},
			markers(plotter.XYs{{X: dot.Value, Y: y}}, darkBlue, 4.5),
			label(dot.High, y, chart.X.Unit.Format(dot.Value), legendStyle, vg.Point{X: 8}),
		)
		names = append(names, dot.Name)
	}
	c.nameRows(p, names)
	extend(&p.X, chart.X.Log, 1.1)
	p.Draw(c.Canvas)
	return nil
}

func (c *canvas) panels(panels *reports.Panels) error {
	rows := truncate(c, panels.Rows, maxRows)
	c.legend(swatch("Pareto-optimal", darkBlue), swatch("dominated or overloaded", grey))
	var names []string
	var nameWidth vg.Length
	for _, row := range rows {
		names = append(names, row.Name)
		nameWidth = max(nameWidth, tickStyle.Width(shorten(c.escape(row.Name), 38)))
	}
	panelWidth := (c.Size().X - nameWidth) / vg.Length(len(panels.Metrics))
	for m, metric := range panels.Metrics {
		area := *c
		area.Min.X += nameWidth + vg.Length(m)*panelWidth + 8
		area.Max.X = area.Min.X + panelWidth - 16
		area.caption(metric.Label, noteStyle)
		p := plot.New()
		p.BackgroundColor, p.Y = nil, c.newPlot(metric, reports.Axis{}).Y
		for i, row := range rows {
			value := row.Values[m]
			if err := checkValues(metric, value); err != nil {
				return err
			}
			bar := &plotter.BarChart{Values: plotter.Values{value}, XMin: float64(-i), Horizontal: true, Color: grey}
			bar.Width = min(22, 0.6*area.Size().Y/vg.Length(len(rows)))
			if row.Optimal {
				bar.Color = darkBlue
			}
			p.Add(bar, label(value, float64(-i), metric.Unit.Format(value), legendStyle, vg.Point{X: 4}))
		}
		c.nameRows(p, names)
		extend(&p.X, false, 1)
		p.HideX()
		if m == 0 {
			area.Min.X = c.Min.X
		} else {
			p.HideY()
		}
		p.Draw(area.Canvas)
	}
	return nil
}
