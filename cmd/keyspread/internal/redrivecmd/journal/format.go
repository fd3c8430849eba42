package journal

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
	"unique"
)

// A journal is a JSON Lines file: a header followed by one [Entry] per line. The last field of
// each line is its chain hash, the SHA-256 of the previous hash and the line up to that field.
// Changing, adding or removing a line invalidates all later hashes.

const journalSchema = "keyspread/journal/v1"

// Size limits in bytes. maxLine bounds memory use on a corrupt file. It is large enough for an
// entry whose strings all have maxText bytes and are fully escaped.
const (
	maxText = 2 << 10
	maxLine = 256 << 10
)

// MaxTransformBytes is the size of the longest program that a journal records.
const MaxTransformBytes = 8 << 10

// A chain is the hash of a line and all lines before it.
type chain [sha256.Size]byte

// chainBytes is the length of a line's suffix, from chainField to the closing brace.
const (
	chainField = `,"chain":"`
	chainBytes = len(chainField) + 2*sha256.Size + len(`"}`)
)

func (c chain) String() string { return hex.EncodeToString(c[:]) }

// next returns the chain hash of the following line. body is that line up to its chain field. For
// the header, c is zero and is left out of the hash.
func (c chain) next(body []byte) (next chain) {
	h := sha256.New()
	if c != (chain{}) {
		h.Write(c[:])
	}
	h.Write(body)
	h.Sum(next[:0])
	return next
}

// A header is the first line of a journal.
type header struct {
	Schema string `json:"schema"`
	Order  Order  `json:"order"`
}

// A line is the JSON form of an [Entry].
type line struct {
	Time        Timestamp    `json:"time"`
	ID          string       `json:"id"`
	From        State        `json:"from"`
	To          State        `json:"to"`
	Actor       string       `json:"actor"`
	Reason      string       `json:"reason"`
	Note        string       `json:"note,omitempty"`
	Failure     *failureLine `json:"failure,omitempty"`
	ApprovedBy  string       `json:"approvedBy,omitempty"`
	Check       *Check       `json:"check,omitempty"`
	Disposition Disposition  `json:"disposition,omitempty"`
	Settled     bool         `json:"settled,omitempty"`
	Transform   string       `json:"transform,omitempty"`

	// More is set on every line of a batch except the last. Readers ignore an incomplete batch.
	More bool `json:"more,omitempty"`
}

type failureLine struct {
	Failure
	Origin Timestamp `json:"origin,omitzero"`
}

// A Timestamp is a [Time] that is encoded in RFC 3339 format with nanosecond precision.
type Timestamp Time

// String formats t in UTC.
func (t Timestamp) String() string { return time.Unix(0, int64(t)).UTC().Format(time.RFC3339Nano) }

// MarshalText implements encoding.TextMarshaler.
func (t Timestamp) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Timestamp) UnmarshalText(text []byte) error {
	read, err := time.Parse(time.RFC3339Nano, string(text))
	if err != nil {
		return fmt.Errorf("invalid time %q: use the format 2026-01-31T12:00:00Z", text)
	}
	if *t = Timestamp(read.UnixNano()); *t < 0 || !read.Equal(time.Unix(0, int64(*t))) {
		return fmt.Errorf("time %q is outside the years 1970 to 2262", text)
	}
	return nil
}

// appendLine appends value as a journal line and returns the line's chain hash.
func appendLine(to []byte, before chain, value any) ([]byte, chain, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return to, before, fmt.Errorf("journal line: %w", err)
	}
	body := text[:len(text)-1]
	after := before.next(body)
	to = append(append(append(to, body...), chainField...), after.String()...)
	return append(to, "\"}\n"...), after, nil
}

// ErrChain means that a line's chain hash is wrong.
var ErrChain = errors.New("broken hash chain: this or an earlier line was changed, added or removed")

// A lineReader decodes lines until one is invalid. A decoder for each line would make most of the garbage.
type lineReader struct {
	object  bytes.Buffer
	decoder *json.Decoder
}

func newLineReader() *lineReader {
	r := new(lineReader)
	r.decoder = json.NewDecoder(&r.object)
	r.decoder.DisallowUnknownFields()
	return r
}

// read verifies the chain hash of text, which has no newline, and decodes it into value.
func (r *lineReader) read(text []byte, before chain, value any) (chain, error) {
	at := len(text) - chainBytes
	if at < 1 {
		return before, ErrChain
	}
	after := before.next(text[:at])
	if string(text[at:]) != chainField+after.String()+`"}` {
		return before, ErrChain
	}
	r.object.Write(text[:at])
	r.object.WriteByte('}')
	end := r.decoder.InputOffset() + int64(r.object.Len())
	if err := r.decoder.Decode(value); err != nil {
		return before, fmt.Errorf("invalid journal line: %w", err)
	}
	if r.decoder.InputOffset() != end {
		return before, errors.New("invalid journal line: more than one object")
	}
	return after, nil
}

