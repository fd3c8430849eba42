package figures

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// The layout of a bar table.
const (
	columnGap = 14 // A bar is further from the next column's values than from its own.
	// With less room for the names, for a column or for its bars, the columns go below each other.
	minNames, minColumn, minTextColumn, minBars = 150, 88, 210, 24
	// The bars of utilisations are this many times as long as the others, because they have the limit and ranges.
	utilisationBars = 3.5
	// Rows get padding to fill a slide. With less, the text would be crowded, and with more, the rows would fall apart.
	minPadding, compactPadding, maxPadding = 1, 6, 44
	groupHeading                           = 22
	limitLabels                            = 19 // the height of the labels of capacity and the target
)

// A table is a bar table with its measures.
type table struct {
	rows      []document.BarRow
	columns   []*tableColumn
	size      vg.Length // of the type
	nameLines int       // the most that a name may take
	names     vg.Length // the width of the names
}

// A tableColumn is a column with its measures. From left to right, a column has values, ranges, bars and notes. No text
// stands among the bars, so no line can cross a value, or seem to be labelled by one.
type tableColumn struct {
	document.BarColumn
	index                           int
	limit                           float64   // 0 unless the column holds utilisations
	end                             float64   // of the scale
	values, suffixes, ranges, notes vg.Length // the widths of the texts, with the gaps before them
	left, right                     vg.Length
}

func (col *tableColumn) textWidth() vg.Length {
	return col.values + col.suffixes + col.ranges + tickGap + col.notes
}

func (col *tableColumn) x(value float64) vg.Length {
	zero := col.left + col.textWidth() - col.notes
	if col.cuts(value) {
		value = col.end
	}
	return scale{high: col.end, start: zero, end: max(zero, col.right-col.notes)}.at(min(value, col.end))
}

func (col *tableColumn) cuts(value float64) bool { return col.limit > 0 && value > cutAbove }

// weight is the column's part of the spare width.
func (col *tableColumn) weight() vg.Length {
	switch {
	case col.limit > 0:
		return utilisationBars
	case col.TextOnly:
		return 0.2
	}
	return 1
}

func (col *tableColumn) leastWidth() vg.Length {
	if col.TextOnly {
		return max(minColumn, min(col.values, minTextColumn))
	}
	return max(minColumn, col.textWidth()+minBars*col.weight())
}

func (col *tableColumn) hasBound(row document.BarRow) bool {
	return row.Bound && row.Cells[col.index].Value > 0
}

// boundLine differs between the first column and the others, because the legend must tell their bounds apart.
func (col *tableColumn) boundLine() draw.LineStyle {
	line := draw.LineStyle{Color: purple, Width: 1.4}
	if col.index > 0 {
		line.Dashes = []vg.Length{2, 1.5}
	}
	return line
}

// texts returns the value of a cell and its range, such as "180%" and "(166–226)".
func (col *tableColumn) texts(cell document.BarCell) (value, interval string) {
	if col.TextOnly {
		return cell.Text, ""
	}
	if math.IsNaN(cell.Value) {
		return cmp.Or(cell.Text, "–"), ""
	}
	value, end := col.Unit.Format(cell.Value), col.Unit.Format
	if col.limit > 0 {
		value = units.FormatUtilisation(cell.Value, col.limit)
	}
	if col.Unit == units.KindShare {
		end = func(x float64) string { return units.BarePercent(x, col.limit) }
	}
	if low, high := end(cell.Low), end(cell.High); low != high {
		interval = fmt.Sprintf("(%s–%s)", low, high)
	}
	return cmp.Or(cell.Text, value), interval
}

// findScale checks the cells of a column, and sets the end of its scale.
func (col *tableColumn) findScale(rows []document.BarRow) error {
	values := []float64{col.AtLeast, smallest}
	for _, row := range rows {
		cell := row.Cells[col.index]
		if math.IsNaN(cell.Value) || col.TextOnly {
			continue
		}
		if err := cmp.Or(checkValues(col.Axis, cell.Value), checkRange(col.Axis, cell.Low, cell.High)); err != nil {
			return err
		}
		values = append(values, cell.Value)
		if !col.cuts(cell.High) { // A range alone is no reason for a scale with cut bars.
			values = append(values, cell.High)
		}
	}
	col.end = slices.Max(values)
	if col.limit > 0 {
		col.end, _ = scaleEnd(values)
	}
	return nil
}

func rowStyle(row document.BarRow, size vg.Length) style {
	style := style{size: size, colour: ink, bold: row.Stated}
	if row.Bound {
		style.italic, style.colour = true, purple
	}
	return style
}

