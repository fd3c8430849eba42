package formats

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// This file buffers an input, and splits it into lines. Detection looks at the start of the input before a reader
// consumes it, and standard input cannot be read twice, so both work on the same buffer.

// maxLine is the maximum length of a line or multi-line record, in bytes. Without a limit, a file that has no line
// feeds would be buffered whole. The value is that of the largest key that a profile can hold, and far above the 1 MiB
// that a broker accepts by default (message.max.bytes). Tests lower it.
var maxLine = profile.MaxKeySize

// bufferSize is the initial buffer size in bytes. The buffer grows to fit long lines.
const bufferSize = 256 << 10

var byteOrderMark = []byte("\xEF\xBB\xBF")

// A source is a buffered input. Unlike bufio.Reader, it can grow its buffer to look ahead, and it
// tracks the line number and memory limit.
type source struct {
	cut bool // the latest line has no line feed, so it may be incomplete

	r        io.Reader
	name     string // for messages
	memory   *MemoryLimit
	onRead   func() // may be nil
	buf      []byte
	pos, end int   // buf[pos:end] is unread
	err      error // first error from r, including io.EOF
	line     int   // number of the line at pos, from 1

	chunkSize       int  // see readChunks
	started, hasBOM bool // skipBOM has been called, and has found a byte-order mark
}

func newSource(r io.Reader, name string, size int) *source {
	return &source{r: r, name: displayName(name), buf: make([]byte, size), line: 1, chunkSize: min(size, chunkSize)}
}

// window returns the buffered, unread bytes. They are valid until the next read.
func (s *source) window() []byte { return s.buf[s.pos:s.end] }

// consume skips n bytes of the window.
func (s *source) consume(n int) {
	s.line += bytes.Count(s.window()[:n], newlineByte)
	s.pos += n
}

// extend buffers at least one more byte or sets s.err, which must be nil. It reads only once, so that interactive input
// does not block. The buffer doubles only if the unread bytes fill it, so the memory follows the longest record and not
// the size of the input.
func (s *source) extend() {
	if s.pos > 0 {
		s.end = copy(s.buf, s.window())
		s.pos = 0
	} else if s.end == len(s.buf) {
		s.buf = append(s.buf, make([]byte, len(s.buf))...)
	}
	const emptyReads = 100 // the same limit as in bufio
	if s.onRead != nil {
		defer s.onRead()
	}
	for range emptyReads {
		n, err := limitedReader{s.r, s.memory}.Read(s.buf[s.end:])
		s.end += n
		s.err = err
		if n > 0 || err != nil {
			return
		}
	}
	s.err = io.ErrNoProgress
}

// sample returns up to n bytes without consuming them.
func (s *source) sample(n int) sample {
	for s.end-s.pos < n && s.err == nil {
		s.extend()
	}
	w := s.window()
	return sample{text: w[:min(n, len(w))], whole: s.err != nil && len(w) <= n}
}

// skipBOM removes a leading UTF-8 byte-order mark and reports whether it found one. Repeated calls
// return the same result.
func (s *source) skipBOM() (marked bool) {
	if s.started {
		return s.hasBOM
	}
	s.started = true
	// Wait for more bytes only while they could still be a mark. A user who types a key of one letter expects an answer
	// at once.
	for s.err == nil && len(s.window()) < len(byteOrderMark) && bytes.HasPrefix(byteOrderMark, s.window()) {
		s.extend()
	}
	if bytes.HasPrefix(s.window(), byteOrderMark) {
		s.hasBOM = true
		s.pos += len(byteOrderMark)
	}
	return s.hasBOM
}

// failure returns any read error other than io.EOF, with the current line number.
func (s *source) failure() error {
	if s.err == nil || s.err == io.EOF {
		return nil
	}
	e := &ReadError{Name: s.name, Line: s.line, Problem: s.err.Error(), Err: s.err}
	if _, damaged := errors.AsType[*compressionError](s.err); damaged {
		e.Fix = "copy or export the file again"
	}
	return e
}

func (s *source) tooLong() error { return lineTooLong(s.window()).onLine(s.name, s.line) }

func lineTooLong(text []byte) *ReadError {
	return &ReadError{
		Text: quote(text), Problem: fmt.Sprintf("the line is longer than %d MiB", maxLine>>20),
		Fix: "check that the file is text with one record per line",
	}
}

// sampleError adds the input's name to an error found in a sample. If reading failed, it returns that
// error instead, because the failure may have truncated the sample.
func (s *source) sampleError(readErr *ReadError) error {
	readErr.Name = s.name
	s.line += bytes.Count(s.window(), newlineByte)
	return cmp.Or(s.failure(), error(readErr))
}

// skipExcelSeparator consumes a first line such as "sep=;". The source must have been sampled.
func (s *source) skipExcelSeparator() { s.consume(len(excelSeparator.Find(s.window()))) }

// copyTo copies the unread input to w. If the input exceeds limit bytes, the error suggests fix.
func (s *source) copyTo(w io.Writer, limit int64, fix string) (size int64, err error) {
	for ; ; s.extend() {
		n, err := w.Write(s.window())
		s.pos += n
		size += int64(n)
		switch {
		case err != nil:
			return 0, fmt.Errorf("%s: %w", s.name, err)
		case size > limit:
			return 0, &ReadError{Name: s.name, Problem: "more than " + units.FormatBytes(float64(limit)), Fix: fix}
		case s.err != nil:
			return size, s.failure()
		}
	}
}

// Lines reads one key per line. Range over [Lines.All], then check [Lines.Err].
//
// It removes LF or CR LF line endings and a leading UTF-8 byte-order mark, and preserves all other bytes. It yields
// each line as soon as it arrives, so it suits interactive input.
type Lines struct {
	src     *source
	note    func(string)
	started bool
	crlf    bool // CR LF endings have been reported
	err     error
}

// NewLines returns the lines of r. The name appears in messages, and "-" means standard input. If
// note is not nil, it is called when a byte-order mark or the first CR is removed, because a
// producer that keeps them hashes different keys.
func NewLines(r io.Reader, name string, note func(string)) *Lines {
	return linesOf(newSource(r, name, bufferSize), note)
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
	if !l.started {
		l.started = true
		if s.skipBOM() {
			l.note(s.name + ": removed the byte-order mark before the first key")
		}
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
	in.reportFormat()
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
	b.reset(weighting{})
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

// offset returns the position of the subslice part in line. Both slices reach to the end of the same array, so their
// capacities differ by that position. Parsers therefore need not track columns, but must not clip part.
func offset(line, part []byte) int { return min(cap(line)-cap(part), len(line)) }

// cutNumber splits line after its leading digits.
func cutNumber(line []byte) (digits, rest []byte) {
	n := 0
	// Bytes are unsigned, so a character below '0' wraps around to a large value.
	for n < len(line) && line[n]-'0' <= 9 {
		n++
	}
	return line[:n], line[n:]
}
