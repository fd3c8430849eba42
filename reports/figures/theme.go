package figures

import (
	"image/color"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/reports/document"
)

func rgb(hex uint32) color.NRGBA {
	return color.NRGBA{uint8(hex >> 16), uint8(hex >> 8), uint8(hex), 0xff}
}

// mix returns the colour that lies the given share of the way from a to b.
func mix(a, b color.NRGBA, share float64) color.NRGBA {
	channel := func(a, b uint8) uint8 { return uint8(float64(a) + share*(float64(b)-float64(a)) + 0.5) }
	return color.NRGBA{channel(a.R, b.R), channel(a.G, b.G), channel(a.B, b.B), 0xff}
}

var (
	white  = rgb(0xffffff)
	ink    = rgb(0x1f2328) // titles and values
	muted  = rgb(0x57606a) // axes and labels; contrast 6:1 on white
	silver = rgb(0xb1bac4) // bars
	grid   = rgb(0xe4e7ea)
	pale   = rgb(0xf3f5f7) // stripes and empty cells

	red    = rgb(0xb3261e) // capacity and overload
	amber  = rgb(0xf2b632)
	blue   = rgb(0x0b5cb8)
	purple = rgb(0x6f42c1) // hot keys and bounds
)

// A paint is a colour for areas and lines, with a variant for text that has a contrast of at least 4.5:1 on white.
type paint struct{ fill, ink color.NRGBA }

var (
	// The tones match html/page.css. The three levels also differ in lightness, for colour-blind readers and greyscale printing.
	tones = map[document.Tone]paint{
		"":                   {rgb(0x667280), ink},
		document.Fine:        {rgb(0x4fae98), rgb(0x116a56)},
		document.AtRisk:      {amber, rgb(0x855600)},
		document.Overloaded:  {red, red},
		document.Waiting:     {silver, ink},
		document.Recommended: {blue, blue},
	}
	// Sky blue, teal, orange and pink are from the palette of Okabe and Ito, which is made for colour-blind readers.
	// Charcoal, blue and brown are darker than those.
	colours = map[document.Colour]paint{
		document.Charcoal: {rgb(0x3d444d), rgb(0x30363d)},
		document.Silver:   {rgb(0x9aa4b0), rgb(0x69737f)},
		document.Blue:     {blue, blue},
		document.SkyBlue:  {rgb(0x56b4e9), rgb(0x187cb4)},
		document.Teal:     {rgb(0x009e73), rgb(0x007d5b)},
		document.Orange:   {rgb(0xe69f00), rgb(0xa86500)},
		document.Pink:     {rgb(0xcc79a7), rgb(0xb04c86)},
		document.Brown:    {rgb(0x80552b), rgb(0x744a22)},
	}
)

// paintOf returns the paint of a colour, or without one that of a tone.
func paintOf(colour document.Colour, tone document.Tone) paint {
	if p, ok := colours[colour]; ok {
		return p
	}
	return tones[tone]
}

// minType is the smallest type. It has 11 pixels when a slide has the width of a README.
const minType = 13

var (
	titleStyle    = style{size: 23, colour: ink, bold: true}
	subtitleStyle = style{size: 14.5, colour: muted}
	panelStyle    = style{size: 17, colour: ink, bold: true}
	headingStyle  = style{size: 14.5, colour: ink, bold: true}
	labelStyle    = style{size: 14, colour: ink}
	axisStyle     = style{size: 14, colour: muted}
	smallStyle    = style{size: minType, colour: muted}
)

var (
	capacityLine = draw.LineStyle{Color: red, Width: 1.4}
	targetLine   = draw.LineStyle{Color: muted, Width: 1.1, Dashes: []vg.Length{5, 3.5}}
	levelLine    = draw.LineStyle{Color: purple, Width: 1.1}
	axisLine     = draw.LineStyle{Color: muted, Width: 0.9}
	cursorLine   = draw.LineStyle{Color: colours[document.Silver].fill, Width: 1}
	gridLine     = draw.LineStyle{Color: grid, Width: 0.8}
)
