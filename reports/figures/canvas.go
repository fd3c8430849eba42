package figures

import (
	"errors"
	"fmt"
	"image/color"
	"math"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/reports/document"
)

// The gaps of every chart.
const (
	wordGap    = 5
	captionGap = 6
	sectionGap = 12
	panelGap   = 18
)

var errNoData = errors.New("the chart has no data")

// A canvas is the free area of a figure. Titles, legends and plots take space from its top. The origin is the top left
// corner, so the Y of all content is negative. On a slide, the content should end at Min.Y.
type canvas struct {
	draw.Canvas
	svg   *svgCanvas // nil for other formats, which have no hover regions and only the glyphs of our font
	slide bool

	standIns *StandIns // for those other formats
	labels   *[]string // the stand-ins that the chart has used; the parts of a canvas share the list
}

// draw draws the chart downwards from the origin of target, and returns its height.
func (c *canvas) draw(target vg.Canvas, chart *document.Chart, width vg.Length) (height vg.Length, err error) {
	const slack = 1e-6 // for rounding errors
	c.Canvas.Canvas, c.labels = target, new([]string)
	c.slide = math.Abs(float64(width-slideWidth)) < slack
	margin := vg.Point{X: 12, Y: 12}
	if c.slide {
		margin = vg.Point{X: 24, Y: 14}
	}
	c.Rectangle = rectangle(margin.X, margin.Y-slideHeight, width-margin.X, -margin.Y)
	c.group(`class="title"`, func() { c.putAtTop(c.title(chart.Title)) })
	if chart.Scope != "" {
		c.group(`class="scope"`, func() { c.caption(chart.Scope, subtitleStyle.in(ink)) })
		c.Max.Y += captionGap // The subtitle continues this text.
	}
	c.group(`class="subtitle"`, func() { c.caption(chart.Subtitle, subtitleStyle) })
	c.Max.Y -= sectionGap - captionGap

	var notes []block
	for _, note := range chart.Notes {
		notes = append(notes, c.sentences(note, smallStyle))
		c.Min.Y += notes[len(notes)-1].height()
	}
	if len(notes) > 0 {
		c.Min.Y += wordGap
	}
	if err := c.content(chart); err != nil {
		return 0, fmt.Errorf("draw %s: %w", chart.Name, err)
	}
	if c.slide {
		c.Max.Y = min(c.Max.Y, c.Min.Y)
	}
	if len(notes) > 0 {
		c.Max.Y -= wordGap
	}
	c.reviewed(func() {
		for _, note := range notes {
			c.put(note, c.Min.X, c.Max.Y, draw.XLeft)
			c.Max.Y -= note.height()
		}
	})
	return vg.Length(math.Ceil(float64(margin.Y - c.Max.Y - slack))), nil
}

func (c *canvas) content(chart *document.Chart) error {
	switch {
	case len(chart.LoadPanels) > 0:
		return c.loads(chart)
	case len(chart.Lines)+len(chart.Marks) > 0:
		alone := *chart
		alone.Title = ""
		return c.lineCharts([]*document.Chart{&alone})
	case len(chart.Panels) > 0:
		return c.lineCharts(chart.Panels)
	case chart.Timeline != nil:
		return c.timeline(chart)
	case len(chart.Dots) > 0:
		return c.dots(chart)
	case chart.Table != nil:
		return c.barTable(chart)
	case chart.Grid != nil:
		return c.grid(chart)
	case chart.HeatMap != nil:
		return c.heatMap(chart)
	}
	return errNoData
}

// title breaks the title into lines only if slightly smaller type does not help.
func (c *canvas) title(text string) block {
	const least = 18 // It must still stand out from the headings of panels.
	style := titleStyle
	for style.size > least && (!c.slide || style.width(c.escape(text)) > c.Size().X) {
		style.size -= 0.5
	}
	return c.block(text, style, c.Size().X, c.captionLines())
}

// captionLines is the most that a title or a sentence may take. A phone needs three times the lines of a slide for the same text.
func (c *canvas) captionLines() int {
	if c.slide {
		return 8
	}
	return 24
}

// caption writes wrapped text at the top of the free area.
func (c *canvas) caption(text string, style style) { c.putAtTop(c.sentences(text, style)) }

// sentences wraps text to the width of the free area. It breaks two lines between sentences if it can.
func (c *canvas) sentences(text string, style style) block {
	wrapped, _ := c.block(text, style, c.Size().X, c.captionLines()).brokenAt(". ", c.Size().X)
	return wrapped
}

func (c *canvas) putAtTop(text block) {
	if len(text.lines) > 0 {
		c.put(text, c.Min.X, c.Max.Y, draw.XLeft)
		c.Max.Y -= text.height() + captionGap
	}
}

