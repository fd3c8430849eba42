package figures

import (
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/reports/document"
)

// tablePanels draws the names of the rows and the columns beside them, which may fill the slide.
func (c *canvas) tablePanels(t table, fill bool) {
	padding := vg.Length(compactPadding)
	if spare, rows := c.spareHeight(t), vg.Length(len(t.rows)); fill && spare >= rows*minPadding {
		padding = min(spare/rows, maxPadding)
		c.Max.Y -= (spare - rows*padding) / 3
	}
	headings, height := c.columnHeadings(t)
	for i, col := range t.columns {
		title, caption := headings[i][0], headings[i][1]
		c.put(title, col.left, c.Max.Y, draw.XLeft)
		c.put(caption, col.left, c.Max.Y-title.height(), draw.XLeft)
	}
	c.Max.Y -= height
	for _, group := range groupsOf(t.rows) {
		c.tableGroup(t, group, padding)
	}
	for _, col := range t.columns {
		c.labelLimits(col)
	}
	c.Max.Y -= t.footHeight()
}

// labelLimits names the lines below the rows. Each label extends away from the other line.
func (c *canvas) labelLimits(col *tableColumn) {
	end := c.Max.X
	for i, r := range limitRules(col.limit) {
		style, x := smallStyle.in(r.style.colour), col.x(r.value)
		left := x - wordGap
		if i > 0 {
			left = x + wordGap - style.width(r.name)
		}
		left = min(left, end-style.width(r.name))
		c.StrokeLine2(r.line, x, c.Max.Y, x, c.Max.Y-tickLength)
		c.write(style, left, c.Max.Y-limitLabels+style.size/2, draw.XLeft, r.name)
		end = left - tickGap
	}
}

func (c *canvas) tableGroup(t table, rows []document.BarRow, padding vg.Length) {
	c.StrokeLine2(axisLine, c.Min.X, c.Max.Y, c.Min.X+t.names, c.Max.Y)
	for _, col := range t.columns { // The breaks in the rule show which values belong to which bars.
		c.StrokeLine2(axisLine, col.left, c.Max.Y, col.right, c.Max.Y)
	}
	c.write(headingStyle, c.Min.X, c.Max.Y-groupHeading/2-1, draw.XLeft, headingStyle.fit(c.escape(rows[0].Group), c.Size().X))
	c.Max.Y -= headingHeight(rows)
	top := c.Max.Y
	half := min(0.33*(rowStyle(rows[0], t.size).leading()+padding), 13)
	var middles []vg.Length
	for i, row := range rows {
		area := rectangle(c.Min.X-wordGap, c.Max.Y-c.textHeight(t, row)-padding, c.Max.X+wordGap, c.Max.Y)
		c.Max.Y = area.Min.Y
		if i%2 == 1 { // Stripes lead the eye along a row, and hold a name of several lines together.
			c.fill(area, pale)
		}
		middles = append(middles, middle(area).Y)
		c.rowName(t, row, middles[i])
		for _, col := range t.columns {
			area.Min.X, area.Max.X = col.left, col.right
			c.tableCell(t, col, row, area, half)
		}
	}
	for _, col := range t.columns {
		if col.TextOnly {
			continue
		}
		vertical := func(line draw.LineStyle, value float64) {
			c.StrokeLine2(line, col.x(value), top, col.x(value), c.Max.Y)
		}
		vertical(cursorLine, 0)
		for _, r := range limitRules(col.limit) {
			vertical(r.line, r.value)
		}
		for i, row := range rows {
			cell := row.Cells[col.index]
			if col.hasBound(row) && !col.cuts(cell.Value) {
				vertical(col.boundLine(), cell.Value)
			}
			if cell.Low < cell.High && cell.Value >= 0 && !col.cuts(cell.Value) {
				c.whisker(col.x(cell.Low), col.x(cell.High), middles[i], col.cuts(cell.High))
			}
		}
	}
}

