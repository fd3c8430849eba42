package figures

import (
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

const figureGap = 7 // above each row of figures

// A figureTable has a row for each figure, with its name and then its text for each panel.
type figureTable [][]figureCell

type figureCell struct {
	text block
	x    vg.Length
}

func (c *canvas) figureTable(l *loadChart, plots []loadPlot) figureTable {
	table := make(figureTable, len(plots[0].Figures))
	for i, figure := range plots[0].Figures {
		table[i] = []figureCell{{c.balanced(figure.Name, axisStyle, l.names-sectionGap, 2), c.Min.X}}
		for _, p := range plots {
			left, right := p.Min.X-panelGap/4, p.Max.X+panelGap/4
			if !c.slide { // The plot has the whole width, and so extends above the names.
				left, right = c.Min.X+l.names, c.Max.X
			}
			style := labelStyle.in(tones[p.Figures[i].Tone].ink)
			style.bold = p.Figures[i].Tone != ""
			table[i] = append(table[i], figureCell{c.balanced(p.Figures[i].Text, style, right-left, 2), (left + right) / 2})
		}
	}
	return table
}

func (t figureTable) rowHeight(i int) (height vg.Length) {
	for _, cell := range t[i] {
		height = max(height, cell.text.height()+figureGap)
	}
	return height
}

func (t figureTable) height() (height vg.Length) {
	for i := range t {
		height += t.rowHeight(i)
	}
	if len(t) > 0 {
		height += captionGap
	}
	return height
}

func (c *canvas) writeFigures(t figureTable) {
	top := c.Max.Y
	c.Max.Y -= t.height()
	for i, row := range t {
		c.StrokeLine2(gridLine, c.Min.X, top, c.Max.X, top)
		for j, cell := range row {
			align := draw.XCenter
			if j == 0 {
				align = draw.XLeft
			}
			c.put(cell.text, cell.x, top-(t.rowHeight(i)-cell.text.height())/2, align)
		}
		top -= t.rowHeight(i)
	}
}
