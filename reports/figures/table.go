package figures

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"

	"github.com/keyspread/keyspread/reports"
)

// The layout of a bar table.
const (
	tableGap   = 14
	tableValue = 50 // the room for the text after the longest bar
	// In a narrower panel, the bars would be shorter than their values. The panels then go below each other.
	minTablePanel = 2 * tableValue
)

// barTable draws one panel of horizontal bars for each column, beside the names of the rows.
func (c *canvas) barTable(chart *reports.Chart) error {
	t := *chart.Table
	t.Rows = truncate(c, t.Rows, reports.MaxRows)
	var names vg.Length
	for _, row := range t.Rows {
		if len(row.Values) != len(t.Columns) {
			return fmt.Errorf("a row has %d values for %d columns", len(row.Values), len(t.Columns))
		}
		for i, value := range row.Values {
			if err := checkValues(t.Columns[i].Axis, value); err != nil && !math.IsNaN(value) {
				return err
			}
		}
		names = max(names, rowStyle(row).Width(c.escape(row.Name))+1, tickStyle.Width(c.escape(row.Remark))+1)
		names = max(names, noteStyle.Width(c.escape(row.Group))+1)
	}
	if len(t.Rows) == 0 || len(t.Columns) == 0 {
		return errors.New("the chart has no data")
	}
	c.legend(append(toneLegend(), legendEntry{format(t.Columns[0].Axis, chart.Limit) + " limit", referenceLine})...)
	names = min(names, max(170, 0.4*c.Size().X))
	beside := len(t.Columns)
	if (c.Size().X-names)/vg.Length(beside)-tableGap < minTablePanel {
		beside = 1
	}
	for first := 0; first < len(t.Columns); first += beside {
		c.tablePanels(&t, first, beside, names, chart.Limit)
	}
	return nil
}

func rowStyle(row reports.BarRow) text.Style {
	style := legendStyle
	if row.Stated {
		style.Font.Weight = noteStyle.Font.Weight
	}
	return style
}

// tablePanels draws the names of the rows, and n panels that start with the column first.
func (c *canvas) tablePanels(t *reports.BarTable, first, n int, names vg.Length, limit float64) {
	width := (c.Size().X - names) / vg.Length(n)
	c.Max.Y -= captionGap
	panels := slices.Repeat([]canvas{*c}, n)
	for i := range panels {
		p, column := &panels[i], t.Columns[first+i]
		p.Min.X += names + tableGap + vg.Length(i)*width
		p.Max.X = p.Min.X + width - tableGap
		p.caption(column.Title, panelStyle)
		p.Max.Y += captionGap
		p.caption(column.Label, axisStyle)
		c.Max.Y = min(c.Max.Y, p.Max.Y)
	}
	// A short table has taller rows, so that it fills a slide as a long one does.
	height := min(24, max(16, 300/vg.Length(len(t.Rows))))
	for r, row := range t.Rows {
		if r == 0 || row.Group != t.Rows[r-1].Group {
			c.StrokeLine2(gridLine, c.Min.X, c.Max.Y-2, c.Max.X, c.Max.Y-2)
			c.Max.Y -= captionGap
			c.caption(row.Group, noteStyle)
		}
		top, style := c.Max.Y, rowStyle(row)
		c.Max.Y -= height
		baseline := top - (height-lineHeight*style.Font.Size)/2
		for i, line := range wrap(c.escape(row.Name), style, names) {
			c.FillText(style, vg.Point{X: c.Min.X, Y: baseline}, line)
			baseline -= lineHeight * style.Font.Size
			c.Max.Y -= vg.Length(min(i, 1)) * lineHeight * style.Font.Size
		}
		if row.Remark != "" {
			c.FillText(tickStyle, vg.Point{X: c.Min.X, Y: baseline}, fit(c.escape(row.Remark), tickStyle, names))
			c.Max.Y -= lineHeight * tickStyle.Font.Size
		}
		for i, p := range panels {
			c.tableBar(rectangle(p.Min.X, top-height, p.Max.X, top), t, row, first+i, limit)
		}
	}
}

// tableBar draws one value. Only the first column is a utilisation, with a tone and a limit.
func (c *canvas) tableBar(cell vg.Rectangle, t *reports.BarTable, row reports.BarRow, column int, limit float64) {
	axis, value := t.Columns[column].Axis, row.Values[column]
	scale := t.Columns[column].AtLeast
	for _, other := range t.Rows {
		if other.Values[column] > scale { // Unlike max, this ignores NaN.
			scale = other.Values[column]
		}
	}
	x := func(value float64) vg.Length {
		return cell.Min.X + vg.Length(value/cmp.Or(scale, 1))*(cell.Size().X-tableValue)
	}
	style, tone, end := rowStyle(row), reports.Tone(""), x(0)
	if column == 0 {
		tone = reports.ToneOf(value, limit)
	}
	style.Color = muted
	if value > 0 {
		padding := cell.Size().Y / 7
		end = x(value)
		style.Color = toneInks[tone]
		c.SetColor(toneColours[tone])
		c.Fill(rectangle(x(0), cell.Min.Y+padding, end, cell.Max.Y-padding).Path())
	}
	c.StrokeLine2(leaderLine, x(0), cell.Min.Y, x(0), cell.Max.Y)
	if column == 0 {
		dashed := referenceLine
		dashed.Dashes = []vg.Length{cell.Size().Y / 4} // The dashes continue evenly from row to row.
		c.StrokeLine2(dashed, x(limit), cell.Max.Y, x(limit), cell.Min.Y)
		end = max(end, x(limit)) // The line must not cross the text.
	}
	baseline := cell.Max.Y - (cell.Size().Y-lineHeight*style.Font.Size)/2
	c.FillText(style, vg.Point{X: end + 4, Y: baseline}, axis.Unit.Format(value))
	c.hover(cell, row.Name+": "+axis.Unit.Format(value), axis.Label)
}
