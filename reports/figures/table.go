package figures

import (
	"cmp"
	"errors"
	"fmt"
	"image/color"
	"math"
	"slices"
	"strings"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// The layout of a bar table.
const (
	columnGap = 20 // A bar is further from the next column's values than from its own.
	wordGap   = 4
	barGap    = 7
	maxTitle  = 100 // A longer title of a column is wrapped.
	// With less room for the names or for a column's bars, the columns go below each other.
	minNames, minBars = 150, 30
	// The bars of utilisations are this many times as long as the others, because they have the limit and ranges.
	firstBars = 2.5
	// Rows grow to fill a slide, but lower rows would crowd the text, and higher ones would look like a list.
	minRow, maxRow = 15, 28
	nameLine       = 14 // the height of each further line of a name
	groupHeading   = 23
)

// A tableColumn is a column with its measures. From left to right, a column has values, remarks and bars. No text
// stands among the bars, so no line can cross a value, or seem to be labelled by one.
type tableColumn struct {
	document.BarColumn
	index                     int
	limit                     float64   // 0 unless the column holds utilisations
	scale                     float64   // the value at the right end
	values, suffixes, remarks vg.Length // the widths of the texts
	left, right               vg.Length
}

func (col *tableColumn) textWidth() vg.Length {
	return col.values + col.suffixes + col.remarks + barGap
}

func (col *tableColumn) x(value float64) vg.Length {
	zero := col.left + col.textWidth()
	return zero + vg.Length(value/cmp.Or(col.scale, 1))*max(0, col.right-zero)
}

// weight is the length of the column's bars, relative to those of other columns.
func (col *tableColumn) weight() vg.Length {
	if col.limit > 0 {
		return firstBars
	}
	return 1
}

// boundLine differs between the first column and the others, because the legend must tell their bounds apart.
func (col *tableColumn) boundLine() draw.LineStyle {
	return boundLines[min(col.index, len(boundLines)-1)]
}

// texts returns the value of a cell, and what follows the suffix, such as "180%" and "(166–226)".
func (col *tableColumn) texts(cell document.BarCell) (value, remark string) {
	switch {
	case math.IsNaN(cell.Value):
		return "–", cell.Note
	case col.limit > 0:
		value = units.FormatUtilisation(cell.Value, col.limit)
	default:
		value = col.Unit.Format(cell.Value)
	}
	end := col.Unit.Format
	if col.Unit == units.KindShare {
		end = func(x float64) string { return units.BarePercent(x, col.limit) }
	}
	low, high := end(cell.Low), end(cell.High)
	if low == high {
		return value, cell.Note
	}
	return value, strings.TrimSpace(fmt.Sprintf("(%s–%s) %s", low, high, cell.Note))
}

// checkRange rejects a range that an axis cannot show. Two zeros mean that there is no range.
func checkRange(axis document.Axis, low, high float64) error {
	if low == 0 && high == 0 {
		return nil
	}
	if low > high {
		return fmt.Errorf("the axis %q cannot show the range from %g to %g", axis.Caption(), low, high)
	}
	return checkValues(axis, low, high)
}

// measure checks the cells of a column, and finds its scale and the widths of its texts.
func (c *canvas) measure(col *tableColumn, rows []document.BarRow) error {
	col.scale = max(col.AtLeast, col.limit)
	for _, row := range rows {
		cell := row.Cells[col.index]
		if !math.IsNaN(cell.Value) {
			if err := cmp.Or(checkValues(col.Axis, cell.Value), checkRange(col.Axis, cell.Low, cell.High)); err != nil {
				return err
			}
			col.scale = max(col.scale, cell.Value, cell.High)
		}
		value, remark := col.texts(cell)
		col.values = max(col.values, rowStyle(row).Width(value))
		col.suffixes = max(col.suffixes, rowStyle(row).Width(c.suffix(cell)))
		if remark != "" {
			col.remarks = max(col.remarks, min(wordGap+remarkStyle.Width(c.escape(remark))+1, c.Size().X/3))
		}
	}
	// A column of small counts would be narrower than its title.
	title := min(panelStyle.Width(c.escape(col.Title))+1, maxTitle)
	col.values += max(0, title-col.textWidth()-minBars*col.weight())
	return nil
}

func (c *canvas) suffix(cell document.BarCell) string { return shorten(c.escape(cell.Suffix), 3) }

// barTable draws one panel of horizontal bars for each column, beside the names of the rows.
func (c *canvas) barTable(chart *document.Chart) error {
	rows := truncate(c, chart.Table.Rows, document.MaxRows)
	columns := make([]tableColumn, len(chart.Table.Columns))
	if len(rows) == 0 || len(columns) == 0 {
		return errors.New("the chart has no data")
	}
	var names vg.Length
	for _, row := range rows {
		if len(row.Cells) != len(columns) {
			return fmt.Errorf("a row has %d cells for %d columns", len(row.Cells), len(columns))
		}
		// A long heading of a group can extend above the bars, and so need not take room from them.
		names = max(names, c.nameWidth(row), min(noteStyle.Width(c.escape(row.Group)), 1.2*minNames))
	}
	columns[0].limit = chart.Limit
	var legend []legendEntry
	if chart.Limit > 0 {
		legend = append(toneLegend(), legendEntry{label: format(chart.Table.Columns[0].Axis, chart.Limit) + " target", line: referenceLine})
	}
	spare := c.Size().X // what the columns leave for the names if they stand side by side
	for i := range columns {
		col := &columns[i]
		col.index, col.BarColumn = i, chart.Table.Columns[i]
		if err := c.measure(col, rows); err != nil {
			return err
		}
		spare -= columnGap + col.textWidth() + minBars*col.weight()
		if first := slices.IndexFunc(rows, col.hasBound); first >= 0 {
			legend = append(legend, legendEntry{label: cmp.Or(col.Bound, rows[first].Name), line: col.boundLine()})
		}
	}
	c.legend(legend...)
	names = min(names, 0.36*c.Size().X)
	if spare >= min(names, minNames) {
		c.tablePanels(rows, columns, min(names, spare))
		return nil
	}
	for i := range columns {
		c.tablePanels(rows, columns[i:i+1], names)
	}
	return nil
}

func (col *tableColumn) hasBound(row document.BarRow) bool {
	return row.Bound && row.Cells[col.index].Value > 0
}

func rowStyle(row document.BarRow) text.Style {
	style := legendStyle
	if row.Stated {
		style.Font.Weight = xfont.WeightBold
	}
	if row.Bound {
		style.Font.Style = xfont.StyleItalic
		style.Color = levelLine.Color
	}
	return style
}

// remark returns what follows the name of a row.
func (c *canvas) remark(row document.BarRow) string {
	if row.Remark == "" {
		return ""
	}
	return " (" + c.escape(row.Remark) + ")"
}

func (c *canvas) nameWidth(row document.BarRow) vg.Length {
	return rowStyle(row).Width(c.escape(row.Name)) + remarkStyle.Width(c.remark(row)) + 1
}

// nameLines wraps the name and the remark as one text, so that the remark continues the line of the name.
func (c *canvas) nameLines(row document.BarRow, width vg.Length) []string {
	whole := c.escape(row.Name) + c.remark(row)
	if c.nameWidth(row) <= width {
		return []string{whole}
	}
	return wrap(whole, rowStyle(row), width)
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
		return captionGap
	}
	return groupHeading
}

