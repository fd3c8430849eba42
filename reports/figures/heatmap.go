package figures

import (
	"cmp"
	"fmt"
	"image/color"
	"math"

	"gonum.org/v1/gonum/mat"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/palette/brewer"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// maxBins is the largest number of rows or columns drawn. Larger matrices are summed into bins.
const maxBins = 64

// A heatGrid adapts a binned matrix to plotter.GridXYZ. Row 0 is at the top. Empty bins are NaN.
type heatGrid struct {
	*mat.Dense
	rowBin, columnBin int // matrix rows and columns per bin
}

func (g heatGrid) Dims() (columns, rows int) {
	rows, columns = g.Dense.Dims()
	return columns, rows
}

func (g heatGrid) X(column int) float64      { return (float64(column)+0.5)*float64(g.columnBin) - 0.5 }
func (g heatGrid) Y(row int) float64         { return 0.5 - (float64(row)+0.5)*float64(g.rowBin) }
func (g heatGrid) Z(column, row int) float64 { return cmp.Or(g.At(row, column), math.NaN()) }

// binCells sums the cells into bins. In a matrix of key movements, a bin is negative if most of its
// keys move, which selects the red half of the palette.
func binCells(m *reports.HeatMap) (heatGrid, error) {
	if err := m.Validate(); err != nil {
		return heatGrid{}, err
	}
	g := heatGrid{rowBin: (m.Rows-1)/maxBins + 1, columnBin: (m.Columns-1)/maxBins + 1}
	g.Dense = mat.NewDense((m.Rows-1)/g.rowBin+1, (m.Columns-1)/g.columnBin+1, nil)
	moved := mat.DenseCopyOf(g.Dense)
	for _, cell := range m.Cells {
		if err := checkValues(reports.Axis{Label: "colour"}, cell.Value); err != nil {
			return g, err
		}
		i, j := cell.Row/g.rowBin, cell.Column/g.columnBin
		g.Set(i, j, g.At(i, j)+cell.Value)
		if m.RowNames == nil && cell.Row != cell.Column {
			moved.Set(i, j, moved.At(i, j)+cell.Value)
		}
	}
	g.Apply(func(i, j int, total float64) float64 { return math.Copysign(total, total-2*moved.At(i, j)) }, g.Dense)
	return g, nil
}

func (c *canvas) heatMap(chart *reports.Chart) error {
	m := chart.HeatMap
	g, err := binCells(m)
	if err != nil {
		return err
	}
	colours, err := brewer.GetPalette(brewer.TypeDiverging, "RdBu", 10)
	if err != nil {
		return err
	}
	peak := max(mat.Max(g.Dense), -mat.Min(g.Dense), 1)
	p := c.newPlot(chart.X, chart.Y)
	// The range is wider than the data, because the ends of the palette are almost black.
	p.Add(&plotter.HeatMap{GridXYZ: g, Palette: colours, Min: -1.3 * peak, Max: 1.3 * peak})
	columns, rows := g.Dims()
	p.X.Min, p.X.Max, p.X.Tick.Marker = -0.5, float64(columns)*float64(g.columnBin)-0.5, indexTicks(m.Columns)
	p.Y.Min, p.Y.Max = 0.5-float64(rows)*float64(g.rowBin), 0.5
	labelCells(p, g, peak)

	scale := fmt.Sprintf(" (darkest: %s)", units.FormatNumber(peak))
	red, blue := colours.Colors()[1], colours.Colors()[8]
	if m.RowNames != nil {
		c.nameRows(p, m.RowNames)
		c.legend(swatch("records"+scale, blue))
	} else {
		ticks := indexTicks(m.Rows)
		for i := range ticks {
			ticks[i].Value *= -1
		}
		p.Y.Tick.Marker = ticks
		c.legend(swatch("keys that stay", blue), swatch("keys that move"+scale, red))
	}
	c.caption(chart.Y.Label, axisStyle)
	p.Draw(c.Canvas)
	return nil
}

// labelCells writes the value into each cell if there is room.
func labelCells(p *plot.Plot, g heatGrid, peak float64) {
	style := tickStyle
	style.Font.Size, style.XAlign = 9, draw.XCenter
	columns, rows := g.Dims()
	if rows > maxRows || (style.Width(units.FormatNumber(peak))+6)*vg.Length(columns) > width-5*margin {
		return
	}
	for i := range rows {
		for j := range columns {
			value := math.Abs(g.At(i, j))
			if style.Color = ink; value > 0.58*peak {
				style.Color = color.White
			}
			if value > 0 {
				p.Add(label(g.X(j), g.Y(i), units.FormatNumber(value), style, vg.Point{}))
			}
		}
	}
}
