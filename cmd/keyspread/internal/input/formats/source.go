package formats

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// This file buffers an input. Detection looks at the start of the input before a reader
// consumes it, and standard input cannot be read twice, so both work on the same buffer.

// maxLine is the maximum length of a line or multi-line record, in bytes. Without a limit, a file that has no line
// feeds would be buffered whole. The value is that of the largest key that a profile can hold, and far above the 1 MiB
// that a broker accepts by default (message.max.bytes). Tests lower it.
var maxLine = profile.MaxKeySize

// bufferSize is the initial buffer size in bytes. The buffer grows to fit long lines.
const bufferSize = 256 << 10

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

	chunkSize int  // see readChunks
	endsInCR  bool // see findLineEnds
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
		if s.endsInCR {
			replaceCR(s.buf[s.end:][:n])
		}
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

// findLineEnds turns the CRs of the whole input into line feeds, if the buffered text has lines that end so. Excel does that in
// "CSV (Macintosh)". A cell can still contain a line feed, and binary data has about as many of either.
func (s *source) findLineEnds() {
	text := s.window()[:min(len(s.window()), sampleSize)]
	alone := bytes.Count(text, []byte("\r")) - bytes.Count(text, []byte("\r\n"))
	lineFeeds := bytes.Count(bytes.TrimRight(text, "\n"), newlineByte)
	s.endsInCR = alone > max(1, rowsPerOutlier*lineFeeds) && !hasControl(text)
	if s.endsInCR {
		replaceCR(s.window())
	}
}

func replaceCR(text []byte) {
	for i, c := range text {
		if c == '\r' {
			text[i] = '\n'
		}
	}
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
	if readErr.Line > 0 { // The sample starts below any title.
		readErr.Line += s.line - 1
	}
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