func (c *canvas) suffix(cell document.BarCell) string { return shorten(c.escape(cell.Suffix), 3) }

// fullName returns the name of a row with its remark. They are wrapped as one text.
func fullName(row document.BarRow) string {
	if row.Remark == "" {
		return row.Name
	}
	return row.Name + " (" + row.Remark + ")"
}

// barTable draws one panel of horizontal bars for each column, beside the names of the rows.
func (c *canvas) barTable(chart *document.Chart) error {
	t := table{rows: truncate(c, chart.Table.Rows, document.MaxRows)}
	if len(t.rows) == 0 || len(chart.Table.Columns) == 0 {
		return errNoData
	}
	for _, row := range t.rows {
		if len(row.Cells) != len(chart.Table.Columns) {
			return fmt.Errorf("a row has %d cells for %d columns", len(row.Cells), len(chart.Table.Columns))
		}
	}
	var legend []legendEntry
	for i, column := range chart.Table.Columns {
		col := &tableColumn{BarColumn: column, index: i}
		if col.Utilisations {
			col.limit = chart.Limit
		}
		if err := col.findScale(t.rows); err != nil {
			return err
		}
		if first := slices.IndexFunc(t.rows, col.hasBound); first >= 0 {
			legend = append(legend, legendEntry{cmp.Or(col.Bound, t.rows[first].Name), col.boundLine()})
		}
		t.columns = append(t.columns, col)
	}
	c.legend(legend...)
	if c.fitTable(&t) {
		c.tablePanels(t, c.slide)
		return nil
	}
	for _, col := range t.columns {
		part := t
		part.columns = []*tableColumn{col}
		c.arrange(&part)
		c.tablePanels(part, false)
	}
	return nil
}

// fitTable chooses the most generous type with which the table fits the slide, or else the smallest with whole names.
// It reports whether the columns can stand side by side.
func (c *canvas) fitTable(t *table) bool {
	wholeName := 4
	if !c.slide { // The names have less width there, but the height is free.
		wholeName = 8
	}
	for _, try := range []struct {
		size      vg.Length
		nameLines int
		padding   vg.Length // the least of a row
		bars      vg.Length // the least by which bars are longer than they must be
	}{{16, 1, 12, 30}, {14.5, 2, 4, 0}, {minType, 2, minPadding, 0}, {minType, 1, minPadding, 0}} {
		t.size, t.nameLines = try.size, try.nameLines
		shortens := func(row document.BarRow) bool {
			return t.size > minType && t.nameWidth(c, row) > t.names*vg.Length(t.nameLines)
		}
		if !c.slide || !c.arrange(t) || slices.ContainsFunc(t.rows, shortens) {
			continue
		}
		short := func(col *tableColumn) bool {
			return !col.TextOnly && col.right-col.left+1 < col.leastWidth()+try.bars*col.weight()
		}
		if c.spareHeight(*t) >= try.padding*vg.Length(len(t.rows)) && !slices.ContainsFunc(t.columns, short) {
			return true
		}
	}
	t.nameLines = wholeName
	return c.arrange(t)
}

func (t *table) nameWidth(c *canvas, row document.BarRow) vg.Length {
	return rowStyle(row, t.size).width(c.escape(fullName(row)))
}

// arrange divides the width among the names and the columns, and reports whether each has enough.
func (c *canvas) arrange(t *table) bool {
	spare, weights := c.Size().X, vg.Length(0)
	for _, col := range t.columns {
		c.measure(*t, col)
		spare -= columnGap + col.leastWidth()
		weights += col.weight()
	}
	var names vg.Length
	for _, row := range t.rows {
		if t.nameLines > 1 && t.nameWidth(c, row) > 0.3*c.Size().X { // The remark had better take a line than shorten all bars.
			names = max(names, t.nameWidth(c, document.BarRow{Remark: row.Remark, Stated: row.Stated}))
			row.Remark = ""
		}
		names = max(names, t.nameWidth(c, row))
	}
	enough := spare >= min(names, minNames)
	t.names = min(names, 0.38*c.Size().X, max(spare, 0.25*c.Size().X))
	if enough {
		t.names = min(t.names, spare)
	}
	spare -= t.names
	x := c.Min.X + t.names
	// A sentence gets its width first, up to half of what is spare.
	extra := func(col *tableColumn, spare vg.Length) vg.Length {
		if !col.TextOnly {
			return 0
		}
		return clamp(col.values-col.leastWidth(), 0, spare/2)
	}
	widths := make([]vg.Length, len(t.columns))
	for i, col := range t.columns {
		widths[i] = col.leastWidth() + extra(col, spare)
		spare -= extra(col, spare)
	}
	for i, col := range t.columns {
		col.left = x + columnGap
		col.right = col.left + widths[i] + spare*col.weight()/weights
		x = col.right
	}
	return enough
}

