package figures

import (
	"cmp"
	"fmt"
	"image/color"
	"math"
	"slices"
	"sort"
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
	"github.com/keyspread/keyspread/reports/document"
)

// Green, amber, red and strong blue are reserved for the tones, and match html/page.css. The three levels also differ in
// lightness, for colour-blind readers and greyscale printing.
var (
	toneColours = map[document.Tone]color.Color{
		"":                   slate,
		document.Fine:        color.NRGBA{0x4f, 0xae, 0x98, 0xff},
		document.AtRisk:      color.NRGBA{0xf2, 0xb6, 0x32, 0xff},
		document.Overloaded:  red,
		document.Recommended: blue,
	}
	// toneTints lie behind text. Red is dark, so that an overload stands out in greyscale too.
	toneTints = map[document.Tone]color.Color{
		"":                  pale,
		document.Fine:       color.NRGBA{0xd3, 0xec, 0xe5, 0xff},
		document.AtRisk:     color.NRGBA{0xf8, 0xd5, 0x83, 0xff},
		document.Overloaded: red,
	}
	// toneInks have enough contrast for text.
	toneInks = map[document.Tone]color.Color{
		"":                   ink,
		document.Fine:        color.NRGBA{0x11, 0x6a, 0x56, 0xff},
		document.AtRisk:      color.NRGBA{0x85, 0x56, 0x00, 0xff},
		document.Overloaded:  red,
		document.Recommended: blue,
	}

	red    = color.NRGBA{0xb3, 0x26, 0x1e, 0xff}
	blue   = color.NRGBA{0x0b, 0x5c, 0xb8, 0xff}
	slate  = color.NRGBA{0x66, 0x72, 0x80, 0xff}
	silver = color.NRGBA{0xa9, 0xb4, 0xc0, 0xff} // bars without a capacity
	purple = color.NRGBA{0x6f, 0x42, 0xa8, 0xff} // keys
	lilac  = color.NRGBA{0xdd, 0xd0, 0xf0, 0xff} // bounds behind lines
	// keyColour is for keys that are drawn on a tone, and so is darker than all of them.
	keyColour = color.NRGBA{0x2e, 0x16, 0x55, 0xff}

	ink   = color.NRGBA{0x1f, 0x23, 0x28, 0xff} // titles and reference lines
	muted = color.NRGBA{0x57, 0x60, 0x6a, 0xff} // axes and labels; contrast 6:1 on white
	pale  = color.NRGBA{0xf3, 0xf5, 0xf7, 0xff} // empty cells
	shade = color.NRGBA{0x66, 0x72, 0x80, 0x12} // stripes through which the grid shows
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
	titleStyle    = style(16, ink, xfont.WeightBold)
	subtitleStyle = style(12, muted, xfont.WeightNormal)
	legendStyle   = style(12, ink, xfont.WeightNormal)
	axisStyle     = style(12, muted, xfont.WeightNormal)
	tickStyle     = style(11.5, muted, xfont.WeightNormal)
	remarkStyle   = style(11, muted, xfont.WeightNormal)
	noteStyle     = style(12.5, ink, xfont.WeightBold)
	panelStyle    = style(14, ink, xfont.WeightBold)
	peakStyle     = style(19, ink, xfont.WeightBold)
)

// fit truncates s to the given width.
func fit(s string, sty text.Style, width vg.Length) string {
	if sty.Width(s) <= width {
		return s
	}
	runes := []rune(s)
	fitting := sort.Search(len(runes)-1, func(n int) bool { return sty.Width(string(runes[:n+1])+"…") > width })
	return strings.TrimRight(string(runes[:fitting]), " ") + "…"
}

// wrap breaks s into lines of the given width, at spaces where possible. It truncates the eighth line.
func wrap(s string, sty text.Style, width vg.Length) (lines []string) {
	for sty.Width(s) > width && len(lines) < 7 {
		line := strings.TrimSuffix(fit(s, sty, width), "…")
		if i := strings.LastIndexByte(s[:len(line)+1], ' '); i > 0 {
			line = s[:i]
		}
		lines = append(lines, line)
		s = strings.TrimLeft(s[len(line):], " ")
	}
	return append(lines, fit(s, sty, width))
}

// format labels a tick or a limit. Unlike [units.Kind.Format], it gives a share exactly, because a line is drawn there.
func format(a document.Axis, x float64) string {
	if a.Unit == units.KindShare {
		return units.FormatLimit(x)
	}
	return a.Unit.Format(x)
}

// quantity returns a value with the label of its axis, such as "1,200 records" or "imbalance 2.10×".
func quantity(a document.Axis, x float64) string {
	switch value := a.Unit.Format(x); {
	case a.Singular == "":
		return strings.TrimSpace(a.Label + " " + value)
	case a.Unit == units.KindBytes: // The value has its own unit.
		return value
	case x == 1:
		return value + " " + a.Singular
	default:
		return value + " " + a.Label
	}
}

