package document

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// A Table is a list of rows. Its columns are the distinct column names of its cells, in order of
// first appearance. A column without any value is left out.
type Table struct {
	Title string // stands above the table; may be empty
	Rows  []Row  // from top to bottom
	// Stream replaces Rows if the rows are too many to keep in memory.
	Stream RowSource
	// Verbose hides the table from the default output.
	Verbose bool
	// Plain makes text output omit the header and the alignment, for use in pipelines.
	Plain bool
	// Commands makes text output write the one cell of each row as a shell command, which stays valid on several lines.
	Commands bool
	// Indented makes text output indent the first column, whose cells continue its heading or the [Heading] above them.
	Indented bool
	// Whole makes HTML output keep all columns together, however wide they are.
	Whole bool
	// Folded makes HTML output keep the table among the details, because a chart shows the same.
	Folded bool
}

// A Row has at most one cell for each column.
type Row []Cell

// A RowSource calls add for each row. Add returns false when the source may stop.
type RowSource func(add func(cells ...Cell) bool) error

// A Cell is one value in a table.
type Cell struct {
	Column string // the heading of the column that the cell belongs to
	// Value is a string, bool, int64, float64, [Interval] or [List]. It is nil if the value is unknown.
	Value any
	// Unit selects the formatting of a number.
	Unit units.Kind
	// Limit is the fraction against which a share is judged, such as 0.8, or 0 if there is none. The share keeps the
	// digits that show on which side of the limit it is. Other units ignore the limit.
	Limit float64
	// Mark follows the value, and refers to a note below the table: "*". CSV output leaves it out.
	Mark string

	// Only HTML output uses these, and Markdown the gloss.
	Tone    Tone     // Recommended marks the whole row
	Gloss   string   // explains the value
	Rescale *Rescale // nil if the value does not depend on the rates

	verbose, heading bool
	signed           bool   // see Judged
	group, short     string // see Under
}

// Heading returns the only cell of a row that names the rows below it. The text stands in the first column.
func Heading(firstColumn, text string) Cell {
	return Cell{Column: firstColumn, Value: text, heading: true}
}

// IsHeading reports whether the row consists of a [Heading].
func (r Row) IsHeading() bool { return len(r) == 1 && r[0].heading }

// An Interval is a median with the range of the values around it.
type Interval struct {
	Median, Low, High float64 // in the unit of the cell
}

// A List is several phrases in one cell. Text output starts a line for each, and other formats put semicolons between them.
type List []string

func (l List) String() string { return strings.Join(l, "; ") }

// Add appends a row.
func (t *Table) Add(cells ...Cell) { t.Rows = append(t.Rows, cells) }

// Each is a [RowSource] for the rows of t.
func (t *Table) Each(add func(...Cell) bool) error {
	if t.Stream != nil {
		return t.Stream(add)
	}
	for _, row := range t.Rows {
		if !add(row...) {
			break
		}
	}
	return nil
}

// Verbose returns a copy of c that only verbose output shows.
func (c Cell) Verbose() Cell {
	c.verbose = true
	return c
}

// Judged returns a copy of c with a tone, whose [Tone.Sign] stands before the value in text and Markdown, as in "✗ 180%".
// A page has the colour and the sign.
func (c Cell) Judged(t Tone) Cell {
	c.Tone = t
	c.signed = true
	return c
}

// Under returns a copy of c whose column shares a heading with its neighbours in text output. Below that heading, a shorter
// name can do: "keys moved" is "keys" under "churn". Other formats keep the full name.
func (c Cell) Under(group, short string) Cell {
	c.group, c.short = group, short
	return c
}

// If returns c, or a copy without a value if the condition is false.
func (c Cell) If(condition bool) Cell {
	if !condition {
		c.Value = nil
	}
	return c
}

// String formats the value for a reader. The result is not escaped.
func (c Cell) String() string {
	if c.Value == nil {
		return "-"
	}
	if sign := c.Tone.Sign(); c.signed && sign != "" {
		return sign + " " + c.unmarked() + c.Mark
	}
	return c.unmarked() + c.Mark
}

func (c Cell) unmarked() string {
	switch v := c.Value.(type) {
	case bool:
		if v {
			return "yes"
		}
		return "no"
	case int64:
		if c.Unit == units.KindCount { // A float64 would round large counts.
			return units.FormatCount(v)
		}
		return c.format(float64(v))
	case float64:
		return c.format(v)
	case Interval:
		if c.format(v.Low) == c.format(v.High) {
			return c.format(v.Median)
		}
		return c.formatInterval(v)
	}
	return fmt.Sprint(c.Value)
}