// rowName writes the name of a row around y, with the remark in its own colour.
func (c *canvas) rowName(t table, row document.BarRow, y vg.Length) {
	name, x := c.nameOf(t, row), c.Min.X
	y += (name.height() - name.style.leading()) / 2
	unwritten := strings.TrimSpace(c.escape(row.Name))
	for _, line := range name.lines {
		own := line
		if strings.HasPrefix(line, unwritten) {
			own = unwritten
		}
		unwritten = strings.TrimLeft(strings.TrimPrefix(unwritten, own), " ")
		c.write(name.style, x, y, draw.XLeft, own)
		remark := strings.TrimLeft(line[len(own):], " ") // SVG would drop a leading space.
		c.write(style{size: t.size, colour: muted}, x+name.style.width(strings.TrimSuffix(line, remark)), y, draw.XLeft, remark)
		y -= name.style.leading()
	}
}

// tableCell draws the texts and the bar of a cell. The bar extends by half above and below the middle of the area.
func (c *canvas) tableCell(t table, col *tableColumn, row document.BarRow, area vg.Rectangle, half vg.Length) {
	cell, y := row.Cells[col.index], middle(area).Y
	value, interval := col.texts(cell)
	c.hover(area, strings.Join(strings.Fields(row.Name+": "+value+cell.Suffix+" "+interval+" "+cell.Note), " "), col.Caption())
	if col.TextOnly {
		sentence := c.sentenceOf(t, col, row)
		c.put(sentence, col.left, y+sentence.height()/2, draw.XLeft)
		return
	}
	style, end := col.valueStyle(row, t.size), col.left+col.values
	value = style.fit(c.escape(value), col.values)
	c.write(style, end-style.width(value), y, draw.XLeft, value+c.suffix(cell))
	if interval != "" {
		c.write(smallStyle, end+col.suffixes+wordGap, y, draw.XLeft, smallStyle.fit(interval, col.ranges-wordGap))
	}
	note := c.noteOf(t, col, row)
	c.put(note, col.right-col.notes+tickGap, y+note.height()/2, draw.XLeft)
	if cell.Value > 0 {
		c.tableBar(col, row, y, half)
	}
}

func (c *canvas) tableBar(col *tableColumn, row document.BarRow, y, half vg.Length) {
	cell, fill := row.Cells[col.index], silver
	if tone := col.tone(row); tone != "" {
		fill = tones[tone].fill
	}
	upTo := func(value float64) vg.Rectangle { return rectangle(col.x(0), y-half, col.x(value), y+half) }
	switch {
	case row.Bound:
		c.SetLineStyle(levelLine)
		c.Stroke(upTo(cell.Value).Path())
	case 0 < cell.Part && cell.Part < cell.Value:
		c.fill(upTo(cell.Value), mix(fill, white, 0.75))
		c.fill(upTo(cell.Part), tones[document.ToneOf(cell.Part, col.limit)].fill)
	default:
		c.fill(upTo(cell.Value), fill)
	}
	if col.cuts(cell.Value) {
		x := col.x(0) + breakAt*(col.x(cell.Value)-col.x(0))
		c.fillPath(breakMark(vg.Point{X: x - 2, Y: y - half - 1}, vg.Point{X: x + 2, Y: y + half + 1}, vg.Point{X: 2}), white)
	}
}

// whisker draws a range with a white edge, without which the range would vanish on a dark bar. An open one has no right tip.
func (c *canvas) whisker(left, right, y vg.Length, open bool) {
	const tip = 3
	lines := [][]vg.Point{{{X: left, Y: y}, {X: right, Y: y}}, {{X: left, Y: y - tip}, {X: left, Y: y + tip}}}
	if !open {
		lines = append(lines, []vg.Point{{X: right, Y: y - tip}, {X: right, Y: y + tip}})
	}
	c.StrokeLines(draw.LineStyle{Color: white, Width: 2.2}, lines...)
	c.StrokeLines(draw.LineStyle{Color: ink, Width: 1}, lines...)
}
