package deadletter

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// A JournalError reports an invalid line of a journal.
type JournalError struct {
	Name string // file name
	Line int    // 1-based
	Err  error
}

func (e *JournalError) Error() string { return fmt.Sprintf("%s:%d: %v", e.Name, e.Line, e.Err) }

func (e *JournalError) Unwrap() error { return e.Err }

// A Tail describes the end of a journal.
type Tail struct {
	Lines int    // committed lines
	Bytes int64  // size of the committed lines
	Torn  int64  // size of an incomplete write after them
	Chain string // hash of the last line; store it elsewhere to detect tampering
	last  chain
}

// Read loads a journal into an in-memory queue, which is nil if the journal is empty. It ignores
// an incomplete last batch, since that write was never acknowledged. It reports other damage as a
// [*JournalError] with the given file name.
func Read(r io.Reader, name string) (*Queue, Tail, error) {
	var (
		queue *Queue
		open  *batch // the batch being read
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
			err = fmt.Errorf("invalid journal line: longer than %d bytes", maxLine)
		case err != nil:
			return nil, tail, fmt.Errorf("%s: %w", name, err)
		case bytes.HasSuffix(text, []byte("\r\n")) && (queue != nil || beginsHeader(text)):
			err = errCRLF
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

var errCRLF = errors.New("line endings were converted to CRLF: use the original file")

var errNoJournal = errors.New("not a journal: invalid header")

// beginsHeader reports whether text could be the start of a header. It keeps Open from truncating
// an unrelated file.
func beginsHeader(text []byte) bool {
	const begin = `{"schema":"` + journalSchema + `"`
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
	case h.Schema != journalSchema:
		return nil, after, fmt.Errorf("unsupported schema %q, want %s: update keyspread", h.Schema, journalSchema)
	}
	queue, err := New(h.Order)
	return queue, after, err
}

// read adds a line to the batch and reports whether the batch continues.
func (b *batch) read(text []byte, before chain) (after chain, more bool, err error) {
	var l line
	if after, err = readLine(text, before, &l); err != nil {
		return before, false, err
	}
	return after, l.More, b.add(l.entry())
}
