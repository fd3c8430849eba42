package figures

import (
	"cmp"
	"fmt"
	"image/color"
	"maps"
	"math"
	"slices"
	"strings"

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
	p := newPlot(chart.X, chart.Y)
	var legend []legendEntry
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
		style := draw.LineStyle{Color: lineColours[i%len(lineColours)], Width: 1.8, Dashes: lineDashes[i%len(lineDashes)]}
		if series.Reference {
			style.Width, style.Dashes = 1.4, []vg.Length{2, 3}
		} else if len(points) <= 25 && len(marks) == 0 {
			p.Add(markers(points, style.Color, 3))
		} else if len(points) > 500 {
			style.Width, style.Dashes = 0.8, nil
		}
		p.Add(&plotter.Line{XYs: points, LineStyle: style})
		if len(points) == 1 && !series.Reference {
			p.Add(markers(points, style.Color, 5))
			legend = append(legend, swatch(series.Name, style.Color))
		} else {
			legend = append(legend, legendEntry{series.Name, style})
		}
	}
	var warnings, names []string
	for _, m := range marks {
		if err := cmp.Or(checkValues(chart.X, m.X), checkValues(chart.Y, m.Y)); err != nil {
			return err
		}
		fill, name := darkBlue, shorten(c.escape(m.Name), 60)
		if m.Warning != "" {
			if !slices.Contains(warnings, m.Warning) {
				warnings = append(warnings, m.Warning)
				legend = append(legend, swatch(strings.Repeat("*", len(warnings))+" "+m.Warning, vermillion))
			}
			fill = vermillion
			name = strings.Repeat("*", 1+slices.Index(warnings, m.Warning)) + " " + name
		}
		p.Add(markers(plotter.XYs{plotter.XY(m.Point)}, fill, 4))
		names = append(names, name)
	}
	extend(&p.X, chart.X.Log, 1.02)
	if len(marks) > 0 && chart.Y.Log {
		extend(&p.Y, true, max(1.5, math.Pow(p.Y.Max/p.Y.Min, 0.12))) // Leave room for the labels.
	}
	extend(&p.Y, chart.Y.Log, 1.1)
	c.legend(legend...)
	c.caption(chart.Y.Label, axisStyle)
	f := c.plot(p, max(c.plotHeight(), 22*vg.Length(len(marks))), chart.X.Label)
	c.hoverLines(f, chart, lines)
	if len(marks) > 0 {
		c.labelMarks(f, chart, marks, names)
	}
	return nil
}

