// Package html writes a document as one HTML page with its charts. Start with [Encode].
//
// The page needs no network, and it is readable without JavaScript. The same document always produces the same bytes.
package html

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

var (
	//go:embed page.html
	markup string
	//go:embed page.css
	style string
	//go:embed page.js
	script string
	//go:embed rates.js
	ratesScript string
	//go:embed whatif.js
	whatIfScript string
)

// Encode writes d as an HTML page. The details are collapsed unless d is verbose. Of a streamed
// table, the page shows the first 1,000 rows and the number of all rows.
// Encode returns an error if a chart cannot be drawn, or if a row source or w fails.
func Encode(w io.Writer, d *document.Document) error {
	funcs := template.FuncMap{"text": document.EscapeText, "code": document.EscapeCode, "commandParts": document.CommandParts}
	page, err := template.New("page").Funcs(funcs).Parse(markup)
	if err != nil {
		return err
	}
	root, err := newSection(d.Page(), "section", 1, d.Verbose)
	if err != nil {
		return err
	}
	// A browser normalises line endings before it checks the hash.
	js := strings.ReplaceAll(script+ratesScript+whatIfScript, "\r", "")
	hash := sha256.Sum256([]byte(js))
	b := bufio.NewWriter(w)
	err = page.Execute(b, map[string]any{
		"Root": root, "Style": template.CSS(style), "Script": template.JS(js),
		"ScriptHash": base64.StdEncoding.EncodeToString(hash[:]),
	})
	return cmp.Or(err, b.Flush())
}

// IsOurs reports whether a page was written by [Encode], so that a program can replace its own pages and no others.
func IsOurs(page []byte) bool {
	return bytes.Contains(page, []byte(`<meta name="generator" content="keyspread">`))
}

// A section is a document as the template needs it. The template escapes all strings.
type section struct {
	*document.Page
	ID, Heading            string
	Level                  int
	Open                   bool // whether the details are expanded
	Failures               []document.Check
	MainTables, MoreTables []table
	FirstTable             []table // follows a decision, with the legend; one table, or none
	Assumed                []table // one table, or none
	Figures                []figure
	Children               []*section
}

func newSection(d *document.Page, id string, level int, verbose bool) (*section, error) {
	s := &section{Page: d, ID: id, Heading: cmp.Or(d.Title, "Result"), Level: level, Open: verbose}
	for _, f := range d.Checks {
		if f.Status == document.Failed && d.Decision == nil {
			s.Failures = append(s.Failures, f)
		}
	}
	for _, t := range d.Tables {
		if err := s.addTable(t); err != nil {
			return nil, err
		}
	}
	if d.Decision != nil && s.MainTables != nil {
		s.FirstTable, s.MainTables = s.MainTables[:1], s.MainTables[1:]
	}
	shown, all := d.AssumptionTable(verbose), d.AssumptionTable(true)
	s.Assumed = newTables("", shown.Rows, shown.SplitColumns(shown.Rows, true))
	if len(all.Rows) > len(shown.Rows) {
		s.MoreTables = append(s.MoreTables, newTables("All assumptions", all.Rows, all.SplitColumns(all.Rows, true))...)
	}
	var err error
	if s.Figures, err = newFigures(d.Charts, level); err != nil {
		return nil, err
	}
	for i, part := range d.Sections {
		child, err := newSection(part, fmt.Sprintf("%s-%d", id, i+1), level+1, verbose)
		if err != nil {
			return nil, err
		}
		s.Children = append(s.Children, child)
	}
	return s, nil
}

type table struct {
	Title   string
	Omitted string // says which rows are missing
	Columns []document.Column
	Groups  []rowGroup
	Stacked bool // on a phone
}

// A rowGroup is the rows below one heading, which are sorted among themselves.
type rowGroup struct {
	Heading string // may be empty
	Rows    [][]cell
}

type cell struct {
	Text, Gloss string
	Tone        document.Tone
	Rescale     string // JSON, or empty
	Numeric     bool
	Value       string // the unrounded number by which the cell sorts, if it has one
}

// Long reports whether the cell has a sentence or a long name, which needs a wide column.
func (c cell) Long() bool { return !c.Numeric && len(c.Text) > 24 }

// maxStreamedRows keeps the page usable if a stream has millions of rows.
const maxStreamedRows = 1000

func (s *section) addTable(t *document.Table) error {
	var rows []document.Row
	var total int64
	err := t.Each(func(cells ...document.Cell) bool {
		total++
		if t.Stream == nil || total <= maxStreamedRows {
			rows = append(rows, cells)
		}
		return true // The notes of a stream are complete only at its end.
	})
	if err != nil {
		return err
	}
	brief, all := t.SplitColumns(rows, s.Open), t.SplitColumns(rows, true)
	if t.Verbose || t.Folded {
		s.MoreTables = append(s.MoreTables, newTables(t.Title, rows, all)...)
		return nil
	}
	tables := newTables(t.Title, rows, brief)
	if total > int64(len(rows)) {
		tables[0].Omitted = fmt.Sprintf("This page shows only the first %s of %s rows. CSV output has all of them.",
			units.FormatCount(maxStreamedRows), units.FormatCount(total))
	}
	s.MainTables = append(s.MainTables, tables...)
	if !slices.EqualFunc(brief, all, slices.Equal) {
		s.MoreTables = append(s.MoreTables, newTables(cmp.Or(t.Title, "Results")+", all columns", rows, all)...)
	}
	return nil
}

func newTables(title string, rows []document.Row, parts [][]document.Column) (tables []table) {
	for _, columns := range parts {
		t := table{Title: title, Columns: columns}
		for _, row := range rows {
			if row.IsHeading() {
				t.Groups = append(t.Groups, rowGroup{Heading: row[0].String()})
				continue
			}
			if t.Groups == nil {
				t.Groups = make([]rowGroup, 1)
			}
			cells := make([]cell, len(columns))
			for i, column := range columns {
				cells[i] = newCell(row, column)
			}
			last := &t.Groups[len(t.Groups)-1]
			last.Rows = append(last.Rows, cells)
		}
		t.Stacked = !t.fitsPhone()
		tables = append(tables, t)
		title = ""
	}
	return tables
}

func newCell(row document.Row, column document.Column) cell {
	var source document.Cell
	if i := slices.IndexFunc(row, func(c document.Cell) bool { return c.Column == column.Name }); i >= 0 {
		source = row[i]
	}
	c := cell{Text: source.String(), Numeric: column.Numeric}
	if source.Value == nil {
		return c
	}
	c.Gloss = source.Gloss
	c.Tone = source.Tone
	if source.Rescale != nil {
		text, _ := json.Marshal(source.Rescale) // It fails only for a load that is not finite, which cannot be rescaled.
		c.Rescale = string(text)
	}
	switch v := source.Value.(type) {
	case int64, float64:
		c.Value = fmt.Sprint(v)
	case document.Interval:
		c.Value = fmt.Sprint(v.Median)
	}
	return c
}
