package figures

import (
	"errors"
	"fmt"
	"image/color"
	"math"
	"slices"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// The layout of a grid.
const (
	minCell, maxCell = 66, 150 // The narrowest cell holds a note such as "+12 consumers".
	cellGap          = 2
	cellPadding      = 2
	valueLine        = 15
	noteLine         = 11
)

var (
	cellStyle     = style(13, ink, xfont.WeightBold)
	cellNoteStyle = style(10, ink, xfont.WeightNormal)
)

// A gridPart is the columns of a grid that stand side by side, with the rows that have a value in any of them.
type gridPart struct {
	document.Grid
	limit       float64
	names, cell vg.Length // widths
}

// grid draws the columns in as few parts as the width allows.
func (c *canvas) grid(chart *document.Chart) error {
	g := document.Grid{Columns: chart.Grid.Columns, Rows: truncate(c, chart.Grid.Rows, document.MaxRows)}
	if err := checkGrid(g); err != nil {
		return err
	}
	legend := toneLegend()
	for i, tone := range []document.Tone{document.Fine, document.AtRisk, document.Overloaded} {
		legend[i].line.Color = toneTints[tone]
	}
	c.legend(legend...)

	var names vg.Length
	for _, row := range g.Rows {
		names = max(names, legendStyle.Width(c.escape(row.Name)), cellNoteStyle.Width(c.escape(row.Remark)))
	}
	names = min(names+barGap, 0.4*c.Size().X)
	room := c.Size().X - names
	fitting := min(len(g.Columns), max(1, int(room/minCell)))
	for from := 0; from < len(g.Columns); {
		to := partEnd(g.Columns, from, fitting)
		c.gridPart(gridPart{partOf(g, from, to), chart.Limit, names, min(room/vg.Length(fitting), maxCell)})
		from = to
	}
	return nil
}

func checkGrid(g document.Grid) error {
	if len(g.Rows) == 0 || len(g.Columns) == 0 {
		return errors.New("the chart has no data")
	}
	for _, row := range g.Rows {
		if len(row.Cells) != len(g.Columns) {
			return fmt.Errorf("a row has %d cells for %d columns", len(row.Cells), len(g.Columns))
		}
		for i, cell := range row.Cells {
			if err := checkValues(g.Columns[i].Axis, cell.Value); err != nil && hasValue(cell) {
				return err
			}
		}
	}
	return nil
}

func hasValue(cell document.GridCell) bool { return !math.IsNaN(cell.Value) }

// partEnd returns the end of a part with at most so many columns. Columns with one title stay together if they fit.
func partEnd(columns []document.GridColumn, from, most int) int {
	last := min(from+most, len(columns))
	for end := last; end > from; end-- {
		if end == len(columns) || columns[end].Title != columns[end-1].Title {
			return end
		}
	}
	return last
}

func partOf(g document.Grid, from, to int) document.Grid {
	part := document.Grid{Columns: g.Columns[from:to]}
	for _, row := range g.Rows {
		row.Cells = row.Cells[from:to]
		if slices.ContainsFunc(row.Cells, hasValue) {
			part.Rows = append(part.Rows, row)
		}
	}
	return part
}

func (c *canvas) gridPart(p gridPart) {
	c.gridHeadings(p)
	for _, row := range p.Rows {
		notes := min(1, len(row.Remark))
		for _, cell := range row.Cells {
			notes = max(notes, len(cell.Notes))
		}
		top := c.Max.Y
		c.Max.Y -= valueLine + noteLine*vg.Length(notes) + 2*cellPadding + cellGap
		c.StrokeLine2(gridLine, c.Min.X, c.Max.Y, c.cellLeft(p, len(p.Columns)), c.Max.Y)

		y := top - cellPadding - valueLine/2 - 1
		name, remark := rowStyle(document.BarRow{Bound: row.Bound}), cellNoteStyle
		remark.Color = muted
		c.write(name, c.Min.X, y, fit(c.escape(row.Name), name, p.names-wordGap))
		c.write(remark, c.Min.X, y-noteLine, fit(c.escape(row.Remark), remark, p.names-wordGap))
		for i, cell := range row.Cells {
			if hasValue(cell) {
				c.gridCell(p, row, i, rectangle(c.cellLeft(p, i), c.Max.Y+cellGap/2, c.cellLeft(p, i+1)-cellGap, top-cellGap/2))
			}
		}
	}
	c.Max.Y -= 2 * captionGap
}

func (c *canvas) cellLeft(p gridPart, column int) vg.Length {
	return c.Min.X + p.names + vg.Length(column)*p.cell
}

// gridHeadings writes each title once above its columns, and each label above its own column.
func (c *canvas) gridHeadings(p gridPart) {
	label := cellNoteStyle
	label.Color = muted
	y := c.Max.Y - valueLine/2
	c.Max.Y -= valueLine + noteLine + captionGap
	first := 0
	for i, column := range p.Columns {
		right := c.cellLeft(p, i+1) - cellGap
		c.centre(label, c.cellLeft(p, i), right, y-noteLine-1, column.Caption())
		if i+1 == len(p.Columns) || p.Columns[i+1].Title != column.Title {
			c.centre(noteStyle, c.cellLeft(p, first), right, y, column.Title)
			c.StrokeLine2(leaderLine, c.cellLeft(p, first), c.Max.Y+1, right, c.Max.Y+1)
			first = i + 1
		}
	}
}

func (c *canvas) gridCell(p gridPart, row document.GridRow, i int, area vg.Rectangle) {
	column, cell := p.Columns[i], row.Cells[i]
	value, tone := column.Unit.Format(cell.Value), cell.Tone
	if column.Utilisations {
		value, tone = units.FormatUtilisation(cell.Value, p.limit), document.ToneOf(cell.Value, p.limit)
	}
	fill, pen := toneTints[tone], color.Color(ink)
	switch {
	case row.Bound:
		fill, pen = lilac, keyColour
	case tone == document.Overloaded:
		pen = color.White
	}
	c.SetColor(fill)
	c.Fill(area.Path())

	valueStyle, noteStyle := cellStyle, cellNoteStyle
	valueStyle.Color, noteStyle.Color = pen, pen
	y := (area.Min.Y+area.Max.Y)/2 + noteLine*vg.Length(len(cell.Notes))/2
	c.centre(valueStyle, area.Min.X, area.Max.X, y, value)
	for _, note := range cell.Notes {
		y -= noteLine
		c.centre(noteStyle, area.Min.X, area.Max.X, y, note)
	}
	c.hover(area, append([]string{row.Name + ", " + column.Title, column.Label + " " + value}, cell.Notes...)...)
}

// centre is like [canvas.write] for text that stands midway between two edges.
func (c *canvas) centre(style text.Style, left, right, y vg.Length, s string) {
	const smallest = 0.85 // A slightly smaller text reads better than a truncated one.
	s = c.escape(s)
	style.Font.Size *= max(smallest, min(1, (right-left-2*cellPadding)/style.Width(s)))
	s = fit(s, style, right-left)
	c.write(style, (left+right-style.Width(s))/2, y, s)
}
