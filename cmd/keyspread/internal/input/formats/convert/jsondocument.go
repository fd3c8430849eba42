package convert

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
)

// This file reads a table that is one JSON value: an array of objects, of rows or of keys, or an object that has a count for each key.

// JSONDocument converts an array of objects to NDJSON, and the other forms to CSV. It reports which it has done.
func JSONDocument(src *stream.Source, memory *stream.MemoryLimit) (isNDJSON bool, _ error) {
	if !src.Peek(stream.SampleSize).Whole && startsWithRecord(src.Peek(stream.MaxLine)) {
		return true, nil // Detection has seen only a part of the first record.
	}
	excerpt := src.Peek(stream.SampleSize)
	if IsFrame(excerpt) {
		return false, convertFrame(src, memory)
	}
	start := excerpt.Text
	isNDJSON = rowsOfObjects.Match(start)
	j := &document{name: src.Name, line: 1, column: 1, isWrapped: wrapper.Match(start)}
	j.hasMembers = !j.isWrapped && bytes.HasPrefix(bytes.TrimSpace(start), []byte("{"))
	if j.header = []string{remarks.KeyColumn}; j.hasMembers {
		if j.header = objectHeader(excerpt); j.header == nil {
			return false, noTable().OnLine(src.Name, 1)
		}
	}
	src.Filter(func(text *stream.Source) io.Reader {
		j.decoder = jsontext.NewDecoder(io.TeeReader(text, j), lenient...)
		if isNDJSON {
			return &rows{next: j.nextObject}
		}
		return Rows(',', j.nextRow)
	})
	return isNDJSON, nil
}

// A document is read one entry at a time, so that it can have any size.
type document struct {
	name       string
	isWrapped  bool
	hasMembers bool     // the entries are those of an object, and not of an array
	header     []string // unless the entries are arrays or objects
	isCutOff   bool
	decoder    *jsontext.Decoder
	entries    int

	text         []byte // what the decoder has been given, from offset on
	offset       int64
	line, column int // of that offset
}

// Write keeps the text that the decoder reads.
func (j *document) Write(p []byte) (int, error) {
	if j.text = append(j.text, p...); len(j.text) > 2*stream.MaxLine {
		return 0, stream.LineTooLong(j.text).OnLine(j.name, j.line)
	}
	return len(p), nil
}

// take returns the text up to an offset of the input, and forgets it.
func (j *document) take(end int64) []byte {
	taken := j.text[:min(max(0, end-j.offset), int64(len(j.text)))]
	lines, column := remarks.Position(taken, len(taken))
	if lines == 0 {
		column += j.column - 1
	}
	j.text, j.offset, j.line, j.column = j.text[len(taken):], end, j.line+lines, column
	return taken
}

func (j *document) errorAt(offset int64, readErr *remarks.Error) error {
	j.take(offset)
	readErr.Column = j.column
	return readErr.OnLine(j.name, j.line)
}

// explain returns an error of the decoder with its place and a fix.
func (j *document) explain(err error) error {
	syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case err == io.EOF, isSyntax && errors.Is(err, io.ErrUnexpectedEOF):
		j.isCutOff = true
		return j.errorAt(j.offset+int64(len(j.text)), remarks.TruncatedJSON())
	case isSyntax:
		return j.errorAt(syntax.ByteOffset, &remarks.Error{Problem: "this is not valid JSON", Fix: "export the file again"})
	}
	return err
}

// advance moves to the next entry. After the last one, it returns io.EOF.
func (j *document) advance() error {
	depth := 1
	if j.isWrapped {
		depth++
	}
	for j.entries++; j.decoder.StackDepth() < depth; {
		if _, err := j.decoder.ReadToken(); err != nil {
			return j.explain(err)
		}
	}
	if kind := j.decoder.PeekKind(); kind != ']' && kind != '}' {
		return nil
	}
	for j.decoder.StackDepth() > 0 {
		if j.decoder.PeekKind() == '"' {
			return j.errorAt(j.decoder.InputOffset(), noTable())
		}
		if _, err := j.decoder.ReadToken(); err != nil {
			return j.explain(err)
		}
	}
	end := j.decoder.InputOffset()
	if _, err := j.decoder.ReadToken(); err != io.EOF {
		return j.errorAt(end, &remarks.Error{Problem: "text follows the JSON value", Fix: "join several arrays with jq -s add"})
	}
	return io.EOF
}

// nextObject writes the next element of an array. Spaces replace the brackets and the commas, so that it keeps its line and its column.
func (j *document) nextObject(out *bytes.Buffer) error {
	if err := j.advance(); err != nil {
		return err
	}
	value, err := j.decoder.ReadValue()
	if err != nil {
		return j.explain(err)
	}
	for _, c := range j.take(j.decoder.InputOffset() - int64(len(value))) {
		if c != '\n' {
			c = ' '
		}
		out.WriteByte(c)
	}
	out.Write(j.take(j.decoder.InputOffset()))
	return nil
}

const sameForm = "give all entries the same form"

// cell returns the next value, which must not be an object or an array.
func (j *document) cell() (string, error) {
	token, err := j.decoder.ReadToken()
	switch kind := token.Kind(); {
	case err != nil:
		return "", j.explain(err)
	case kind == 'n':
		return celltext.NullText, nil
	case kind == '"', kind == '0', kind == 't', kind == 'f':
		return token.String(), nil
	}
	return "", j.errorAt(j.decoder.InputOffset()-1, &remarks.Error{Problem: "not a string or number", Fix: sameForm})
}

// nextRow writes the next entry, which is a key with its count, a key alone, or an array of cells.
func (j *document) nextRow(write func(...string)) error {
	j.take(j.decoder.InputOffset())
	if err := j.advance(); err != nil {
		return err
	}
	isArray := !j.hasMembers && j.decoder.PeekKind() == '['
	if isArray {
		_, _ = j.decoder.ReadToken() // PeekKind has seen the bracket.
	}
	var row []string
	for isArray && j.decoder.PeekKind() != ']' || !isArray && len(row) < len(j.header) {
		cell, err := j.cell()
		if err != nil {
			return err
		}
		row = append(row, cell)
	}
	if isArray {
		_, _ = j.decoder.ReadToken() // likewise
	} else if j.entries == 1 {
		write(j.header...)
	}
	if slices.Contains(j.header, remarks.CountColumn) {
		if _, _, ok := celltext.ParseWeight(row[1]); !ok {
			readErr := &remarks.Error{Field: remarks.CountColumn, Text: remarks.Quote(strings.Replace(row[1], celltext.NullText, "null", 1)), Problem: "not a number of records", Fix: "write it like 1500"}
			return j.errorAt(j.decoder.InputOffset()-1, readErr)
		}
	}
	write(row...)
	return nil
}
