package figures

import (
	"errors"
	"fmt"
	"image/color"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"
	"gonum.org/v1/plot/palette/brewer"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// Larger matrices are combined into bins.
const (
	maxBins    = 100 // rows or columns
	maxRegions = 150 // bins that are not empty and have a hover region
)

// A heatGrid is a binned matrix. Row 0 is at the top.
type heatGrid struct {
	*mat.Dense
	moved             *mat.Dense // the part of each bin that is off the diagonal
	rowBin, columnBin int        // matrix rows and columns per bin
}

// binCells sums the cells into bins.
func binCells(m *document.HeatMap, rowBin, columnBin int) heatGrid {
	rows, columns := ceilDiv(m.Rows, rowBin), ceilDiv(m.Columns, columnBin)
	g := heatGrid{mat.NewDense(rows, columns, nil), mat.NewDense(rows, columns, nil), rowBin, columnBin}
	for _, cell := range m.Cells {
		i, j := cell.Row/rowBin, cell.Column/columnBin
		g.Set(i, j, g.At(i, j)+cell.Value)
		if cell.Row != cell.Column {
			g.moved.Set(i, j, g.moved.At(i, j)+cell.Value)
		}
	}
	return g
}

// used counts the bins that are not empty.
func (g heatGrid) used() int {
	return floats.Count(func(x float64) bool { return x > 0 }, g.RawMatrix().Data)
}

// shades returns the n darkest colours of a sequential Brewer palette, from light to dark.
func shades(name string, n int) []color.Color {
	p, _ := brewer.GetPalette(brewer.TypeSequential, name, n+1) // It fails only for unknown palettes.
	return p.Colors()[1:]
}

// heatColours returns the colour of each bin, which is nil for the background, and the legend.
func heatColours(g heatGrid) (colour func(i, j int) color.Color, legend []legendEntry) {
	peak := max(mat.Max(g.Dense), 1)
	stay, move := shades("Greys", 8)[1:], shades("Purples", 5)
	legend = []legendEntry{
		swatch("keys that stay (on the diagonal)", stay[3]),
		swatch(fmt.Sprintf("keys that move (darkest: %s)", units.KindCount.Format(peak)), move[4]),
	}
	return func(i, j int) color.Color {
		value := g.At(i, j)
		shade := min(4, int(5*value/peak))
		switch {
		case 2*g.moved.At(i, j) > value:
			return move[shade]
		case value > 0:
			return stay[shade]
		}
		return nil
	}, legend
}

// A heatPlot is a drawn heat map.
type heatPlot struct {
	frame
	*document.HeatMap
}

// bounds returns the area of a bin.
func (h heatPlot) bounds(g heatGrid, i, j int) vg.Rectangle {
	x := func(j int) vg.Length { return onPixel(h.x.at(float64(min(j*g.columnBin, h.Columns)) - 0.5)) }
	y := func(i int) vg.Length { return onPixel(h.y.at(float64(min(i*g.rowBin, h.Rows)) - 0.5)) }
	return rectangle(x(j), y(i), x(j+1), y(i+1))
}

func (c *canvas) heatMap(chart *document.Chart) error {
	m := chart.HeatMap
	if m.Rows < 1 || m.Columns < 1 {
		return errors.New("the matrix is empty")
	}
	for _, cell := range m.Cells {
		if cell.Row < 0 || cell.Row >= m.Rows || cell.Column < 0 || cell.Column >= m.Columns {
			return fmt.Errorf("cell (%d, %d) is outside the %d × %d matrix", cell.Row, cell.Column, m.Rows, m.Columns)
		}
		if err := checkValues(document.Axis{Label: "colour"}, cell.Value); err != nil {
			return err
		}
	}
	g := binCells(m, ceilDiv(m.Rows, maxBins), ceilDiv(m.Columns, maxBins))
	if g.used() > 2000 { // Such detail is noise, and makes the file large.
		g = binCells(m, ceilDiv(m.Rows, 40), ceilDiv(m.Columns, 50))
	}
	colour, legend := heatColours(g)
	c.legend(legend...)
	label := chart.Y.Caption()
	if g.rowBin*g.columnBin > 1 {
		label += fmt.Sprintf(" (each cell is the sum of %d × %d)", g.rowBin, g.columnBin)
	}
	c.caption(label, axisStyle)
	xLabel := c.block(chart.X.Caption(), axisStyle, c.Size().X, 2)
	left := c.Min.X + axisStyle.width(units.FormatCount(int64(m.Rows))) + tickGap
	h := heatPlot{HeatMap: m}
	h.Rectangle = rectangle(left, c.Max.Y-c.plotHeight(axisHeight(xLabel)), c.Max.X, c.Max.Y)
	h.x, h.y = indexScale(m.Columns, h.Min.X, h.Max.X), indexScale(m.Rows, h.Max.Y, h.Min.Y)
	c.fill(h.Rectangle, pale)
	rows, columns := g.Dims()
	c.fillCells(rows, columns, func(i, j int) (vg.Rectangle, color.Color) { return h.bounds(g, i, j), colour(i, j) })
	c.yTicks(h.frame, h.y.indexTicks(axisStyle.size))
	c.xAxis(h.frame, h.x.indexTicks(axisStyle.width(units.FormatCount(int64(m.Columns)))+sectionGap))
	c.labelCells(h, g)
	c.hoverCells(chart, h, g)
	c.xLabel(h.frame, xLabel)
	return nil
}

// fillCells draws one path per colour, and joins equal neighbours in a row. A cell without a colour stays empty.
func (c *canvas) fillCells(rows, columns int, cell func(i, j int) (vg.Rectangle, color.Color)) {
	var order []color.Color
	paths := map[color.Color]vg.Path{}
	for i := range rows {
		for j := 0; j < columns; {
			area, fill := cell(i, j)
			for j++; j < columns; j++ {
				next, nextFill := cell(i, j)
				if nextFill != fill {
					break
				}
				area.Max.X = next.Max.X
			}
			if fill == nil {
				continue
			}
			if paths[fill] == nil {
				order = append(order, fill)
			}
			paths[fill] = append(paths[fill], area.Path()...)
		}
	}
	for _, fill := range order {
		c.fillPath(paths[fill], fill)
	}
}

// labelCells writes the value into each cell if there is room.
func (c *canvas) labelCells(h heatPlot, g heatGrid) {
	peak := mat.Max(g.Dense)
	room := h.bounds(g, 0, 0).Size()
	if room.Y < smallStyle.leading() || room.X < smallStyle.width(units.KindCount.Format(peak))+wordGap || g.used() > maxRegions {
		return
	}
	for n, value := range g.RawMatrix().Data {
		style := smallStyle.in(ink)
		if value >= 0.6*peak {
			style.colour = white
		}
		if at := middle(h.bounds(g, n/g.RawMatrix().Cols, n%g.RawMatrix().Cols)); value > 0 {
			c.write(style, at.X, at.Y, draw.XCenter, units.KindCount.Format(value))
		}
	}
}

// hoverCells describes the bins that are not empty, after enlarging them until they are few enough.
func (c *canvas) hoverCells(chart *document.Chart, h heatPlot, g heatGrid) {
	for g.used() > maxRegions {
		rows, columns := g.Dims()
		if columns > 1 && 2*columns > rows {
			g = binCells(h.HeatMap, g.rowBin, 2*g.columnBin)
		} else {
			g = binCells(h.HeatMap, 2*g.rowBin, g.columnBin)
		}
	}
	for n, value := range g.RawMatrix().Data {
		if value == 0 {
			continue
		}
		i, j := n/g.RawMatrix().Cols, n%g.RawMatrix().Cols
		top, bottom := i*g.rowBin, min((i+1)*g.rowBin, h.Rows)
		left, right := j*g.columnBin, min((j+1)*g.columnBin, h.Columns)
		row, column := span(chart.Y, top, bottom), span(chart.X, left, right)
		amount := quantity(document.CountAxis("key"), value)
		c.hover(h.bounds(g, i, j), row+", "+column+": "+amount)
	}
}
