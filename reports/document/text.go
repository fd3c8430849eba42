package document

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

const (
	lineWidth = 100
	columnGap = "  "
	// codeIndent makes Markdown show a line as code.
	codeIndent = "    "
	// minWrapWidth is the width below which a column of sentences becomes hard to read.
	minWrapWidth = 24
	// labelWidth is the least width of the labels of facts, so that the facts of two answers line up.
	labelWidth = 10
)

// A blockWriter separates blocks of lines with an empty line.
type blockWriter struct {
	w       io.Writer
	verbose bool
	started bool
}

func (b *blockWriter) block(lines ...string) {
	if len(lines) == 0 {
		return
	}
	if b.started {
		fmt.Fprintln(b.w)
	}
	b.started = true
	fmt.Fprintln(b.w, strings.Join(lines, "\n"))
}

type textWriter struct{ blockWriter }

func encodeText(w io.Writer, d *Document) error {
	t := textWriter{blockWriter{w: w, verbose: d.Verbose}}
	page := d.Page()
	if len(d.Sections) > 0 && d.Title != "" && !page.Blocked {
		t.heading(d.Title, "=")
	}
	if err := t.document(page); err != nil {
		return err
	}
	last := d.Next
	if last == "" && !d.Verbose && page.hasDetails() {
		last = d.VerboseHint
	}
	if last == "" {
		return nil
	}
	if len(d.AssumptionTable(d.Verbose).Rows) > 0 { // Right below that table, the line would look like one of its rows.
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, Wrap(EscapeText(last), lineWidth, "  "))
	return nil
}

func (t *textWriter) document(d *Page) error {
	t.sentences("", d.Summary...)
	t.sentences("Caution: ", d.Cautions...)
	t.facts(d.Facts)
	for _, table := range d.Tables {
		if table.visible(t.verbose) {
			if err := t.table(table); err != nil {
				return err
			}
		}
	}
	t.sentences("", d.Notes...)
	if t.verbose {
		t.sentences("- ", d.Details...)
	}
	t.sentences("Warning: ", d.Warnings...)
	t.legend(d.Legend)
	t.steps(d.Steps)
	t.sentences("Undo: ", d.Undo)
	t.block(commandLines(d.Command, codeIndent)...)
	t.sentences("", d.Basis)
	if err := t.table(d.AssumptionTable(t.verbose)); err != nil {
		return err
	}
	for _, section := range d.Sections {
		t.heading(section.Title, "-")
		if err := t.document(section); err != nil {
			return err
		}
	}
	return nil
}

func (t *textWriter) facts(facts []Fact) {
	width := labelWidth
	for _, f := range facts {
		width = max(width, text.StringWidth(EscapeText(f.Label)))
	}
	indent := strings.Repeat(" ", width) + columnGap
	var lines []string
	for _, f := range facts {
		label := text.Pad(EscapeText(f.Label), width, ' ') + columnGap
		lines = append(lines, Wrap(label+EscapeText(f.Text), lineWidth, indent))
	}
	t.block(lines...)
}

func (t *textWriter) legend(terms []Term) {
	var facts []Fact
	for _, term := range terms {
		facts = append(facts, Fact{Label: term.Name, Text: term.Meaning})
	}
	t.facts(facts)
}

func (t *textWriter) steps(steps []Step) {
	var lines []string
	for i, step := range steps {
		number := fmt.Sprintf("%d. ", i+1)
		if len(steps) == 1 {
			number = ""
		}
		indent := strings.Repeat(" ", len(number))
		lines = append(lines, Wrap(number+EscapeText(step.Text), lineWidth, indent))
		lines = append(lines, step.code(indent+codeIndent)...)
	}
	t.block(lines...)
}

func (t *textWriter) heading(title, underline string) {
	title = Wrap(EscapeText(title), lineWidth, "")
	t.block(title, strings.Repeat(underline, text.LongestLineLen(title)))
}

