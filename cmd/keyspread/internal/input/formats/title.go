package formats

import (
	"bytes"
	"slices"
	"strings"
)

// This file finds where a table starts. A spreadsheet can have a title and remarks above it, and PowerShell writes a line
// such as #TYPE System.Object there. The first row of a table of counts is often the hot key, so whatever could be a row is
// not skipped, and causes an error later.

// maxTitleLines is the most lines above a table. Each costs a parse of the following lines in an input without a header.
const maxTitleLines = 30

// titleLength returns the number of bytes above the table, or 0.
func (s sample) titleLength() int {
	const tableLines = 50 // These show the shape of the rows.
	var starts []int
	end := 0
	for line := range bytes.Lines(s.text) {
		if !isEmptyRow(line) && len(starts) <= maxTitleLines {
			starts = append(starts, end)
		}
		if end += len(line); bytes.Count(s.text[:end], newlineByte) > maxTitleLines+tableLines {
			break
		}
	}
	headerless := 0
	for i, start := range starts {
		below := s
		below.text = s.text[start:end]
		t, isTable := below.table()
		isTable = isTable && t.separator != ' ' && len(t.rows) > 1 // Any sentence has spaces.
		switch above := (sample{text: s.text[:start], whole: true}); {
		case excelSeparator.Match(below.text):
			return 0
		case t.namesKey(s.names) && (isTable || len(t.first()) == 1), isTable && t.labelsValues():
			if i > 0 && t.canHaveAbove(above, true) {
				return start
			}
			return 0
		case i > 0 && headerless == 0 && isTable && t.fits(t.first()) && t.canHaveAbove(above, false):
			headerless = start // A header further down would show that this line is a remark too.
		}
	}
	return headerless
}

// namesKey reports whether the first row has the name of the key column.
func (t table) namesKey(c Columns) bool {
	return Columns{}.has(t.first(), keyRole) || !c.byPosition() && c.has(t.first(), keyRole)
}

// labelsValues reports whether the first row is a header with a name above a column of only numbers or only times.
func (t table) labelsValues() bool {
	names := countFunc(t.first(), func(cell string) bool { return !isEmptyCell(cell) })
	if names < 2 || !t.hasHeader() {
		return false
	}
	for column := range t.first() {
		if cells := t.values(column); len(cells) > 0 && every(cells, isNumberOrTime) {
			return true
		}
	}
	return false
}

// fits reports whether cells could be a row of the table.
func (t table) fits(cells []string) bool {
	if len(cells) != len(t.first()) {
		return false
	}
	for column, cell := range cells {
		if t.mostCells(column, isNumberOrTime) && !isNumberOrTime(cell) {
			return false
		}
	}
	return countFunc(cells, func(cell string) bool { return cell != "" }) > 1
}

// canHaveAbove reports whether some lines can only be a title and remarks, and are no part of the table.
func (t table) canHaveAbove(title sample, hasHeader bool) bool {
	rows := title.split(t.separator).rows
	lines := slices.Collect(bytes.Lines(title.text))
	setApart := isEmptyRow(lines[len(lines)-1])
	switch fitting := countFunc(rows, t.fits); {
	case slices.ContainsFunc(rows, func(row []string) bool { return slices.Equal(row, t.first()) }): // Two exports were joined.
		return false
	case len(t.first()) == 1: // Any line fits one column, and key can be a key.
		return every(rows, func(row []string) bool { return strings.Contains(row[0], " ") }) || setApart && len(rows) == 1
	case fitting == 0:
		return hasHeader || setApart
	default: // One of several remarks can be "Rows,120".
		return hasHeader && setApart && fitting == 1 && len(rows) > 1
	}
}

// isEmptyRow matches a line with only separators, as a spreadsheet writes for an unused row, and the fence of a code block.
func isEmptyRow(line []byte) bool {
	if len(line) > 0 && line[0] >= '0' && line[0] != ';' && line[0] != '|' && line[0] != '`' { // This is asked for every row.
		return false
	}
	return len(bytes.TrimLeft(line, "\t,;| \"\r\n")) == 0 || string(bytes.TrimSpace(line)) == "```"
}
