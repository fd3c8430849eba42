package figures

import (
	"fmt"
	"image/color"
	"math"
	"slices"
	"strconv"
	"strings"

	xfont "golang.org/x/image/font"
	"golang.org/x/image/font/sfnt"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// The colours come from Okabe and Ito's palette for colour-blind readers. They also differ in
// lightness, for greyscale printing.
var (
	blue       = color.NRGBA{0x56, 0xb4, 0xe9, 0xff}
	orange     = color.NRGBA{0xe6, 0x9f, 0x00, 0xff}
	vermillion = color.NRGBA{0xd5, 0x5e, 0x00, 0xff}

	ink   = color.NRGBA{0x1f, 0x23, 0x28, 0xff} // titles and reference lines
	muted = color.NRGBA{0x57, 0x60, 0x6a, 0xff} // axes and labels; contrast 6:1 on white
	grid  = color.NRGBA{0xe4, 0xe7, 0xea, 0xff}
)

// style returns a text style that is anchored at the top left. The size is in points.
func style(size vg.Length, ink color.Color, weight xfont.Weight) text.Style {
	return text.Style{
		Color: ink,
		Font: font.From(font.Font{
			Typeface: "Liberation", Variant: "Sans", Weight: weight,
		}, size),
		XAlign:  draw.XLeft,
		YAlign:  draw.YTop,
		Handler: plot.DefaultTextHandler,
	}
}

var (
	titleStyle    = style(17, ink, xfont.WeightBold)
	subtitleStyle = style(12, muted, xfont.WeightNormal)
	legendStyle   = style(11.5, ink, xfont.WeightNormal)
	axisStyle     = style(11.5, muted, xfont.WeightNormal)
	tickStyle     = style(11, muted, xfont.WeightNormal)
	noteStyle     = style(11.5, ink, xfont.WeightBold)
)

// fit truncates s to the given width.
func fit(s string, sty text.Style, width vg.Length) string {
	if sty.Width(s) <= width {
		return s
	}
	runes := []rune(s)
	low, high := 0, len(runes) // the longest part that fits is in [low, high)
	for low+1 < high {
		if mid := (low + high) / 2; sty.Width(string(runes[:mid])+"…") <= width {
			low = mid
		} else {
			high = mid
		}
	}
	return strings.TrimRight(string(runes[:low]), " ") + "…"
}

// shorten removes the middle of a string that is longer than limit, because keys often differ only
// at the end.
func shorten(s string, limit int) string {
	runes := []rune(s)
	if len(runes) <= limit {
		return s
	}
	head := limit * 2 / 3
	return string(runes[:head]) + "…" + string(runes[len(runes)-(limit-head-1):])
}

// drawable reports whether the font has a glyph for r.
func drawable(face font.Face, r rune) bool {
	var buf sfnt.Buffer
	glyph, err := face.Face.GlyphIndex(&buf, r)
	return err == nil && glyph != 0
}

var (
	darkBlue    = color.NRGBA{0x00, 0x72, 0xb2, 0xff}
	grey        = color.NRGBA{0xb4, 0xbc, 0xc4, 0xff}
	lineColours = []color.NRGBA{darkBlue, vermillion, {0x00, 0x9e, 0x73, 0xff}, {0xcc, 0x79, 0xa7, 0xff}, orange, blue}
	// Dashes keep overlapping lines visible.
	lineDashes = [][]vg.Length{nil, {9, 3}, {4, 2}, {9, 3, 2, 3}, {14, 3}}

	referenceLine = draw.LineStyle{Color: ink, Width: 1.2, Dashes: []vg.Length{5, 4}}
	gridLine      = draw.LineStyle{Color: grid, Width: 0.8}
)

// newPlot returns an empty plot with horizontal grid lines. The Y axis has no label, because
// [canvas.caption] writes it horizontally above the plot.
func (c *canvas) newPlot(x, y reports.Axis) *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil
	p.X.Label.Text, p.X.Label.Padding = c.escape(x.Label), 4
	p.X.Label.TextStyle.Font, p.X.Label.TextStyle.Color = axisStyle.Font, muted
	p.X.Width, p.X.Color, p.X.Tick.Color, p.X.Tick.Length, p.X.Padding = 1, muted, muted, 4, 0
	p.Y.Width, p.Y.Tick.Length = 0, 0
	for axis, a := range map[*plot.Axis]reports.Axis{&p.X: x, &p.Y: y} {
		axis.Tick.Label.Font, axis.Tick.Label.Color = tickStyle.Font, muted
		axis.Tick.Marker = ticker(a)
		if a.Log {
			axis.Scale = plot.LogScale{}
		}
	}
	p.Add(&plotter.Grid{Horizontal: gridLine})
	return p
}

// A ticker labels gonum's ticks in the unit of an axis.
type ticker reports.Axis

// Ticks implements plot.Ticker.
func (t ticker) Ticks(low, high float64) []plot.Tick {
	// Long times get ticks at round numbers of minutes, hours or days.
	scale := 1.0
	for _, seconds := range []float64{60, 3600, 86400} {
		if t.Unit == units.KindSeconds && !t.Log && high > 4*seconds {
			scale = seconds
		}
	}
	ticks := plot.DefaultTicks{}.Ticks(low/scale, high/scale)
	if t.Log && high/low > 8 {
		ticks = slices.DeleteFunc(plot.LogTicks{}.Ticks(low, high), func(tick plot.Tick) bool {
			return tick.IsMinor() && !strings.ContainsAny(fmt.Sprintf("%e", tick.Value)[:1], "25")
		})
	}
	ticks = slices.DeleteFunc(ticks, func(tick plot.Tick) bool {
		fractional := t.Unit == units.KindCount && math.Abs(tick.Value-math.Round(tick.Value)) > 1e-6
		return fractional || tick.Value*scale < low || tick.Value*scale > high
	})
	if len(ticks) > 12 {
		ticks = slices.DeleteFunc(ticks, plot.Tick.IsMinor)
	}
	for i, tick := range ticks {
		ticks[i] = plot.Tick{Value: tick.Value * scale, Label: t.Unit.Format(tick.Value * scale)}
	}
	return ticks
}

// indexTicks labels up to 25 of the positions 0 to n-1.
func indexTicks(n int) (ticks plot.ConstantTicks) {
	if n > 25 {
		return ticker{Unit: units.KindCount}.Ticks(0, float64(n))
	}
	for i := range n {
		ticks = append(ticks, plot.Tick{Value: float64(i), Label: strconv.Itoa(i)})
	}
	return ticks
}
