package convert

import (
	"bytes"
	"encoding/json/jsontext"
	"io"
	"regexp"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

// This file reads a JSON object that has a member for each column or for each row, as to_json of pandas writes by default.

// splitStart matches the orient "split" of pandas: {"columns": […], "index": […], "data": [[…], …]}.
var splitStart = regexp.MustCompile(`^\s*\{\s*"columns"\s*:\s*\[\s*["\d]`)

// tuple matches a label of a MultiIndex, such as (17, 'acme').
var tuple = regexp.MustCompile(`^\(.*, .*\)$`)

// A frame is an object whose members are objects with the same names, or arrays of the same length.
type frame struct {
	*document
	isSplit      bool
	outer, inner []string   // the names of the members, and those inside each of them
	cells        [][]string // by outer and inner name
}

func readFrame(name string, text []byte) (*frame, error) {
	f := &frame{isSplit: splitStart.Match(text), document: &document{name: name, line: 1, column: 1, text: text, hasMembers: true}}
	f.decoder = jsontext.NewDecoder(bytes.NewBuffer(text), lenient...)
	err := f.advance()
	for ; err == nil; err = f.advance() {
		if err = f.readMember(); err != nil {
			return f, err
		}
	}
	if err != io.EOF {
		return f, err
	}
	if len(f.cells) == 0 || f.outer != nil && len(f.outer) != len(f.cells) {
		return f, f.uneven()
	}
	return f, nil
}

// convertFrame converts a frame to CSV. Its first row can end with the file, so all of it is read at once.
func convertFrame(src *stream.Source, memory *stream.MemoryLimit) error {
	text, err := src.ReadAll(memory)
	if err != nil {
		return err
	}
	f, err := readFrame(src.Name, text)
	if err != nil {
		return err
	}
	// As keys, these names would all differ, and so hide the hot one.
	if slices.ContainsFunc(f.outer, tuple.MatchString) || slices.ContainsFunc(f.inner, tuple.MatchString) {
		return &remarks.Error{Name: src.Name, Problem: "the index of the table has several levels", Fix: "in pandas, call reset_index() before to_json()"}
	}
	src.Filter(func(*stream.Source) io.Reader { return f.csv() })
	return nil
}

// IsFrame reports whether the start of an object is that of a frame, and not of a single record.
func IsFrame(start stream.Excerpt) bool {
	if !bytes.HasPrefix(bytes.TrimSpace(start.Text), []byte("{")) {
		return false
	}
	f, err := readFrame("", start.Text)
	// The first column alone can be longer than the excerpt.
	return (err == nil || f.isCutOff) && (f.isSplit || len(f.inner) > 0 && max(len(f.outer), len(f.inner)) > 1 && f.orientation() != 0)
}

// orientation is positive if the members are rows, negative if they are columns, and 0 if their names do not tell.
func (f *frame) orientation() int {
	likeHeader := func(names []string) (score int) {
		if slices.ContainsFunc(names, hasRole) {
			score++
		}
		if celltext.Every(names, tabular.IsNumberOrTime) {
			score--
		}
		return score
	}
	return likeHeader(f.inner) - likeHeader(f.outer)
}

func hasRole(name string) bool {
	role, _ := new(tabular.Columns).Role(name)
	return role != tabular.Unused
}

func (f *frame) uneven() error {
	return f.errorAt(f.decoder.InputOffset()-1, &remarks.Error{Problem: "the rows or columns of the table do not match", Fix: sameForm})
}

func (f *frame) readMember() (err error) {
	name, err := f.cell()
	switch {
	case err != nil:
	case !f.isSplit:
		f.outer = append(f.outer, name)
		err = f.readCells()
	case name == "columns" && f.cells == nil:
		_, f.inner, err = f.readList()
	case name == "index":
		_, f.outer, err = f.readList()
	case name == "data" && f.decoder.PeekKind() == '[':
		_, _ = f.decoder.ReadToken() // PeekKind has seen the bracket.
		for err == nil && f.decoder.PeekKind() != ']' {
			err = f.readCells()
		}
		_, _ = f.decoder.ReadToken() // likewise
	default:
		err = f.uneven()
	}
	return err
}

// readCells adds a row or a column.
func (f *frame) readCells() error {
	names, cells, err := f.readList()
	if f.cells == nil && !f.isSplit {
		f.inner = names
	}
	if err == nil && (len(cells) != len(f.inner) || !f.isSplit && !slices.Equal(names, f.inner)) {
		return f.uneven()
	}
	f.cells = append(f.cells, cells)
	return err
}

// readList reads an object or an array of cells. The names in an array are its positions.
func (f *frame) readList() (names, cells []string, _ error) {
	token, err := f.decoder.ReadToken()
	kind := token.Kind()
	if err != nil {
		return nil, nil, f.explain(err)
	} else if kind != '{' && kind != '[' {
		return nil, nil, f.uneven()
	}
	names, cells = make([]string, 0, len(f.inner)), make([]string, 0, len(f.inner))
	for f.decoder.PeekKind() != '}' && f.decoder.PeekKind() != ']' {
		name, cell := strconv.Itoa(len(cells)), ""
		if kind == '{' {
			name, err = f.cell()
		}
		if err == nil {
			cell, err = f.cell()
		}
		if err != nil {
			return names, cells, err
		}
		names, cells = append(names, name), append(cells, cell)
	}
	if _, err = f.decoder.ReadToken(); err != nil {
		return names, cells, f.explain(err)
	}
	return names, cells, nil
}

// csv returns the table as to_csv of pandas writes it, with the names of the rows in a first column.
func (f *frame) csv() io.Reader {
	header, labels, at := f.outer, f.inner, func(row, column int) string { return f.cells[column][row] }
	rows := len(labels)
	if f.isSplit || f.orientation() > 0 {
		header, labels, rows, at = f.inner, f.outer, len(f.cells), func(row, column int) string { return f.cells[row][column] }
	}
	row := -1
	var line []string
	return Rows(',', func(write func(...string)) error {
		if row++; row >= rows {
			return io.EOF
		}
		line = line[:0]
		for column := range header {
			line = append(line, at(row, column))
		}
		if row == 0 && labels == nil {
			write(header...)
		} else if row == 0 {
			write(append([]string{labelColumn(header, labels[0], line)}, header...)...)
		}
		if labels != nil {
			line = slices.Insert(line, 0, labels[row])
		}
		write(line...)
		return nil
	})
}

// labelColumn names the column with the labels of the rows, by the first row. They are the times if they are the only ones,
// and the keys if all columns hold counts, as in {"acme": {"count": 900}}.
func labelColumn(header []string, label string, cells []string) string {
	holdsCounts := func(name string) bool {
		role, _ := new(tabular.Columns).Role(name)
		return role == tabular.CountRole || role == tabular.BytesRole || tabular.LooksLikeTime(name)
	}
	switch {
	case tabular.LooksLikeTime(label) && !slices.ContainsFunc(cells, tabular.LooksLikeTime):
		return remarks.TimeColumn
	case !tabular.IsNumberOrTime(label) && celltext.Every(header, holdsCounts):
		return remarks.KeyColumn
	}
	return ""
}
