package figures

import (
	"math"
	"regexp"
	"strings"
	"unicode"

	xfont "golang.org/x/image/font"
	"golang.org/x/image/font/sfnt"
	"golang.org/x/image/math/fixed"
	"golang.org/x/text/width"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"

	"github.com/keyspread/keyspread/reports/document"
)

// escape replaces control characters with escapes. Outside SVG, it also puts labels in place of the names that the font lacks.
func (c *canvas) escape(text string) string {
	if c.svg == nil {
		var labels []string
		text, labels = c.standIns.replace(text)
		*c.labels = append(*c.labels, labels...)
	}
	return document.EscapeText(text)
}

var character = regexp.MustCompile(`(?s)\\u[0-9a-f]{4}|\\U[0-9a-f]{8}|.`)

// characters splits a text wherever it may be cut, which is not within an escape.
func characters(text string) []string {
	if !strings.Contains(text, `\`) {
		return strings.Split(text, "")
	}
	return character.FindAllString(text, -1)
}

// drawable reports whether the font has a glyph for r. Hebrew does not count, because it would be drawn from left to right.
func drawable(r rune) bool {
	if r <= unicode.MaxASCII {
		return true
	}
	glyph, err := labelStyle.face().Face.GlyphIndex(nil, r)
	return err == nil && glyph != 0 && !unicode.Is(unicode.Hebrew, r)
}

func missing(r rune) bool { return !drawable(r) }

// textWidth measures a text. For a character that the font lacks, the viewer of an SVG takes another font, so the width is
// a generous estimate.
func textWidth(face font.Face, text string) (total vg.Length) {
	for _, run := range strings.FieldsFunc(text, missing) {
		total += face.Width(run)
	}
	for _, r := range text {
		if missing(r) {
			total += estimatedWidth(r) * face.Font.Size
		}
	}
	return total
}

// estimatedWidth returns the width of a character as a multiple of the type size.
func estimatedWidth(r rune) vg.Length {
	switch kind := width.LookupRune(r).Kind(); {
	case unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf): // accents and joiners
		return 0
	case unicode.Is(unicode.So, r): // emoji
		return 1.3
	case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
		return 1.02
	}
	return 0.75
}

// outlined is a canvas that draws text as outlines. In gonum/plot v0.17.0, vgpdf assumes Windows-1252, which garbles "×"
// and non-ASCII keys, and vgimg resamples every glyph, which is slow.
type outlined struct{ vg.Canvas }

// FillString implements vg.Canvas.
func (c outlined) FillString(face font.Face, at vg.Point, text string) {
	var buf sfnt.Buffer
	// One pixel per font unit keeps the coordinates exact.
	em := fixed.I(int(face.Face.UnitsPerEm()))
	scale := face.Font.Size / vg.Length(em)

	var path vg.Path
	var previous sfnt.GlyphIndex
	for i, r := range text {
		// These calls fail only if a font table is missing, and Liberation has them all.
		glyph, _ := face.Face.GlyphIndex(&buf, r)
		if i > 0 {
			kern, _ := face.Face.Kern(&buf, previous, glyph, em, xfont.HintingNone)
			at.X += vg.Length(kern) * scale
		}
		segments, _ := face.Face.LoadGlyph(&buf, glyph, em, nil)
		path = append(path, outline(segments, at, scale)...)
		advance, _ := face.Face.GlyphAdvance(&buf, glyph, em, xfont.HintingNone)
		at.X += vg.Length(advance) * scale
		previous = glyph
	}
	if path != nil {
		c.Fill(path)
	}
}

// outline converts a glyph to a path. Its curves are all cubic, because vgpdf distorts quadratic ones.
func outline(segments sfnt.Segments, at vg.Point, scale vg.Length) (path vg.Path) {
	point := func(p fixed.Point26_6) vg.Point { // The font's Y grows downwards.
		return rounded(vg.Point{X: at.X + vg.Length(p.X)*scale, Y: at.Y - vg.Length(p.Y)*scale})
	}
	for _, s := range segments {
		switch s.Op {
		case sfnt.SegmentOpMoveTo:
			path.Move(point(s.Args[0]))
		case sfnt.SegmentOpLineTo:
			path.Line(point(s.Args[0]))
		case sfnt.SegmentOpQuadTo:
			from, control, to := path[len(path)-1].Pos, point(s.Args[0]).Scale(2), point(s.Args[1])
			path.CubeTo(rounded(from.Add(control).Scale(1.0/3)), rounded(to.Add(control).Scale(1.0/3)), to)
		case sfnt.SegmentOpCubeTo:
			path.CubeTo(point(s.Args[0]), point(s.Args[1]), point(s.Args[2]))
		}
	}
	return path
}

// rounded drops digits that nobody could see, which makes a PDF much smaller.
func rounded(p vg.Point) vg.Point {
	const steps = 20 // per point
	return vg.Point{X: vg.Length(math.Round(float64(p.X)*steps)) / steps, Y: vg.Length(math.Round(float64(p.Y)*steps)) / steps}
}