// hoverLines divides the plot into vertical strips. Each names the highest point of every line within it.
func (c *canvas) hoverLines(f frame, chart *reports.Chart, lines []reports.Line) {
	width := f.Size().X / vg.Length(min(60, 180/max(1, len(lines))))
	strips := map[int][]string{}
	for _, line := range lines {
		highest := map[int]reports.Point{}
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

func describePoint(chart *reports.Chart, name string, p reports.Point) string {
	return fmt.Sprintf("%s: %s at %s", shorten(name, 80), quantity(chart.Y, p.Y), quantity(chart.X, p.X))
}

// labelMarks writes each name at the nearest free place beside its point.
func (c *canvas) labelMarks(f frame, chart *reports.Chart, marks []reports.Mark, names []string) {
	const rowHeight, gap = 15, 12
	var taken []vg.Rectangle // the marks, then points along the lines, and then the labels
	for _, m := range marks {
		taken = append(taken, rectangle(f.x(m.X)-6, f.y(m.Y)-6, f.x(m.X)+6, f.y(m.Y)+6))
	}
	for _, line := range chart.Lines {
		for i := 1; i < len(line.Points); i++ {
			a, b := line.Points[i-1], line.Points[i]
			from, step := vg.Point{X: f.x(a.X), Y: f.y(a.Y)}, vg.Point{X: f.x(b.X) - f.x(a.X), Y: f.y(b.Y) - f.y(a.Y)}
			for t := 0.0; t <= 1; t += 5 / (1 + math.Hypot(float64(step.X), float64(step.Y))) {
				at := from.Add(step.Scale(vg.Length(t)))
				taken = append(taken, rectangle(at.X-2, at.Y-2, at.X+2, at.Y+2))
			}
		}
	}
	describe := func(m reports.Mark) string {
		return strings.TrimSuffix(describePoint(chart, m.Name, m.Point)+"; "+m.Warning, "; ")
	}
	for i, m := range marks {
		x, y := f.x(m.X), f.y(m.Y)
		style := legendStyle
		style.YAlign = draw.YCenter
		if m.Warning != "" {
			style.Color = warningInk
		}
		text := fit(names[i], style, f.Size().X-1)
		width := style.Width(text)
		// The candidates alternate between right and left, and between above and below.
		for n := range 8 * maxLines {
			side, row := vg.Length(1-n%2*2), vg.Length((n/2+1)/2*(n/2%2*2-1))
			left := min(max(x+side*(gap+width/2)-width/2, f.Min.X), f.Max.X-width)
			at := vg.Point{X: left, Y: y + row*rowHeight}
			box := rectangle(left, at.Y-7, left+width, at.Y+7)
			if box.Min.Y < f.Min.Y || box.Max.Y > f.Max.Y ||
				slices.ContainsFunc(taken, func(r vg.Rectangle) bool { return overlap(r, box) }) {
				continue
			}
			if end := min(max(x, left-2), box.Max.X+2); row != 0 && end != x {
				c.StrokeLine2(leaderLine, x, y, end, at.Y)
			} else if row != 0 {
				c.StrokeLine2(leaderLine, x, y, x, min(max(y, box.Min.Y), box.Max.Y))
			}
			c.FillText(style, at, text)
			c.hover(box, describe(m))
			taken = append(taken, box)
			break
		}
		var here []string
		for j, other := range marks {
			if overlap(taken[i], taken[j]) {
				here = append(here, describe(other))
			}
		}
		c.hover(taken[i], here...)
	}
}

func overlap(a, b vg.Rectangle) bool {
	return a.Min.X < b.Max.X && b.Min.X < a.Max.X && a.Min.Y < b.Max.Y && b.Min.Y < a.Max.Y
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
func evenShares(b *reports.Bars) []float64 {
	if len(b.Even) == len(b.Values) {
		return b.Even
	}
	return slices.Repeat([]float64{stat.Mean(b.Values, nil)}, len(b.Values))
}

// bars draws the panels in a grid, with the same axes.
func (c *canvas) bars(chart *reports.Chart, panels []*reports.Bars) error {
	const minPanelWidth, gap = 260, 16
	panels = truncate(c, panels, maxLines)
	top, n, anyHigh := 0.0, 0, false
	var highlights []legendEntry
	for _, b := range panels {
		even := evenShares(b)
		if err := cmp.Or(checkValues(chart.Y, slices.Concat(b.Values, even)...),
			checkValues(chart.Y, b.HighlightValue)); err != nil {
			return err
		}
		n = max(n, len(b.Values))
		for i, value := range b.Values {
			top = max(top, value, even[i])
			anyHigh = anyHigh || value > overloaded*even[i]
		}
		if b.Highlight != "" {
			highlights = append(highlights, swatch(shorten(b.Highlight, 50), vermillion))
		}
	}
	legend := []legendEntry{{"even share", referenceLine}}
	if anyHigh {
		legend = append(legend, swatch(fmt.Sprintf("above %g× the even share", overloaded), orange))
	}
	c.legend(append(legend, highlights...)...)

	rows := ceilDiv(len(panels), int(c.Size().X/minPanelWidth))
	columns := ceilDiv(len(panels), rows)
	width, height := (c.Size().X+gap)/vg.Length(columns)-gap, c.plotHeight()
	if rows > 1 {
		height = 150
	}
	// With many partitions, each bar shows the maximum of a group, so that no peak is lost.
	group := ceilDiv(n, min(150, int(width/2.5), 300/len(panels)))
	if group > 1 {
		c.caption(fmt.Sprintf("%s (each bar is the maximum of %d %ss)", chart.Y.Label, group, name(chart.X)), axisStyle)
	} else {
		c.caption(chart.Y.Label, axisStyle)
	}
	for row := range slices.Chunk(panels, columns) {
		areas, start := make([]canvas, len(row)), *c
		for i, b := range row {
			areas[i] = start
			areas[i].Min.X += vg.Length(i) * (width + gap)
			areas[i].Max.X = areas[i].Min.X + width
			areas[i].caption(b.Name, noteStyle)
			c.Max.Y = min(c.Max.Y, areas[i].Max.Y)
		}
		below := c.Max.Y // Titles can differ in height, but the plots must be level.
		for i, b := range row {
			areas[i].Max.Y = below
			areas[i].panel(chart, b, n, group, top, height)
			c.Max.Y = areas[i].Max.Y
		}
	}
	return nil
}

func ceilDiv(a, b int) int { return (a-1)/b + 1 }

// panel draws one bar chart whose axes have room for n values up to top.
func (c *canvas) panel(chart *reports.Chart, b *reports.Bars, n, group int, top float64, height vg.Length) {
	p := newPlot(chart.X, chart.Y)
	// A few bars would be very wide without padding.
	padding := 0.5 + max(0, 4-float64(n))/2
	p.X.Min = -padding
	p.X.Max = float64(n-1) + padding
	p.X.Tick.Marker = indexTicks(n)
	p.Y.Max = top
	extend(&p.Y, false, float64(1+24/height))
	f, even := c.plot(p, height, chart.X.Label), evenShares(b)
	bar := func(i int, value float64, fill color.Color) {
		left, right := f.x(float64(i/group*group)-0.5), f.x(float64(min(i/group*group+group, len(b.Values)))-0.5)
		space := (right - left) / 10
		c.SetColor(fill)
		c.Fill(rectangle(left+space, f.y(0), right-space, f.y(value)).Path())
	}
	var reference []vg.Point
	for first := 0; first < len(b.Values); first += group {
		end := min(first+group, len(b.Values))
		i := first + floats.MaxIdx(b.Values[first:end])
		fill := blue
		if b.Values[i] > overloaded*even[i] {
			fill = orange
		}
		bar(i, b.Values[i], fill)
		left, right, y := f.x(float64(first)-0.5), f.x(float64(end)-0.5), f.y(even[i])
		if last := len(reference) - 1; last > 0 && reference[last].Y == y {
			reference[last].X = right
		} else {
			reference = append(reference, vg.Point{X: left, Y: y}, vg.Point{X: right, Y: y})
		}
		text := span(chart.X, i, i+1) + ": " + quantity(chart.Y, b.Values[i])
		if even[i] > 0 {
			text += ", " + units.FormatRatio(b.Values[i]/even[i]) + " the even share"
		}
		c.hover(rectangle(left, f.Min.Y, right, f.Max.Y), text)
	}
	if b.Highlight != "" && b.HighlightIndex >= 0 && b.HighlightIndex < len(b.Values) {
		bar(b.HighlightIndex, b.HighlightValue, vermillion)
	}
	c.StrokeLines(referenceLine, reference)
	peak := 0 // Partitions that were added later have a smaller even share.
	for i, value := range b.Values {
		if value*even[peak] > b.Values[peak]*even[i] {
			peak = i
		}
	}
	if even[peak] > 0 {
		text := units.FormatRatio(b.Values[peak] / even[peak])
		width := noteStyle.Width(text)
		x := min(max(f.x(float64(peak))-width/2, f.Min.X), f.Max.X-width)
		c.FillText(noteStyle, vg.Point{X: x, Y: f.y(b.Values[peak]) + 16}, text)
	}
}

// nameRows labels the Y axis with one name per row, from top to bottom.
func (c *canvas) nameRows(p *plot.Plot, names []string) {
	var ticks plot.ConstantTicks
	for i, name := range names {
		ticks = append(ticks, plot.Tick{Value: float64(-i), Label: shorten(c.escape(name), min(38, int(c.Size().X/16)))})
	}
	p.Y.Min = 0.5 - float64(len(names))
	p.Y.Max = 0.5
	p.Y.Tick.Marker = ticks
}

func rowsHeight(rows int) vg.Length { return 24 + 22*vg.Length(max(2, rows)) }

func (c *canvas) dots(chart *reports.Chart) error {
	p, dots := newPlot(chart.X, chart.Y), truncate(c, chart.Dots, maxRows)
	var names []string
	for i, dot := range dots {
		if err := checkValues(chart.X, dot.Value, dot.Low, dot.High); err != nil {
			return err
		}
		y := float64(-i)
		p.Add(
			&plotter.Line{
				XYs:       plotter.XYs{{X: dot.Low, Y: y}, {X: dot.High, Y: y}},
				LineStyle: draw.LineStyle{Color: darkBlue, Width: 1.6},
			},
			markers(plotter.XYs{{X: dot.Value, Y: y}}, darkBlue, 4.5),
			label(max(dot.High, chart.Limit), y, chart.X.Unit.Format(dot.Value), legendStyle, vg.Point{X: 8}),
		)
		names = append(names, dot.Name)
	}
	if chart.Limit > 0 {
		ends := plotter.XYs{{X: chart.Limit, Y: 0.5}, {X: chart.Limit, Y: 0.5 - float64(len(dots))}}
		p.Add(&plotter.Line{XYs: ends, LineStyle: referenceLine})
	}
	c.nameRows(p, names)
	extend(&p.X, chart.X.Log, 1.1)
	f := c.plot(p, rowsHeight(len(dots)), chart.X.Label)
	for i, dot := range dots {
		text := shorten(dot.Name, 80) + ": " + quantity(chart.X, dot.Value)
		if dot.Low < dot.High {
			text += fmt.Sprintf(", line from %s to %s", format(chart.X, dot.Low), format(chart.X, dot.High))
		}
		c.hover(rectangle(c.Min.X, f.y(float64(-i)-0.5), c.Max.X, f.y(float64(-i)+0.5)), text)
	}
	return nil
}
