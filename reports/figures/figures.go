// Package figures draws the charts of a document as SVG, PNG or PDF, with gonum/plot.
// The same chart always produces the same bytes.
package figures

import (
	"bytes"
	"errors"
	"fmt"
	"image/color"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgpdf"
	"gonum.org/v1/plot/vg/vgsvg"

	"github.com/keyspread/keyspread/reports"
)

// Dimensions are in points.
const (
	width  vg.Length = 720
	height vg.Length = 400
	margin vg.Length = 20
	dpi              = 192
)

// Render draws a chart in the format "svg", "png" or "pdf". It returns an error if the chart is
// empty or has a value that its axes cannot show.
func Render(chart *reports.Chart, format string) ([]byte, error) {
	var target vg.CanvasWriterTo
	switch format {
	case "svg":
		target = &measuredSVG{Canvas: vgsvg.New(width, height)}
	case "png":
		target = vgimg.PngCanvas{Canvas: vgimg.NewWith(vgimg.UseWH(width, height), vgimg.UseDPI(dpi))}
	case "pdf":
		target = outlinedPDF{vgpdf.New(width, height)}
	default:
		return nil, fmt.Errorf("unknown figure format %q; use svg, png or pdf", format)
	}
	c := &canvas{Canvas: draw.New(target), viewerFonts: format == "svg"}
	if err := c.draw(chart); err != nil {
		return nil, fmt.Errorf("draw %s: %w", chart.Name, err)
	}
	var b bytes.Buffer
	if _, err := target.WriteTo(&b); err != nil {
		return nil, err
	}
	switch format {
	case "svg":
		return describe(b.Bytes(), reports.EscapeText(chart.Title), reports.EscapeText(chart.Subtitle)), nil
	case "pdf":
		return pdfDate.ReplaceAll(b.Bytes(), []byte("Date (D:20000101000000)")), nil
	}
	return b.Bytes(), nil
}

var (
	pdfDate    = regexp.MustCompile(`Date \(D:[0-9]{14}\)`)
	unsafeName = regexp.MustCompile(`[^A-Za-z0-9._-]+`)
)

// Save writes each chart to dir as SVG and PNG, and returns the file names without extensions.
// It creates dir if necessary. Charts with the same name get a numeric suffix.
func Save(dir string, charts []*reports.Chart) ([]string, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("save figures: %w", err)
	}
	var names []string
	for _, chart := range charts {
		base := strings.Trim(unsafeName.ReplaceAllString(chart.Name, "-"), "-.")
		base = base[:min(len(base), 100)]
		name := base
		// Some file systems ignore case.
		for n := 2; slices.ContainsFunc(names, func(s string) bool { return strings.EqualFold(s, name) }); n++ {
			name = fmt.Sprintf("%s-%d", base, n)
		}
		names = append(names, name)
		for _, format := range []string{"svg", "png"} {
			image, err := Render(chart, format)
			if err != nil {
				return nil, err
			}
			err = reports.WriteFile(filepath.Join(dir, name+"."+format), func(w io.Writer) error {
				_, err := w.Write(image)
				return err
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return names, nil
}

// A canvas is the free area of a figure. Titles and legends take space from its top.
type canvas struct {
	draw.Canvas
	viewerFonts bool // The viewer supplies glyphs that our font lacks.
}

func (c *canvas) draw(chart *reports.Chart) error {
	c.SetColor(color.White)
	c.Fill(c.Rectangle.Path())
	c.Canvas = draw.Crop(c.Canvas, margin, -margin, margin, -margin)
	c.caption(chart.Title, titleStyle)
	c.caption(chart.Subtitle, subtitleStyle)
	switch {
	case len(chart.Lines) > 0:
		return c.lines(chart)
	case len(chart.Dots) > 0:
		return c.dots(chart)
	case chart.Bars != nil:
		return c.bars(chart)
	case chart.HeatMap != nil:
		return c.heatMap(chart)
	case chart.Panels != nil:
		return c.panels(chart.Panels)
	}
	return errors.New("the chart has no data")
}

// caption writes one line of text at the top of the free area.
func (c *canvas) caption(s string, style text.Style) {
	if s == "" {
		return
	}
	c.FillText(style, vg.Point{X: c.Min.X, Y: c.Max.Y}, fit(c.escape(s), style, c.Size().X))
	c.Max.Y -= style.Height(" ") + 7
}

type legendEntry struct {
	label string
	line  draw.LineStyle
}

func swatch(label string, fill color.Color) legendEntry {
	return legendEntry{label, draw.LineStyle{Color: fill, Width: 10}}
}

// legend lays out entries in rows above the plot. The legend of gonum/plot would cover the data.
func (c *canvas) legend(entries ...legendEntry) {
	const sample, gap, rowHeight vg.Length = 22, 6, 17
	x := c.Min.X
	for _, e := range entries {
		label := fit(c.escape(e.label), legendStyle, c.Size().X/2)
		size := sample + gap + legendStyle.Width(label)
		if x+size > c.Max.X {
			x, c.Max.Y = c.Min.X, c.Max.Y-rowHeight
		}
		c.StrokeLine2(e.line, x, c.Max.Y-7, x+sample, c.Max.Y-7)
		c.FillText(legendStyle, vg.Point{X: x + sample + gap, Y: c.Max.Y}, label)
		x += size + 3*gap
	}
	c.Max.Y -= rowHeight + gap
}

// escape replaces control characters, and characters that the font cannot draw, with escapes.
func (c *canvas) escape(s string) string {
	face := axisStyle.Handler.Cache().Lookup(axisStyle.Font, axisStyle.Font.Size)
	var b strings.Builder
	for _, r := range reports.EscapeText(s) {
		if c.viewerFonts || drawable(face, r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}

// checkValues rejects values that an axis cannot show, on which gonum/plot would panic.
func checkValues(axis reports.Axis, values ...float64) error {
	if len(values) == 0 {
		return errors.New("the chart has no data")
	}
	for _, v := range values {
		if !(v >= 0 && v <= 1e30) || axis.Log && v < 1e-30 {
			return fmt.Errorf("the axis %q cannot show the value %g", axis.Label, v)
		}
	}
	return nil
}

// extend makes a linear axis start at zero, and leaves room beyond the largest value.
func extend(axis *plot.Axis, log bool, factor float64) {
	axis.Max *= factor
	if log {
		return
	}
	if axis.Min = 0; axis.Max < 1e-30 {
		axis.Max = 1
	}
}