func (e *Entry) line() line {
	l := line{
		Time: Timestamp(e.Time), ID: e.ID, From: e.From, To: e.To, Actor: e.Actor, Reason: e.Reason, Note: e.Note,
		ApprovedBy: e.ApprovedBy, Check: e.Check, Disposition: e.Disposition, Settled: e.Settled, Transform: e.Transform,
	}
	if e.Failure != nil {
		l.Failure = &failureLine{*e.Failure, Timestamp(e.Failure.Origin)}
	}
	return l
}

func (l *line) entry() Entry {
	e := Entry{
		Time: Time(l.Time), ID: l.ID, From: l.From, To: l.To, Actor: l.Actor, Note: l.Note,
		ApprovedBy: l.ApprovedBy, Check: l.Check, Disposition: l.Disposition, Settled: l.Settled, Transform: l.Transform,
		Reason: unique.Make(l.Reason).Value(), // Most records share their reason.
	}
	if l.Failure != nil {
		e.Failure = &l.Failure.Failure
		e.Failure.Origin = Time(l.Failure.Origin)
	}
	return e
}

// A JournalError reports an invalid line of a journal.
type JournalError struct {
	Name string // file name
	Line int    // 1-based
	Err  error
}

// Error returns "name:line: cause".
func (e *JournalError) Error() string { return fmt.Sprintf("%s:%d: %v", e.Name, e.Line, e.Err) }

// Unwrap returns the cause.
func (e *JournalError) Unwrap() error { return e.Err }

// A Tail describes the end of a journal.
type Tail struct {
	Bytes int64  // size of the committed lines
	Torn  int64  // size of an incomplete write after the committed lines
	Chain string // hash of the last line; store it elsewhere to detect tampering
	last  chain
}

// Read loads a journal into an in-memory queue, which is nil if the journal is empty. It ignores
// an incomplete last batch, since that write was never acknowledged. It reports other damage as a
// [*JournalError] with the given file name.
func Read(r io.Reader, name string) (*Queue, Tail, error) {
	var (
		queue   *Queue
		open    *batch // the batch being read
		tail    Tail
		last    chain
		lines   = bufio.NewReaderSize(r, maxLine)
		entries = newLineReader()
		size    int64
	)
	for number := 1; ; number++ {
		text, err := lines.ReadSlice('\n')
		size += int64(len(text))
		switch {
		case errors.Is(err, io.EOF) && queue == nil && !isHeaderPrefix(text):
			err = errNoJournal
		case errors.Is(err, io.EOF):
			tail.Torn = size - tail.Bytes
			tail.Chain = tail.last.String()
			return queue, tail, nil
		case errors.Is(err, bufio.ErrBufferFull):
			err = fmt.Errorf("invalid journal line: longer than %d bytes", maxLine)
		case err != nil:
			return nil, tail, fmt.Errorf("%s: %w", name, err)
		case bytes.HasSuffix(text, []byte("\r\n")) && (queue != nil || isHeaderPrefix(text)):
			err = errCRLF
		case queue == nil:
			queue, last, err = readHeader(text[:len(text)-1])
		default:
			if open == nil {
				open = queue.batch()
			}
			var more bool
			if last, more, err = open.read(entries, text[:len(text)-1], last); err == nil && !more {
				open.commit()
				open = nil
			}
		}
		if err != nil {
			return nil, tail, &JournalError{name, number, err}
		}
		if open == nil {
			tail = Tail{Bytes: size, last: last}
		}
	}
}

var errCRLF = errors.New("line endings were converted to CRLF: use the original file")

var errNoJournal = errors.New("not a journal: invalid header")

// isHeaderPrefix reports whether text could be the start of a header. It keeps Open from truncating
// an unrelated file.
func isHeaderPrefix(text []byte) bool {
	const begin = `{"schema":"` + journalSchema + `"`
	n := min(len(text), len(begin))
	return string(text[:n]) == begin[:n]
}

func readHeader(text []byte) (*Queue, chain, error) {
	var h header
	after, err := newLineReader().read(text, chain{}, &h)
	switch {
	case errors.Is(err, ErrChain) && !isHeaderPrefix(text):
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
func (b *batch) read(r *lineReader, text []byte, before chain) (after chain, more bool, err error) {
	var l line
	if after, err = r.read(text, before, &l); err != nil {
		return before, false, err
	}
	return after, l.More, b.add(l.entry())
}
