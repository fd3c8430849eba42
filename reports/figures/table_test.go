package figures

import (
	"math"
	"testing"

	"gonum.org/v1/plot/vg"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestNoLineTouchesTheTextOfATable(t *testing.T) {
	for _, width := range []vg.Length{400, 530, slideWidth} {
		d := drawingOf(t, strategiesChart(8, 20, "Salting the 4 largest keys"), width)
		for _, placed := range d.texts {
			for _, segments := range d.strokes {
				assert.Check(t, overlaps(segments, placed.box) == 0, "a line touches %q at width %v", placed.text, width)
			}
		}
	}
}

func TestUtilisationsInATableAreCutAbove400Percent(t *testing.T) {
	d := drawingOf(t, keysChart(6, 12, "user-"), slideWidth) // 1,200%, 600%, 400%, 300% and so on
	bars, capacity := d.fills[red], d.verticals(capacityLine)[0].Min.X
	assert.Assert(t, is.Len(d.fills[white], 2))
	assert.Check(t, overlap(d.fills[white][1], bars[1]) && bars[2].Max.X < d.fills[white][1].Min.X)
	checkNear(t, bars[2].Size().X/(capacity-bars[2].Min.X), 4, 1e-9)
	d.only(t, "1,200%")
	assert.Check(t, d.only(t, "80% target").Max.X < d.only(t, "capacity").Min.X)
	checkNear(t, d.only(t, "capacity").Min.X, capacity, 2*wordGap)
}

func TestFourteenLongNamesStayWhole(t *testing.T) {
	const name = "Salting the 4 largest keys, with 8 salts each"
	c := strategiesChart(14, 1.8, name)
	c.Table.Rows[1].Stated = false
	assert.Check(t, is.Len(drawingOf(t, c, slideWidth).find(name), 13))
}

func TestRemarkContinuesTheLineOfTheName(t *testing.T) {
	d := drawingOf(t, strategiesChart(4, 1, "Salting"), slideWidth)
	name, remark := d.only(t, "Isolation"), d.only(t, "(4 more consumers)")
	assert.Check(t, remark.Min.X > name.Max.X && remark.Min.Y == name.Min.Y)
}

func TestASentenceWrapsAndStaysWhole(t *testing.T) {
	c := tenantsChart()
	var all string
	for _, placed := range drawingOf(t, c, slideWidth).texts {
		all += placed.text + " "
	}
	assert.Check(t, is.Contains(all, c.Table.Rows[5].Cells[2].Text))
}

func TestBoundIsALineThroughItsGroup(t *testing.T) {
	c := keysChart(8, 1.8, "user-")
	c.Table.Columns[0].Bound = "best with order kept"
	c.Table.Rows[3].Bound = true
	d := drawingOf(t, c, slideWidth)
	d.only(t, "best with order kept")
	lines := d.verticals(new(tableColumn).boundLine())
	assert.Assert(t, is.Len(lines, 1))
	zero, capacity := d.verticals(cursorLine)[0].Min.X, d.verticals(capacityLine)[0].Min.X
	checkNear(t, (lines[0].Min.X-zero)/(capacity-zero), 0.45, 1e-9)
	assert.Check(t, lines[0].Max.Y > d.only(t, "user-0").Max.Y && lines[0].Min.Y > d.only(t, "Tenants").Max.Y)
}

func TestCellTexts(t *testing.T) {
	for want, cell := range map[string]document.BarCell{
		"87% (74–106)":        {Value: 0.87, Low: 0.74, High: 1.06},
		"150%":                {Value: 1.5, Low: 1.499, High: 1.501}, // A range that rounds to one number says nothing.
		"80.04%":              {Value: 0.8004},
		"100%* 55% reordered": {Value: 1, Suffix: "*", Note: "55% reordered"},
		"any key":             {Value: 1, Text: "any key"},
		"–":                   {Value: math.NaN()},
	} {
		c := keysChart(1, 1, "user-")
		c.Table.Rows[0].Cells[0] = cell
		assert.Check(t, is.Equal(inline(t, c, slideWidth).Values[0], "user-0: "+want+"\nas a share of one consumer"))
	}
}

func TestBadTables(t *testing.T) {
	for want, cells := range map[string][]document.BarCell{
		"2 cells for 1 columns": {{}, {}},
		"the value -1":          {{Value: -1}},
		"the value NaN":         {{Value: 1, Low: 1, High: math.NaN()}},
		"the range from 2 to 1": {{Value: 1, Low: 2, High: 1}},
	} {
		c := keysChart(2, 1, "user-")
		c.Table.Rows[1].Cells = cells
		_, err := Render(c, document.SVG)
		assert.Check(t, is.ErrorContains(err, want))
	}
}
