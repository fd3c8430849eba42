package figures

import (
	"strings"
	"testing"

	"gonum.org/v1/plot/vg"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestAGridShowsEveryValueAtAnyWidth(t *testing.T) {
	const titles = 3
	for width, parts := range map[vg.Length]int{400: titles, 600: 2, slideWidth: 1} {
		d := drawingOf(t, gridChart(titles), width)
		assert.Check(t, is.Len(textFaults(d.texts, width, d.height), 0))
		for text, want := range map[string]int{
			"80.4%": 2 * titles, "+15 consumers": 2 * titles, "150%": 1, "salted": parts, "quota": 1, "workload 1": 1,
		} {
			assert.Check(t, is.Len(d.find(text), want), "%q at width %v", text, width)
		}
	}
}

func TestOnlyUtilisationsAndCellsWithAToneAreTinted(t *testing.T) {
	c := gridChart(1)
	overloaded := func() int { return strings.Count(string(render(t, c, "svg")), "#B3261E") }
	tinted := overloaded()
	c.Grid.Columns[1].Utilisations = false
	assert.Equal(t, overloaded(), tinted-1)
	c.Grid.Rows[0].Cells[1].Tone = document.Overloaded
	assert.Equal(t, overloaded(), tinted)
}

func TestAGridNeedsACellForEachColumn(t *testing.T) {
	c := gridChart(1)
	c.Grid.Rows[1].Cells = nil
	_, err := Render(c, document.SVG)
	assert.ErrorContains(t, err, "0 cells for 2 columns")
}
