package convert

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

// This file reads the tables that psql, the shells of MySQL, Spark and DuckDB, and Markdown draw with rules and vertical bars.

var (
	// rule matches the line above or below a header. The range is Unicode's box-drawing characters.
	rule = regexp.MustCompile(`^\s*(([|+]? *:?[-=]+:? *)([|+] *:?[-=]+:? *)*[|+]?|[\x{2500}-\x{257F}]{3,})\s*$`)
	// shortened matches what Spark and DuckDB print if they leave out rows or columns.
	shortened = regexp.MustCompile(`^only showing top \d+|\(\d+ shown\)|^[│ ]*·[│· ]*$`)
	// duckFooter matches the numbers of rows and columns, which DuckDB prints inside the box.
	duckFooter = regexp.MustCompile(`^│ +\d+ rows +(\d+ columns +)?│$`)
	prompt     = regexp.MustCompile(`^(\w+=[#>]|mysql>|MariaDB \[|Time: |D( |$))`)

	markdownEscape = regexp.MustCompile(`\\([[:punct:]])`)
	markdownMarks  = regexp.MustCompile("^`([^`]*)`$|^\\*\\*(.*)\\*\\*$")
)

// A drawing is the start of a drawn table.
type drawing struct {
	header, firstRow int    // the indexes of their lines
	bar              string // between the cells
	boxed            bool   // a rule lies above the header
	framed           bool   // each row starts with a bar
	markdown         bool
}

// findDrawing looks for a header with a rule below it.
func findDrawing(start stream.Excerpt) (d drawing, ok bool) {
	// A query or a sentence can come first. Further down, a line of dashes is more likely to be a key.
	const lastRuleLine = 12
	var lines []string
	for line := range bytes.Lines(start.Text) {
		if lines = append(lines, strings.TrimSpace(string(line))); len(lines) > lastRuleLine+3 {
			break
		}
	}
	isRule := func(i int) bool {
		return i >= 0 && i < len(lines) && len(lines[i]) >= len("---") && rule.MatchString(lines[i])
	}
	at := 0
	for at <= lastRuleLine && !isRule(at) {
		at++
	}
	switch {
	case at > lastRuleLine:
		return d, false
	case lines[at][0] == '+' || strings.HasPrefix(lines[at], "┌"):
		d.boxed, d.header, d.firstRow = true, at+1, at+3
		if !isRule(at+2) && isRule(at+3) { // DuckDB puts the types below the names.
			d.firstRow++
		}
	default:
		d.header, d.firstRow = at-1, at+1
	}
	if d.header < 0 || !isRule(d.firstRow-1) || isRule(d.header) {
		return d, false
	}
	header, below := lines[d.header], lines[d.firstRow-1]
	if d.bar = "|"; strings.Contains(header, "│") {
		d.bar = "│"
	}
	d.markdown, d.framed = !d.boxed && strings.Contains(below, "|"), strings.HasPrefix(header, d.bar)
	// With one column, psql indents the name. A title can be underlined too.
	isColumn := !strings.Contains(header, " ") && bytes.HasPrefix(start.Text, []byte(" ")) && at == 1
	return d, strings.Contains(header, d.bar) && (d.boxed || strings.ContainsAny(below, "|+┼")) || isColumn
}

// IsDrawn reports whether an input starts with a drawn table.
func IsDrawn(start stream.Excerpt) bool {
	_, ok := findDrawing(start)
	return ok
}

