package figures

import (
	"cmp"
	"fmt"
	"image/color"
	"maps"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// A chart with more lines is illegible, so the rest are left out.
const maxLines = 14

// truncate returns the first n items, and states on the figure if there were more.
func truncate[T any](c *canvas, items []T, n int) []T {
	if len(items) <= n {
		return items
	}
	c.caption(fmt.Sprintf("Only the first %d of %d series are shown.", n, len(items)), subtitleStyle)
	return items[:n]
}

func (c *canvas) lines(chart *document.Chart) error {
	p := newPlot(chart.X, chart.Y)
	var legend []legendEntry
	var paths []plotter.XYs // what labels must not cover
	lines, marks := truncate(c, chart.Lines, maxLines), truncate(c, chart.Marks, maxLines)
	for i, series := range lines {
		var points plotter.XYs
		for _, point := range series.Points {
			if err := cmp.Or(checkValues(chart.X, point.X), checkValues(chart.Y, point.Y)); err != nil {
				return err
			}
			points = append(points, plotter.XY(point))
		}
		slices.SortStableFunc(points, func(a, b plotter.XY) int { return cmp.Compare(a.X, b.X) })
		style := seriesLine(i, series.Tone)
		if series.Join == document.Unjoined || len(points) == 1 && !series.Reference {
			p.Add(markers(points, style.Color, markRadius-vg.Length(min(2, len(points)/10))))
			legend = append(legend, swatch(series.Name, style.Color))
			paths = append(paths, slices.Collect(slices.Chunk(points, 1))...)
			continue
		}
		if series.Reference {
			style = referenceLine
			style.Dashes = referenceDashes[i%len(referenceDashes)]
		} else if len(points) <= 25 && (len(marks) == 0 || chart.X.TicksAt != nil) {
			p.Add(markers(points, style.Color, 3))
		} else if len(points) > 600 {
			style.Width, style.Dashes = 0.8, nil
		}
		p.Add(&plotter.Line{XYs: points, LineStyle: style})
		legend = append(legend, legendEntry{label: series.Name, line: style})
		paths = append(paths, points)
	}
	for _, m := range marks {
		if err := cmp.Or(checkValues(chart.X, m.X), checkValues(chart.Y, m.Y)); err != nil {
			return err
		}
		p.Add(markers(plotter.XYs{plotter.XY(m.Point)}, toneColours[m.Tone], markRadius))
	}
	extend(&p.X, chart.X.Log, 1.03)
	rule := func(y float64, style draw.LineStyle) {
		ends := plotter.XYs{{X: p.X.Min, Y: y}, {X: p.X.Max, Y: y}}
		p.Add(&plotter.Line{XYs: ends, LineStyle: style})
		paths = append(paths, ends)
	}
	for _, level := range chart.Levels {
		if err := cmp.Or(checkValues(chart.X, level.X), checkValues(chart.Y, level.Y)); err != nil {
			return err
		}
		rule(level.Y, levelLine)
	}
	if chart.Limit > 0 {
		rule(1, capacityLine)
		legend = append(legend, legendEntry{label: format(chart.Y, 1) + " full", line: capacityLine})
	}
	if 0 < chart.Limit && chart.Limit < 1 {
		rule(chart.Limit, referenceLine)
		legend = append(legend, legendEntry{label: format(chart.Y, chart.Limit) + " target", line: referenceLine})
	}
	if chart.Y.Unit == units.KindShare && p.Y.Max <= 1 { // The room for labels must not suggest a share above 100%.
		p.Y.Tick.Marker = plot.TickerFunc(func(low, high float64) []plot.Tick {
			return ticker(chart.Y).Ticks(low, min(1, high))
		})
	}
	if len(marks)+len(chart.Levels) > 0 && chart.Y.Log { // The labels need room.
		extend(&p.Y, true, max(1.5, math.Pow(p.Y.Max/p.Y.Min, 0.12)))
	}
	if room := (p.Y.Max - p.Y.Min) / 6; chart.Limit > 0 && room > 0 {
		// The limits give the scale its meaning, so it need not start at 0. That keeps close points apart.
		p.Y.Min, p.Y.Max = max(0, p.Y.Min-room), p.Y.Max+room/2
	} else {
		extend(&p.Y, chart.Y.Log, 1.1)
	}
	c.legend(legend...)
	c.caption(chart.Y.Caption(), axisStyle)
	f := c.plot(p, max(c.plotHeight(), min(40*vg.Length(len(marks)), 300)), chart.X.Caption())
	c.hoverLines(f, chart, lines)
	c.labelMarks(f, chart, marks, paths)
	return nil
}

// seriesLine returns the style of the series with index i.
func seriesLine(i int, tone document.Tone) draw.LineStyle {
	style := draw.LineStyle{Color: lineColours[i%len(lineColours)], Width: 1.8, Dashes: lineDashes[i%len(lineDashes)]}
	if tone != "" {
		style.Color = toneColours[tone]
	}
	if tone == document.Recommended { // The width tells this line from the others without colour.
		style.Width, style.Dashes = 2.8, nil
	}
	return style
}

const markRadius = 5

// hoverLines divides the plot into vertical strips. Each names the highest point of every line within it.
func (c *canvas) hoverLines(f frame, chart *document.Chart, lines []document.Line) {
	width := f.Size().X / vg.Length(min(60, 180/max(1, len(lines))))
	strips := map[int][]string{}
	for _, line := range lines {
		highest := map[int]document.Point{}
		for _, p := range line.Points {
			i := int((f.x(p.X) - f.Min.X) / width)
			if other, ok := highest[i]; !ok || p.Y > other.Y {
				highest[i] = p
			}
		}
		for i, p := range highest {
			strips[i] = append(strips[i], describePoint(chart, line.Name, p))
		}
	}
	// A strip extends halfway to the next one that has points.
	left, used := f.Min.X, slices.Sorted(maps.Keys(strips))
	for n, i := range used {
		right := f.Max.X
		if n+1 < len(used) {
			right = f.Min.X + width*vg.Length(i+1+used[n+1])/2
		}
		c.hover(rectangle(left, f.Min.Y, right, f.Max.Y), strips[i]...)
		left = right
	}
}

func describePoint(chart *document.Chart, label string, p document.Point) string {
	y := quantity(chart.Y, p.Y)
	if chart.Limit > 0 && chart.Y.Unit == units.KindShare {
		y = strings.TrimSpace(chart.Y.Label + " " + units.FormatUtilisation(p.Y, chart.Limit))
	}
	return fmt.Sprintf("%s: %s at %s", shorten(label, 80), y, quantity(chart.X, p.X))
}

// labelMarks writes the names of levels and marks, and keeps them off the paths.
func (c *canvas) labelMarks(f frame, chart *document.Chart, marks []document.Mark, paths []plotter.XYs) {
	if len(marks)+len(chart.Levels) == 0 {
		return
	}
	l := labeller{canvas: c, frame: f}
	for _, m := range marks {
		l.solid = append(l.solid, around(f.at(m.X, m.Y), markRadius+1))
	}
	for _, path := range paths {
		for i, to := range path {
			from := path[max(0, i-1)]
			l.addLine(f.at(from.X, from.Y), f.at(to.X, to.Y))
		}
	}
	for _, level := range chart.Levels {
		l.write(level.Name, f.at(level.X, level.Y), levelLine.Color)
	}
	for i, m := range marks {
		c.hover(l.write(m.Name, f.at(m.X, m.Y), toneInks[m.Tone]), describePoint(chart, m.Name, m.Point))
		var here []string
		for j, other := range marks {
			if overlap(l.solid[i], l.solid[j]) {
				here = append(here, describePoint(chart, other.Name, other.Point))
			}
		}
		c.hover(l.solid[i], here...)
	}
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

// evenShares returns the value of each bar under an even distribution.
func evenShares(b *document.Bars) []float64 {
	if len(b.Even) == len(b.Values) {
		return b.Even
	}
	return slices.Repeat([]float64{stat.Mean(b.Values, nil)}, len(b.Values))
}

// bars draws the panels with the same axes.
func (c *canvas) bars(chart *document.Chart) error {
	panels := truncate(c, chart.Bars, maxLines)
	top, n := 0.0, 0
	legend := []legendEntry{{label: "even share", line: referenceLine}}
	for _, b := range panels {
		values := slices.Concat(b.Values, evenShares(b))
		if err := checkValues(chart.Y, slices.Concat(values, b.Highlighted)...); err != nil {
			return err
		}
		if b.Highlighted != nil && len(b.Highlighted) != len(b.Values) {
			return fmt.Errorf("a panel has %d highlighted parts for %d bars", len(b.Highlighted), len(b.Values))
		}
		n = max(n, len(b.Values))
		top = max(top, slices.Max(values))
		entry := swatch(shorten(b.Highlight, 50), purple)
		listed := slices.ContainsFunc(legend, func(e legendEntry) bool { return e.label == entry.label })
		if b.Highlighted != nil && !listed {
			legend = append(legend, entry)
		}
	}
	c.legend(legend...)
	limit, label := min(150, 300/len(panels)), chart.Y.Caption()
	if n > limit {
		label += fmt.Sprintf(" (each bar is the maximum of %d %ss)", ceilDiv(n, limit), chart.X.Label)
	}
	c.caption(label, axisStyle)
	heading := func(c *canvas, i int) { c.caption(panels[i].Name, noteStyle) }
	c.panels(len(panels), heading, func(c *canvas, i int, height vg.Length) {
		p := newPlot(chart.X, chart.Y)
		p.X.Min = -barPadding(n)
		p.X.Max = float64(n-1) + barPadding(n)
		p.X.Tick.Marker = indexTicks(0, n)
		p.Y.Max = top
		extend(&p.Y, false, float64(1+24/height))
		c.barPanel(c.plot(p, height, chart.X.Caption()), chart, panels[i], limit)
	})
	return nil
}

const minPanelWidth = 220

// panels lays out n plots in a grid. Their headings can differ in height, but the plots of a row are level.
func (c *canvas) panels(n int, heading func(c *canvas, i int), body func(c *canvas, i int, height vg.Length)) {
	const gap = 24
	rows := ceilDiv(n, int(c.Size().X/minPanelWidth))
	columns := ceilDiv(n, rows)
	width, height := (c.Size().X+gap)/vg.Length(columns)-gap, c.plotHeight()
	if rows > 1 {
		height = 150
	}
	for first := 0; first < n; first += columns {
		areas := slices.Repeat([]canvas{*c}, min(columns, n-first))
		for i := range areas {
			areas[i].Min.X += vg.Length(i) * (width + gap)
			areas[i].Max.X = areas[i].Min.X + width
			heading(&areas[i], first+i)
			c.Max.Y = min(c.Max.Y, areas[i].Max.Y)
		}
		below := c.Max.Y
		for i := range areas {
			areas[i].Max.Y = below
			body(&areas[i], first+i, height)
			c.Max.Y = areas[i].Max.Y
		}
	}
}

func ceilDiv(a, b int) int { return (a-1)/b + 1 }

// barPanel draws at most limit bars.
func (c *canvas) barPanel(f frame, chart *document.Chart, b *document.Bars, limit int) {
	even := evenShares(b)
	var reference []vg.Point
	parts := columnsOf(f, b.Highlighted, 0, limit)
	for n, at := range columnsOf(f, b.Values, 0, limit) {
		i := at.position
		c.bar(f, at, silver)
		if parts != nil && parts[n].value > 0 {
			c.bar(f, parts[n], purple)
		}
		y := f.y(even[i])
		if last := len(reference) - 1; last > 0 && reference[last].Y == y {
			reference[last].X = at.right
		} else {
			reference = append(reference, vg.Point{X: at.left, Y: y}, vg.Point{X: at.right, Y: y})
		}
		text := span(chart.X, i, i+1) + ": " + quantity(chart.Y, b.Values[i])
		if even[i] > 0 && b.Imbalance == 0 {
			text += ", " + units.FormatRatio(b.Values[i]/even[i]) + " the even share"
		}
		c.hover(rectangle(at.left, f.Min.Y, at.right, f.Max.Y), text)
	}
	c.StrokeLines(referenceLine, reference)
	peak := 0 // Partitions that were added later have a smaller even share.
	for i, value := range b.Values {
		if value*even[peak] > b.Values[peak]*even[i] {
			peak = i
		}
	}
	if even[peak] > 0 {
		text := units.FormatRatio(cmp.Or(b.Imbalance, b.Values[peak]/even[peak]))
		width := noteStyle.Width(text)
		x := min(max(f.x(float64(peak))-width/2, f.Min.X), f.Max.X-width)
		c.FillText(noteStyle, vg.Point{X: x, Y: f.y(b.Values[peak]) + 16}, text)
	}
}

// nameRows labels the Y axis with one name per row, from top to bottom.
func (c *canvas) nameRows(p *plot.Plot, names []string) {
	var ticks plot.ConstantTicks
	for i, name := range names {
		ticks = append(ticks, plot.Tick{Value: float64(-i), Label: shorten(c.escape(name), min(44, int(c.Size().X/13)))})
	}
	p.Y.Min = 0.5 - float64(len(names))
	p.Y.Max = 0.5
	p.Y.Tick.Marker = ticks
}

// rowsHeight gives a long list closer rows, so that more of them fit one screen.
func rowsHeight(rows int) vg.Length {
	n := vg.Length(max(2, rows))
	return 24 + min(26*n, max(17*n, 400))
}

func startsGroup(dots []document.Dot, i int) bool {
	if i == 0 {
		return dots[0].Group != ""
	}
	return dots[i].Group != dots[i-1].Group
}

func (c *canvas) dots(chart *document.Chart) error {
	p, dots := newPlot(chart.X, chart.Y), truncate(c, chart.Dots, document.MaxRows)
	var names []string // by row; the heading of a group has a row without a name
	var rows []float64 // the position of each dot
	for i, dot := range dots {
		if err := checkValues(chart.X, dot.Value, dot.Low, dot.High); err != nil {
			return err
		}
		if startsGroup(dots, i) {
			names = append(names, "")
		}
		y, end := float64(-len(names)), dot.High
		rows = append(rows, y)
		if end > 0.8*chart.Limit { // The line would cross the label.
			end = max(end, chart.Limit)
		}
		p.Add(
			&plotter.Line{
				XYs:       plotter.XYs{{X: dot.Low, Y: y}, {X: dot.High, Y: y}},
				LineStyle: draw.LineStyle{Color: toneColours[dot.Tone], Width: 2},
			},
			markers(plotter.XYs{{X: dot.Value, Y: y}}, toneColours[dot.Tone], 5),
			label(end, y, chart.X.Unit.Format(dot.Value), legendStyle, vg.Point{X: 8}),
		)
		names = append(names, dot.Name)
	}
	if chart.Limit > 0 {
		ends := plotter.XYs{{X: chart.Limit, Y: 0.5}, {X: chart.Limit, Y: 0.5 - float64(len(names))}}
		p.Add(&plotter.Line{XYs: ends, LineStyle: referenceLine})
	}
	c.nameRows(p, names)
	if chart.X.Log {
		p.X.Min /= 1.5
	}
	extend(&p.X, chart.X.Log, 1.1)
	f := c.plot(p, rowsHeight(len(names)), chart.X.Caption())
	for i, dot := range dots {
		if startsGroup(dots, i) {
			c.FillText(noteStyle, vg.Point{X: c.Min.X, Y: f.y(rows[i] + 1.45)}, fit(c.escape(dot.Group), noteStyle, c.Size().X))
		}
		text := shorten(dot.Name, 80) + ": " + quantity(chart.X, dot.Value)
		if 0 < dot.Low && dot.Low < dot.High {
			text += fmt.Sprintf(", line from %s to %s", chart.X.Unit.Format(dot.Low), chart.X.Unit.Format(dot.High))
		}
		c.hover(rectangle(c.Min.X, f.y(rows[i]-0.5), c.Max.X, f.y(rows[i]+0.5)), text)
	}
	return nil
}