// formatInterval states the sign of a share or a ratio only once: "180% (166-226)", but "19 ms (17 ms-1.2 s)".
func (c Cell) formatInterval(v Interval) string {
	end := c.format
	switch c.Unit {
	case units.KindShare:
		end = func(x float64) string { return units.BarePercent(x, c.Limit) }
	case units.KindRatio:
		end = units.BareRatio
	}
	return fmt.Sprintf("%s (%s-%s)", c.format(v.Median), end(v.Low), end(v.High))
}

func (c Cell) format(x float64) string {
	if c.Unit == units.KindShare {
		return units.FormatUtilisation(x, c.Limit)
	}
	return c.Unit.Format(x)
}

// A Column is a visible column of a table.
type Column struct {
	Name    string // the heading, as in [Cell.Column]
	Numeric bool   // the column holds numbers, and so is aligned to the right
}

// SplitColumns returns the visible columns of rows, split as in text output into parts that fit a page.
// Each part repeats the columns that identify a row. A [Table.Whole] table has one part.
func (t *Table) SplitColumns(rows []Row, verbose bool) (parts [][]Column) {
	// Unlike a terminal, a page can break a long key.
	columns := columnsOf(rows, verbose, func(s string) string { return longWord.ReplaceAllString(EscapeText(s), "$0 ") })
	if len(columns) == 0 {
		return nil
	}
	add := func(columns []column) {
		var part []Column
		for _, c := range columns {
			part = append(part, Column{c.name, c.numeric})
		}
		parts = append(parts, part)
	}
	if t.Whole {
		add(columns)
	} else {
		splitColumns(columns, add)
	}
	return parts
}

// Fits reports whether the default text output has room for all columns side by side, under the headings of [Cell.Under].
func (t *Table) Fits() bool {
	_, fits := underGroups(t.Title, columnsOf(t.Rows, false, EscapeText))
	return fits
}

var longWord = regexp.MustCompile(`\S{24}`)

// A column holds formatted and escaped cells. The first one is the header.
type column struct {
	name    string
	cells   []string
	numeric bool

	group, short string // see [Cell.Under]
	headings     []int  // the indices of the cells that are a [Heading]
	signed       []int  // the indices of the cells that start with the sign of [Cell.Judged]
	lists        []listAt
}

// A listAt is a [List] with the index of its cell.
type listAt struct {
	index int
	items List
}

// pageRows bounds the memory that a streamed table needs.
const pageRows = 10_000

// eachPage calls write with the visible columns of up to pageRows rows at a time.
func (t *Table) eachPage(verbose bool, escape func(string) string, write func([]column)) error {
	var rows []Row
	flush := func() {
		if columns := columnsOf(rows, verbose, escape); len(columns) > 0 {
			write(columns)
		}
		rows = rows[:0]
	}
	err := t.Each(func(cells ...Cell) bool {
		if rows = append(rows, cells); len(rows) == pageRows {
			flush()
		}
		return true
	})
	flush()
	return err
}

func columnsOf(rows []Row, verbose bool, escape func(string) string) []column {
	var columns []column
	index := map[string]int{}
	for i, row := range rows {
		for _, cell := range row {
			if _, ok := index[cell.Column]; !ok {
				index[cell.Column] = len(columns)
				columns = append(columns, column{name: cell.Column, group: cell.group, short: cell.short})
			}
			if cell.Value == nil || cell.verbose && !verbose {
				continue
			}
			c := &columns[index[cell.Column]]
			if c.cells == nil {
				c.cells = slices.Repeat([]string{Cell{}.String()}, 1+len(rows))
				c.cells[0] = escape(cell.Column)
			}
			c.cells[1+i] = escape(cell.String())
			switch cell.Value.(type) {
			case int64, float64, Interval:
				c.numeric = true
			case string: // A word with a unit, such as "none", stands for a number.
				c.numeric = c.numeric || cell.Unit != ""
			}
			if list, isList := cell.Value.(List); isList {
				c.lists = append(c.lists, listAt{1 + i, list})
			}
			if cell.signed && cell.Tone.Sign() != "" {
				c.signed = append(c.signed, 1+i)
			}
		}
	}
	columns = slices.DeleteFunc(columns, func(c column) bool { return c.cells == nil })
	for i, row := range rows {
		if !row.IsHeading() {
			continue
		}
		columns[0].headings = append(columns[0].headings, 1+i)
		for _, c := range columns[1:] {
			c.cells[1+i] = ""
		}
	}
	return columns
}

func (t *Table) visible(verbose bool) bool {
	return (verbose || !t.Verbose) && (len(t.Rows) > 0 || t.Stream != nil)
}
