package ingest

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"io"

	"golang.org/x/sync/errgroup"
)

// maxFields limits the number of columns of a table.
const maxFields = 4096

// A csvRecord is a parsed record together with its raw text. A blank line has one empty field.
type csvRecord struct {
	line   int    // number of its first line
	raw    []byte // without the final line ending
	fields []csvField
}

type csvField struct {
	text   []byte
	at     int // offset in the raw record
	quoted bool
}

func (r *csvRecord) texts() (texts []string) {
	for _, f := range r.fields {
		texts = append(texts, string(f.text))
	}
	return texts
}

// A csvBatch holds consecutive records, which share its buffers.
type csvBatch struct {
	records []csvRecord
	fields  []csvField
	raw     []byte
}

// A csvReader uses encoding/csv to find records and fields, and keeps their raw text. Keys need details that
// encoding/csv discards: blank lines, whether \N was quoted, and CR LF inside quotes.
type csvReader struct {
	src        *source
	parser     *csv.Reader
	raw        []byte // text of the current record
	separators int    // number of separators in raw
}

func newCSVReader(src *source, separator byte) *csvReader {
	r := &csvReader{src: src}
	r.parser = csv.NewReader(r)
	r.parser.Comma, r.parser.FieldsPerRecord, r.parser.ReuseRecord = rune(separator), -1, true
	r.parser.LazyQuotes = true // TSV often has quotes in unquoted fields. Quoted fields are checked by unquote.
	return r
}

// Read passes at most one line to the parser, so that it never reads beyond the current record.
func (r *csvReader) Read(p []byte) (int, error) {
	s := r.src
	if len(r.raw) > MaxLine+len("\r\n") {
		return 0, io.EOF // csvReader.next will report that the record is too long.
	}
	if s.sample(1); len(s.window()) == 0 {
		return 0, cmp.Or(s.failure(), io.EOF)
	}
	w := s.window()
	w = w[:min(len(w), len(p))]
	if i := bytes.IndexByte(w, '\n'); i >= 0 {
		w = w[:i+1]
		s.line++
	}
	// Limit the number of fields, because the parser allocates about 40 bytes for each.
	if r.separators += bytes.Count(w, []byte{byte(r.parser.Comma)}); r.separators > 1e6 {
		return 0, &ReadError{Name: s.name, Line: s.line, Problem: "a record has over a million separators", Fix: bareKeysFix}
	}
	s.pos += len(w)
	r.raw = append(r.raw, w...)
	return copy(p, w), nil
}

// forEach calls use for each record in order. It parses the next batch while another goroutine calls use.
func (r *csvReader) forEach(use func(*csvRecord) error) error {
	var batches [2]csvBatch
	var consumer errgroup.Group
	var err error
	for i := 0; err == nil; i++ {
		b := &batches[i%2]
		*b = csvBatch{b.records[:0], b.fields[:0], b.raw[:0]}
		for err == nil && len(b.records) < 2048 && len(b.raw) < 64<<10 {
			err = r.next(b)
		}
		if err := consumer.Wait(); err != nil {
			return err
		}
		consumer.Go(func() (err error) {
			for i := 0; i < len(b.records) && err == nil; i++ {
				err = use(&b.records[i])
			}
			return err
		})
	}
	if err == io.EOF {
		err = nil
	}
	return cmp.Or(consumer.Wait(), err)
}

// next appends one record to the batch. It returns io.EOF at the end of the input.
func (r *csvReader) next(b *csvBatch) error {
	record := csvRecord{line: r.src.line}
	if r.skipBlankLine() {
		record.fields = []csvField{{}}
		b.records = append(b.records, record)
		return nil
	}
	r.raw, r.separators = r.raw[:0], 0
	cells, err := r.parser.Read()
	if err != nil {
		return err
	}
	start, firstField := len(b.raw), len(b.fields)
	b.raw = append(b.raw, dropCR(bytes.TrimSuffix(r.raw, newlineByte))...)
	record.raw = b.raw[start:]
	if line, _, _ := bytes.Cut(record.raw, newlineByte); len(line) > MaxLine {
		return r.src.tooLong(record.line, line)
	}
	at := 0
	for _, cell := range cells {
		f, length := csvField{at: at}, len(cell)
		if f.quoted = at < len(record.raw) && record.raw[at] == '"'; !f.quoted {
			f.text = record.raw[at : at+length]
		} else if f.text, length = unquote(record.raw[at:]); length == 0 {
			return r.errorAt(record, at, "this quote is never closed", "close it; "+bareKeysFix)
		}
		if at += length; at < len(record.raw) && rune(record.raw[at]) != r.parser.Comma {
			return r.errorAt(record, at, "text after the closing quote of a field", "double any quote inside a quoted field")
		}
		at++
		b.fields = append(b.fields, f)
	}
	if len(record.raw) > MaxLine {
		return r.src.tooLong(record.line, record.raw)
	}
	record.fields = b.fields[firstField:]
	b.records = append(b.records, record)
	return nil
}

func (r *csvReader) skipBlankLine() bool {
	start := r.src.sample(2).text
	rest, blank := bytes.CutPrefix(bytes.TrimPrefix(start, []byte("\r")), newlineByte)
	if blank = blank || string(start) == "\r"; blank {
		r.src.pos += len(start) - len(rest)
		r.src.line++
	}
	return blank
}

func (r *csvReader) errorAt(record csvRecord, at int, problem, fix string) error {
	line, column := position(record.raw, at)
	text, _, _ := bytes.Cut(record.raw[at:], newlineByte)
	return &ReadError{
		Name: r.src.name, Line: record.line + line, Column: column, Text: quote(dropCR(text)), Problem: problem, Fix: fix,
	}
}

// unquote parses the quoted field at the start of raw. The length includes the quotes, or is 0 for
// an unclosed field.
func unquote(raw []byte) (text []byte, length int) {
	for i := 1; i < len(raw); i++ {
		if raw[i] != '"' {
			continue
		}
		if i++; i == len(raw) || raw[i] != '"' {
			return bytes.ReplaceAll(raw[1:i-1], []byte(`""`), []byte(`"`)), i
		}
	}
	return nil, 0
}
