package ingest

import (
	"bytes"
	"io"
	"iter"
)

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
		if s.start() {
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
		case searched > MaxLine+len("\r"):
			l.err = s.tooLong(s.line, s.window())
		case s.err == nil:
			s.extend()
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

// take consumes a line and a terminator of end bytes.
func (l *Lines) take(line []byte, end int) ([]byte, bool) {
	text := dropCR(line)
	if len(text) > MaxLine {
		l.err = l.src.tooLong(l.src.line, l.src.window())
		return nil, false
	}
	if len(text) < len(line) && !l.crlf {
		l.crlf = true
		l.note(l.src.name + ": lines end with CR LF; the CR is removed from the keys")
	}
	l.src.pos += len(line) + end
	l.src.line++
	return text, true
}

func dropCR(line []byte) []byte {
	if n := len(line); n > 0 && line[n-1] == '\r' {
		return line[:n-1]
	}
	return line
}
