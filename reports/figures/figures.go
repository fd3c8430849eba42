// Package figures draws the charts of a document as SVG, PNG or PDF, with gonum/plot.
//
// Start with [Render], which returns one image. The same chart always produces the same bytes.
package figures

import (
	"bytes"
	"errors"
	"fmt"
	"image/color"
	"math"
	"regexp"
	"strconv"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgpdf"

	"github.com/keyspread/keyspread/reports/document"
)

// Lengths are in points, which are CSS pixels in SVG.
const (
	fileWidth          = 720
	slideShape         = 9.0 / 16 // the height of a slide divided by its width
	minWidth, maxWidth = 340, 960
	lineHeight         = 1.25 // times the font size
	captionGap         = 5
	dpi                = 192
)

// Inline draws a chart as one svg element for an HTML page. The width is in CSS pixels, from 340 to 960, and the
// height follows from the content. The element has no ids and no style sheet. Its transparent rectangles of the
// class "value" each have a title element with the values at that place, on one or more lines.
//
// A script can rescale [document.Loads] through groups with these classes: "title", "peak", "ticks", "keys", "rule" with
// its data-height in pixels, and "bars" with one path for each of its data-values, which stands on data-zero.
//
// Inline returns an error if the chart is empty or has a value that its axes cannot show.
func Inline(chart *document.Chart, width int) ([]byte, error) {
	if width < minWidth || width > maxWidth {
		return nil, fmt.Errorf("draw %s: the width is %d; use %d to %d", chart.Name, width, minWidth, maxWidth)
	}
	svg := newSVGCanvas()
	height, err := (&canvas{svg: svg}).draw(svg, chart, vg.Length(width))
	if err != nil {
		return nil, err
	}
	name := strings.TrimSpace(document.EscapeText(chart.Title + ". " + chart.Subtitle))
	return svg.element(vg.Length(width), height, name), nil
}

// Render draws a chart as SVG, PNG or PDF. It fails in the same cases as [Inline].
func Render(chart *document.Chart, format document.Format) ([]byte, error) {
	width := vg.Length(fileWidth)
	if chart.Table != nil || chart.Grid != nil || len(chart.Panels) > 0 { // These have too much text for a narrower slide.
		width = maxWidth
	}
	if format == document.SVG {
		return Inline(chart, int(width))
	}
	// The other formats need the height in advance.
	height, err := new(canvas).draw(newSVGCanvas(), chart, width)
	if err != nil {
		return nil, err
	}
	var target vg.CanvasWriterTo
	switch format {
	case document.PNG:
		target = vgimg.PngCanvas{Canvas: vgimg.NewWith(vgimg.UseWH(width, height), vgimg.UseDPI(dpi))}
	case document.PDF:
		target = outlinedPDF{vgpdf.New(width, height)}
	default:
		return nil, fmt.Errorf("unknown figure format %q; use svg, png or pdf", format)
	}
	target.Translate(vg.Point{Y: height})
	if _, err := new(canvas).draw(target, chart, width); err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if _, err := target.WriteTo(&b); err != nil {
		return nil, err
	}
	if format == document.PDF {
		return pdfDate.ReplaceAll(b.Bytes(), []byte("Date (D:20000101000000)")), nil
	}
	return b.Bytes(), nil
}

var pdfDate = regexp.MustCompile(`Date \(D:[0-9]{14}\)`)

// A canvas is the free area of a figure. Titles, legends and plots take space from its top. It has no bottom.
type canvas struct {
	draw.Canvas
	svg *svgCanvas // nil for other formats, which have no hover regions and only the glyphs of our font
	// slideEnd is the lowest Y at which the content can end if the figure is to fit a slide.
	slideEnd vg.Length
}

// draw draws the chart downwards from the origin of target, and returns its height.
func (c *canvas) draw(target vg.Canvas, chart *document.Chart, width vg.Length) (height vg.Length, err error) {
	margin := min(16, width/32)
	c.Canvas.Canvas = target
	c.Min.X = margin
	c.Max = vg.Point{X: width - margin, Y: -margin}
	c.slideEnd = margin - vg.Length(math.Floor(float64(width*slideShape))) + 1 // The height is rounded up.
	c.group(`class="title"`, func() { c.caption(chart.Title, titleStyle) })
	c.caption(chart.Subtitle, subtitleStyle)
	switch {
	case len(chart.Loads) > 0:
		err = c.loads(chart)
	case len(chart.Lines)+len(chart.Marks) > 0:
		err = c.lines(chart)
	case len(chart.Dots) > 0:
		err = c.dots(chart)
	case len(chart.Bars) > 0:
		err = c.bars(chart)
	case chart.Table != nil:
		err = c.barTable(chart)
	case chart.Grid != nil:
		err = c.grid(chart)
	case len(chart.Panels) > 0:
		err = c.linePanels(chart.Panels)
	case chart.HeatMap != nil:
		err = c.heatMap(chart)
	default:
		err = errors.New("the chart has no data")
	}
	if err != nil {
		return 0, fmt.Errorf("draw %s: %w", chart.Name, err)
	}
	return vg.Length(math.Ceil(float64(margin - c.Max.Y))), nil
}

