package redrive

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Enumerations used in scenarios.
type (
	ChangeKind string // compatibility of a schema change
	Checks     string // checks that run before a replay
	Claims     string // scope of a dedup claim
	Direction  string // replay order
	KeyPolicy  string // handling of keys that have a dead letter
)

// The first value of each optional enumeration is its default.
const (
	Compatible ChangeKind = "compatible" // old messages remain readable
	Converts   ChangeKind = "converts"   // old messages can be converted
	Breaks     ChangeKind = "breaks"     // old messages are unusable

	BothChecks  Checks = "both"
	SchemaOnly  Checks = "schema"
	Idempotency Checks = "idempotency"
	NoCheck     Checks = "none" // like SchemaOnly, also disables dedup in the consumer

	EachStep     Claims = "step"
	WholeMessage Claims = "message" // a replay repeats the steps that had succeeded

	FIFO Direction = "fifo"
	LIFO Direction = "lifo"

	SkipAhead     KeyPolicy = "skip-ahead"     // later messages are processed immediately
	HoldKey       KeyPolicy = "hold"           // later messages are dead-lettered too
	SequenceGuard KeyPolicy = "sequence-guard" // stale replays are dropped; unsafe for deltas such as payments
)

// Names implements config.Enum.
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

// A Rate is a replay rate in messages per tick.
type Rate float64

// Special rates. The zero Rate is also unlimited.
const (
	Unlimited Rate = math.MaxFloat64
	// Safe selects [Drain.SafeRate].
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
			return fmt.Errorf("invalid rate %q: use unlimited, safe, or messages per tick, e.g. 20", text)
		}
		*r = Rate(x)
	}
	return nil
}

// A Range is an inclusive range of message numbers, written like 2000..2011.
type Range struct{ First, Last int }

// MarshalText implements encoding.TextMarshaler.
func (s Range) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%d..%d", s.First, s.Last), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Range) UnmarshalText(text []byte) error {
	first, last, _ := strings.Cut(string(text), "..")
	a, err := strconv.Atoi(first)
	b, invalid := strconv.Atoi(last)
	if err != nil || invalid != nil || a < 0 || b < a {
		return fmt.Errorf("invalid message range %q: use FIRST..LAST, e.g. 2000..2011", text)
	}
	*s = Range{a, b}
	return nil
}

func within(spans []Range, message int) bool {
	for _, s := range spans {
		if s.First <= message && message <= s.Last {
			return true
		}
	}
	return false
}
