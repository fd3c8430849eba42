package journal

import "fmt"

// A Record is the current state of a dead-lettered message. Actor, Reason and Note describe its
// last transition.
type Record struct {
	ID      string
	Failure Failure

	// Quarantined is when the message first entered the queue. A failed replay does not reset it.
	Quarantined Time
	// Replays counts earlier replays of the same message.
	Replays int

	State       State
	Since       Time // time of the last transition
	ApprovedBy  string
	Disposition Disposition // set in final states
	Settled     bool        // the record is [Refused], and was settled by hand; see [Queue.Settle]

	Actor, Reason, Note string

	passed      [End]bool // indexed by SchemaCheck and IdempotencyCheck
	wasUnsafe   bool
	transformed bool // the last transition had a Transform
}

// AwaitsApproval reports whether nobody has decided on the record yet.
func (r Record) AwaitsApproval() bool { return r.State == Quarantined || r.State == UnderReview }

// Approved reports whether the record is approved and has not finished its checks.
func (r Record) Approved() bool { return r.State == SchemaCheck || r.State == IdempotencyCheck }

// Unresolved reports whether the record still needs an operator: it is not in a final state, or it is [Unsafe].
func (r Record) Unresolved() bool { return !r.State.final() || r.Disposition == Unsafe }

// InDoubt reports whether the record is [Unsafe], or a [Replayer.ReplayUnsafe] of it was interrupted.
func (r Record) InDoubt() bool { return r.wasUnsafe && r.Unresolved() }

// Reopenable reports whether a check has archived the record as [AlreadyDone] or [Incompatible]. Such a record can be
// approved again, because the check may have used a wrong store or schema, or lacked a transform.
func (r Record) Reopenable() bool {
	return r.Disposition == AlreadyDone || r.Disposition == Incompatible
}

// Status returns one word for the record. It is the name of its state until it is approved, and "approved" during
// the checks. In a final state it is the name of its disposition, except that a plain replay is "replayed".
func (r Record) Status() string {
	switch {
	case r.Approved():
		return "approved"
	case r.State.final() && r.Disposition != Reprocessed:
		return r.Disposition.String()
	}
	return r.State.String()
}

// transition validates e and applies it to r. [Queue.Move] and [Read] both use it, so journals
// obey the same rules as live changes.
func (o Order) transition(r *Record, e Entry) error {
	if e.From != r.State {
		return fmt.Errorf("%w: it is in %s", ErrStateChanged, r.State)
	}
	// A refusal stays final, but can get a new reason or be settled later. Nothing undoes a settlement.
	refusesAgain := r.Disposition == Refused && e.To == Archived && e.Disposition == Refused
	amends := refusesAgain && !r.Settled && (e.Settled || e.Reason != r.Reason)
	if e.From == Archived && r.Disposition != Unsafe && !r.Reopenable() && !amends {
		return fmt.Errorf("%w: %s is final", ErrNotAllowed, Archived)
	}
	if err := checkEdge(allowed[o], e.From, e.To); err != nil && !amends {
		return err
	}
	if err := o.validate(r, e); err != nil {
		return err
	}
	if e.From == Start {
		r.ID = e.ID
		r.Failure = *e.Failure
		r.Quarantined = e.Time
	}
	if e.From == Archived {
		clear(r.passed[:])
	}
	if e.ApprovedBy != "" {
		r.ApprovedBy = e.ApprovedBy
	}
	if e.Check != nil && e.Check.Passed {
		r.passed[e.Check.Of] = true
	}
	if e.To.final() {
		r.wasUnsafe = e.Disposition == Unsafe
	}
	r.transformed = e.Transform != ""
	r.State = e.To
	r.Since = e.Time
	r.Disposition = e.Disposition
	r.Settled = e.Settled
	r.Actor = e.Actor
	r.Reason = e.Reason
	r.Note = e.Note
	return nil
}

// validate checks that e has the fields that its transition requires.
func (o Order) validate(r *Record, e Entry) error {
	missing := func(what string, values ...any) error {
		return fmt.Errorf("%w: %s", ErrEvidence, fmt.Sprintf(what, values...))
	}
	first, _ := o.checks()
	switch {
	case e.ID == "":
		return missing("ID is required")
	case e.Time < 0:
		return missing("time must not be negative")
	case e.Actor == "":
		return missing("actor is required")
	case e.Reason == "":
		return missing("reason is required")
	case len(e.Transform) > MaxTransformBytes:
		return missing("transform must not be longer than %d bytes", MaxTransformBytes)
	case (e.From == Start) != (e.Failure != nil):
		return missing("failure must be set on arrival, and only then")
	case e.From == Start && e.Failure.Class == "":
		return missing("failure class is required")
	case (e.To == first && e.From == UnderReview) != (e.ApprovedBy != ""):
		return missing("approvedBy must be set on entering the first check, and only then")
	case e.To.final() != (e.Disposition != 0):
		return missing("disposition must be set on entering a final state, and only then")
	case e.To.final() && e.Disposition.state() != e.To:
		return missing("disposition %s is invalid in state %s", e.Disposition, e.To)
	case e.Settled && e.Disposition != Refused:
		return missing("settled requires the disposition %s", Refused)
	}
	if err := validateCheck(e); err != nil {
		return err
	}
	if e.To == Replayed {
		for _, check := range []State{SchemaCheck, IdempotencyCheck} {
			if !r.passed[check] && e.Check.Of != check {
				return fmt.Errorf("%w: %s", ErrUnchecked, check)
			}
		}
	}
	return nil
}

func validateCheck(e Entry) error {
	c := e.Check
	forward := (e.From == SchemaCheck || e.From == IdempotencyCheck) && e.To != Archived
	failed := func(check State) bool { return c != nil && c.Of == check && !c.Passed }
	switch {
	case c != nil && c.Of != SchemaCheck && c.Of != IdempotencyCheck:
		return fmt.Errorf("%w: %s is not a check", ErrEvidence, c.Of)
	case c != nil && c.Finding == "":
		return fmt.Errorf("%w: the %s has no finding", ErrEvidence, c.Of)
	case forward && (c == nil || c.Of != e.From || !c.Passed):
		return fmt.Errorf("%w: %s", ErrUnchecked, e.From)
	case !forward && c != nil && c.Passed:
		return fmt.Errorf("%w: a passed check cannot lead to %s", ErrEvidence, e.To)
	case e.Disposition == Incompatible && (!failed(SchemaCheck) || e.Note == ""):
		return fmt.Errorf("%w: a failed schema check and a note are required", ErrEvidence)
	case (e.Disposition == AlreadyDone || e.Disposition == Unsafe) && !failed(IdempotencyCheck):
		return fmt.Errorf("%w: a failed idempotency check is required", ErrEvidence)
	}
	return nil
}
