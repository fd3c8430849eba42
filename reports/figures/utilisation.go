package figures

import (
	"fmt"
	"html"
	"image/color"
	"slices"
	"strings"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// Beyond these numbers, a bar or a hover region stands for the highest of several values.
const (
	maxBars    = 1000
	maxColumns = 60
)

var toneLabels = map[document.Tone]string{
	document.Fine: "within the target", document.AtRisk: "above the target", document.Overloaded: "overloaded",
}

func toneLegend() (legend []legendEntry) {
	for _, tone := range []document.Tone{document.Fine, document.AtRisk, document.Overloaded} {
		legend = append(legend, swatch(toneLabels[tone], toneColours[tone]))
	}
	return legend
}

// loads draws utilisations as bars on one scale, with lines at the limit and at 100%.
func (c *canvas) loads(chart *document.Chart) error {
	top := 1.0
	for _, l := range chart.Loads {
		if err := checkValues(chart.Y, l.Values...); err != nil {
			return err
		}
		top = max(top, slices.Max(l.Values))
	}
	legend := toneLegend()
	if slices.ContainsFunc(chart.Loads, func(l *document.Loads) bool { return l.Keys != nil }) {
		legend = append(legend, swatch("its largest hot key", keyColour))
	}
	c.legend(legend...)
	c.panels(len(chart.Loads),
		func(c *canvas, i int) { c.loadHeading(chart, chart.Loads[i]) },
		func(c *canvas, i int, height vg.Length) { c.loadPanel(chart, chart.Loads[i], top, height) })
	return nil
}

func (c *canvas) loadHeading(chart *document.Chart, l *document.Loads) {
	if l.Name == "" {
		return
	}
	c.Max.Y -= 6
	top := c.Max.Y
	c.caption(l.Name, noteStyle)
	for _, other := range chart.Loads { // The peaks stay level if only one name takes two lines.
		lines := len(wrap(c.escape(other.Name), noteStyle, c.Size().X))
		c.Max.Y = min(c.Max.Y, top-vg.Length(lines)*lineHeight*noteStyle.Font.Size-captionGap)
	}
	peak := slices.Max(l.Values)
	tone := document.ToneOf(peak, chart.Limit)
	style := peakStyle
	style.Color = toneInks[tone]
	c.group(`class="peak"`, func() { c.caption(units.FormatUtilisation(peak, chart.Limit)+", "+toneLabels[tone], style) })
}

func (c *canvas) loadPanel(chart *document.Chart, l *document.Loads, top float64, height vg.Length) {
	const gutter = 62 // for the labels of the lines
	n := len(l.Values)
	p := newPlot(chart.X, chart.Y)
	padding := barPadding(n)
	p.X.Min = float64(l.First) - padding
	p.X.Max = float64(l.First+n-1) + padding
	p.X.Tick.Marker = indexTicks(l.First, n)
	p.Y.Min = 0
	p.Y.Max = top * float64(1+24/height)
	ticks := spacedTicks(p.Y, height, func(string) vg.Length { return 34 })
	p.Y.Tick.Marker = plot.ConstantTicks{} // They must give way to the two lines.
	c.Min.X += gutter
	f := c.plot(p, height, chart.X.Caption())

	c.group(`class="ticks"`, func() {
		for _, tick := range ticks {
			if y := f.y(tick.Value); y > f.y(1)+22 || y < f.y(chart.Limit)-22 {
				c.rule(f, tick.Value, gridLine, tick.Label, draw.YCenter)
			}
		}
	})
	c.loadBars(f, l, chart.Limit)
	if l.Keys != nil {
		c.group(`class="keys"`, func() { c.loadKeys(f, l, chart.Limit) })
	}

	// One label is above its line and the other below, so they cannot overlap at any scale.
	line := func(value float64, style draw.LineStyle, label string, align draw.YAlignment) {
		attributes := fmt.Sprintf(`class="rule" data-height="%.5g"`, f.y(value)-f.y(0))
		c.group(attributes, func() { c.rule(f, value, style, format(chart.Y, value)+label, align) })
	}
	line(1, capacityLine, " full", draw.YBottom)
	if chart.Limit < 1 {
		line(chart.Limit, referenceLine, " target", draw.YTop)
	}
	for _, column := range columnsOf(f, l.Values, l.First, maxColumns) {
		text := fmt.Sprintf("%s %d: %s", chart.X.Label, column.position, units.FormatUtilisation(column.value, chart.Limit))
		c.hover(rectangle(column.left, f.Min.Y, column.right, f.Max.Y), text)
	}
}

// rule draws a horizontal line with a label to the left of the plot.
func (c *canvas) rule(f frame, value float64, line draw.LineStyle, label string, align draw.YAlignment) {
	style := tickStyle
	style.XAlign = draw.XRight
	style.YAlign = align
	if line.Color == ink {
		style.Color = ink
	}
	c.StrokeLine2(line, f.Min.X-4, f.y(value), f.Max.X, f.y(value))
	c.FillText(style, vg.Point{X: f.Min.X - 6, Y: f.y(value)}, label)
}

func (c *canvas) loadBars(f frame, l *document.Loads, limit float64) {
	columns := columnsOf(f, l.Values, l.First, maxBars)
	var values []string
	for _, column := range columns {
		values = append(values, fmt.Sprintf("%.10g", column.value))
	}
	attributes := fmt.Sprintf(`class="bars" data-values="%s" data-zero="%.5g" data-follows="%s"`,
		strings.Join(values, " "), f.y(0), html.EscapeString(string(l.Follows)))
	c.group(attributes, func() {
		for _, column := range columns {
			c.bar(f, column, toneColours[document.ToneOf(column.value, limit)])
		}
	})
}

// loadKeys draws each hot key as a narrow bar within its consumer's bar, whose colour must stay visible.
func (c *canvas) loadKeys(f frame, l *document.Loads, limit float64) {
	names := labeller{canvas: c, frame: f}
	for _, column := range columnsOf(f, l.Values, l.First, maxBars) {
		names.solid = append(names.solid, rectangle(column.left, f.y(0), column.right, f.y(column.value)+1))
	}
	for _, value := range []float64{1, limit} {
		names.addLine(vg.Point{X: f.Min.X, Y: f.y(value)}, vg.Point{X: f.Max.X, Y: f.y(value)})
	}
	half := min(max((f.x(1)-f.x(0))/7, 0.4), 4)
	for _, k := range l.Keys {
		c.SetColor(keyColour)
		c.Fill(rectangle(f.x(k.X)-half, f.y(0), f.x(k.X)+half, f.y(k.Y)).Path())
	}
	for _, k := range l.Keys {
		if k.Name != "" {
			names.write(shorten(k.Name, 24), f.at(k.X, l.Values[int(k.X)-l.First]), keyColour)
		}
	}
}

// A column is the place of one bar.
type column struct {
	left, right vg.Length
	position    int // of its highest value
	value       float64
}

// columnsOf divides values, whose positions start at first, into at most limit columns. No peak is lost.
func columnsOf(f frame, values []float64, first, limit int) (columns []column) {
	for group := range slices.Chunk(values, max(1, ceilDiv(len(values), limit))) {
		i := floats.MaxIdx(group)
		start := float64(first) - 0.5
		columns = append(columns, column{f.x(start), f.x(start + float64(len(group))), first + i, group[i]})
		first += len(group)
	}
	return columns
}

func (c *canvas) bar(f frame, at column, fill color.Color) {
	gap := (at.right - at.left) / 10
	if gap < 0.4 { // Gaps would make thin bars pale, so they overlap instead.
		gap = -0.3
	}
	c.SetColor(fill)
	c.Fill(rectangle(at.left+gap, f.y(0), at.right-gap, f.y(at.value)).Path())
}

// barPadding returns the room beside the first and the last of n bars. A few bars would otherwise be very wide.
func barPadding(n int) float64 { return 0.5 + max(0, 4-float64(n))/2 }
