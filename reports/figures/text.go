package figures

import (
	"image/color"
	"regexp"
	"sort"
	"strings"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// A style is the look of a text. The styles of gonum/plot cannot measure characters that their font lacks.
type style struct {
	size         vg.Length
	colour       color.NRGBA
	bold, italic bool
}

func (s style) in(colour color.NRGBA) style {
	s.colour = colour
	return s
}

func (s style) face() font.Face {
	f := font.Font{Typeface: "Liberation", Variant: "Sans"}
	if s.bold {
		f.Weight = xfont.WeightBold
	}
	if s.italic {
		f.Style = xfont.StyleItalic
	}
	return font.DefaultCache.Lookup(f, s.size)
}

func (s style) width(text string) vg.Length { return textWidth(s.face(), text) }

// leading is the height of a line.
func (s style) leading() vg.Length { return 1.2 * s.size }

// fit removes as much from the middle of a text as the width requires.
func (s style) fit(text string, width vg.Length) string {
	if s.width(text) <= width {
		return text
	}
	most := min(len(characters(text)), int(width)) // No visible character is narrower than a point.
	fitting := sort.Search(most, func(n int) bool { return s.width(shorten(text, n+1)) > width })
	return shorten(text, max(1, fitting))
}

// shorten removes the middle of a text that has more characters than limit. The end stays, because keys often differ
// only there. A value after the last colon stays whole or not at all, because a part of it would be a wrong number.
func shorten(text string, limit int) string {
	all := characters(text)
	if len(all) <= limit {
		return text
	}
	tail := (limit - 1) * 2 / 5
	if value := len(characters(finalValue.FindString(text))); value >= limit {
		tail = 0
	} else if value > 0 {
		tail = value + (limit-1-value)/3
	}
	// The text may have been shortened before. One gap then takes in the others.
	start, _, _ := strings.Cut(strings.Join(all[:limit-1-tail], ""), "…")
	ends := strings.Split(strings.Join(all[len(all)-tail:], ""), "…")
	return start + "…" + ends[len(ends)-1]
}

var finalValue = regexp.MustCompile(`: [<>]?[0-9][^:]{0,15}$`)

var finalNumber = regexp.MustCompile(` [0-9]([0-9,.]*[0-9])?$`)

// firstLine returns as much of a text as fits the width, up to a space if there is one, or else up to a separator in a key.
// A number stays with its unit.
func (s style) firstLine(text string, width vg.Length) string {
	all := characters(text)
	fitting := sort.Search(len(all), func(n int) bool { return s.width(strings.Join(all[:n+1], "")) > width })
	line := strings.Join(all[:max(1, fitting)], "")
	if i := strings.LastIndexByte(text[:min(len(text), len(line)+1)], ' '); i > 0 {
		return finalNumber.ReplaceAllString(text[:i], "")
	}
	if i := strings.LastIndexAny(line, "-_/"); i > len(line)/2 {
		return line[:i+1]
	}
	return line
}

// A block is a text that is broken into lines.
type block struct {
	lines []string
	style style
}

// block escapes a text, and breaks it into at most so many lines of the given width. An empty text has no lines.
func (c *canvas) block(text string, style style, width vg.Length, maxLines int) block {
	const slack = 1e-6 // A text fits its own width, whatever the rounding errors.
	b := block{style: style}
	text = strings.TrimSpace(c.escape(text))
	for len(b.lines) < maxLines-1 && text != "" && style.width(text) > width+slack {
		line := style.firstLine(text, width+slack)
		b.lines = append(b.lines, line)
		text = strings.TrimLeft(text[len(line):], " ")
	}
	if text != "" {
		b.lines = append(b.lines, style.fit(text, width+slack))
	}
	return b
}

// balanced is like [canvas.block] for a short label. It breaks two lines after a comma or a colon if it can, and otherwise
// avoids a last line that is much shorter than the others.
func (c *canvas) balanced(text string, style style, width vg.Length, maxLines int) block {
	b := c.block(text, style, width, maxLines)
	whole := strings.Join(b.lines, " ")
	for _, mark := range []string{", ", ": "} {
		if phrases, ok := b.brokenAt(mark, width); ok {
			return phrases
		}
	}
	for len(b.lines) > 1 {
		narrower := c.block(text, style, b.width()-1, len(b.lines))
		if strings.Join(narrower.lines, " ") != whole || narrower.width() >= b.width() {
			break
		}
		b = narrower
	}
	return b
}

// brokenAt moves the break of two lines back to the space in the last such mark, if both lines then fit the width.
func (b block) brokenAt(mark string, width vg.Length) (_ block, ok bool) {
	if len(b.lines) != 2 {
		return b, false
	}
	whole := strings.Join(b.lines, " ")
	i := strings.LastIndex(whole[:min(len(whole), len(b.lines[0])+len(mark)-strings.Index(mark, " "))], mark)
	if i < 0 {
		return b, false
	}
	i += strings.Index(mark, " ")
	broken := block{[]string{whole[:i], whole[i+1:]}, b.style}
	if broken.width() > width {
		return b, false
	}
	return broken, true
}

func (b block) width() (width vg.Length) {
	for _, line := range b.lines {
		width = max(width, b.style.width(line))
	}
	return width
}

func (b block) height() vg.Length { return vg.Length(len(b.lines)) * b.style.leading() }

// put writes a block from top downwards.
func (c *canvas) put(b block, x, top vg.Length, align draw.XAlignment) {
	for i, line := range b.lines {
		c.write(b.style, x, top-(vg.Length(i)+0.5)*b.style.leading(), align, line)
	}
}

// write writes one escaped line, whose middle is at y.
func (c *canvas) write(style style, x, y vg.Length, align draw.XAlignment, line string) {
	const baseline = 0.34 // times the size, below the middle; half the height of a digit
	if line == "" {
		return
	}
	c.SetColor(style.colour)
	c.FillString(style.face(), vg.Point{X: x + vg.Length(align)*style.width(line), Y: y - baseline*style.size}, line)
}
