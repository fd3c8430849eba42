package deadletter

import (
	"errors"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A Time is an instant of the caller's clock, the one of its dedup store.
type Time = dedup.Time

// An Entry is one step of one record with its evidence, and one line of the journal.
type Entry struct {
	Time Time
	ID   string // of the record
	From State  // where the record is: if it is elsewhere by now, nothing happens
	To   State

	Actor  string // who or what did it: a person, a service, a policy; required
	Reason string // why; required
	Note   string // what is left to do by hand; required for [Incompatible]

	Failure     *Failure    // of a record that arrives, nil of all others
	ApprovedBy  string      // who said that the record may be replayed, on the step to the first check
	Check       *Check      // what a check found, on the step that follows from it
	Disposition Disposition // what became of the message, on the step to a final state
}

// A Failure is why a message is in the queue.
type Failure struct {
	Class   Class  `json:"class"`             // required: a policy and a person decide by it
	Service string `json:"service,omitempty"` // that failed, such as payments
	Error   string `json:"error,omitempty"`   // as it was raised
	Parent  string `json:"parent,omitempty"`  // the record whose replay failed, if this one comes from that
	Message string `json:"message,omitempty"` // where the message is, unless the record's ID says it

	// Origin is the earliest time at which the effect could have been applied: when the first message
	// with this dedup key was produced. Use the creation time of the event, minus any clock skew, and not
	// the timestamp of a retry. It is 0 if unknown.
	Origin Time `json:"-"`
	// Retention is the [dedup.Guard.Retention] of the consumer. Later than Origin plus Retention, a
	// message without a dedup record is [Unsafe]. The journal stores the value because raising the TTL
	// afterwards does not restore deleted records.
	Retention time.Duration `json:"retentionNanos,omitempty"`
}

// A Check is what one of the two checks found.
type Check struct {
	Of     State  `json:"of"` // SchemaCheck or IdempotencyCheck
	Passed bool   `json:"passed"`
	Found  string `json:"found"` // in words; required
}

// A Disposition is what became of a message, which its final state alone does not say.
type Disposition uint8

const (
	// Reprocessed: it was handled again, or sent to its topic for that.
	Reprocessed Disposition = iota + 1
	// Transformed is Reprocessed after a conversion to the present schema.
	Transformed
	// Bounced: it was replayed and failed again. A new record has it now.
	Bounced

	// AlreadyDone: its effect had been applied.
	AlreadyDone
	// Incompatible: the present schema cannot take it. The note says what to do by hand.
	Incompatible
	// Unsafe: its effect may have been applied. A person decides with [Replayer.ReplayUnsafe]
	// or [Replayer.ConfirmApplied].
	Unsafe
	// PastRetention: nobody decided in time.
	PastRetention
	// Refused by a person.
	Refused
	// Superseded: a later message of its key makes it pointless, or harmful.
	Superseded
)

var dispositionNames = [...]string{
	Reprocessed: "reprocessed", Transformed: "transformed", Bounced: "bounced",
	AlreadyDone: "already-done", Incompatible: "incompatible", Unsafe: "unsafe", PastRetention: "past-retention", Refused: "refused", Superseded: "superseded",
}

// Dispositions returns all of them.
func Dispositions() []Disposition {
	var all []Disposition
	for d := Reprocessed; d <= Superseded; d++ {
		all = append(all, d)
	}
	return all
}

// State returns the final state of a message with the disposition.
func (d Disposition) State() State {
	if d <= Bounced {
		return Replayed
	}
	return Archived
}

// String returns the name that journals have.
func (d Disposition) String() string { return nameOf(dispositionNames[:], int(d), "disposition") }

// MarshalText implements encoding.TextMarshaler.
func (d Disposition) MarshalText() ([]byte, error) {
	return marshalName(dispositionNames[:], int(d), "disposition")
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Disposition) UnmarshalText(text []byte) error {
	return unmarshalName(d, dispositionNames[:], text, "disposition")
}

// Arrival returns the entry of a message whose retries are exhausted.
func Arrival(id string, now Time, actor string, failure Failure) Entry {
	return Entry{Time: now, ID: id, To: Quarantined, Actor: actor, Reason: "retries are exhausted", Failure: &failure}
}

var (
	// ErrEvidence is a step without what it needs to be understood later.
	ErrEvidence = errors.New("evidence is missing")
	// ErrUnchecked is a replay, or a step to the next check, without a passed check.
	ErrUnchecked = errors.New("a check has not passed")
	// ErrMoved: the record is not where the entry says it is.
	ErrMoved = errors.New("the record has moved")
	// ErrUnknown: no record has the ID.
	ErrUnknown = errors.New("no such record")
	// ErrKnown: a record has the ID already. A dead-letter queue may get a message
	// twice: its consumer goes on to the next.
	ErrKnown = errors.New("the record is known")
)

// A StepError says which step was refused. It wraps one of the errors above.
type StepError struct {
	ID       string
	From, To State
	Err      error
}

func (e *StepError) Error() string {
	return fmt.Sprintf("record %q, from %s to %s: %v", e.ID, e.From, e.To, e.Err)
}

// Unwrap returns why.
func (e *StepError) Unwrap() error { return e.Err }

func (e *Entry) refused(why error) error { return &StepError{e.ID, e.From, e.To, why} }
