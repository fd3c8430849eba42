package figures

import (
	"bytes"
	"fmt"
	"html"
	"math"
	"strings"

	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/vgsvg"
)

// An svgCanvas adds hover regions to the SVG of gonum/plot, and gets its size at the end. The origin is the top left
// corner, so the Y of all content is negative.
type svgCanvas struct {
	*vgsvg.Canvas
	widths  []vg.Length // one per text; 0 leaves the width to the viewer
	regions bytes.Buffer
	body    strings.Builder // what was drawn before the latest markup
}

func newSVGCanvas() *svgCanvas {
	c := new(svgCanvas)
	c.restart()
	return c
}

func (c *svgCanvas) restart() {
	c.Canvas = vgsvg.New(1, 1)
	c.Translate(vg.Point{Y: 1})
}

// markup inserts a tag after all that was drawn so far. Package vgsvg has no way to do that, so it starts afresh.
func (c *svgCanvas) markup(tag string) {
	var document strings.Builder
	c.WriteTo(&document) // A strings.Builder cannot fail.
	drawn := document.String()
	c.body.WriteString(drawn[strings.Index(drawn, "<g "):strings.LastIndex(drawn, "</svg>")])
	c.body.WriteString(tag)
	c.restart()
}

// FillString fixes the width of long texts, so that the layout holds if the viewer lacks the font.
// Embedding the font would add 400 kB per weight.
func (c *svgCanvas) FillString(face font.Face, at vg.Point, s string) {
	width := face.Width(s)
	if len(s) <= 10 || strings.ContainsFunc(s, missing) {
		width = 0
	}
	c.widths = append(c.widths, width)
	c.Canvas.FillString(face, at, s)
}

// region adds a transparent rectangle with a tooltip. Later regions cover earlier ones.
func (c *svgCanvas) region(r vg.Rectangle, title string) {
	fmt.Fprintf(&c.regions, `<rect class="value" x="%.4g" y="%.4g" width="%.3g" height="%.3g"><title>%s</title></rect>`+"\n",
		r.Min.X, -r.Max.Y, r.Size().X, r.Size().Y, html.EscapeString(title))
}

// inheritedStyle is repeated on every text. The svg element states it once, with fallback fonts.
var inheritedStyle = strings.NewReplacer("\n\t"+`style="font-family:Liberation Sans;font-variant:normal;`, ` style="`,
	"font-weight:normal;", "", "font-style:normal;", "")

// element returns the svg element, in which a point of the drawing has zoom pixels. Screen readers announce the name.
func (c *svgCanvas) element(width, height, zoom vg.Length, name string) []byte {
	c.markup("")
	// Drawn text is escaped, so these patterns match only markup.
	texts := strings.Split(c.body.String(), "<text ")
	for i, width := range c.widths {
		attributes, content, _ := strings.Cut(texts[i+1], ">")
		if width > 0 {
			attributes += fmt.Sprintf(` textLength="%.4g" lengthAdjust="spacingAndGlyphs"`, width)
		}
		texts[i+1] = inheritedStyle.Replace(attributes) + ">" + content
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]g" height="%[2]g" `+
		`viewBox="0 0 %[1]g %[2]g" role="img" aria-label="%[3]s" stroke-linejoin="round" `+
		`font-family="Liberation Sans,Arial,Helvetica,sans-serif">
<rect width="%[1]g" height="%[2]g" fill="#fff"/>
<g transform="scale(%.5[6]g)">
%[4]s<g fill="none" pointer-events="all">
%[5]s</g></g></svg>
`, width, math.Ceil(float64(height)), html.EscapeString(name), strings.Join(texts, "<text "), &c.regions, zoom)
}
