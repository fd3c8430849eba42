package figures

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestLinesAreLabelledAtTheirEnds(t *testing.T) {
	d := drawingOf(t, partitionsChart(1.5, "key hashing"), slideWidth)
	right := d.lines(capacityLine)[0].Max.X
	for name, value := range map[string]float64{"key hashing": 1.52, "salting, 8 salts: 25%": 0.25, "capacity": 1, "80% target": 0.8} {
		box := d.only(t, name)
		assert.Check(t, box.Min.X > right, name)
		checkNear(t, d.utilisationAt(middle(box).Y), value, 0.02)
	}
	checkNear(t, d.utilisationAt(d.lines(axisLine)[0].Min.Y), 0, 1e-9)
}

func TestALineThatIsCutIsLabelledWhereItLeaves(t *testing.T) {
	d := drawingOf(t, growthChart(), slideWidth)
	exit := vg.Point{X: middle(d.only(t, "30")).X, Y: middle(d.only(t, "140%")).Y}
	assert.Check(t, distance(exit, nearest(d.only(t, "12 partitions"), exit)) < 15)
	for _, segment := range d.lines(draw.LineStyle{Color: colours[document.Silver].fill, Width: 2.4}) {
		assert.Check(t, d.utilisationAt(segment.Max.Y) < 1.401)
	}
}

func TestABandCoversTheRanges(t *testing.T) {
	d, tint := drawingOf(t, partitionsChart(1.5, "key hashing"), slideWidth), colours[document.Charcoal].fill
	tint.A = bandOpacity
	checkNear(t, d.utilisationAt(d.fills[tint][0].Max.Y), 1.2*(1.5+3.6/12), 1e-6)
	checkNear(t, d.utilisationAt(d.fills[tint][0].Min.Y), 0.9*(1.5+3.6/192), 1e-6)
}

func TestLinesThatCoincideTakeTurns(t *testing.T) {
	c := skewChart()
	c.Panels = c.Panels[1:]
	dashes := draw.LineStyle{Color: colours[document.Charcoal].fill, Width: 2.4, Dashes: []vg.Length{11, 11}}
	assert.Check(t, is.Len(drawingOf(t, c, slideWidth).lines(dashes), 8))
	c.Panels[0].Lines[2].Points[8].Y = 0.1
	assert.Check(t, is.Len(drawingOf(t, c, slideWidth).lines(dashes), 7))
}

func TestCrowdedPointsKeepTheirMostImportantLabels(t *testing.T) {
	c := slide("crowded")
	c.Lines = []document.Line{curve("line", 0, steps(100, 1), func(x float64) float64 { return 1.2 + x/100 })}
	c.Cursors = []document.Mark{{Point: document.Point{X: 37}}}
	d := drawingOf(t, c, slideWidth)
	for _, label := range []string{"120%", "157%", "219%"} {
		d.only(t, label)
	}
	assert.Check(t, len(d.texts) < 100)
}

func TestEqualMarksAllHaveALabel(t *testing.T) {
	d := drawingOf(t, scatterChart(maxLines), minWidth/compactZoom)
	for i := range maxLines {
		box := d.only(t, fmt.Sprint("strategy ", i))
		assert.Check(t, overlaps(append(d.lines(capacityLine), d.lines(targetLine)...), box) == 0, "label %d covers a line", i)
	}
}

func TestManyLinesGetALegend(t *testing.T) {
	for lines, legend := range map[int]bool{maxLabelled: false, maxLabelled + 1: true} {
		d := drawingOf(t, lagChart(lines, 20, 1000), slideWidth)
		assert.Check(t, is.Equal(d.only(t, "strategy 0").Min.Y > d.only(t, "records").Max.Y, legend))
	}
}

func TestPanelsStackOnAPhone(t *testing.T) {
	const first, second = "Balance: load of the busiest consumer", "Ordering loss: records with no order guarantee"
	wide, narrow := drawingOf(t, skewChart(), slideWidth), drawingOf(t, skewChart(), minWidth/compactZoom)
	assert.Equal(t, wide.only(t, first).Min.Y, wide.only(t, second).Min.Y)
	assert.Equal(t, narrow.only(t, first).Min.X, narrow.only(t, second).Min.X)
}

func TestADenseLineKeepsItsPeak(t *testing.T) {
	c := slide("dense")
	c.Lines = []document.Line{bare(curve("line", document.Teal, steps(5000, 1), func(float64) float64 { return 0.5 }))}
	c.Lines[0].Points[3333].Y = 3
	d := drawingOf(t, c, slideWidth)
	segments := d.lines(draw.LineStyle{Color: colours[document.Teal].fill, Width: vg.Length(2.4) * denseWidth})
	highest := slices.MaxFunc(segments, func(a, b vg.Rectangle) int { return cmp.Compare(a.Max.Y, b.Max.Y) })
	checkNear(t, d.utilisationAt(highest.Max.Y), 3, 1e-6)
	assert.Check(t, len(segments) < slideWidth)
}

func TestUtilisationsStayOnTheirSideOfTheLimit(t *testing.T) {
	for _, c := range []*document.Chart{
		{LoadPanels: []*document.LoadPanel{{Bars: []document.LoadBar{{Value: 0.8248}, {Value: 0.5012}}}}},
		{Marks: []document.Mark{{Point: document.Point{Y: 0.8248}}, {Point: document.Point{X: 1, Y: 0.5012}}}},
	} {
		c.Limit, c.Y = 0.82125, shares("load")
		for _, want := range []string{"82.125%", " 82.5%", " 50%"} {
			assert.Check(t, strings.Contains(string(render(t, c, document.SVG)), want), want)
		}
	}
}

func TestBadLines(t *testing.T) {
	for want, spoil := range map[string]func(*document.Chart){
		"no data":                 func(c *document.Chart) { c.Lines = nil },
		"1 ranges for 9 points":   func(c *document.Chart) { c.Lines[0].Ranges = [][2]float64{{}} },
		"1 labels for 9 points":   func(c *document.Chart) { c.Lines[0].Labels = []string{""} },
		"the range from 2 to 1":   func(c *document.Chart) { c.Lines[0].Ranges[0] = [2]float64{2, 1} },
		"cannot show the value 0": func(c *document.Chart) { c.Y.Log, c.Lines[0].Points[0].Y = true, 0 },
	} {
		c := skewChart()
		spoil(c.Panels[0])
		_, err := Render(c, document.SVG)
		assert.Check(t, is.ErrorContains(err, want))
	}
}