// caption writes wrapped text at the top of the free area.
func (c *canvas) caption(s string, style text.Style) {
	if s == "" {
		return
	}
	for _, line := range wrap(c.escape(s), style, c.Size().X) {
		c.FillText(style, vg.Point{X: c.Min.X, Y: c.Max.Y}, line)
		c.Max.Y -= lineHeight * style.Font.Size
	}
	c.Max.Y -= captionGap
}

// heading writes the title of a panel, and directly below the title what the panel shows.
func (c *canvas) heading(title, label string) {
	if title != "" {
		c.caption(title, panelStyle)
		c.Max.Y += captionGap
	}
	c.caption(label, axisStyle)
}

// plotHeight is the usual height of a plot with its axes.
func (c *canvas) plotHeight() vg.Length { return min(220, max(170, 0.45*c.Size().X)) }

// A frame is the data area of a drawn plot.
type frame struct {
	draw.Canvas
	x, y func(float64) vg.Length // convert values to positions
}

// plot draws p at the top of the free area. The label of the X axis goes below it.
func (c *canvas) plot(p *plot.Plot, height vg.Length, xLabel string) frame {
	area := c.Canvas
	area.Min.Y = area.Max.Y - height
	data := p.DataCanvas(area)
	p.X.Tick.Marker = spacedTicks(p.X, data.Size().X, func(label string) vg.Length { return tickStyle.Width(label) + 12 })
	p.Y.Tick.Marker = spacedTicks(p.Y, data.Size().Y, func(string) vg.Length { return 14 })
	p.Draw(area)
	f := frame{Canvas: p.DataCanvas(area)}
	f.x, f.y = p.Transforms(&f.Canvas)
	c.Max.Y = area.Min.Y - 4
	below := *c
	below.Min.X = max(c.Min.X, f.Center().X-axisStyle.Width(c.escape(xLabel))/2)
	below.caption(xLabel, axisStyle)
	c.Max.Y = below.Max.Y
	return f
}

func rectangle(x0, y0, x1, y1 vg.Length) vg.Rectangle {
	return vg.Rectangle{Min: vg.Point{X: min(x0, x1), Y: min(y0, y1)}, Max: vg.Point{X: max(x0, x1), Y: max(y0, y1)}}
}

// group wraps what draw adds in an SVG element with the given attributes.
func (c *canvas) group(attributes string, draw func()) {
	if c.svg != nil {
		c.svg.markup("<g " + attributes + ">")
		defer c.svg.markup("</g>")
	}
	draw()
}

// hover shows lines of text while the pointer is within r.
func (c *canvas) hover(r vg.Rectangle, lines ...string) {
	if c.svg == nil {
		return
	}
	for i, line := range lines {
		lines[i] = shorten(c.escape(line), 200)
	}
	c.svg.region(r, strings.Join(lines, "\n"))
}

type legendEntry struct {
	label  string
	line   draw.LineStyle
	marker draw.GlyphStyle // may be zero
}

const swatchSize = 11

func swatch(label string, fill color.Color) legendEntry {
	return legendEntry{label: label, line: draw.LineStyle{Color: fill, Width: swatchSize}}
}

// legend lays out entries in rows above the plot. The legend of gonum/plot would cover the data.
func (c *canvas) legend(entries ...legendEntry) {
	const gap, rowHeight vg.Length = 5, 17
	if len(entries) == 0 {
		return
	}
	x := c.Min.X
	for _, e := range entries {
		sample := vg.Length(22)
		if e.line.Width == swatchSize {
			sample = swatchSize
		} else if e.marker.Shape != nil { // The dashes must show on both sides of the marker.
			sample = 32
		}
		label := fit(c.escape(e.label), legendStyle, c.Size().X-sample-gap-1)
		size := sample + gap + legendStyle.Width(label)
		if x+size > c.Max.X {
			x, c.Max.Y = c.Min.X, c.Max.Y-rowHeight
		}
		c.StrokeLine2(e.line, x, c.Max.Y-8, x+sample, c.Max.Y-8)
		c.DrawGlyphNoClip(e.marker, vg.Point{X: x + sample/2, Y: c.Max.Y - 8})
		c.FillText(legendStyle, vg.Point{X: x + sample + gap, Y: c.Max.Y}, label)
		x += size + 3*gap
	}
	c.Max.Y -= rowHeight + gap
}

// escape replaces control characters, and characters that the font cannot draw, with escapes.
func (c *canvas) escape(s string) string {
	face := axisStyle.Handler.Cache().Lookup(axisStyle.Font, axisStyle.Font.Size)
	var b strings.Builder
	for _, r := range document.EscapeText(s) {
		if c.svg != nil || drawable(face, r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}

// checkValues rejects values that an axis cannot show, on which gonum/plot would panic.
func checkValues(axis document.Axis, values ...float64) error {
	if len(values) == 0 {
		return errors.New("the chart has no data")
	}
	for _, v := range values {
		if !(v >= 0 && v <= 1e30) || axis.Log && v < 1e-30 {
			return fmt.Errorf("the axis %q cannot show the value %g", axis.Caption(), v)
		}
	}
	return nil
}

// extend makes a linear axis start at zero, and leaves room beyond the largest value.
func extend(axis *plot.Axis, log bool, factor float64) {
	axis.Max *= factor
	if log {
		axis.Min /= factor
		return
	}
	axis.Min = 0
	if axis.Max < 1e-30 {
		axis.Max = 1
	}
}
