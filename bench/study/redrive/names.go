package redrive

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Texts that are one of several names. Where one is missing the first is meant.
type (
	ChangeKind string // what becomes of messages of the version before
	Checks     string // what a replay has to pass
	Claims     string // what one claim stands for
	Direction  string // which records are sent first
	KeyPolicy  string // what becomes of the order of a key that has a record in the queue
)

// Their values.
const (
	Compatible ChangeKind = "compatible" // the present consumer reads them
	Converts   ChangeKind = "converts"   // a check can convert them
	Breaks     ChangeKind = "breaks"     // neither

	BothChecks  Checks = "both"
	SchemaOnly  Checks = "schema"
	Idempotency Checks = "idempotency" // the redrive asks the store in which the consumer claims
	NoCheck     Checks = "none"        // without the one above nobody claims anything

	EachStep     Claims = "step"
	WholeMessage Claims = "message" // a replay repeats the steps that had succeeded

	FIFO Direction = "fifo"
	LIFO Direction = "lifo"

	SkipAhead     KeyPolicy = "skip-ahead"     // later messages are handled as if nothing was missing
	HoldKey       KeyPolicy = "hold"           // they queue behind it
	SequenceGuard KeyPolicy = "sequence-guard" // a replay is dropped if a later one was handled: right for states, wrong for amounts
)

// Names implement config.Enum.
func (ChangeKind) Names() []string { return names(Compatible, Converts, Breaks) }
func (Checks) Names() []string     { return names(BothChecks, SchemaOnly, Idempotency, NoCheck) }
func (Claims) Names() []string     { return names(EachStep, WholeMessage) }
func (Direction) Names() []string  { return names(FIFO, LIFO) }
func (KeyPolicy) Names() []string  { return names(SkipAhead, HoldKey, SequenceGuard) }

func names[T ~string](all ...T) (list []string) {
	for _, name := range all {
		list = append(list, string(name))
	}
	return list
}

// A Rate is how many messages a redrive sends in a tick.
type Rate float64

// Rates that have a name. Not given is unlimited, too.
const (
	Unlimited Rate = math.MaxFloat64
	// Safe is what every partition can take beside its live traffic, see [Drain].
	Safe Rate = math.SmallestNonzeroFloat64
)

// OrNumber implements config.OrNumber.
func (Rate) OrNumber() {}

func (r Rate) String() string {
	switch r {
	case Unlimited, 0:
		return "unlimited"
	case Safe:
		return "safe"
	}
	return strconv.FormatFloat(float64(r), 'g', -1, 64)
}

// MarshalText implements encoding.TextMarshaler.
func (r Rate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Rate) UnmarshalText(text []byte) error {
	switch string(text) {
	case "unlimited":
		*r = Unlimited
	case "safe":
		*r = Safe
	default:
		x, err := strconv.ParseFloat(string(text), 64)
		if err != nil || !(x > 0 && x <= MaxMessages) {
			return fmt.Errorf("%q is no rate: want unlimited, safe, or messages a tick, as in 20", text)
		}
		*r = Rate(x)
	}
	return nil
}

// A Span is messages by their numbers, both included: 2000..2011.
type Span struct{ First, Last int }

// MarshalText implements encoding.TextMarshaler.
func (s Span) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%d..%d", s.First, s.Last), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Span) UnmarshalText(text []byte) error {
	first, last, _ := strings.Cut(string(text), "..")
	a, err := strconv.Atoi(first)
	b, wrong := strconv.Atoi(last)
	if err != nil || wrong != nil || a < 0 || b < a {
		return fmt.Errorf("%q is no span of messages: want the first and the last, as in 2000..2011", text)
	}
	*s = Span{a, b}
	return nil
}

func within(spans []Span, message int) bool {
	for _, s := range spans {
		if s.First <= message && message <= s.Last {
			return true
		}
	}
	return false
}
