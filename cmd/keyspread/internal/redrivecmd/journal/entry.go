package journal

import (
	"errors"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
)

// Time is a timestamp on the same clock as the dedup store.
type Time = dedup.Time

// An Entry is one state transition of a record, and one line of the journal.
type Entry struct {
	Time Time
	ID   string
	From State // must equal the record's current state
	To   State

	Actor  string // the responsible person, service or policy; required
	Reason string // required
	Note   string // manual follow-up; required for [Incompatible]

	Failure     *Failure    // set only on arrival
	ApprovedBy  string      // set only on the transition to the first check
	Check       *Check      // set when the transition results from a check
	Disposition Disposition // set only on the transition to a final state
	Settled     bool        // the effect was applied by hand, and the ID is used up; set only with [Refused]

	// Transform is the program that converted the payload, if any. It has at most [MaxTransformBytes].
	Transform string
}

// A Failure describes why a message was dead-lettered.
type Failure struct {
	Class   deadletter.Class `json:"class"`             // required
	Service string           `json:"service,omitempty"` // the failed service, e.g. payments
	Scope   string           `json:"scope,omitempty"`   // scope of its dedup keys, which outlives a change of its name
	Cluster string           `json:"cluster,omitempty"` // ID of the cluster that has the dead letter
	Parent  string           `json:"parent,omitempty"`  // ID of the record whose replay failed, if any
	Waiting bool             `json:"waiting,omitempty"` // The record has no dead letter; see [Queue.SettleWaiting].

	// Origin is the earliest time at which the effect could have been applied: when the first message
	// with this dedup key was produced. Use the creation time of the event, minus any clock skew, and not
	// the timestamp of a retry. It is 0 if unknown.
	Origin Time `json:"-"`
	// Retention is the consumer's [dedup.Guard.Retention] at the time of the failure. Once it has
	// elapsed since Origin, a message without a dedup record is [Unsafe]. The journal stores the
	// value because raising the TTL afterwards does not restore deleted records.
	Retention time.Duration `json:"retentionNanos,omitempty"`

	// Only earlier journals have these. Do not set Error, because it can contain data of the record.
	Error    string `json:"error,omitempty"`
	Location string `json:"message,omitempty"` // where the message is, if the ID does not say
}

// A Check is the result of the schema check or the idempotency check.
type Check struct {
	Of      State  `json:"of"` // SchemaCheck or IdempotencyCheck
	Passed  bool   `json:"passed"`
	Finding string `json:"found"` // human-readable; required
}

// A Disposition is the detailed outcome of a record in a final state.
type Disposition uint8

const (
	// Reprocessed means that the message was sent to its original topic.
	Reprocessed Disposition = iota + 1
	// Transformed means that the message was converted to the current schema and reprocessed.
	Transformed
	// Bounced means that the replay failed. A new record tracks the message.
	Bounced

	// AlreadyDone means that the effect had already been applied.
	AlreadyDone
	// Incompatible means that the message failed the schema check and needs manual handling.
	Incompatible
	// Unsafe means that the effect may have been applied. An operator resolves the record with
	// [Replayer.ReplayUnsafe] or [Queue.Archive].
	Unsafe
	// PastRetention means that the dead-letter topic deleted the record before a replay.
	PastRetention
	// Refused means that an operator rejected the replay.
	Refused
	// Superseded means that a later message of the key made the replay pointless. Only earlier journals have it.
	Superseded
)

var dispositionNames = [...]string{
	Reprocessed: "reprocessed", Transformed: "transformed", Bounced: "bounced",
	AlreadyDone: "already-done", Incompatible: "incompatible", Unsafe: "unsafe", PastRetention: "past-retention",
	Refused: "refused", Superseded: "superseded",
}

// state returns the final state that corresponds to d.
func (d Disposition) state() State {
	if d <= Bounced {
		return Replayed
	}
	return Archived
}

// String returns the name used in journals.
func (d Disposition) String() string { return nameOf(dispositionNames[:], int(d), "disposition") }

// MarshalText implements encoding.TextMarshaler.
func (d Disposition) MarshalText() ([]byte, error) {
	return marshalName(dispositionNames[:], int(d), "disposition")
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Disposition) UnmarshalText(text []byte) error {
	return unmarshalName(d, dispositionNames[:], text, "disposition")
}

// Arrival returns the entry that quarantines a message after its retries are exhausted.
func Arrival(id string, now Time, actor string, failure Failure) Entry {
	return Entry{Time: now, ID: id, To: Quarantined, Actor: actor, Reason: "retries are exhausted", Failure: &failure}
}

var (
	// ErrEvidence means that an entry lacks a field that the audit trail requires.
	ErrEvidence = errors.New("evidence is missing")
	// ErrUnchecked means that a transition requires a check that has not passed.
	ErrUnchecked = errors.New("a check has not passed")
	// ErrStateChanged means that the record is not in the expected state.
	ErrStateChanged = errors.New("the record's state has changed")
	// ErrNotFound means that no record has the given ID.
	ErrNotFound = errors.New("no such record")
	// ErrDuplicate means that a record with the ID exists.
	ErrDuplicate = errors.New("the record already exists")
)

// A TransitionError reports a rejected transition and wraps the cause.
type TransitionError struct {
	ID       string
	From, To State
	Err      error
}

// Error names the record, the transition and the cause.
func (e *TransitionError) Error() string {
	return fmt.Sprintf("record %q, from %s to %s: %v", e.ID, e.From, e.To, e.Err)
}

// Unwrap returns the cause, such as [ErrNotAllowed].
func (e *TransitionError) Unwrap() error { return e.Err }

func (e *Entry) refused(cause error) error { return &TransitionError{e.ID, e.From, e.To, cause} }