func (t *textWriter) sentences(prefix string, sentences ...string) {
	var lines []string
	for _, s := range sentences {
		if s != "" {
			lines = append(lines, Wrap(prefix+EscapeText(s), lineWidth, "  "))
		}
	}
	t.block(lines...)
}

func (t *textWriter) table(table *Table) error {
	if table.Plain {
		t.started = true
		return table.Each(func(cells ...Cell) bool {
			values := make([]string, len(cells))
			for i, c := range cells {
				values[i] = EscapeText(c.String())
			}
			_, err := io.WriteString(t.w, strings.Join(values, " ")+"\n")
			return err == nil
		})
	}
	if table.Commands {
		lines := []string{EscapeText(table.Title)}
		for _, row := range table.Rows {
			lines = append(lines, commandLines(row[0].String(), codeIndent)...)
		}
		t.block(lines...)
		return nil
	}
	title := table.Title
	return table.eachPage(t.verbose, EscapeText, func(columns []column) {
		alignSigns(columns)
		breakLists(columns)
		if short, fits := underGroups(title, columns); fits {
			t.block(groupLine(EscapeText(title), short), alignColumns(short))
			return
		}
		t.sentences("", title)
		title = ""
		if table.Indented {
			indentRows(columns)
		}
		splitColumns(columns, func(part []column) { t.block(alignColumns(part)) })
	})
}

// alignSigns pads the values after the signs of [Cell.Judged], so that the signs of a column stand below each other.
func alignSigns(columns []column) {
	for _, c := range columns {
		width := 0
		for _, i := range c.signed {
			width = max(width, text.StringWidth(c.cells[i]))
		}
		for _, i := range c.signed {
			padding := strings.Repeat(" ", width-text.StringWidth(c.cells[i]))
			c.cells[i] = strings.Replace(c.cells[i], " ", " "+padding, 1)
		}
	}
}

// breakLists gives each item of a [List] a line of its own.
func breakLists(columns []column) {
	for _, c := range columns {
		for _, list := range c.lists {
			var lines []string
			for _, item := range list.items {
				lines = append(lines, EscapeText(item))
			}
			c.cells[list.index] = strings.Join(lines, "\n")
		}
	}
}

// indentRows indents the first column below its headings. A cell that is too long continues with a deeper indent.
func indentRows(columns []column) {
	cells := columns[0].cells
	width := max(minWrapWidth, lineWidth-tableWidth(columns)+maxWidth(cells))
	for i := 1; i < len(cells); i++ {
		if !slices.Contains(columns[0].headings, i) {
			cells[i] = Wrap(columnGap+cells[i], width, columnGap+columnGap)
		}
	}
}

// underGroups returns the columns with the short names of [Cell.Under], and with room for the title above the first. It
// reports whether there are such groups, and the result fits a line.
func underGroups(title string, columns []column) (short []column, fits bool) {
	if !slices.ContainsFunc(columns, func(c column) bool { return c.group != "" }) {
		return nil, false
	}
	for i, c := range columns {
		c.cells = slices.Clone(c.cells)
		c.cells[0] = cmp.Or(EscapeText(c.short), c.cells[0])
		alone := !slices.ContainsFunc(columns, func(other column) bool { return other.group == c.group && other.name != c.name })
		if i == 0 {
			c.cells[0] = text.Pad(c.cells[0], text.StringWidth(EscapeText(title)), ' ')
		} else if alone {
			c.cells[0] = text.AlignRight.Apply(c.cells[0], len(c.group))
		}
		short = append(short, c)
	}
	return short, tableWidth(short) <= lineWidth
}

// groupLine returns the title, followed by each heading of [Cell.Under] above the middle of its columns.
func groupLine(line string, columns []column) string {
	for first, end := 0, 1; first < len(columns); first = end {
		group := columns[first].group
		for end < len(columns) && columns[end].group == group {
			end++
		}
		start := tableWidth(columns[:end]) - (tableWidth(columns[first:end])+len(group))/2
		if end == first+1 && columns[first].numeric { // The two lines are one heading, which is aligned as its numbers are.
			start = tableWidth(columns[:end]) - len(group)
		}
		if group != "" {
			line = text.Pad(line+columnGap, start, ' ') + EscapeText(group)
		}
	}
	return line
}

