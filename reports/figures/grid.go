package figures

import (
	"fmt"
	"image/color"
	"math"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// The layout of a grid.
const (
	minCell, maxCell = 66, 190
	cellGap          = 2
	cellPadding      = 1.5
	valueLine        = 16
	noteLine         = 14
	maxStretch       = 30 // what a row may grow by to fill a slide
)

// tints lie behind text. Red is dark, so that an overload stands out in greyscale too.
var tints = map[document.Tone]color.NRGBA{
	"": pale, document.Fine: rgb(0xd3ece5), document.AtRisk: rgb(0xf8d583), document.Overloaded: red,
}

// unorderedTint is darker than a cell without a tone, and light enough for text.
var unorderedTint = mix(silver, white, 0.2)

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
	c.legend(gridLegend(g)...)

	var names vg.Length
	for _, row := range g.Rows {
		names = max(names, labelStyle.width(c.escape(row.Name)), smallStyle.width(c.escape(row.Remark)))
	}
	names = min(names+tickGap, 0.4*c.Size().X)
	room := c.Size().X - names
	fitting := min(len(g.Columns), max(1, int(room/c.cellWidth(g))))
	for from := 0; from < len(g.Columns); {
		to := partEnd(g.Columns, from, fitting)
		c.gridPart(gridPart{partOf(g, from, to), chart.Limit, names, min(room/vg.Length(fitting), maxCell)}, fitting == len(g.Columns))
		from = to
	}
	return nil
}

func gridLegend(g document.Grid) []legendEntry {
	entries := []legendEntry{swatch("within the target", tints[document.Fine])}
	losesOrder := func(cell document.GridCell) bool { return cell.OrderingLoss > 0 }
	if slices.ContainsFunc(g.Rows, func(row document.GridRow) bool { return slices.ContainsFunc(row.Cells, losesOrder) }) {
		entries = append(entries, swatch("the grey share of such a cell is its ordering loss", unorderedTint))
	}
	return append(entries, swatch("above the target", tints[document.AtRisk]), swatch("overloaded", tints[document.Overloaded]))
}

// cellWidth returns the width that the labels and the notes need.
func (c *canvas) cellWidth(g document.Grid) vg.Length {
	var texts []string
	for i, column := range g.Columns {
		texts = append(texts, column.Caption())
		for _, row := range g.Rows {
			texts = append(texts, row.Cells[i].Notes...)
		}
	}
	var width vg.Length
	for _, text := range texts {
		width = max(width, smallStyle.width(c.escape(text)))
	}
	return clamp(width+cellGap+2*cellPadding, minCell, maxCell)
}

func checkGrid(g document.Grid) error {
	if len(g.Rows) == 0 || len(g.Columns) == 0 {
		return errNoData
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

// gridName returns the name and the remark of a row. Only a slide is short of height, and so has one line for each.
func (c *canvas) gridName(p gridPart, row document.GridRow) (name, remark block) {
	lines := 3
	if c.slide {
		lines = 1
	}
	style := rowStyle(document.BarRow{Bound: row.Bound}, labelStyle.size)
	return c.block(row.Name, style, p.names-wordGap, lines), c.block(row.Remark, smallStyle, p.names-wordGap, lines)
}

func (c *canvas) gridRowHeight(p gridPart, row document.GridRow) vg.Length {
	name, remark := c.gridName(p, row)
	notes := max(0, len(name.lines)+len(remark.lines)-1)
	for _, cell := range row.Cells {
		notes = max(notes, len(cell.Notes))
	}
	return valueLine + noteLine*vg.Length(notes) + 2*cellPadding + cellGap
}

// gridPart draws a part. If it is the only one, it fills the slide.
func (c *canvas) gridPart(p gridPart, only bool) {
	c.gridHeadings(p)
	var stretch vg.Length
	if c.slide && only {
		spare := c.Size().Y - captionGap
		for _, row := range p.Rows {
			spare -= c.gridRowHeight(p, row)
		}
		stretch = clamp(spare/vg.Length(len(p.Rows)), 0, maxStretch)
	}
	for _, row := range p.Rows {
		top := c.Max.Y
		c.Max.Y -= c.gridRowHeight(p, row) + stretch
		c.StrokeLine2(gridLine, c.Min.X, c.Max.Y, c.cellLeft(p, len(p.Columns)), c.Max.Y)

		name, remark := c.gridName(p, row)
		y := (top + c.Max.Y + noteLine*vg.Length(len(name.lines)+len(remark.lines)-1)) / 2
		for _, text := range []block{name, remark} {
			for _, line := range text.lines {
				c.write(text.style, c.Min.X, y, draw.XLeft, line)
				y -= noteLine
			}
		}
		for i, cell := range row.Cells {
			if hasValue(cell) {
				c.gridCell(p, row, i, rectangle(c.cellLeft(p, i), c.Max.Y+cellGap/2, c.cellLeft(p, i+1)-cellGap, top-cellGap/2))
			}
		}
	}
	c.Max.Y -= captionGap
}

func (c *canvas) cellLeft(p gridPart, column int) vg.Length {
	return c.Min.X + p.names + vg.Length(column)*p.cell
}

// gridHeadings writes each title once above its columns, and each label above its own column.
func (c *canvas) gridHeadings(p gridPart) {
	y := c.Max.Y - valueLine/2
	c.Max.Y -= valueLine + noteLine + captionGap
	first := 0
	for i, column := range p.Columns {
		right := c.cellLeft(p, i+1) - cellGap
		c.centre(smallStyle, c.cellLeft(p, i), right, y-noteLine-1, column.Caption())
		if i+1 == len(p.Columns) || p.Columns[i+1].Title != column.Title {
			c.centre(headingStyle, c.cellLeft(p, first), right, y, column.Title)
			c.StrokeLine2(axisLine, c.cellLeft(p, first), c.Max.Y+1, right, c.Max.Y+1)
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
	fill, pen := tints[tone], ink
	switch {
	case row.Bound:
		fill, pen = mix(purple, white, 0.78), mix(purple, ink, 0.6)
	case tone == document.Overloaded:
		pen = white
	}
	c.fill(area, fill)
	if tone == document.Fine && cell.OrderingLoss > 0 {
		unordered := area
		unordered.Min.X = area.Max.X - vg.Length(min(cell.OrderingLoss, 1))*area.Size().X
		c.fill(unordered, unorderedTint)
	}

	y := (area.Min.Y+area.Max.Y)/2 + noteLine*vg.Length(len(cell.Notes))/2
	c.centre(headingStyle.in(pen), area.Min.X, area.Max.X, y, value)
	for _, note := range cell.Notes {
		y -= noteLine
		c.centre(smallStyle.in(pen), area.Min.X, area.Max.X, y, note)
	}
	c.hover(area, append([]string{row.Name + ", " + column.Title, column.Label + " " + value}, cell.Notes...)...)
}

// centre writes a line midway between two edges. Slightly smaller type reads better than a shortened text.
func (c *canvas) centre(style style, left, right, y vg.Length, text string) {
	text = c.escape(text)
	if style.width(text) > right-left {
		style.size = minType
	}
	c.write(style, (left+right)/2, y, draw.XCenter, style.fit(text, right-left))
}
