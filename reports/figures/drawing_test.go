package figures

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"image/color"
	"regexp"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/recorder"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/reports/document"
)

// A drawing is what a chart consists of.
type drawing struct {
	height  vg.Length
	texts   []placedText
	strokes map[string][]vg.Rectangle      // the straight segments, by [lookOf]
	fills   map[color.Color][]vg.Rectangle // the bounds of each shape
}

func lookOf(line draw.LineStyle) string { return fmt.Sprint(line.Color, line.Width, line.Dashes) }

// drawingOf records a chart with the texts of an SVG.
func drawingOf(t *testing.T, chart *document.Chart, width vg.Length) drawing {
	t.Helper()
	var target recorder.Canvas
	height, err := (&canvas{svg: newSVGCanvas()}).draw(&target, chart, width)
	assert.NilError(t, err)
	d := drawing{height, textsOf(&target), map[string][]vg.Rectangle{}, map[color.Color][]vg.Rectangle{}}
	var pen draw.LineStyle
	for _, action := range target.Actions {
		switch a := action.(type) {
		case *recorder.SetColor:
			pen.Color = a.Color
		case *recorder.SetLineWidth:
			pen.Width = a.Width
		case *recorder.SetLineDash:
			pen.Dashes = a.Dashes
		case *recorder.Fill:
			d.fills[pen.Color] = append(d.fills[pen.Color], shapesOf(a.Path)...)
		case *recorder.Stroke:
			for i, to := range a.Path {
				if to.Type == vg.LineComp {
					from := a.Path[i-1].Pos
					d.strokes[lookOf(pen)] = append(d.strokes[lookOf(pen)], rectangle(from.X, from.Y, to.Pos.X, to.Pos.Y))
				}
			}
		}
	}
	return d
}

func shapesOf(path vg.Path) (shapes []vg.Rectangle) {
	for _, part := range path {
		if p := part.Pos; part.Type == vg.MoveComp {
			shapes = append(shapes, around(p, 0))
		} else if r := &shapes[len(shapes)-1]; part.Type != vg.CloseComp {
			*r = rectangle(min(r.Min.X, p.X), min(r.Min.Y, p.Y), max(r.Max.X, p.X), max(r.Max.Y, p.Y))
		}
	}
	return shapes
}

// find returns the places of a text.
func (d drawing) find(text string) (boxes []vg.Rectangle) {
	for _, placed := range d.texts {
		if placed.text == text {
			boxes = append(boxes, placed.box)
		}
	}
	return boxes
}

// only returns the place of a text that must occur once.
func (d drawing) only(t *testing.T, text string) vg.Rectangle {
	t.Helper()
	assert.Assert(t, len(d.find(text)) == 1, "%q occurs %d times", text, len(d.find(text)))
	return d.find(text)[0]
}

func (d drawing) lines(style draw.LineStyle) []vg.Rectangle { return d.strokes[lookOf(style)] }

func (d drawing) verticals(style draw.LineStyle) []vg.Rectangle {
	return slices.DeleteFunc(slices.Clone(d.lines(style)), func(r vg.Rectangle) bool { return r.Size().X != 0 })
}

// utilisationAt reads a height against the lines for capacity and for a target of 80%.
func (d drawing) utilisationAt(y vg.Length) float64 {
	full, target := d.lines(capacityLine)[0].Min.Y, d.lines(targetLine)[0].Min.Y
	return 1 + 0.2*float64((y-full)/(full-target))
}

func checkNear[T ~float64](t *testing.T, got, want, tolerance T) {
	t.Helper()
	assert.Check(t, scalar.EqualWithinAbs(float64(got), float64(want), float64(tolerance)), "got %g, want %g", got, want)
}

func render(t *testing.T, c *document.Chart, format document.Format) []byte {
	t.Helper()
	data, err := Render(c, format)
	assert.NilError(t, err)
	return data
}

// An element is a parsed SVG.
type element struct {
	Width  float64  `xml:"width,attr"`
	Height float64  `xml:"height,attr"`
	Values []string `xml:"rect>title"`
	size   int
}

func inline(t *testing.T, c *document.Chart, width int) (parsed element) {
	t.Helper()
	svg, err := Inline(c, width)
	assert.NilError(t, err)
	assert.NilError(t, xml.Unmarshal(regexp.MustCompile(`</?g\b[^>]*>`).ReplaceAll(svg, nil), &parsed))
	assert.Assert(t, bytes.HasPrefix(svg, []byte("<svg ")) && !regexp.MustCompile(`<style|<script|<!| id=|NaN`).Match(svg), c.Name)
	parsed.size = len(svg)
	return parsed
}
