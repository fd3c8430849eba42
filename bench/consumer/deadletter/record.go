package deadletter

import "fmt"

// A Record is what the entries of one message come to.
type Record struct {
	ID      string
	Failure Failure

	// Quarantined is when the message first came into the queue: a replay that fails
	// does not make it younger.
	Quarantined Time
	// Replays is how often it was replayed before this record.
	Replays int

	State       State
	Since       Time // when the state began
	ApprovedBy  string
	Disposition Disposition // of a final state

	Actor, Reason, Note string // of the last step

	passed [End]bool // by the state of the check
}

// Passed tells whether the record has passed a check.
func (r *Record) Passed(check State) bool { return check < End && r.passed[check] }

// undecided tells whether nobody has approved the record, nor archived it.
func (r *Record) undecided() bool {
	return r.ApprovedBy == "" && (r.State == Quarantined || r.State == UnderReview)
}

// step takes a record one step on, or says why not. It is the whole state machine:
// [Queue.Move] and the reader of journals both go through it.
func (o Order) step(r *Record, e Entry) error {
	if e.From != r.State {
		return fmt.Errorf("%w: it is in %s", ErrMoved, r.State)
	}
	if e.From == Archived && r.Disposition != Unsafe {
		return fmt.Errorf("%w: %s is final", ErrNotAllowed, Archived)
	}
	if err := Allows(allowed[o], e.From, e.To); err != nil {
		return err
	}
	if err := o.evidence(r, e); err != nil {
		return err
	}
	if e.From == Start {
		r.ID, r.Failure, r.Quarantined = e.ID, *e.Failure, e.Time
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
	r.State, r.Since, r.Disposition = e.To, e.Time, e.Disposition
	r.Actor, r.Reason, r.Note = e.Actor, e.Reason, e.Note
	return nil
}

// evidence says what an entry lacks.
func (o Order) evidence(r *Record, e Entry) error {
	missing := func(what string, values ...any) error {
		return fmt.Errorf("%w: %s", ErrEvidence, fmt.Sprintf(what, values...))
	}
	first, _ := o.Checks()
	switch {
	case e.ID == "":
		return missing("an ID that tells the record from all others")
	case e.Time < 0:
		return missing("time: it is never negative")
	case e.Actor == "":
		return missing("actor: who or what did this?")
	case e.Reason == "":
		return missing("reason: why?")
	case (e.From == Start) != (e.Failure != nil):
		return missing("failure: an arrival has one, no other step does")
	case e.From == Start && e.Failure.Class == "":
		return missing("failure class: why is the message here?")
	case (e.To == first && e.From == UnderReview) != (e.ApprovedBy != ""):
		return missing("approvedBy: the step to the first check has it, no other does")
	case e.To.Final() != (e.Disposition != 0):
		return missing("disposition: a final step has one, no other does")
	case e.To.Final() && e.Disposition.State() != e.To:
		return missing("%s is no disposition of %s", e.Disposition, e.To)
	}
	if err := checked(e); err != nil {
		return err
	}
	if e.To == Replayed {
		for _, check := range []State{SchemaCheck, IdempotencyCheck} {
			if !r.Passed(check) && e.Check.Of != check {
				return fmt.Errorf("%w: %s", ErrUnchecked, check)
			}
		}
	}
	return nil
}

// checked says what the result of a check lacks.
func checked(e Entry) error {
	c := e.Check
	forward := (e.From == SchemaCheck || e.From == IdempotencyCheck) && e.To != Archived
	failed := func(check State) bool { return c != nil && c.Of == check && !c.Passed }
	switch {
	case c != nil && c.Of != SchemaCheck && c.Of != IdempotencyCheck:
		return fmt.Errorf("%w: %s is not a check", ErrEvidence, c.Of)
	case c != nil && c.Found == "":
		return fmt.Errorf("%w: what the %s found", ErrEvidence, c.Of)
	case forward && (c == nil || c.Of != e.From || !c.Passed):
		return fmt.Errorf("%w: %s", ErrUnchecked, e.From)
	case !forward && c != nil && c.Passed:
		return fmt.Errorf("%w: a check that passed leads on, not to %s", ErrEvidence, e.To)
	case e.Disposition == Incompatible && (!failed(SchemaCheck) || e.Note == ""):
		return fmt.Errorf("%w: what the schema check found, and a note that says what to do by hand", ErrEvidence)
	case (e.Disposition == AlreadyDone || e.Disposition == Unsafe) && !failed(IdempotencyCheck):
		return fmt.Errorf("%w: what the idempotency check found", ErrEvidence)
	}
	return nil
}