// tablePanels draws the names of the rows within the given width, and the columns beside them.
func (c *canvas) tablePanels(rows []document.BarRow, columns []tableColumn, names vg.Length) {
	c.tableHeadings(columns, names)
	groups, room := groupsOf(rows), c.Max.Y-c.slideEnd
	for _, group := range groups {
		room -= headingHeight(group) + captionGap
	}
	for _, row := range rows {
		room -= nameLine * vg.Length(len(c.nameLines(row, names))-1)
	}
	height := min(max(room/vg.Length(len(rows)), minRow), maxRow)
	for _, group := range groups {
		c.tableGroup(group, columns, names, height)
	}
}

// tableHeadings divides the width that the names leave among the columns, and writes their headings.
func (c *canvas) tableHeadings(columns []tableColumn, names vg.Length) {
	bars, weights := c.Size().X-names, vg.Length(0)
	for _, col := range columns {
		bars -= columnGap + col.textWidth()
		weights += col.weight()
	}
	above := *c
	above.Max.X = c.Min.X + names
	top := c.Max.Y - 2
	for i := range columns {
		col := &columns[i]
		col.left = above.Max.X + columnGap
		col.right = col.left + col.textWidth() + bars*col.weight()/weights
		above.Min.X, above.Max = col.left, vg.Point{X: col.right, Y: top}
		above.heading(col.Title, col.Caption())
		c.Max.Y = min(c.Max.Y, above.Max.Y)
	}
}

// tableGroup draws rows of the given height, to which a name of several lines adds.
func (c *canvas) tableGroup(rows []document.BarRow, columns []tableColumn, names, height vg.Length) {
	c.StrokeLine2(leaderLine, c.Min.X, c.Max.Y, c.Min.X+names, c.Max.Y)
	for _, col := range columns { // The breaks in the rule show which values belong to which bars.
		c.StrokeLine2(leaderLine, col.left, c.Max.Y, col.right, c.Max.Y)
	}
	c.write(noteStyle, c.Min.X, c.Max.Y-groupHeading/2-1, fit(c.escape(rows[0].Group), noteStyle, c.Size().X))
	c.Max.Y -= headingHeight(rows)
	top := c.Max.Y
	var middles []vg.Length
	for i, row := range rows {
		lines := c.nameLines(row, names)
		above := c.Max.Y
		c.Max.Y -= height + nameLine*vg.Length(len(lines)-1)
		if i%2 == 0 { // Stripes lead the eye along a row, and hold a name of several lines together.
			c.SetColor(pale)
			c.Fill(rectangle(c.Min.X-wordGap, c.Max.Y, c.Max.X+wordGap, above).Path())
		}
		c.rowName(row, lines, above-height/2)
		middles = append(middles, (above+c.Max.Y)/2)
		for _, col := range columns {
			c.tableCell(&col, row, rectangle(col.left, c.Max.Y, col.right, above), 0.34*height)
		}
	}
	for _, col := range columns {
		c.StrokeLine2(leaderLine, col.x(0), top, col.x(0), c.Max.Y)
		for _, row := range rows {
			if col.hasBound(row) {
				x := col.x(row.Cells[col.index].Value)
				c.StrokeLine2(col.boundLine(), x, top, x, c.Max.Y)
			}
		}
		if col.limit > 0 {
			c.StrokeLine2(referenceLine, col.x(col.limit), top, col.x(col.limit), c.Max.Y)
		}
		for i, row := range rows {
			if cell := row.Cells[col.index]; cell.Low < cell.High && !math.IsNaN(cell.Value) {
				c.whisker(col.x(cell.Low), col.x(cell.High), middles[i])
			}
		}
	}
	c.Max.Y -= captionGap
}

