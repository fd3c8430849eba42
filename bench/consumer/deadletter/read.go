package deadletter

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// A JournalError says which line of a journal is wrong.
type JournalError struct {
	Name string // of the file
	Line int    // from 1
	Err  error
}

func (e *JournalError) Error() string { return fmt.Sprintf("%s:%d: %v", e.Name, e.Line, e.Err) }

// Unwrap returns what is wrong with the line.
func (e *JournalError) Unwrap() error { return e.Err }

// A Tail is where a journal ends.
type Tail struct {
	Lines int    // that count
	Bytes int64  // that they take
	Torn  int64  // bytes after them, which a crash cut off and which never counted
	Chain string // of the last line: who keeps it elsewhere sees later whether the past was changed
	last  chain
}

// Read returns the queue that a journal tells of, in memory, and where the journal ends.
// The queue is nil if there is no line. What a crash left of the last steps is left out:
// nobody was told that they were taken. Any other mistake is a [*JournalError]. Name is
// the file's, for messages.
func Read(r io.Reader, name string) (*Queue, Tail, error) {
	var (
		queue *Queue
		open  *batch // whose last line is yet to come
		tail  Tail
		last  chain
		lines = bufio.NewReaderSize(r, maxLine)
		size  int64
	)
	for number := 1; ; number++ {
		text, err := lines.ReadSlice('\n')
		size += int64(len(text))
		switch {
		case errors.Is(err, io.EOF) && queue == nil && !beginsHeader(text):
			err = errNoJournal
		case errors.Is(err, io.EOF):
			tail.Torn = size - tail.Bytes
			tail.Chain = tail.last.String()
			return queue, tail, nil
		case errors.Is(err, bufio.ErrBufferFull):
			err = fmt.Errorf("longer than %d bytes: not a line of a journal", maxLine)
		case err != nil:
			return nil, tail, fmt.Errorf("%s: %w", name, err)
		case bytes.HasSuffix(text, []byte("\r\n")) && (queue != nil || beginsHeader(text)):
			err = errConverted
		case queue == nil:
			queue, last, err = readHeader(text[:len(text)-1])
		default:
			if open == nil {
				open = queue.batch()
			}
			var more bool
			if last, more, err = open.read(text[:len(text)-1], last); err == nil && !more {
				open.commit()
				open = nil
			}
		}
		if err != nil {
			return nil, tail, &JournalError{name, number, err}
		}
		if open == nil {
			tail = Tail{Lines: number, Bytes: size, last: last}
		}
	}
}

var errConverted = errors.New("its line ends are CR LF, not LF: somebody converted the file, so take the original")

var errNoJournal = errors.New("not a journal: its first line has another form")

// beginsHeader tells whether a text without its end may be of a header: what is not must
// not be taken for a torn journal, and cut off.
func beginsHeader(text []byte) bool {
	const begin = `{"schema":"` + Schema + `"`
	n := min(len(text), len(begin))
	return string(text[:n]) == begin[:n]
}

func readHeader(text []byte) (*Queue, chain, error) {
	var h header
	after, err := readLine(text, chain{}, &h)
	switch {
	case errors.Is(err, ErrChain) && !beginsHeader(text):
		return nil, after, errNoJournal
	case err != nil:
		return nil, after, err
	case h.Schema != Schema:
		return nil, after, fmt.Errorf("schema %q: this reads %s: update keyspread", h.Schema, Schema)
	}
	queue, err := New(h.Order)
	return queue, after, err
}

// read takes the step of a line, and tells whether the next line belongs to it.
func (b *batch) read(text []byte, before chain) (after chain, more bool, err error) {
	var l line
	if after, err = readLine(text, before, &l); err != nil {
		return before, false, err
	}
	return after, l.More, b.add(l.entry())
}