// plotHeight returns the height of a plot that has so much below it. On a slide, the plot takes all that is left.
func (c *canvas) plotHeight(below vg.Length) vg.Length {
	const lowest, compact = 100, 210
	if !c.slide {
		return compact
	}
	return max(lowest, c.Size().Y-below)
}

// truncate returns the first n items, and states on the figure if there were more.
func truncate[T any](c *canvas, items []T, n int) []T {
	if len(items) <= n {
		return items
	}
	c.caption(fmt.Sprintf("Only the first %d of %d series are shown.", n, len(items)), smallStyle)
	return items[:n]
}

func (c *canvas) fill(r vg.Rectangle, colour color.Color) { c.fillPath(r.Path(), colour) }

func (c *canvas) fillPath(path vg.Path, colour color.Color) {
	if len(path) > 0 {
		c.SetColor(colour)
		c.Fill(path)
	}
}

func (c *canvas) dot(at vg.Point, radius vg.Length, colour color.Color) {
	// An arc would do, but vgpdf closes it wrongly. This is the usual approximation by four Bézier curves.
	const handle = 0.5523
	var path vg.Path
	from := vg.Point{X: radius}
	path.Move(at.Add(from))
	for range 4 {
		to := vg.Point{X: -from.Y, Y: from.X}
		path.CubeTo(at.Add(from).Add(to.Scale(handle)), at.Add(to).Add(from.Scale(handle)), at.Add(to))
		from = to
	}
	c.fillPath(path, colour)
}

// group wraps what draw adds in an SVG element with the given attributes.
func (c *canvas) group(attributes string, draw func()) {
	if c.svg != nil {
		c.svg.markup("<g " + attributes + ">")
		defer c.svg.markup("</g>")
	}
	draw()
}

// reviewed marks what a script must remove when it rescales the chart.
func (c *canvas) reviewed(draw func()) { c.group(`class="reviewed"`, draw) }

// hover shows lines of text while the pointer is within r.
func (c *canvas) hover(r vg.Rectangle, lines ...string) {
	if c.svg == nil {
		return
	}
	for i, line := range lines {
		lines[i] = shorten(c.escape(line), 200)
	}
	c.svg.region(r, strings.TrimSpace(strings.Join(lines, "\n")))
}

type legendEntry struct {
	label string
	line  draw.LineStyle
}

const swatchSize = 12

func swatch(label string, fill color.Color) legendEntry {
	return legendEntry{label, draw.LineStyle{Color: fill, Width: swatchSize}}
}

// legend lays out entries in rows at the top of the free area. The legend of gonum/plot would cover the data.
func (c *canvas) legend(entries ...legendEntry) {
	const rowGap, maxLines = 3, 3
	x, top := c.Min.X, c.Max.Y
	for _, e := range entries {
		sample := vg.Length(24)
		if e.line.Width == swatchSize {
			sample = swatchSize
		}
		label := c.block(e.label, labelStyle, c.Size().X-sample-wordGap, maxLines)
		width := sample + wordGap + label.width()
		if x > c.Min.X && x+width > c.Max.X {
			x, top = c.Min.X, c.Max.Y
		}
		y := top - labelStyle.leading()/2
		c.StrokeLine2(e.line, x, y, x+sample, y)
		c.put(label, x+sample+wordGap, top, draw.XLeft)
		x += width + panelGap
		c.Max.Y = min(c.Max.Y, top-label.height()-rowGap)
	}
	if len(entries) > 0 {
		c.Max.Y -= captionGap
	}
}

func rectangle(x0, y0, x1, y1 vg.Length) vg.Rectangle {
	return vg.Rectangle{Min: vg.Point{X: min(x0, x1), Y: min(y0, y1)}, Max: vg.Point{X: max(x0, x1), Y: max(y0, y1)}}
}

func around(p vg.Point, radius vg.Length) vg.Rectangle {
	return grown(vg.Rectangle{Min: p, Max: p}, radius)
}

func grown(r vg.Rectangle, by vg.Length) vg.Rectangle {
	return rectangle(r.Min.X-by, r.Min.Y-by, r.Max.X+by, r.Max.Y+by)
}

func middle(r vg.Rectangle) vg.Point { return r.Min.Add(r.Max).Scale(0.5) }

func overlap(a, b vg.Rectangle) bool {
	return a.Min.X < b.Max.X && b.Min.X < a.Max.X && a.Min.Y < b.Max.Y && b.Min.Y < a.Max.Y
}

// clamp returns the value from low to high that is nearest to x, or low if that is above high.
func clamp(x, low, high vg.Length) vg.Length { return max(low, min(x, high)) }

func ceilDiv(a, b int) int { return (a + b - 1) / b }
