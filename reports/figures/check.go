package figures

import (
	"errors"
	"fmt"
	"strings"

	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/recorder"

	"github.com/keyspread/keyspread/reports/document"
)

// Check reports what makes a chart a poor slide: texts that overlap, leave the picture or are too small to read at the
// width of a README, a title on more than one line, and a picture that is not 16:9. It is meant for tests.
// Check also fails in the same cases as [Render].
func Check(chart *document.Chart) error {
	// An SVG can have other texts than a PNG or a PDF, because its viewer supplies the glyphs that our font lacks.
	c, asSVG := &canvas{svg: newSVGCanvas()}, new(recorder.Canvas)
	height, err := c.draw(asSVG, chart, slideWidth)
	if err != nil {
		return err
	}
	if err := checkSlide(asSVG, height, c.title(chart.Title)); err != nil {
		return fmt.Errorf("chart %s: %w", chart.Name, err)
	}
	c.standIns = alone()
	asPNG, height, err := c.standIns.record(chart)
	if err != nil {
		return err
	}
	c.svg = nil // The title now has the labels of a PNG.
	if err := checkSlide(asPNG, height, c.title(chart.Title)); err != nil {
		return fmt.Errorf("chart %s, as PNG or PDF: %w", chart.Name, err)
	}
	return nil
}

func checkSlide(drawing *recorder.Canvas, height vg.Length, title block) error {
	faults := textFaults(textsOf(drawing), slideWidth, height)
	if height != slideHeight {
		faults = append(faults, fmt.Errorf("the picture has %d × %g points, which is not 16:9", slideWidth, height))
	}
	if len(title.lines) > 1 {
		faults = append(faults, fmt.Errorf("the title %q takes %d lines", strings.Join(title.lines, " "), len(title.lines)))
	}
	return errors.Join(faults...)
}

// A placedText is a text that was drawn.
type placedText struct {
	text string
	size vg.Length
	box  vg.Rectangle
}

func textsOf(drawing *recorder.Canvas) (texts []placedText) {
	const ascent, descent = 0.73, 0.21 // of the letters of our font, times its size
	for _, action := range drawing.Actions {
		if a, ok := action.(*recorder.FillString); ok {
			width := textWidth(font.DefaultCache.Lookup(a.Font, a.Size), a.String)
			box := rectangle(a.Point.X, a.Point.Y-descent*a.Size, a.Point.X+width, a.Point.Y+ascent*a.Size)
			texts = append(texts, placedText{a.String, a.Size, box})
		}
	}
	return texts
}

func textFaults(texts []placedText, width, height vg.Length) (faults []error) {
	for i, a := range texts {
		if !(a.box.Min.X >= 0 && a.box.Max.X <= width && a.box.Min.Y >= -height && a.box.Max.Y <= 0) {
			faults = append(faults, fmt.Errorf("%q leaves the picture", a.text))
		}
		if a.size < minType {
			faults = append(faults, fmt.Errorf("%q has a size of %g points, and needs %d", a.text, a.size, minType))
		}
		for _, b := range texts[:i] {
			if overlap(a.box, b.box) {
				faults = append(faults, fmt.Errorf("%q overlaps %q", a.text, b.text))
			}
		}
	}
	return faults
}
