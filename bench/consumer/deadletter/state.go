package deadletter

import (
	"errors"
	"fmt"
	"strings"
)

// A State is where a quarantined message stands.
type State uint8

const (
	// Start is before the queue: where a record comes from that arrives.
	Start State = iota
	// Quarantined: retries are exhausted, and nobody has looked yet.
	Quarantined
	// UnderReview: somebody, or a policy, decides whether it is replayed.
	UnderReview
	// SchemaCheck: does the present consumer read it?
	SchemaCheck
	// IdempotencyCheck: was its effect applied already?
	IdempotencyCheck
	// Replayed is final: both checks passed and the message was handled again.
	Replayed
	// Archived is final: the message is not replayed, and the journal says why.
	Archived
	// End is behind the queue: no record is in it.
	End
)

// States returns the six states that a record can be in.
func States() []State {
	return []State{Quarantined, UnderReview, SchemaCheck, IdempotencyCheck, Replayed, Archived}
}

var stateNames = [...]string{
	Start: "start", Quarantined: "quarantined", UnderReview: "under-review", SchemaCheck: "schema-check",
	IdempotencyCheck: "idempotency-check", Replayed: "replayed", Archived: "archived", End: "end",
}

// String returns the name that journals have.
func (s State) String() string { return nameOf(stateNames[:], int(s), "state") }

// Final tells whether a record stays in the state for ever. The exception is an [Unsafe] record,
// which a person can reopen.
func (s State) Final() bool { return s == Replayed || s == Archived }

// MarshalText implements encoding.TextMarshaler.
func (s State) MarshalText() ([]byte, error) { return marshalName(stateNames[:], int(s), "state") }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *State) UnmarshalText(text []byte) error {
	return unmarshalName(s, stateNames[:], text, "state")
}

// An Order says which of the two checks comes first. It changes what a message is
// archived for that fails both: schema first may hand one to people that was applied
// long ago, and that they apply again.
type Order uint8

const (
	// SchemaFirst is the order of the diagram.
	SchemaFirst Order = iota + 1
	// IdempotencyFirst never asks anybody about a message that is already done.
	IdempotencyFirst
)

var orderNames = [...]string{SchemaFirst: "schema-first", IdempotencyFirst: "idempotency-first"}

// Orders returns both.
func Orders() []Order { return []Order{SchemaFirst, IdempotencyFirst} }

// String returns the name that journals have.
func (o Order) String() string { return nameOf(orderNames[:], int(o), "order") }

// MarshalText implements encoding.TextMarshaler.
func (o Order) MarshalText() ([]byte, error) { return marshalName(orderNames[:], int(o), "order") }

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Order) UnmarshalText(text []byte) error {
	return unmarshalName(o, orderNames[:], text, "order")
}

// Checks returns the states of the checks as they follow each other.
func (o Order) Checks() (first, second State) {
	if o == IdempotencyFirst {
		return IdempotencyCheck, SchemaCheck
	}
	return SchemaCheck, IdempotencyCheck
}

// An Edge is a step that a record can take.
type Edge struct {
	From State  `json:"from"`
	To   State  `json:"to"`
	When string `json:"when"`
}

// Outcomes of a check, by its state.
var (
	passes = map[State]string{SchemaCheck: "compatible", IdempotencyCheck: "not applied yet"}
	fails  = map[State]string{SchemaCheck: "incompatible", IdempotencyCheck: "already applied, or unsafe"}
)

// Edges returns the nine steps of the diagram.
func (o Order) Edges() []Edge {
	first, second := o.Checks()
	return []Edge{
		{Start, Quarantined, "retries are exhausted"},
		{Quarantined, UnderReview, "on-call or automation looks at it"},
		{UnderReview, first, "approved as a candidate for replay"},
		{first, second, passes[first]},
		{first, Archived, fails[first]},
		{second, Replayed, passes[second]},
		{second, Archived, fails[second]},
		{Replayed, End, "handled again"},
		{Archived, End, "kept with its reason"},
	}
}

// Extensions returns the steps that real queues need and the diagram lacks.
func (o Order) Extensions() []Edge {
	afterSchema := IdempotencyCheck
	if _, second := o.Checks(); second == SchemaCheck {
		afterSchema = Replayed
	}
	return []Edge{
		{Quarantined, Archived, "past its retention"},
		{UnderReview, Archived, "refused, or past its retention"},
		{SchemaCheck, afterSchema, "incompatible, and converted"},
		{Start, Quarantined, "its replay failed: a new record that names its parent"},
		{Archived, UnderReview, "unsafe, and a person decides"},
	}
}

// ErrNotAllowed is a step that no edge has.
var ErrNotAllowed = errors.New("no such step")

// allowed are the edges and extensions of each order.
var allowed = [...][]Edge{
	SchemaFirst:      append(SchemaFirst.Edges(), SchemaFirst.Extensions()...),
	IdempotencyFirst: append(IdempotencyFirst.Edges(), IdempotencyFirst.Extensions()...),
}

// Allows returns nil if one of the edges leads from one state to the other, else an
// error that wraps [ErrNotAllowed] and says where the state leads.
func Allows(edges []Edge, from, to State) error {
	var ways []string
	for _, e := range edges {
		if e.From != from || e.To == End { // which is drawn, and where no record is
			continue
		}
		if e.To == to {
			return nil
		}
		ways = append(ways, e.To.String())
	}
	if len(ways) == 0 {
		return fmt.Errorf("%w: %s is final", ErrNotAllowed, from)
	}
	return fmt.Errorf("%w: %s leads to %s", ErrNotAllowed, from, strings.Join(ways, " or "))
}
