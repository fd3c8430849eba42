package figures

import (
	"cmp"
	"errors"
	"fmt"
	"image/color"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/reports/document"
)

// A look is how the lines of one name are drawn in every panel.
type look struct {
	legendEntry
	// shift moves the points sideways by so many places. Strategies often have exactly the same value, and one marker
	// would otherwise hide the others.
	shift  vg.Length
	places vg.Length // how many places a stripe has
}

const maxPlace = 8 // the width of a place at which neighbouring markers no longer touch

// looksOf gives a look to each of the lines, whose names must differ.
func looksOf(lines []document.Line) (strategies, bounds []look) {
	for _, line := range lines {
		l := look{legendEntry: legendEntry{label: line.Name}, places: 1}
		if line.Reference {
			l.line = boundBands[len(bounds)%len(boundBands)]
			bounds = append(bounds, l)
			continue
		}
		l.line = seriesLine(len(strategies), line.Tone)
		l.line.Width -= 0.4 // A panel is small, and has many lines.
		l.marker = draw.GlyphStyle{Color: l.line.Color, Radius: 3.6, Shape: shapes[len(strategies)%len(shapes)]}
		strategies = append(strategies, l)
	}
	for i := range strategies {
		strategies[i].places = vg.Length(len(strategies))
		strategies[i].shift = vg.Length(i) - vg.Length(len(strategies)-1)/2
	}
	return strategies, bounds
}

// linePanels draws line charts side by side, below one legend.
func (c *canvas) linePanels(panels []*document.Chart) error {
	var distinct []document.Line
	var limits []legendEntry
	for _, panel := range panels {
		if err := checkPanel(panel); err != nil {
			return fmt.Errorf("panel %q: %w", panel.Title, err)
		}
		for _, line := range panel.Lines {
			if !slices.ContainsFunc(distinct, func(other document.Line) bool { return other.Name == line.Name }) {
				distinct = append(distinct, line)
			}
		}
		if panel.Limit > 0 {
			limits = append(limits, legendEntry{label: format(panel.Y, panel.Limit) + " target", line: referenceLine})
		}
	}
	strategies, bounds := looksOf(truncate(c, distinct, maxLines))
	var legend []legendEntry
	for _, l := range slices.Concat(strategies, bounds) {
		legend = append(legend, l.legendEntry)
	}
	c.legend(append(legend, limits...)...)
	oneRow := c.Size().X >= minPanelWidth*vg.Length(len(panels))
	heading := func(c *canvas, i int) {
		c.Max.Y -= 2
		c.heading(panels[i].Title, panels[i].Y.Caption())
	}
	c.panels(len(panels), heading, func(c *canvas, i int, height vg.Length) {
		const xLabel = 40 // the room for a label of two lines
		if oneRow {       // The plots fill a slide, because close lines need the height.
			height = max(height, c.Max.Y-c.slideEnd-xLabel)
		}
		c.linePanel(panels[i], slices.Concat(bounds, strategies), height) // The bands go behind the lines.
	})
	return nil
}

func checkPanel(panel *document.Chart) error {
	if panel.Y.Log {
		return errors.New("the Y axis starts at zero, and cannot be logarithmic")
	}
	points := 0
	for _, line := range panel.Lines {
		if line.Ranges != nil && len(line.Ranges) != len(line.Points) {
			return fmt.Errorf("a line has %d ranges for %d points", len(line.Ranges), len(line.Points))
		}
		for i, p := range line.Points {
			low, high := rangeAt(line, i)
			if err := cmp.Or(checkValues(panel.X, p.X), checkValues(panel.Y, p.Y), checkRange(panel.Y, low, high)); err != nil {
				return err
			}
		}
		points += len(line.Points)
	}
	if points == 0 {
		return errors.New("the chart has no data")
	}
	return nil
}

func rangeAt(line document.Line, i int) (low, high float64) {
	if line.Ranges == nil {
		return 0, 0
	}
	return line.Ranges[i][0], line.Ranges[i][1]
}