// measure finds the widths of the texts of a column.
func (c *canvas) measure(t table, col *tableColumn) {
	const longestValue = 130
	width := func(text string, most vg.Length) vg.Length {
		if text == "" {
			return 0
		}
		return min(tickGap+smallStyle.width(c.escape(text)), most)
	}
	col.values, col.suffixes, col.ranges, col.notes = 0, 0, 0, 0
	for _, row := range t.rows {
		cell := row.Cells[col.index]
		value, interval := col.texts(cell)
		style := col.valueStyle(row, t.size)
		col.values = max(col.values, style.width(c.escape(value)))
		col.suffixes = max(col.suffixes, style.width(c.suffix(cell)))
		col.ranges = max(col.ranges, width(interval, c.Size().X/4))
		col.notes = max(col.notes, width(cell.Note, c.Size().X*0.36))
	}
	if !col.TextOnly {
		col.values = min(col.values, longestValue)
	}
}

// tone returns the tone of a cell, which for a utilisation follows from the limit unless the cell has one.
func (col *tableColumn) tone(row document.BarRow) document.Tone {
	cell := row.Cells[col.index]
	if cell.Tone == "" && col.limit > 0 && !row.Bound && !math.IsNaN(cell.Value) {
		return document.ToneOf(cell.Value, col.limit)
	}
	return cell.Tone
}

func (col *tableColumn) valueStyle(row document.BarRow, size vg.Length) style {
	style := rowStyle(row, size)
	switch tone := col.tone(row); {
	case tone != "":
		style.colour, style.bold = tones[tone].ink, !col.TextOnly
	case col.TextOnly:
		style.size, style.bold = min(size, labelStyle.size), false
	case !(row.Cells[col.index].Value > 0):
		style.colour = muted
	}
	return style
}

func (c *canvas) nameOf(t table, row document.BarRow) block {
	name, _ := c.block(fullName(row), rowStyle(row, t.size), t.names, t.nameLines).brokenAt(" (", t.names)
	return name
}

func (c *canvas) sentenceOf(t table, col *tableColumn, row document.BarRow) block {
	return c.block(row.Cells[col.index].Text, col.valueStyle(row, t.size), col.right-col.left, t.nameLines+2)
}

func (c *canvas) noteOf(t table, col *tableColumn, row document.BarRow) block {
	return c.block(row.Cells[col.index].Note, smallStyle, col.notes-tickGap, t.nameLines)
}

// textHeight returns the height of a row without its padding.
func (c *canvas) textHeight(t table, row document.BarRow) vg.Length {
	height := max(rowStyle(row, t.size).leading(), c.nameOf(t, row).height())
	for _, col := range t.columns {
		height = max(height, c.noteOf(t, col, row).height())
		if col.TextOnly {
			height = max(height, c.sentenceOf(t, col, row).height())
		}
	}
	return height
}

// columnHeadings returns the title and the caption of each column, and the height of the tallest.
func (c *canvas) columnHeadings(t table) (headings [][2]block, height vg.Length) {
	for _, col := range t.columns {
		style := headingStyle
		style.size = clamp(t.size, labelStyle.size, style.size)
		width := min(col.right+wordGap, c.Max.X) - col.left
		title, caption := c.block(col.Title, style, width, 3), c.block(col.Caption(), smallStyle, width, 4)
		headings = append(headings, [2]block{title, caption})
		height = max(height, title.height()+caption.height()+wordGap)
	}
	return headings, height
}

// groupsOf divides rows wherever the group changes.
func groupsOf(rows []document.BarRow) (groups [][]document.BarRow) {
	for i, row := range rows {
		if i == 0 || row.Group != rows[i-1].Group {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], row)
	}
	return groups
}

func headingHeight(group []document.BarRow) vg.Length {
	if group[0].Group == "" {
		return 0
	}
	return groupHeading
}

func (t table) footHeight() vg.Length {
	if slices.ContainsFunc(t.columns, func(col *tableColumn) bool { return col.limit > 0 }) {
		return limitLabels + wordGap
	}
	return sectionGap
}

// spareHeight returns what a slide has left for the padding of the rows.
func (c *canvas) spareHeight(t table) vg.Length {
	_, headings := c.columnHeadings(t)
	spare := c.Size().Y - headings - t.footHeight()
	for _, group := range groupsOf(t.rows) {
		spare -= headingHeight(group)
	}
	for _, row := range t.rows {
		spare -= c.textHeight(t, row)
	}
	return spare
}
