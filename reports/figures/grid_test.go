package figures

import (
	"bytes"
	"image/color"
	"image/png"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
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

func TestACellWithinTheTargetIsGreyForItsOrderingLoss(t *testing.T) {
	// The share of a cell is counted in pixels, and the legend and the text take a few of those.
	greyShare := func(utilisation, loss float64) float64 {
		c := gridChart(1)
		c.Grid.Rows = []document.GridRow{{Cells: []document.GridCell{{Value: utilisation, OrderingLoss: loss}, {Value: 2}}}}
		picture, err := png.Decode(bytes.NewReader(render(t, c, document.PNG)))
		assert.NilError(t, err)
		pixels := map[color.Color]float64{}
		for y := range picture.Bounds().Dy() {
			for x := range picture.Bounds().Dx() {
				pixels[color.NRGBAModel.Convert(picture.At(x, y))]++
			}
		}
		grey := pixels[color.NRGBAModel.Convert(unorderedTint)]
		return grey / (grey + pixels[tints[document.ToneOf(utilisation, c.Limit)]])
	}
	for _, c := range []struct{ utilisation, loss, want float64 }{{0.5, 0.25, 0.25}, {0.5, 1, 1}, {1.5, 1, 0}} {
		got := greyShare(c.utilisation, c.loss)
		assert.Check(t, scalar.EqualWithinAbs(got, c.want, 0.05), "%+v: %g", c, got)
	}
}