// linePanel draws the lines of a panel that have a look. Each X has a stripe of the same width, because on a true
// scale, counts such as 16 and 18 would leave no room to shift their points.
func (c *canvas) linePanel(panel *document.Chart, looks []look, height vg.Length) {
	top := panel.Limit
	xs := slices.Clone(panel.X.TicksAt)
	for _, line := range panel.Lines {
		for i, point := range line.Points {
			_, high := rangeAt(line, i)
			top = max(top, point.Y, high)
			xs = append(xs, point.X)
		}
	}
	slices.Sort(xs)
	xs = slices.Compact(xs)
	f, stripe := c.stripedPlot(panel, xs, top, height)
	var shown []document.Line
	var markers []func() // They come last, so that no line crosses them.
	for _, l := range looks {
		for _, line := range panel.Lines {
			if line.Name != l.label {
				continue
			}
			shown = append(shown, line)
			for _, at := range c.shiftedLine(f, line, l, stripe) {
				markers = append(markers, func() { c.DrawGlyphNoClip(l.marker, at) })
			}
		}
	}
	if panel.Limit > 0 {
		c.StrokeLine2(referenceLine, f.Min.X, f.y(panel.Limit), f.Max.X, f.y(panel.Limit))
	}
	for _, marker := range markers {
		marker()
	}
	c.hoverLines(f, panel, shown)
}

// stripedPlot draws the axes, and returns a frame that knows only the given xs, with the width of their stripes.
func (c *canvas) stripedPlot(panel *document.Chart, xs []float64, top float64, height vg.Length) (frame, vg.Length) {
	var ticks plot.ConstantTicks
	for i, x := range xs {
		ticks = append(ticks, plot.Tick{Value: float64(i), Label: format(panel.X, x)})
	}
	p := newPlot(document.Axis{}, panel.Y)
	p.X.Min, p.X.Max = -0.5, float64(len(xs))-0.5
	p.X.Tick.Marker = ticks
	p.X.Padding = 7 // Markers at zero stay clear of the axis.
	p.Y.Max = top
	extend(&p.Y, false, 1.05)
	f := c.plot(p, height, panel.X.Caption())
	middle := f.x
	stripe := middle(1) - middle(0)
	c.SetColor(shade)
	for i := 0; i < len(xs); i += 2 {
		left := middle(float64(i)) - stripe/2
		c.Fill(rectangle(left, f.Min.Y-p.X.Padding, left+stripe, f.Max.Y).Path())
	}
	f.x = func(x float64) vg.Length { return middle(float64(slices.Index(xs, x))) }
	return f, stripe
}

// shiftedLine draws a line with its ranges, and returns its points.
func (c *canvas) shiftedLine(f frame, line document.Line, l look, stripe vg.Length) (points []vg.Point) {
	for i, point := range line.Points {
		at := f.at(point.X, point.Y)
		at.X += l.shift * min(0.9*stripe/l.places, maxPlace)
		points = append(points, at)
		if low, high := rangeAt(line, i); low < high {
			c.StrokeLine2(draw.LineStyle{Color: l.line.Color, Width: 0.8}, at.X, f.y(low), at.X, f.y(high))
		}
	}
	slices.SortStableFunc(points, func(a, b vg.Point) int { return cmp.Compare(a.X, b.X) })
	if line.Reference { // A bound is level within each stripe, or a shifted point could seem to pass the bound.
		for _, at := range points {
			c.StrokeLine2(l.line, at.X-stripe/2, at.Y, at.X+stripe/2, at.Y)
		}
	} else if line.Join != document.Unjoined {
		c.StrokeLines(l.line, points)
	}
	return points
}

// shapes tell eight lines apart without colour.
var shapes = []draw.GlyphDrawer{
	draw.CircleGlyph{}, hollow{draw.BoxGlyph{}}, draw.PyramidGlyph{}, hollow{diamond{}},
	draw.BoxGlyph{}, hollow{draw.CircleGlyph{}}, diamond{}, hollow{draw.PyramidGlyph{}},
}

// A hollow glyph has a white centre. The outlines of gonum/plot are too thin for a slide.
type hollow struct{ filled draw.GlyphDrawer }

// DrawGlyph implements draw.GlyphDrawer.
func (h hollow) DrawGlyph(c *draw.Canvas, style draw.GlyphStyle, at vg.Point) {
	h.filled.DrawGlyph(c, style, at)
	c.DrawGlyphNoClip(draw.GlyphStyle{Color: color.White, Radius: 0.58 * style.Radius, Shape: h.filled}, at)
}

type diamond struct{}

// DrawGlyph implements draw.GlyphDrawer.
func (diamond) DrawGlyph(c *draw.Canvas, style draw.GlyphStyle, at vg.Point) {
	r := 1.25 * style.Radius // The area is then that of the circle.
	c.FillPolygon(style.Color, []vg.Point{
		{X: at.X - r, Y: at.Y}, {X: at.X, Y: at.Y + r}, {X: at.X + r, Y: at.Y}, {X: at.X, Y: at.Y - r},
	})
}
