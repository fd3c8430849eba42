package journal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A State is a stage in the life of a record.
type State uint8

const (
	// Start is the pseudo-state before a record arrives.
	Start State = iota
	// Quarantined means that retries are exhausted and the record awaits review.
	Quarantined
	// UnderReview means that an operator or a policy is deciding whether to replay.
	UnderReview
	// SchemaCheck tests whether the current consumer can read the message.
	SchemaCheck
	// IdempotencyCheck tests whether the effect was already applied.
	IdempotencyCheck
	// Replayed is the final state of a message that passed both checks and was sent again.
	Replayed
	// Archived is the final state of a message that is not replayed.
	Archived
	// End is the pseudo-state after a final state. No record enters it.
	End
)

var stateNames = [...]string{
	Start: "start", Quarantined: "quarantined", UnderReview: "under-review", SchemaCheck: "schema-check",
	IdempotencyCheck: "idempotency-check", Replayed: "replayed", Archived: "archived", End: "end",
}

// String returns the name used in journals.
func (s State) String() string { return nameOf(stateNames[:], int(s), "state") }

// final reports whether s is a final state. Only a record that a check has archived can leave one.
func (s State) final() bool { return s == Replayed || s == Archived }

// MarshalText implements encoding.TextMarshaler.
func (s State) MarshalText() ([]byte, error) { return marshalName(stateNames[:], int(s), "state") }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *State) UnmarshalText(text []byte) error {
	return unmarshalName(s, stateNames[:], text, "state")
}

// An Order selects which check runs first. It matters for a message that fails both.
type Order uint8

const (
	// SchemaFirst archives a message that fails both checks as [Incompatible]. An operator who
	// then handles it manually may apply its effect a second time.
	SchemaFirst Order = iota + 1
	// IdempotencyFirst archives a message that fails both checks as [AlreadyDone].
	IdempotencyFirst
)

var orderNames = [...]string{SchemaFirst: "schema-first", IdempotencyFirst: "idempotency-first"}

// String returns the name used in journals.
func (o Order) String() string { return nameOf(orderNames[:], int(o), "order") }

// MarshalText implements encoding.TextMarshaler.
func (o Order) MarshalText() ([]byte, error) { return marshalName(orderNames[:], int(o), "order") }

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Order) UnmarshalText(text []byte) error {
	return unmarshalName(o, orderNames[:], text, "order")
}

// checks returns the two check states in order.
func (o Order) checks() (first, second State) {
	if o == IdempotencyFirst {
		return IdempotencyCheck, SchemaCheck
	}
	return SchemaCheck, IdempotencyCheck
}

// An edge is a legal transition.
type edge struct{ From, To State }

// edges returns the transitions of the basic workflow.
func (o Order) edges() []edge {
	first, second := o.checks()
	return []edge{
		{Start, Quarantined},       // Retries are exhausted.
		{Quarantined, UnderReview}, // The review starts.
		{UnderReview, first},       // The replay is approved.
		{first, second},
		{first, Archived},
		{second, Replayed},
		{second, Archived},
		{Replayed, End},
		{Archived, End},
	}
}

// extensions returns the additional transitions for expiry, refusal and unsafe records.
func extensions() []edge {
	return []edge{
		{Quarantined, Archived}, // The retention has expired.
		{UnderReview, Archived}, // The replay is refused, or the retention has expired.
		{Archived, UnderReview}, // An operator reopens a record that a check has archived.
	}
}

// ErrNotAllowed means that the state machine has no such transition.
var ErrNotAllowed = errors.New("transition not allowed")

var allowed = [...][]edge{
	SchemaFirst:      append(SchemaFirst.edges(), extensions()...),
	IdempotencyFirst: append(IdempotencyFirst.edges(), extensions()...),
}

// checkEdge returns an error wrapping [ErrNotAllowed] unless edges contains the transition.
func checkEdge(edges []edge, from, to State) error {
	var targets []string
	for _, e := range edges {
		if e.From != from || e.To == End { // records never enter End
			continue
		}
		if e.To == to {
			return nil
		}
		targets = append(targets, e.To.String())
	}
	if len(targets) == 0 {
		return fmt.Errorf("%w: %s is final", ErrNotAllowed, from)
	}
	return fmt.Errorf("%w: %s leads to %s", ErrNotAllowed, from, strings.Join(targets, " or "))
}

func nameOf(names []string, i int, kind string) string {
	if i < len(names) && names[i] != "" {
		return names[i]
	}
	return fmt.Sprintf("%s %d", kind, i)
}

func marshalName(names []string, i int, kind string) ([]byte, error) {
	if i >= len(names) || names[i] == "" {
		return nil, fmt.Errorf("invalid %s %d: use one of the constants", kind, i)
	}
	return []byte(names[i]), nil
}

func unmarshalName[T ~uint8](to *T, names []string, text []byte, kind string) error {
	i := slices.Index(names, string(text))
	if i < 0 || len(text) == 0 {
		known := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
		return fmt.Errorf("unknown %s %q: use one of %s", kind, text, strings.Join(known, ", "))
	}
	*to = T(i)
	return nil
}
