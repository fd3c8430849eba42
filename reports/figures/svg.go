package figures

import (
	"bytes"
	"fmt"
	"html"
	"image/color"
	"math"
	"strconv"
	"strings"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
)

// An svgCanvas writes compact SVG with hover regions. The output of vgsvg is several times larger, and
// needs the height in advance. The origin is the top left corner, so the Y of all content is negative.
type svgCanvas struct {
	vg.Canvas // nil, because charts use neither transformations nor images

	body, regions bytes.Buffer
	colour        string
	lineWidth     vg.Length
	dashes        []string
	open          string // attributes of the unfinished path, which the next path joins if they are the same
}

// number rounds a coordinate to a tenth of a pixel.
func number(x vg.Length) string { return strconv.FormatFloat(float64(round(x)), 'f', -1, 32) }

func round(x vg.Length) vg.Length { return vg.Length(math.Floor(float64(x)*10+0.5) / 10) }

func (c *svgCanvas) SetLineWidth(w vg.Length) { c.lineWidth = w }

func (c *svgCanvas) SetLineDash(pattern []vg.Length, _ vg.Length) {
	c.dashes = nil
	for _, length := range pattern {
		c.dashes = append(c.dashes, number(length))
	}
}

func (c *svgCanvas) SetColor(colour color.Color) {
	if colour == nil {
		colour = color.Black
	}
	r, g, b, _ := colour.RGBA()
	c.colour = fmt.Sprintf("#%02x%02x%02x", r>>8, g>>8, b>>8)
}

func (c *svgCanvas) Fill(p vg.Path) { c.path(`fill="`+c.colour+`"`, p) }

func (c *svgCanvas) Stroke(p vg.Path) {
	attributes := fmt.Sprintf(`fill="none" stroke="%s" stroke-width="%s"`, c.colour, number(c.lineWidth))
	if c.dashes != nil {
		attributes += ` stroke-dasharray="` + strings.Join(c.dashes, " ") + `"`
	}
	if c.lineWidth > 0 {
		c.path(attributes, p)
	}
}

func (c *svgCanvas) path(attributes string, p vg.Path) {
	if attributes != c.open {
		c.endPath()
		c.open = attributes
		c.body.WriteString("<path " + attributes + ` d="`)
	}
	var at vg.Point
	for _, part := range p {
		to := vg.Point{X: round(part.Pos.X), Y: round(-part.Pos.Y)}
		switch step := to.Sub(at); {
		case part.Type == vg.MoveComp:
			fmt.Fprintf(&c.body, "M%s %s", number(to.X), number(to.Y))
		case part.Type == vg.CloseComp:
			c.body.WriteByte('z')
		case part.Type == vg.ArcComp: // Charts draw only full circles, which start on the right.
			fmt.Fprintf(&c.body, "a%[1]s %[1]s 0 0 0-%[2]s 0a%[1]s %[1]s 0 0 0 %[2]s 0", number(part.Radius),
				number(2*part.Radius))
		case step == vg.Point{}:
		case step.Y == 0:
			c.body.WriteString("h" + number(step.X))
		case step.X == 0:
			c.body.WriteString("v" + number(step.Y))
		default:
			fmt.Fprintf(&c.body, "l%s %s", number(step.X), number(step.Y))
		}
		at = to
	}
}

func (c *svgCanvas) endPath() {
	if c.open != "" {
		c.body.WriteString("\"/>\n")
	}
	c.open = ""
}

// FillString fixes the width of long texts, so that the layout holds if the viewer lacks the font.
// Embedding the font would add 400 kB per weight.
func (c *svgCanvas) FillString(face font.Face, at vg.Point, s string) {
	c.endPath()
	fmt.Fprintf(&c.body, `<text x="%s" y="%s" font-size="%s" fill="%s"`, number(at.X), number(-at.Y),
		number(face.Font.Size), c.colour)
	if face.Font.Weight == xfont.WeightBold {
		c.body.WriteString(` font-weight="bold"`)
	}
	if len(s) > 10 && !strings.ContainsFunc(s, func(r rune) bool { return !drawable(face, r) }) {
		fmt.Fprintf(&c.body, ` textLength="%s" lengthAdjust="spacingAndGlyphs"`, number(face.Width(s)))
	}
	c.body.WriteString(">" + html.EscapeString(s) + "</text>\n")
}

// region adds a transparent rectangle with a tooltip. Later regions cover earlier ones.
func (c *svgCanvas) region(r vg.Rectangle, title string) {
	fmt.Fprintf(&c.regions, `<rect class="value" x="%s" y="%s" width="%s" height="%s"><title>%s</title></rect>`+"\n",
		number(r.Min.X), number(-r.Max.Y), number(r.Size().X), number(r.Size().Y), html.EscapeString(title))
}

// element returns the svg element. Screen readers announce the name.
func (c *svgCanvas) element(width, height vg.Length, name string) []byte {
	c.endPath()
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]s" height="%[2]s" `+
		`viewBox="0 0 %[1]s %[2]s" role="img" aria-label="%[3]s" stroke-linejoin="round" `+
		`font-family="Liberation Sans,Arial,Helvetica,sans-serif">
<rect width="%[1]s" height="%[2]s" fill="#fff"/>
%[4]s<g fill="none" pointer-events="all">
%[5]s</g></svg>
`, number(width), number(height), html.EscapeString(name), &c.body, &c.regions)
}
