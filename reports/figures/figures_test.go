package figures

import (
	"bytes"
	"image/png"
	"math"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// kinds returns a small chart of each kind, with the given text in every label and x among the values.
func kinds(s string, x float64) []*document.Chart {
	axis := document.Axis{Label: s, Unit: units.KindCount}
	line := document.Line{
		Name: s, Points: []document.Point{{X: 1, Y: x}, {X: 5, Y: x / 2}}, Ranges: [][2]float64{{x / 2, x}, {}}, Labels: []string{s, s},
	}
	marks := []document.Mark{{Name: s, Point: document.Point{X: x, Y: x}}}
	panel := &document.Chart{Title: s, X: axis, Y: shares(s), Limit: 0.8, Lines: []document.Line{line}}
	all := []*document.Chart{
		{Name: "lines", Lines: []document.Line{line}, Cursors: marks},
		{Name: "marks", Marks: marks, Levels: marks},
		{Name: "panels", Panels: []*document.Chart{panel, panel}},
		{Name: "dots", Dots: []document.Dot{{Group: s, Name: s, Value: x, Low: x / 2, High: x}}},
		{Name: "heatmap", HeatMap: &document.HeatMap{
			Rows: 1, Columns: 2, Cells: []document.HeatCell{{Value: x}, {Column: 1, Value: x / 2}},
		}},
		{Name: "loads", Limit: 0.8, Highlight: s, LoadPanels: []*document.LoadPanel{{
			Name: s, Detail: s, X: s, Follows: document.Scaling(s), Figures: []document.PanelFigure{{Name: s, Text: s}},
			Bars: []document.LoadBar{{Value: x, Highlighted: x / 2, Name: s, Label: s}, {Value: 0.9}},
		}}},
		{Name: "timeline", Limit: 0.8, Timeline: &document.Timeline{
			Step: time.Minute, Values: [][]float64{{x, 0.9}, {0.5, math.NaN()}}, Spots: []document.Spot{{Label: s}},
		}},
		{Name: "grid", Limit: 0.8, Grid: &document.Grid{
			Columns: []document.GridColumn{{Title: s, Axis: shares(s), Utilisations: true}, {Title: s, Axis: axis}},
			Rows: []document.GridRow{
				{Name: s, Remark: s, Cells: []document.GridCell{{Value: 0.9, Notes: []string{s, s}}, {Value: x}}},
				{Name: s, Bound: true, Cells: []document.GridCell{{Value: 1.5}, {Value: math.NaN()}}},
			},
		}},
		{Name: "table", Limit: 0.8, Table: &document.BarTable{
			Columns: []document.BarColumn{{Title: s, Axis: shares(s), Bound: s, Utilisations: true}, {Title: s, Axis: axis}},
			Rows: []document.BarRow{
				{Group: s, Name: s, Remark: s, Cells: []document.BarCell{
					{Value: 1, High: 2, Text: s}, {Value: 2, High: x, Suffix: s, Note: s},
				}},
				{Group: s, Name: s, Bound: true, Cells: []document.BarCell{{Value: 0.9}, {Value: x}}},
			},
		}},
	}
	for _, c := range all {
		c.Title, c.Subtitle, c.Notes, c.X, c.Y = s, s, []string{s}, axis, axis
	}
	return all
}

func TestGolden(t *testing.T) {
	for _, c := range kinds("label", 80) {
		golden.Assert(t, string(render(t, c, document.SVG)), c.Name+".svg")
	}
}

func TestHostileNames(t *testing.T) {
	for _, c := range kinds(`"></text><script>&`+"\x1b\xff\uffff日本"+strings.Repeat("long", 100), 1) {
		for _, width := range []int{minWidth, slideWidth} {
			assert.Check(t, len(inline(t, c, width).Values) > 0, "%s has no hover regions", c.Name)
		}
	}
}

func TestEmptyNames(t *testing.T) {
	for _, c := range kinds("", 1) {
		assert.Check(t, Check(c))
	}
}

func TestExtremeValues(t *testing.T) {
	for _, x := range []float64{0, 5e-324, 1e-9, math.MaxInt64} {
		for _, c := range kinds("label", x) {
			inline(t, c, minWidth)
			assert.Check(t, Check(c), "value %g", x)
		}
	}
	for _, x := range []float64{-1, math.NaN(), math.Inf(1)} {
		for _, c := range kinds("label", x) {
			emptyCell := (c.Grid != nil || c.Timeline != nil) && math.IsNaN(x)
			_, err := Render(c, document.SVG)
			assert.Check(t, (err == nil) == emptyCell, "%s with the value %g: %v", c.Name, x, err)
		}
	}
}

func TestSizes(t *testing.T) {
	c := growthChart()
	size, err := png.DecodeConfig(bytes.NewReader(render(t, c, document.PNG)))
	assert.NilError(t, err)
	assert.Equal(t, [2]int{size.Width, size.Height}, [2]int{1920, 1080})
	for width, height := range map[int]float64{960: 540, 880: 495} {
		got := inline(t, c, width)
		assert.Equal(t, [2]float64{got.Width, got.Height}, [2]float64{float64(width), height})
	}
	_, err = Inline(c, minWidth-1)
	assert.ErrorContains(t, err, "use 340 to 960")
}

func TestLargeDataGivesASmallFile(t *testing.T) {
	testmode.SkipUnlessLong(t)
	for name, c := range samples() {
		assert.Check(t, inline(t, c, slideWidth).size < 200<<10, name)
	}
}

func TestConcurrentCallsGiveTheSameBytes(t *testing.T) {
	c := loadChartOf(2, 3, 1, 19, foreignName)
	for format, magic := range map[document.Format]string{document.SVG: "<svg", document.PNG: "\x89PNG", document.PDF: "%PDF"} {
		want := render(t, c, format)
		assert.Check(t, bytes.HasPrefix(want, []byte(magic)))
		var calls sync.WaitGroup
		for range 2 {
			calls.Go(func() {
				got, err := Render(c, format)
				assert.Check(t, err == nil && bytes.Equal(got, want), "%s changes between calls", format)
			})
		}
		calls.Wait()
	}
}

func TestSlidesHaveAPageForEachChart(t *testing.T) {
	pdf, err := Slides(growthChart(), keysChart(60, 1, "user-"), skewChart())
	assert.NilError(t, err)
	assert.Check(t, is.Len(regexp.MustCompile(`/Type /Page\b`).FindAll(pdf, -1), 3))
	assert.DeepEqual(t, regexp.MustCompile(`/MediaBox .*`).FindAllString(string(pdf), -1), []string{"/MediaBox [0 0 960.00 540.00]"})

	_, err = Slides()
	assert.ErrorIs(t, err, errNoData)
	_, err = Slides(growthChart(), slide("second"))
	assert.ErrorContains(t, err, "draw second")
}

func TestALongTitleShrinksBeforeItWraps(t *testing.T) {
	c := growthChart()
	c.Title = "More partitions alone do not help, because the largest key needs 150% of what one consumer can do"
	title := drawingOf(t, c, slideWidth).texts[0]
	assert.Check(t, title.text == c.Title && title.size < titleStyle.size, "%+v", title)
}
