package figures

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// overCounts returns the columns of [comparison] as panels, with eight strategies.
func overCounts(panels int, counts ...int) *document.Chart {
	x := document.Axis{Label: "partitions", Singular: "partition", Unit: units.KindCount, Log: true}
	for _, count := range counts {
		x.TicksAt = append(x.TicksAt, float64(count))
	}
	c := slide()
	for i, column := range comparisonColumns[:panels] {
		panel := &document.Chart{Title: column.Title, X: x, Y: column.Axis}
		for _, count := range counts {
			rows := comparison(panels, count).Table.Rows
			twin := rows[6]
			twin.Name = "isolated, 1 key"
			for _, row := range append(rows, twin) {
				cell := row.Cells[i]
				if math.IsNaN(cell.Value) {
					continue
				}
				if row.Bound {
					row.Name = column.Bound
				}
				line := panel.AddPoint(row.Name, float64(count), cell.Value)
				line.Ranges = append(line.Ranges, [2]float64{cell.Low, cell.High})
				line.Reference = row.Bound
			}
		}
		c.Panels = append(c.Panels, panel)
	}
	c.Panels[0].Limit = 0.8
	return c
}

func TestPanelsFitASlide(t *testing.T) {
	for _, panels := range []int{3, 4} {
		c := overCounts(panels, 12, 16, 18, 24, 96)
		checkFitsSlide(t, c)
		for _, width := range []vg.Length{340, 720, 960} {
			d := record(t, c, width)
			d.checkClear(t, width)
			assert.Check(t, is.Len(d.find("18"), panels), "every count has a label")
			assert.Check(t, is.Len(d.find("0%"), 3), "every axis starts at zero")
			assert.Check(t, is.Len(d.find("salted, chosen"), 1), "there is one legend")
		}
	}
}

func TestPanelsStackOnAPhone(t *testing.T) {
	d := record(t, overCounts(3, 12, 24, 48), minWidth)
	assert.Equal(t, d.find("Balance")[0].Min.X, d.find("Churn")[0].Min.X)
}

// The second panel lists the lines in reverse, and all have the same values.
func TestEqualLinesStayApartAndKeepTheirLook(t *testing.T) {
	c := &document.Chart{Panels: []*document.Chart{{}, {}}}
	for i := range 8 {
		for _, x := range []float64{12, 24, 48} {
			c.Panels[0].AddPoint(fmt.Sprint("strategy ", i), x, 1)
			c.Panels[1].AddPoint(fmt.Sprint("strategy ", 7-i), x, 1)
		}
	}
	d := record(t, c, maxWidth)
	strategies, _ := looksOf(c.Panels[0].Lines)
	var starts [2][]vg.Length // by panel
	for i, l := range strategies {
		for _, other := range strategies[:i] {
			assert.Check(t, l.marker.Shape != other.marker.Shape, "%s has the marker of %s", l.label, other.label)
		}
		segments := slices.DeleteFunc(slices.Clone(d.strokes), func(s stroke) bool {
			return s.style != lookOf(l.line.Color, l.line.Width, l.line.Dashes)
		})
		assert.Equal(t, len(segments), 5) // one in the legend, and two in each panel
		starts[0] = append(starts[0], segments[1].Min.X)
		starts[1] = append(starts[1], segments[3].Min.X)
	}
	for _, xs := range starts {
		for i := 1; i < len(xs); i++ {
			assert.Check(t, xs[i]-xs[i-1] > 2*strategies[i].marker.Radius, "the markers at %v touch", xs)
		}
	}
}

func TestRangeOfAPoint(t *testing.T) {
	line := document.Line{Name: "a", Points: []document.Point{{X: 12, Y: 1}, {X: 24, Y: 1}}, Ranges: [][2]float64{{0.5, 3}, {}}}
	c := &document.Chart{Panels: []*document.Chart{{Lines: []document.Line{line}, Y: shares("load")}}}
	d := record(t, c, maxWidth)
	whiskers := d.verticals(draw.LineStyle{Color: lineColours[0], Width: 0.8})
	assert.Equal(t, len(whiskers), 1)
	want := d.find("300%")[0].Min.Y - d.find("50%")[0].Min.Y
	assert.Check(t, scalar.EqualWithinRel(float64(whiskers[0].Size().Y), float64(want), 1e-9))
	got, _ := inline(t, c, maxWidth)
	assert.Check(t, strings.HasPrefix(got.Values[1], "a: load 100% at 24"), got.Values)
}

func TestBoundIsLevelWithinEachStripe(t *testing.T) {
	c := &document.Chart{Panels: []*document.Chart{{X: document.Axis{TicksAt: []float64{12, 24, 48}}}}}
	c.Panels[0].AddPoint("bound", 12, 2)
	c.Panels[0].AddPoint("bound", 24, 1).Reference = true
	d := record(t, c, maxWidth)
	bands := slices.DeleteFunc(d.strokes, func(s stroke) bool { return s.style != lookOf(lilac, boundBands[0].Width, nil) })
	assert.Equal(t, len(bands), 3) // The first is in the legend.
	stripe := d.find("48")[0].Min.X - d.find("24")[0].Min.X
	for _, band := range bands[1:] {
		assert.Check(t, band.Size().Y == 0 && scalar.EqualWithinRel(float64(band.Size().X), float64(stripe), 1e-9))
	}
}

func TestBadPanels(t *testing.T) {
	for want, spoil := range map[string]func(*document.Chart){
		"no data":               func(c *document.Chart) { c.Lines = nil },
		"1 ranges for 2 points": func(c *document.Chart) { c.Lines[0].Ranges = [][2]float64{{}} },
		"the range from 2 to 1": func(c *document.Chart) { c.Lines[0].Ranges[0] = [2]float64{2, 1} },
		"cannot be logarithmic": func(c *document.Chart) { c.Y.Log = true },
	} {
		c := overCounts(1, 12, 24)
		spoil(c.Panels[0])
		_, err := Render(c, "svg")
		assert.Check(t, is.ErrorContains(err, want))
	}
}

func TestDocumentKeepsAChartOfPanels(t *testing.T) {
	var d document.Document
	d.AddChart(overCounts(1, 12))
	assert.Equal(t, len(d.Charts), 1)
}
