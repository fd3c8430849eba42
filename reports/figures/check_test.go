package figures

import (
	"strings"
	"testing"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/recorder"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestEverySampleIsAGoodSlide(t *testing.T) {
	for name, chart := range samples() {
		assert.Check(t, Check(chart), name)
	}
}

func TestNoTextsCollideOnANarrowPage(t *testing.T) {
	for name, chart := range samples() {
		for _, pixels := range []int{minWidth, 450, minSlideWidth - 1} {
			width := vg.Length(pixels) / zoomAt(pixels)
			d := drawingOf(t, chart, width)
			assert.Check(t, is.Len(textFaults(d.texts, width, d.height), 0), "%s at %d pixels", name, pixels)
		}
	}
}

func TestLongNamesOfLinesStayWholeOnAPhone(t *testing.T) {
	for _, names := range [][]string{
		{"key hashing", "at 22,000 records/s, if keys hash badly", "overflow", "if the load were even"},
		{"12 partitions, 12 consumers", "24 partitions, 24 consumers", "48 partitions, 48 consumers", "the plan's 7 consumers on 24 partitions"},
	} {
		chart := &document.Chart{Title: "Growth", Limit: 0.8}
		for i, name := range names {
			chart.AddPoint(name, 0, 0.1)
			chart.AddPoint(name, 1, 0.2*float64(i+1))
		}
		width := minWidth / zoomAt(minWidth)
		d := drawingOf(t, chart, width)
		assert.Check(t, is.Len(textFaults(d.texts, width, d.height), 0))
		var lines []string
		for _, text := range d.texts {
			lines = append(lines, text.text)
		}
		for _, name := range names {
			assert.Check(t, is.Contains(strings.Join(lines, " "), name))
		}
	}
}

func TestCheckRejectsPoorSlides(t *testing.T) {
	wordy := growthChart()
	wordy.Title = strings.Repeat("a long title ", 12)
	assert.Check(t, is.ErrorContains(Check(wordy), "takes 2 lines"))
	assert.Check(t, is.ErrorContains(Check(keysChart(40, 1, "user-")), "not 16:9"))
	assert.Check(t, is.ErrorContains(Check(slide("empty")), "no data"))
}

func TestCheckFindsFaultyTexts(t *testing.T) {
	for want, write := range map[string]func(*canvas){
		`"b" overlaps "a"`:         func(c *canvas) { c.write(labelStyle, 104, -110, draw.XLeft, "b") },
		`"b" overlaps "東京"`:        func(c *canvas) { c.write(labelStyle, 222, -100, draw.XLeft, "b") },
		`"right" leaves`:           func(c *canvas) { c.write(labelStyle, slideWidth-5, -100, draw.XLeft, "right") },
		`"below" leaves`:           func(c *canvas) { c.write(labelStyle, 100, -slideHeight, draw.XLeft, "below") },
		`"small" has a size of 12`: func(c *canvas) { c.write(style{size: 12}, 100, -200, draw.XLeft, "small") },
	} {
		var drawing recorder.Canvas
		c := &canvas{Canvas: draw.Canvas{Canvas: &drawing}}
		c.write(labelStyle, 100, -100, draw.XLeft, "a")
		c.write(labelStyle, 200, -100, draw.XLeft, "東京")
		write(c)
		faults := textFaults(textsOf(&drawing), slideWidth, slideHeight)
		assert.Assert(t, is.Len(faults, 1), want)
		assert.Check(t, is.ErrorContains(faults[0], want))
	}
}