// span names the indexes from first up to but excluding end, such as "partition 3" or "partitions 0 to 9".
func span(a document.Axis, first, end int) string {
	if end-first == 1 {
		return fmt.Sprint(a.Label, " ", first)
	}
	return fmt.Sprintf("%ss %d to %d", a.Label, first, end-1)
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
	lineColours = []color.NRGBA{
		slate, purple, {0xcc, 0x79, 0xa7, 0xff}, {0x8c, 0x6d, 0x54, 0xff}, ink, silver,
		{0x8e, 0x24, 0x7a, 0xff}, {0x9d, 0x86, 0xd8, 0xff},
	}
	// Dashes keep overlapping lines visible.
	lineDashes      = [][]vg.Length{nil, {7, 2}, {2, 2}, {7, 2, 2, 2}, {14, 3}}
	referenceDashes = [][]vg.Length{{5, 4}, {1.5, 3}}

	referenceLine = draw.LineStyle{Color: ink, Width: 1.2, Dashes: []vg.Length{5, 4}}
	capacityLine  = draw.LineStyle{Color: ink, Width: 1.4}
	levelLine     = draw.LineStyle{Color: purple, Width: 1}
	leaderLine    = draw.LineStyle{Color: muted, Width: 0.6}
	gridLine      = draw.LineStyle{Color: grid, Width: 0.8}
	// boundLines show what a strategy can reach at best, and must not look like the limit.
	boundLines = []draw.LineStyle{{Color: purple, Width: 1.4}, {Color: purple, Width: 1.4, Dashes: []vg.Length{2, 1.5}}}
	// boundBands replace them among other lines. A band stays visible around a line that reaches the bound.
	boundBands = []draw.LineStyle{{Color: lilac, Width: 7}, {Color: lilac, Width: 7, Dashes: []vg.Length{4, 2}}}
)

// newPlot returns an empty plot with horizontal grid lines. The axes have no labels, because [canvas.caption]
// wraps them and writes that of the Y axis horizontally above the plot.
func newPlot(x, y document.Axis) *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil
	p.X.Width = 1
	p.X.Color = muted
	p.X.Tick.Color = muted
	p.X.Tick.Length = 4
	p.X.Padding = 0
	p.Y.Width, p.Y.Tick.Length = 0, 0
	for axis, a := range map[*plot.Axis]document.Axis{&p.X: x, &p.Y: y} {
		axis.Tick.Label.Font, axis.Tick.Label.Color = tickStyle.Font, muted
		axis.Tick.Marker = ticker(a)
		if a.TicksAt != nil {
			axis.Tick.Marker = givenTicks(a)
		}
		if a.Log {
			axis.Scale = plot.LogScale{}
		}
	}
	p.Add(&plotter.Grid{Horizontal: gridLine})
	return p
}

func givenTicks(a document.Axis) (ticks plot.ConstantTicks) {
	for _, x := range a.TicksAt {
		ticks = append(ticks, plot.Tick{Value: x, Label: format(a, x)})
	}
	return ticks
}

// A ticker labels ticks in the unit of an axis.
type ticker document.Axis

// Ticks implements plot.Ticker. The ticks are in ascending order.
func (t ticker) Ticks(low, high float64) []plot.Tick {
	// Long times get ticks at round numbers of minutes, hours or days.
	scale := 1.0
	for _, seconds := range []float64{60, 3600, 86400} {
		if t.Unit == units.KindSeconds && !t.Log && high > 4*seconds {
			scale = seconds
		}
	}
	ticks := roundTicks(low/scale, high/scale)
	if t.Log && high/low > 8 { // LogTicks can omit the lowest decade, so it gets one more.
		ticks = slices.DeleteFunc(plot.LogTicks{}.Ticks(low/10, high), func(tick plot.Tick) bool {
			return tick.IsMinor() && (high/low >= 1000 || !strings.ContainsAny(fmt.Sprintf("%e", tick.Value)[:1], "25"))
		})
	}
	ticks = slices.DeleteFunc(ticks, func(tick plot.Tick) bool {
		fractional := t.Unit == units.KindCount && math.Abs(tick.Value-math.Round(tick.Value)) > 1e-6
		impossible := t.Unit == units.KindShare && t.Log && tick.Value > 1.001
		return fractional || impossible || tick.Value*scale < low || tick.Value*scale > high
	})
	if len(ticks) > 12 {
		ticks = slices.DeleteFunc(ticks, plot.Tick.IsMinor)
	}
	for i, tick := range ticks {
		ticks[i] = plot.Tick{Value: tick.Value * scale, Label: format(document.Axis(t), tick.Value*scale)}
	}
	slices.SortFunc(ticks, func(a, b plot.Tick) int { return cmp.Compare(a.Value, b.Value) })
	return ticks
}

// roundTicks returns up to nine multiples of 1, 2 or 5 times a power of ten. The default ticks of gonum/plot can be
// as odd as 13, 33 and 53.
func roundTicks(low, high float64) (ticks []plot.Tick) {
	least := (high - low) / 8
	step := math.Pow(10, math.Ceil(math.Log10(least)))
	if step/5 >= least {
		step /= 5
	} else if step/2 >= least {
		step /= 2
	}
	for i := range 9 {
		ticks = append(ticks, plot.Tick{Value: (math.Ceil(low/step) + float64(i)) * step})
	}
	return ticks
}

// spacedTicks keeps every n-th tick of an axis of the given length, so that the labels do not overlap.
func spacedTicks(axis plot.Axis, length vg.Length, size func(label string) vg.Length) plot.ConstantTicks {
	all := axis.Tick.Marker.Ticks(axis.Min, axis.Max)
	for n := 1; ; n++ {
		var ticks []plot.Tick
		fits := true
		for i := 0; i < len(all); i += n {
			ticks = append(ticks, all[i])
			if i > 0 {
				distance := length * vg.Length(math.Abs(axis.Norm(all[i].Value)-axis.Norm(all[i-n].Value)))
				fits = fits && 2*distance >= size(all[i].Label)+size(all[i-n].Label)
			}
		}
		if fits {
			return ticks
		}
	}
}

// indexTicks labels up to 25 of the n positions that start at first.
func indexTicks(first, n int) (ticks plot.ConstantTicks) {
	if n > 25 {
		return ticker{Unit: units.KindCount}.Ticks(float64(first), float64(first+n-1))
	}
	for i := first; i < first+n; i++ {
		ticks = append(ticks, plot.Tick{Value: float64(i), Label: strconv.Itoa(i)})
	}
	return ticks
}
