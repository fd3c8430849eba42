package figures

import (
	"cmp"
	"errors"
	"fmt"
	"image/color"
	"math"
	"slices"
	"time"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// A single hot cell must stand out, so smaller cells are combined.
const minCellWidth, minCellHeight = 3, 5

// A heatScale colours utilisations: green within the target, amber up to capacity, and red above it.
type heatScale struct{ limit, peak float64 }

// Few shades are easier to match with the colour bar, and keep an SVG small.
const greens, reds = 8, 6

// steps returns the upper end of each shade.
func (h heatScale) steps() (ends []float64) {
	for i := range greens {
		ends = append(ends, h.limit*float64(i+1)/greens)
	}
	ends = append(ends, 1)
	for i := range reds {
		ends = append(ends, 1+(h.peak-1)*float64(i+1)/reds)
	}
	return ends
}

// colour returns nil for an unknown value.
func (h heatScale) colour(value float64) color.Color {
	shade := func(share float64, n float64) float64 { return min(max(math.Ceil(share*n-1e-9), 1)-1, n-1) / (n - 1) }
	if math.IsNaN(value) {
		return nil
	}
	switch document.ToneOf(value, h.limit) {
	case document.Fine:
		return mix(rgb(0xeef7f4), rgb(0x86c8b8), shade(value/h.limit, greens))
	case document.AtRisk:
		return amber
	}
	return mix(rgb(0xe04b38), rgb(0x73120c), shade((value-1)/(h.peak-1), reds))
}

// A timePlot is a timeline with its place. Its scales count columns and rows.
type timePlot struct {
	*document.Timeline
	frame
	heat          heatScale
	rows, columns int
}

// A bin is a block of cells, with the highest of their values.
type bin struct {
	vg.Rectangle
	row, column int // of that value
	value       float64
}

// bins combines the cells into blocks of the given size, by row and column.
func (p timePlot) bins(rows, columns int) (bins [][]bin) {
	edge := func(s scale, i, n int) vg.Length { return onPixel(s.at(float64(min(i, n)) - 0.5)) }
	for top := 0; top < p.rows; top += rows {
		var line []bin
		for left := 0; left < p.columns; left += columns {
			b := bin{value: math.NaN(), Rectangle: rectangle(
				edge(p.x, left, p.columns), edge(p.y, top, p.rows), edge(p.x, left+columns, p.columns), edge(p.y, top+rows, p.rows))}
			for i := top; i < min(top+rows, p.rows); i++ {
				for j := left; j < min(left+columns, p.columns); j++ {
					if cmp.Less(b.value, p.Values[i][j]) { // NaN is the least.
						b.row, b.column, b.value = i, j, p.Values[i][j]
					}
				}
			}
			line = append(line, b)
		}
		bins = append(bins, line)
	}
	return bins
}

func newTimePlot(chart *document.Chart) (timePlot, error) {
	t := chart.Timeline
	if len(t.Values) == 0 || len(t.Values[0]) == 0 {
		return timePlot{}, errNoData
	}
	// With a peak just above capacity, the darkest red would overstate it.
	p := timePlot{Timeline: t, rows: len(t.Values), columns: len(t.Values[0]), heat: heatScale{min(chart.Limit, 1), 2}}
	if chart.Limit <= 0 || t.Step <= 0 {
		return p, errors.New("a timeline needs a limit and a step")
	}
	for _, row := range t.Values {
		if len(row) != p.columns {
			return p, fmt.Errorf("a row has %d cells for %d columns", len(row), p.columns)
		}
		for _, value := range row {
			if math.IsNaN(value) {
				continue
			}
			if err := checkValues(document.Axis{Label: "colour"}, value); err != nil {
				return p, err
			}
			p.heat.peak = max(p.heat.peak, value)
		}
	}
	for _, spot := range t.Spots {
		if spot.Row < 0 || spot.Row >= p.rows || spot.Column < 0 || spot.Column >= p.columns {
			return p, fmt.Errorf("cell (%d, %d) is outside the %d × %d matrix", spot.Row, spot.Column, p.rows, p.columns)
		}
	}
	return p, nil
}

// timeline draws a heat map of utilisations, with a colour bar to its right.
func (c *canvas) timeline(chart *document.Chart) error {
	const colourBar = 120 // with its labels
	p, err := newTimePlot(chart)
	if err != nil {
		return err
	}
	left, right := c.Min.X+axisStyle.width(units.FormatCount(int64(p.rows)))+tickGap, c.Max.X-colourBar
	seconds := scale{high: float64(p.columns) * p.Step.Seconds(), start: left, end: right}
	ticks, caption := clockTicks(seconds, p.Start)
	label := c.block(cmp.Or(chart.X.Caption(), caption), axisStyle, c.Size().X, 2)

	// The heading says how many rows are combined, so it gets its room before the height is known.
	heading := func(text string) block { return c.block(text, labelStyle, right-c.Min.X, 3) }
	combined := func(n int) block {
		return heading(fmt.Sprintf("%s (a row is the highest of %d)", chart.Y.Caption(), n))
	}
	c.Max.Y -= wordGap + combined(p.rows).height() + tickGap
	p.Rectangle = rectangle(left, c.Max.Y-c.plotHeight(axisHeight(label)), right, c.Max.Y)
	p.x, p.y = indexScale(p.columns, left, right), indexScale(p.rows, p.Max.Y, p.Min.Y)
	perRow, perColumn := ceilDiv(p.rows, int(p.Size().Y/minCellHeight)), ceilDiv(p.columns, int(p.Size().X/minCellWidth))
	text := heading(chart.Y.Caption())
	if perRow > 1 {
		text = combined(perRow)
	}
	c.put(text, c.Min.X, p.Max.Y+tickGap+text.height(), draw.XLeft)

	bins := p.bins(perRow, perColumn)
	c.fillCells(len(bins), len(bins[0]), func(i, j int) (vg.Rectangle, color.Color) {
		return bins[i][j].Rectangle, p.heat.colour(bins[i][j].value)
	})
	c.separateCells(p, bins)
	c.yTicks(p.frame, p.y.indexTicks(axisStyle.size))
	c.xAxis(frame{Rectangle: p.Rectangle, x: seconds}, ticks)
	c.colourBar(p)
	c.labelSpots(p, bins, perRow, perColumn)
	c.hoverTimes(chart, p)
	c.xLabel(p.frame, label)
	return nil
}

// separateCells draws white lines between cells that are large enough for that.
func (c *canvas) separateCells(p timePlot, bins [][]bin) {
	const least = 10
	size := bins[0][0].Size()
	line := draw.LineStyle{Color: white, Width: 1}
	if min(size.X, size.Y) > 2*least {
		line.Width = 2
	}
	for _, row := range bins[1:] {
		if size.Y >= least {
			c.StrokeLine2(line, p.Min.X, row[0].Max.Y, p.Max.X, row[0].Max.Y)
		}
	}
	for _, b := range bins[0][1:] {
		if min(size.X, size.Y) >= least {
			c.StrokeLine2(line, b.Min.X, p.Min.Y, b.Min.X, p.Max.Y)
		}
	}
}

// colourBar explains the colours. Capacity is at the same height however high the peak is.
func (c *canvas) colourBar(p timePlot) {
	const gap, width, capacityAt = 14, 14, 0.6
	bar := rectangle(p.Max.X+gap, p.Min.Y, p.Max.X+gap+width, p.Max.Y)
	capacity := bar.Min.Y + capacityAt*bar.Size().Y
	y := func(value float64) vg.Length {
		if value <= 1 {
			return scale{high: 1, start: bar.Min.Y, end: capacity}.at(value)
		}
		return scale{low: 1, high: p.heat.peak, start: capacity, end: bar.Max.Y}.at(value)
	}
	from := 0.0
	for _, to := range p.heat.steps() {
		c.fill(rectangle(bar.Min.X, onPixel(y(from)), bar.Max.X, onPixel(y(to))), p.heat.colour((from+to)/2))
		from = to
	}
	var labels []marginLabel
	add := func(value float64, text string, style style) {
		c.StrokeLine2(axisLine, bar.Min.X, y(value), bar.Max.X+tickLength, y(value))
		label := c.block(text, style, c.Max.X-bar.Max.X-marginGap, 2)
		labels = append(labels, marginLabel{text: label, end: vg.Point{X: bar.Max.X, Y: y(value)}})
	}
	add(p.heat.peak, units.FormatUtilisation(p.heat.peak, p.heat.limit), axisStyle)
	add(1, "100% of capacity", axisStyle.in(red))
	if p.heat.limit < 1 {
		add(p.heat.limit, targetLabel(p.heat.limit), axisStyle)
	}
	add(0, "0%", axisStyle)
	c.margin(bar, labels)
	c.write(labelStyle, bar.Min.X, bar.Max.Y+tickGap+labelStyle.leading()/2, draw.XLeft, "load")
}

// labelSpots frames the cell of each spot, and ties a label to it. The labels keep off the other hot cells if they can.
func (c *canvas) labelSpots(p timePlot, bins [][]bin, perRow, perColumn int) {
	const maxSpots = 10 // More labels would hide the map.
	spots := p.Spots[:min(len(p.Spots), maxSpots)]
	cell := func(s document.Spot) vg.Rectangle { return bins[s.Row/perRow][s.Column/perColumn].Rectangle }
	l := labeller{canvas: c, area: grown(p.Rectangle, -2), backed: true}
	for _, b := range slices.Concat(bins...) {
		if document.ToneOf(b.value, p.heat.limit) != document.Fine {
			l.soft = append(l.soft, grown(b.Rectangle, -1))
		}
	}
	for _, spot := range spots {
		l.solid = append(l.solid, cell(spot))
	}
	var labelled []vg.Rectangle
	for _, spot := range spots {
		if slices.Contains(labelled, cell(spot)) { // The cell shows only the highest of its rows.
			continue
		}
		lines := 1
		if !c.slide { // A phone is too narrow for a load and a key side by side.
			lines = 2
		}
		text := c.balanced(spot.Label, style{size: minType, colour: ink, bold: true}, min(340, 0.7*p.Size().X), lines)
		if _, ok := l.label(text, cell(spot), 4*nearby); ok {
			c.SetLineStyle(draw.LineStyle{Color: ink, Width: 1.4})
			c.Stroke(grown(cell(spot), 0.2).Path())
			labelled = append(labelled, cell(spot))
		}
	}
}

func (c *canvas) hoverTimes(chart *document.Chart, p timePlot) {
	const rows, columns = 12, 24 // More regions would make an SVG large.
	if c.svg == nil {
		return
	}
	for _, b := range slices.Concat(p.bins(ceilDiv(p.rows, rows), ceilDiv(p.columns, columns))...) {
		if math.IsNaN(b.value) {
			continue
		}
		since := time.Duration(b.column) * p.Step
		when := units.FormatSeconds(since.Seconds())
		if !p.Start.IsZero() {
			when = p.Start.Add(since).UTC().Format("2 Jan 15:04:05")
		}
		value := units.FormatUtilisation(b.value, chart.Limit)
		c.hover(b.Rectangle, fmt.Sprintf("%s, from %s: %s", span(chart.Y, b.row, b.row+1), when, value))
	}
}