// Drawn converts a drawn table to CSV.
func Drawn(src *stream.Source) error {
	d, ok := findDrawing(src.Peek(stream.SampleSize))
	if !ok {
		return src.SampleError(&remarks.Error{Line: 1, Problem: "want a header with a rule below it", Fix: "copy the whole table"})
	}
	src.Filter(func(text *stream.Source) io.Reader {
		r, lines := &drawnReader{drawing: d}, stream.LinesOf(text, nil)
		return Rows(',', func(write func(...string)) error {
			for number, line := range lines.All() {
				row, readErr := r.row(strings.TrimSpace(string(line)))
				if readErr != nil {
					readErr.Text = remarks.Quote(line)
					return readErr.OnLine(text.Name, number)
				}
				write(row...)
				return nil
			}
			if lines.Err() == nil && r.boxed && !r.ended {
				return &remarks.Error{Name: text.Name, Problem: "the table has no last rule", Fix: copyAll}
			}
			return cmp.Or(lines.Err(), io.EOF)
		})
	})
	return nil
}

const copyAll = "it may be cut off, so copy all of it, or export it as CSV"

type drawnReader struct {
	drawing
	lines, rows, width int
	ended              bool
}

// row returns the cells of the next line, or nil if it has none.
func (r *drawnReader) row(line string) ([]string, *remarks.Error) {
	index := r.lines
	r.lines++
	switch stated, isFooter := tabular.StatedRows(line); {
	case index == r.header:
		header := r.cells(line)
		r.width = len(header)
		return header, nil
	case index < r.firstRow:
		return nil, nil
	case shortened.MatchString(line):
		return nil, &remarks.Error{Problem: "the table shows only a part of the result", Fix: "export it as CSV"}
	case isFooter:
		if r.ended = true; stated != int64(r.rows) {
			return nil, &remarks.Error{Problem: "the table above has " + units.Plural(r.rows, "row"), Fix: copyAll}
		}
		return nil, nil
	case line == "" && r.width > 1, line == "```", rule.MatchString(line) && r.boxed:
		r.ended = true
		return nil, nil
	case duckFooter.MatchString(line) && r.ended, prompt.MatchString(line) && (r.ended || r.width > 1 && !strings.Contains(line, r.bar)):
		return nil, nil
	case r.ended && (strings.Contains(line, r.bar) || r.width == 1 && line != ""):
		return nil, &remarks.Error{Problem: "a row follows the end of the table", Fix: "save one table to a file, without empty lines"}
	case r.ended:
		return nil, nil
	}
	r.rows++
	cells := r.cells(line)
	switch {
	case len(cells) != r.width:
		problem := fmt.Sprintf("%s, but the header has %d", units.Plural(len(cells), "cell"), r.width)
		return nil, &remarks.Error{Problem: problem, Fix: "if a cell contains a vertical bar or a line break, export the table as CSV"}
	case slices.ContainsFunc(cells, isCut):
		return nil, &remarks.Error{Problem: "a cell is cut short", Fix: "export the table as CSV"}
	}
	for i := 0; i < len(cells) && r.boxed; i++ {
		if cells[i] == "NULL" {
			cells[i] = celltext.NullText
		}
	}
	return cells, nil
}

// isCut matches a cell as Spark shortens it to 20 characters, or as DuckDB does.
func isCut(cell string) bool {
	return len(cell) == 20 && strings.HasSuffix(cell, "...") || strings.HasSuffix(cell, "…")
}

// cells splits a line at its bars.
func (d drawing) cells(line string) (cells []string) {
	if d.framed {
		line = strings.TrimSuffix(strings.TrimPrefix(line, d.bar), d.bar)
	}
	for cell := range strings.SplitSeq(line, d.bar) {
		if last := len(cells) - 1; d.markdown && last >= 0 && strings.HasSuffix(cells[last], `\`) {
			cells[last] = strings.TrimSuffix(cells[last], `\`) + d.bar + cell
		} else {
			cells = append(cells, cell)
		}
	}
	for i, cell := range cells {
		if cells[i] = strings.TrimSpace(cell); !d.markdown {
			continue
		}
		if m := markdownMarks.FindStringSubmatch(cells[i]); m != nil {
			cells[i] = m[1] + m[2]
		} else {
			cells[i] = markdownEscape.ReplaceAllString(cells[i], "$1")
		}
	}
	return cells
}
