package figures

import (
	"math"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestColourMeansOverload(t *testing.T) {
	h := heatScale{limit: 0.8, peak: 2}
	isGreen := func(value float64) bool { r, g, b, _ := h.colour(value).RGBA(); return g > r && g > b }
	assert.Check(t, isGreen(0) && isGreen(0.8) && h.colour(0) != h.colour(0.8))
	assert.Check(t, h.colour(0.801) == amber && h.colour(1) == amber)
	assert.Check(t, !isGreen(1.001) && h.colour(1.001) != amber && h.colour(1.001) != h.colour(2))
	assert.Check(t, h.colour(math.NaN()) == nil)
}

func TestManyRowsKeepTheHottestCellAndItsLabel(t *testing.T) {
	c := timelineChart(10000, 48, time.Hour, 0.5, "")
	c.Timeline.Values[7777][20] = 2.22
	c.Timeline.Spots = []document.Spot{{Row: 7777, Column: 20, Label: "editor-603: 222%"}}
	d := drawingOf(t, c, slideWidth)
	cell := d.fills[heatScale{0.8, 2.22}.colour(2.22)][0]
	assert.Check(t, cell.Size().Y >= minCellHeight-0.5)
	assert.Check(t, middle(d.only(t, "8,000")).Y < middle(cell).Y && middle(cell).Y < middle(d.only(t, "6,000")).Y)
	label := d.only(t, "editor-603: 222%")
	assert.Check(t, !overlap(label, cell) && overlap(grown(label, 20), cell))
	d.only(t, "222%")
	assert.Check(t, is.Contains(inline(t, c, slideWidth).Values, "partition 7777, from 12 Sep 20:00:00: 222%"))
}

func TestALabelKeepsOffOtherHotCells(t *testing.T) {
	c := timelineChart(12, 24, time.Hour, 0.5, "")
	c.Timeline.Values[5] = slices.Repeat([]float64{0.9}, 24)
	c.Timeline.Spots = []document.Spot{{Row: 5, Column: 10, Label: "editor-603"}}
	d := drawingOf(t, c, slideWidth)
	assert.Check(t, overlaps(d.fills[amber], d.only(t, "editor-603")) == 0)
}

func TestBadTimelines(t *testing.T) {
	for want, spoil := range map[string]func(*document.Timeline){
		"no data":                func(t *document.Timeline) { t.Values = nil },
		"and a step":             func(t *document.Timeline) { t.Step = 0 },
		"1 cells for 24 columns": func(t *document.Timeline) { t.Values[1] = []float64{0} },
		"outside the 12 × 24":    func(t *document.Timeline) { t.Spots[0].Row = 12 },
	} {
		c := timelineChart(12, 24, time.Hour, 2, "")
		spoil(c.Timeline)
		_, err := Render(c, document.SVG)
		assert.Check(t, is.ErrorContains(err, want))
	}
}
