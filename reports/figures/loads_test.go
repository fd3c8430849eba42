package figures

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestBarsHaveTheirValuesOnOneScale(t *testing.T) {
	c := loadChartOf(3, 12, 1, 1.84, "user-1")
	d := drawingOf(t, c, slideWidth)
	others, highlighted := d.fills[silver], d.fills[purple]
	for _, panel := range c.LoadPanels {
		for _, bar := range panel.Bars {
			checkNear(t, d.utilisationAt(others[0].Min.Y), 0, 1e-6)
			checkNear(t, d.utilisationAt(others[0].Max.Y), bar.Value-bar.Highlighted, 1e-6)
			others = others[1:]
			if bar.Highlighted > 0 {
				checkNear(t, d.utilisationAt(highlighted[0].Max.Y), bar.Value, 1e-6)
				highlighted = highlighted[1:]
			}
		}
	}
	assert.Check(t, len(others)+len(highlighted) == 0)
	assert.Check(t, overlap(grown(d.fills[purple][0], adjacent), d.only(t, "user-1")))
	assert.Check(t, is.Len(d.fills[white], 0), "no bar has a break")
}

func TestAFloodIsCutAndLeavesRoomForTheOtherBars(t *testing.T) {
	c := loadChartOf(2, 12, 1, 19.06, "")
	d := drawingOf(t, c, slideWidth)
	bar := d.fills[purple][0]
	assert.Check(t, is.Len(d.fills[white], 1))
	assert.Check(t, overlap(d.fills[white][0], bar))
	checkNear(t, middle(d.only(t, "1,906%")).X, middle(bar).X, 0.1)
	assert.Check(t, d.utilisationAt(bar.Max.Y) < 2.5)
	assert.Check(t, is.Len(d.find("200%"), 0), "the tick would seem to be the value of the bar")

	// A bar that is whole ends below the break.
	c.LoadPanels[1].Bars[0].Value = cutAbove
	d = drawingOf(t, c, slideWidth)
	checkNear(t, d.utilisationAt(d.fills[purple][1].Max.Y), cutAbove, 1e-6)
	assert.Check(t, d.fills[purple][1].Max.Y < d.fills[white][0].Min.Y)
}

func TestCutBarsSideBySideShareARange(t *testing.T) {
	c := loadChartOf(1, 100, 50, 9, "")
	c.LoadPanels[0].Bars[30].Value = 9.5
	c.LoadPanels[0].Bars[0].Value = 5
	d := drawingOf(t, c, slideWidth)
	d.only(t, "900% to 950%")
	d.only(t, "500%")
}

func TestLowBarsStillShowTheCapacity(t *testing.T) {
	d := drawingOf(t, loadChartOf(1, 12, 0, 0.03, ""), slideWidth)
	assert.Check(t, d.lines(capacityLine)[0].Max.Y < d.only(t, "Key hashing (today)").Min.Y)
}

func TestManyBarsKeepThePeak(t *testing.T) {
	c := loadChartOf(1, 10000, 1, 3, "")
	d := drawingOf(t, c, slideWidth)
	checkNear(t, d.utilisationAt(d.fills[purple][0].Max.Y), 3, 1e-6)
	assert.Check(t, d.fills[purple][0].Size().X >= minBarWidth-0.5)
	assert.Check(t, slices.ContainsFunc(d.texts, func(p placedText) bool { return strings.Contains(p.text, "a bar is the highest of") }))
	assert.Check(t, is.Contains(inline(t, c, slideWidth).Values, "partition 2500: 300%"))
}

func TestABarThatIsNotDrawnDoesNotStretchTheScale(t *testing.T) {
	c := loadChartOf(3, 500, 1, 20, "")
	c.LoadPanels[0].Bars[124].Value = 3.9 // beside the flood
	d := drawingOf(t, c, slideWidth)
	checkNear(t, d.utilisationAt(d.fills[purple][0].Max.Y), 2, 1e-6)
}

func TestSharesHaveTheEvenLineAndNoCapacity(t *testing.T) {
	d := drawingOf(t, shareChart(), slideWidth)
	assert.Check(t, is.Len(d.lines(capacityLine), 0))
	zero, tick := d.lines(axisLine)[0].Min.Y, middle(d.only(t, "10%")).Y
	checkNear(t, 0.1*(d.lines(targetLine)[0].Min.Y-zero)/(tick-zero), 1.0/24, 0.001)
	d.only(t, "even share")
}

func TestMorePanelsContinueBelow(t *testing.T) {
	d := drawingOf(t, loadChartOf(7, 12, 1, 9, "user-1"), slideWidth)
	assert.Check(t, is.Len(d.find("Churn"), 2))
	assert.Check(t, is.Len(textFaults(d.texts, slideWidth, d.height), 0))
}

func TestBadLoads(t *testing.T) {
	for want, spoil := range map[string]func(*document.LoadPanel){
		"no data":                func(p *document.LoadPanel) { p.Bars = nil },
		"4 figures, and another": func(p *document.LoadPanel) { p.Figures = nil },
	} {
		c := loadChartOf(2, 3, 1, 1, "")
		spoil(c.LoadPanels[1])
		_, err := Render(c, document.SVG)
		assert.Check(t, is.ErrorContains(err, want))
	}
}