// write puts text on a line whose middle is at y. Texts of different sizes share their baseline.
func (c *canvas) write(style text.Style, x, y vg.Length, s string) {
	const belowMiddle = 4.2
	c.SetColor(style.Color)
	if s != "" {
		c.FillString(style.Handler.Cache().Lookup(style.Font, style.Font.Size), vg.Point{X: x, Y: y - belowMiddle}, s)
	}
}

// rowName writes the lines of [canvas.nameLines] from y downwards, with the remark in its own style.
func (c *canvas) rowName(row document.BarRow, lines []string, y vg.Length) {
	style, unwritten := rowStyle(row), c.escape(row.Name)
	for _, line := range lines {
		name := line
		if strings.HasPrefix(line, unwritten) {
			name = unwritten
		}
		unwritten = strings.TrimLeft(strings.TrimPrefix(unwritten, name), " ")
		c.write(style, c.Min.X, y, name)
		remark := strings.TrimLeft(line[len(name):], " ") // SVG would drop a leading space.
		c.write(remarkStyle, c.Min.X+style.Width(strings.TrimSuffix(line, remark)), y, remark)
		y -= nameLine
	}
}

// tableCell draws the texts and the bar of a cell. The bar extends by half above and below the middle of the area.
func (c *canvas) tableCell(col *tableColumn, row document.BarRow, area vg.Rectangle, half vg.Length) {
	cell, y := row.Cells[col.index], (area.Min.Y+area.Max.Y)/2
	value, remark := col.texts(cell)
	style, fill := rowStyle(row), color.Color(silver)
	if col.limit > 0 && !row.Bound {
		cell.Tone = document.ToneOf(cell.Value, col.limit)
	}
	if cell.Tone != "" {
		style.Color, fill = toneInks[cell.Tone], toneColours[cell.Tone]
	}
	bar := rectangle(col.x(0), y-half, col.x(cell.Value), y+half).Path()
	switch {
	case col.hasBound(row):
		c.SetLineStyle(levelLine)
		c.Stroke(bar)
	case 0 < cell.Part && cell.Part < cell.Value:
		c.SetColor(faded(fill))
		c.Fill(bar)
		c.SetColor(toneColours[document.ToneOf(cell.Part, col.limit)])
		c.Fill(rectangle(col.x(0), y-half, col.x(cell.Part), y+half).Path())
	case cell.Value > 0:
		c.SetColor(fill)
		c.Fill(bar)
	case cell.Tone == "" || math.IsNaN(cell.Value):
		style.Color = muted
	}
	end := col.left + col.values
	c.write(style, end-style.Width(value), y, value+c.suffix(cell))
	if remark != "" {
		c.write(remarkStyle, end+col.suffixes+wordGap, y, fit(c.escape(remark), remarkStyle, col.remarks-wordGap))
	}
	c.hover(area, strings.TrimSpace(row.Name+": "+value+cell.Suffix+" "+remark), col.Caption())
}

// faded mixes one part of a colour with three parts of white.
func faded(c color.Color) color.Color {
	r, g, b, _ := c.RGBA()
	mix := func(x uint32) uint16 { return uint16((x + 3*math.MaxUint16) / 4) }
	return color.RGBA64{R: mix(r), G: mix(g), B: mix(b), A: math.MaxUint16}
}

// whisker draws a range with a white edge, without which the range would vanish on a dark bar.
func (c *canvas) whisker(left, right, y vg.Length) {
	const tip = 2.5
	lines := [][]vg.Point{
		{{X: left, Y: y}, {X: right, Y: y}},
		{{X: left, Y: y - tip}, {X: left, Y: y + tip}},
		{{X: right, Y: y - tip}, {X: right, Y: y + tip}},
	}
	c.StrokeLines(draw.LineStyle{Color: color.White, Width: 2}, lines...)
	c.StrokeLines(draw.LineStyle{Color: ink, Width: 1}, lines...)
}
