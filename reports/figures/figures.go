// Package figures draws the charts of a document as SVG, PNG or PDF, with gonum/plot.
//
// Start with [Render], which returns one slide. The same chart always produces the same bytes. All functions are safe for
// concurrent use.
package figures

import (
	"bytes"
	"fmt"
	"image/color"
	"regexp"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/recorder"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgpdf"

	"github.com/keyspread/keyspread/reports/document"
)

// Lengths are in points, which are CSS pixels in SVG.
const (
	slideWidth, slideHeight = 960, 540
	dpi                     = 144 // A slide then has 1920 × 1080 pixels.

	minWidth = 340
	// Below this width, the smallest type of a slide would be under 11 pixels. The chart is then laid out anew, and
	// reduced so that its smallest type has that size.
	minSlideWidth = 820
	compactZoom   = 0.85
)

// Render draws a chart as a 16:9 slide in SVG, PNG or PDF. The slide has 960 × 540 points, and a PNG has twice as many
// pixels each way. Only a chart with more rows or panels than a slide can hold is taller.
// PNG and PDF have Latin, Greek and Cyrillic letters, and put a label such as [A] in place of other names. To learn
// which name has which label, draw with [NewStandIns].
//
// Render returns an error if the chart is empty or has a value that its axes cannot show.
func Render(chart *document.Chart, format document.Format) ([]byte, error) {
	return alone().Render(chart, format)
}

// Render is like the function [Render], with the labels of s.
func (s *StandIns) Render(chart *document.Chart, format document.Format) ([]byte, error) {
	switch format {
	case document.SVG:
		return Inline(chart, slideWidth)
	case document.PNG:
		return s.renderPNG(chart)
	case document.PDF:
		return s.Slides(chart)
	}
	return nil, fmt.Errorf("unknown figure format %q; use svg, png or pdf", format)
}

// Inline draws a chart as one svg element for an HTML page. The width is in CSS pixels, from 340 to 960. From 820, the
// element is the slide of [Render]. A narrower one has smaller type and its panels below each other, and its height
// follows from the content. The element has no ids and no style sheet. Its transparent rectangles of the class "value"
// each have a title element with the values at that place, on one or more lines.
//
// A script can rescale the utilisations of a [document.LoadPanel] through groups with these classes:
//
//   - "bars" has a panel's paths. Its data-panel is JSON, with the fields of the type panelData in loadbars.go.
//   - "rule" has the line and the label of the utilisation data-value, in a plot from data-bottom to data-top.
//   - "title", "scope" and "subtitle" have those texts, and "reviewed" has all else that holds only for the given values.
//
// Inline fails in the same cases as [Render].
func Inline(chart *document.Chart, width int) ([]byte, error) {
	if width < minWidth || width > slideWidth {
		return nil, fmt.Errorf("draw %s: the width is %d; use %d to %d", chart.Name, width, minWidth, slideWidth)
	}
	zoom := zoomAt(width)
	svg := newSVGCanvas()
	height, err := (&canvas{svg: svg}).draw(svg, chart, vg.Length(width)/zoom)
	if err != nil {
		return nil, err
	}
	name := strings.TrimSpace(document.EscapeText(chart.Title + ". " + strings.TrimSpace(chart.Scope+" "+chart.Subtitle)))
	return svg.element(vg.Length(width), height*zoom, zoom, name), nil
}

// zoomAt returns the pixels per point of an inline chart.
func zoomAt(width int) vg.Length {
	if width < minSlideWidth {
		return compactZoom
	}
	return vg.Length(width) / slideWidth
}

// Slides draws one PDF with a 16:9 page for each chart. A taller chart is reduced to fit its page. The text is drawn as
// outlines, and cannot be selected. Slides fails if there is no chart, and in the same cases as [Render].
func Slides(charts ...*document.Chart) ([]byte, error) { return alone().Slides(charts...) }

// Slides is like the function [Slides], with the labels of s.
func (s *StandIns) Slides(charts ...*document.Chart) ([]byte, error) {
	if len(charts) == 0 {
		return nil, errNoData
	}
	pdf := vgpdf.New(slideWidth, slideHeight)
	for i, chart := range charts {
		drawing, height, err := s.record(chart)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			pdf.NextPage()
		}
		zoom := slideHeight / height
		pdf.Translate(vg.Point{X: slideWidth * (1 - zoom) / 2, Y: slideHeight})
		pdf.Scale(float64(zoom), float64(zoom))
		if err := drawing.ReplayOn(outlined{pdfCanvas{pdf}}); err != nil {
			return nil, err
		}
	}
	var b bytes.Buffer
	if _, err := pdf.WriteTo(&b); err != nil {
		return nil, err
	}
	return pdfDate.ReplaceAll(b.Bytes(), []byte("Date (D:20000101000000)")), nil
}

// A pdfCanvas corrects vgpdf of gonum/plot v0.17.0, which multiplies a translucent colour by its opacity twice.
type pdfCanvas struct{ vg.Canvas }

// SetColor implements vg.Canvas.
func (c pdfCanvas) SetColor(colour color.Color) {
	c.Canvas.SetColor(color.RGBA(color.NRGBAModel.Convert(colour).(color.NRGBA)))
}

var pdfDate = regexp.MustCompile(`Date \(D:[0-9]{14}\)`)

func (s *StandIns) renderPNG(chart *document.Chart) ([]byte, error) {
	drawing, height, err := s.record(chart)
	if err != nil {
		return nil, err
	}
	image := vgimg.NewWith(vgimg.UseWH(slideWidth, height), vgimg.UseDPI(dpi))
	image.Translate(vg.Point{Y: height})
	if err := drawing.ReplayOn(outlined{image}); err != nil {
		return nil, err
	}
	var b bytes.Buffer
	_, err = vgimg.PngCanvas{Canvas: image}.WriteTo(&b)
	return b.Bytes(), err
}

// record draws a slide for PNG or PDF, which need the height in advance.
func (s *StandIns) record(chart *document.Chart) (drawing *recorder.Canvas, height vg.Length, err error) {
	c := canvas{standIns: s}
	drawing = new(recorder.Canvas)
	if height, err = c.draw(drawing, chart, slideWidth); err != nil || *c.labels == nil {
		return drawing, height, err
	}
	explained := *chart
	explained.Notes = append(slices.Clip(chart.Notes), s.note(*c.labels))
	drawing.Reset()
	height, err = c.draw(drawing, &explained, slideWidth)
	return drawing, height, err
}
