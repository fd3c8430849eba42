package deadletter

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// A journal is lines of JSON. The first names the format and the order of the checks,
// each other one is an [Entry]. The last field of every line is the chain: the SHA-256 of
// the chain before it (nothing, in the first line) and the line up to that field. Who
// changes, drops or adds a line has to write all that follow anew.

// Schema names the format of journals.
const Schema = "keyspread/journal/v1"

// Bounds in bytes: of a text, so that any step can be written, and of a line, so that a
// damaged file cannot fill the memory. A line holds all texts of a step with every byte
// of them escaped.
const (
	maxText = 2 << 10
	maxLine = 256 << 10
)

// A chain is what a line adds to all lines before it.
type chain [sha256.Size]byte

// chainField is what stands before the chain in a line, and chainBytes what the field
// takes with the end of the object.
const (
	chainField = `,"chain":"`
	chainBytes = len(chainField) + 2*sha256.Size + len(`"}`)
)

func (c chain) String() string { return hex.EncodeToString(c[:]) }

// next returns the chain after a line, of which body is all before its chain field. Before
// the first line it is zero, and counts as nothing.
func (c chain) next(body []byte) (next chain) {
	h := sha256.New()
	if c != (chain{}) {
		h.Write(c[:])
	}
	h.Write(body)
	h.Sum(next[:0])
	return next
}

// A header is the first line.
type header struct {
	Schema string `json:"schema"`
	Order  Order  `json:"order"`
}

// A line is an entry as journals have it.
type line struct {
	Time        Instant      `json:"time"`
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

	// More: the next line belongs to this one, and without it neither counts.
	More bool `json:"more,omitempty"`
}

type failureLine struct {
	Failure
	Origin Instant `json:"origin,omitzero"`
}

// An Instant is a [Time] as people read it: 2026-01-31T12:00:00Z, to the nanosecond.
type Instant Time

// String returns the text of the instant.
func (t Instant) String() string { return time.Unix(0, int64(t)).UTC().Format(time.RFC3339Nano) }

// MarshalText implements encoding.TextMarshaler.
func (t Instant) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Instant) UnmarshalText(text []byte) error {
	read, err := time.Parse(time.RFC3339Nano, string(text))
	if err != nil {
		return fmt.Errorf("time %q: want one as in 2026-01-31T12:00:00Z", text)
	}
	if *t = Instant(read.UnixNano()); *t < 0 || !read.Equal(time.Unix(0, int64(*t))) {
		return fmt.Errorf("time %q: journals hold 1970 to 2262", text)
	}
	return nil
}

// appendLine appends a value with its chain as one line, and returns the chain.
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

// errEmpty is a file without a line.
var errEmpty = errors.New("empty: a journal has at least its first line")

// ErrChain is a line that does not continue the line before it.
var ErrChain = errors.New("the chain is broken: this line, or one before it, was changed, dropped or added")

// readLine decodes a line, without its end, after its chain was found right.
func readLine(text []byte, before chain, value any) (chain, error) {
	at := len(text) - chainBytes
	if at < 1 {
		return before, ErrChain
	}
	after := before.next(text[:at])
	if string(text[at:]) != chainField+after.String()+`"}` {
		return before, ErrChain
	}
	decoder := json.NewDecoder(io.MultiReader(bytes.NewReader(text[:at]), bytes.NewReader([]byte("}"))))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(value); err != nil {
		return before, fmt.Errorf("not a line of a journal: %w", err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return before, errors.New("not a line of a journal: more than one object")
	}
	return after, nil
}

func (e *Entry) line() line {
	l := line{
		Time: Instant(e.Time), ID: e.ID, From: e.From, To: e.To, Actor: e.Actor, Reason: e.Reason, Note: e.Note,
		ApprovedBy: e.ApprovedBy, Check: e.Check, Disposition: e.Disposition,
	}
	if e.Failure != nil {
		l.Failure = &failureLine{*e.Failure, Instant(e.Failure.Origin)}
	}
	return l
}

func (l *line) entry() Entry {
	e := Entry{
		Time: Time(l.Time), ID: l.ID, From: l.From, To: l.To, Actor: l.Actor, Reason: l.Reason, Note: l.Note,
		ApprovedBy: l.ApprovedBy, Check: l.Check, Disposition: l.Disposition,
	}
	if l.Failure != nil {
		e.Failure = &l.Failure.Failure
		e.Failure.Origin = Time(l.Failure.Origin)
	}
	return e
}