// splitColumns calls write with parts of a table that fit the line width. Each part repeats the
// first column, and also the second if the first does not identify the rows.
func splitColumns(columns []column, write func([]column)) {
	wrapColumns(columns)
	repeated := 1
	if names := columns[0].cells; len(slices.Compact(slices.Sorted(slices.Values(names)))) < len(names) {
		repeated = 2
	}
	for {
		n := min(repeated+1, len(columns))
		for n < len(columns) && tableWidth(columns[:n+1]) <= lineWidth {
			n++
		}
		write(columns[:n])
		if n == len(columns) {
			return
		}
		columns = slices.Delete(columns, repeated, n)
	}
}

// wrapColumns narrows a table that is too wide. It wraps the headers first, and then the text
// columns from right to left.
func wrapColumns(columns []column) {
	wrapHeaders(columns)
	excess := tableWidth(columns) - lineWidth // It is updated below, because a table can have thousands of columns.
	for _, c := range slices.Backward(columns) {
		if c.numeric || excess <= 0 {
			continue
		}
		before := maxWidth(c.cells)
		width := max(before-excess, minWrapWidth)
		for i := 1; i < len(c.cells); i++ {
			lines := strings.Split(c.cells[i], "\n")
			for j, line := range lines {
				lines[j] = Wrap(line, width, " ")
			}
			c.cells[i] = strings.Join(lines, "\n")
		}
		excess -= before - maxWidth(c.cells)
	}
}

// wrapHeaders does nothing if the table fits as it is.
func wrapHeaders(columns []column) {
	if tableWidth(columns) <= lineWidth {
		return
	}
	for _, c := range columns {
		c.cells[0] = Wrap(c.cells[0], max(maxWidth(c.cells[1:]), len(c.cells[0])*2/3), "")
	}
}

func tableWidth(columns []column) int {
	width := len(columnGap) * (len(columns) - 1)
	for _, c := range columns {
		width += maxWidth(c.cells)
	}
	return width
}

func maxWidth(cells []string) (width int) {
	for _, cell := range cells {
		width = max(width, text.LongestLineLen(cell))
	}
	return width
}

func alignColumns(columns []column) string {
	w := table.NewWriter()
	w.SetStyle(table.Style{Box: table.BoxStyle{MiddleVertical: columnGap}, Options: table.Options{SeparateColumns: true}})
	w.SuppressTrailingSpaces()
	rows := make([]table.Row, len(columns[0].cells))
	var configs []table.ColumnConfig
	for i, c := range columns {
		config := table.ColumnConfig{Number: i + 1, VAlignHeader: text.VAlignBottom}
		if c.numeric {
			config.Align, config.AlignHeader = text.AlignRight, text.AlignRight
		}
		configs = append(configs, config)
		for j, cell := range c.cells {
			rows[j] = append(rows[j], cell)
		}
	}
	w.SetColumnConfigs(configs)
	w.AppendHeader(rows[0])
	w.AppendRows(rows[1:])
	return w.Render()
}

// Wrap breaks s at spaces into lines of at most width columns, and starts each new line with indent.
// It never splits a word, even one in a shell's quotes, or merges spaces, because that would change how a key reads.
func Wrap(s string, width int, indent string) string {
	var b strings.Builder
	used := 0
	for i, word := range splitWords(s) {
		size := len(word)
		if strings.ContainsFunc(word, func(r rune) bool { return r < ' ' || r > '~' }) {
			size = text.StringWidth(word) // This is slow, and printable ASCII does not need it.
		}
		if i > 0 && used+1+size > width {
			b.WriteString("\n" + indent)
			used = len(indent)
		} else if i > 0 {
			b.WriteByte(' ')
			used++
		}
		b.WriteString(word)
		used += size
	}
	return b.String()
}
