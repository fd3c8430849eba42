package formats

import (
	"bytes"
	"cmp"
	"io"
	"iter"
)

// This file splits an input into lines, and counts the rows of the formats that have one record per line.

// Lines reads one key per line. Range over [Lines.All], then check [Lines.Err].
//
// It removes the line endings, which are LF, CR LF or CR, and preserves all other bytes. It yields
// each line as soon as it arrives, so it suits interactive input.
type Lines struct {
	src    *source
	note   func(string)
	unread bool // the line endings are not known yet
	crlf   bool // CR LF endings have been reported
	err    error
}

// NewLines returns the lines of r. The name appears in messages, and "-" means standard input. If
// note is not nil, it is called when the first CR before an LF is removed, because a
// producer that keeps it hashes different keys.
func NewLines(r io.Reader, name string, note func(string)) *Lines {
	l := linesOf(newSource(r, name, bufferSize), note)
	l.unread = true
	return l
}

func linesOf(src *source, note func(string)) *Lines {
	if note == nil {
		note = func(string) {}
	}
	return &Lines{src: src, note: note}
}

// All yields line numbers, from 1, and texts. A text is never nil and is valid until the next
// iteration. Calling All again resumes after the last line that it yielded.
func (l *Lines) All() iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for {
			number := l.src.line
			text, ok := l.next()
			if !ok || !yield(number, text) {
				return
			}
		}
	}
}

// Err returns the error that stopped All, a [*ReadError], or nil at the end of
// the input.
func (l *Lines) Err() error { return l.err }

func (l *Lines) next() (text []byte, ok bool) {
	s := l.src
	if l.unread {
		l.unread = false
		s.extend()
		s.findLineEnds()
	}
	searched := 0 // length of the prefix that has no line feed
	for l.err == nil {
		w := s.window()
		if i := bytes.IndexByte(w[searched:], '\n'); i >= 0 {
			return l.take(w[:searched+i], 1)
		}
		searched = len(w)
		switch {
		case searched > maxLine+len("\r"):
			l.err = s.tooLong()
		case s.err == nil:
			s.extend()
		// After a read error, the rest of the buffer may be half a key, so it is not a last line.
		case s.failure() != nil:
			l.err = s.failure()
		case len(w) > 0:
			return l.take(w, 0)
		default:
			return nil, false
		}
	}
	return nil, false
}

// take consumes line and the following end bytes (1 for a line feed, 0 at EOF). It returns line without a final CR.
func (l *Lines) take(line []byte, end int) ([]byte, bool) {
	text := dropCR(line)
	if len(text) > maxLine {
		l.err = l.src.tooLong()
		return nil, false
	}
	if len(text) < len(line) && !l.crlf {
		l.crlf = true
		l.note(l.src.name + ": lines end with CR LF; the CR is removed from the keys")
	}
	l.src.pos += len(line) + end
	l.src.line++
	l.src.cut = end == 0
	return text, true
}

func dropCR(line []byte) []byte { return bytes.TrimSuffix(line, []byte("\r")) }

// A lineParser parses a line into r, whose count is preset to 1. It returns false for a valid line
// that is not a record. The caller adds the name and line number to an error.
type lineParser func(line []byte, r *row) (ok bool, readErr *ReadError)

// readRows reads the output of a tool that prints one record per line. It skips blank lines and status messages.
func readRows(src *source, in *collector, parse lineParser) error {
	return readLines(linesOf(src, nil), in, func(line []byte, r *row) (bool, *ReadError) {
		if len(line) == 0 || isToolMessage(line) {
			return false, nil
		}
		return parse(line, r)
	})
}

// readLines counts the rows that parse finds. It calls parse in order, because a line can depend on earlier ones.
func readLines(lines *Lines, in *collector, parse lineParser) error {
	in.columns.reportFormat()
	start := func(b *lineBatch) func() {
		b.fill(lines, parse)
		if len(b.text) == 0 && len(b.rows) == 0 {
			return nil
		}
		return func() { in.findKeys(&b.batch) }
	}
	err := inOrder(in.batches(), start, func(b *lineBatch) error { return in.addBatch(&b.batch, b.locate) })
	return cmp.Or(err, lines.Err())
}

// A lineBatch holds rows of one line each.
type lineBatch struct {
	batch
	places []linePlace // by row
}

// A linePlace is the line of a row, and the column of its key or its error.
type linePlace struct{ line, column int }

func (b *lineBatch) fill(lines *Lines, parse lineParser) {
	b.reset(weighting{}, eitherOrder)
	b.places = b.places[:0]
	for number, line := range lines.All() {
		// The row points into the line, and must outlive the next read from the source.
		line = b.keep(line)
		r := b.newRow()
		isRecord, readErr := parse(line, r)
		switch {
		case readErr != nil:
			readErr.Text = cmp.Or(readErr.Text, quote(line))
			r.err = readErr
			b.places = append(b.places, linePlace{number, readErr.Column})
		case isRecord:
			b.places = append(b.places, linePlace{number, offset(line, r.key) + 1})
		default:
			b.rows = b.rows[:len(b.rows)-1]
		}
		if len(b.text) >= lines.src.chunkSize || len(b.rows) == batchRows {
			return
		}
	}
}

func (b *lineBatch) locate(row int, err *ReadError) {
	err.Line = b.places[row].line
	err.Column = b.places[row].column
	err.Text = cmp.Or(err.Text, quote(b.rows[row].key))
}
