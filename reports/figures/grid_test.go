package figures

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"gonum.org/v1/plot/vg"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

// gridOf returns a grid with two columns for each title. The second row has a value only in the last column.
func gridOf(titles int) *document.Chart {
	g := &document.Grid{Rows: []document.GridRow{{Name: "salted", Remark: "no list, stock partitioner"}, {Name: "quota"}}}
	for i := range 2 * titles {
		g.Columns = append(g.Columns, document.GridColumn{Title: fmt.Sprint("workload ", i/2), Axis: shares("utilisation"), Utilisations: true})
		g.Rows[0].Cells = append(g.Rows[0].Cells, document.GridCell{Value: 0.804, Notes: []string{"25% split", "+15 consumers"}})
		g.Rows[1].Cells = append(g.Rows[1].Cells, document.GridCell{Value: math.NaN()})
	}
	g.Rows[1].Cells[2*titles-1].Value = 1.5
	c := slide()
	c.Grid = g
	return c
}

func TestAGridShowsEveryValueAtAnyWidth(t *testing.T) {
	const titles = 5
	for width, parts := range map[vg.Length]int{minWidth: titles, 600: 2, maxWidth: 1} {
		d := record(t, gridOf(titles), width)
		d.checkClear(t, width)
		for text, want := range map[string]int{
			"80.4%": 2 * titles, "+15 consumers": 2 * titles, "150%": 1, "salted": parts, "quota": 1, "workload 1": 1,
		} {
			assert.Check(t, is.Len(d.find(text), want), "%q at width %v", text, width)
		}
	}
}

func TestOnlyUtilisationsAndCellsWithAToneAreTinted(t *testing.T) {
	c := gridOf(1)
	overloaded := func() int { return strings.Count(string(render(t, c, "svg")), "#B3261E") }
	tinted := overloaded()
	c.Grid.Columns[1].Utilisations = false
	assert.Equal(t, overloaded(), tinted-1)
	c.Grid.Rows[0].Cells[1].Tone = document.Overloaded
	assert.Equal(t, overloaded(), tinted)
}

func TestAGridNeedsACellForEachColumn(t *testing.T) {
	c := gridOf(1)
	c.Grid.Rows[1].Cells = nil
	_, err := Render(c, document.SVG)
	assert.ErrorContains(t, err, "0 cells for 2 columns")
}
