package deadletter

import (
	"errors"
	"fmt"
)

// An attempt is one replay of a record. A crash leaves the record unfinished, and the next attempt
// reads the outcome from the dedup store.
type attempt struct {
	replayer     *Replayer
	record       *Record
	schema       SchemaResult
	idempotency  string    // finding of the idempotency check, if it passed
	decision     *Decision // nil unless a person replays an unsafe record
	maybeApplied string    // see Message.MaybeApplied
	reason       string    // why the replay was allowed
}

func (f *attempt) incompatible() (Disposition, error) {
	return f.unprocessed(ErrIncompatible, Entry{
		Disposition: Incompatible, Reason: "incompatible with the current schema",
		Note:  "needs manual handling: " + f.schema.Finding,
		Check: &Check{Of: SchemaCheck, Finding: f.schema.Finding},
	})
}

func (f *attempt) alreadyDone() (Disposition, error) {
	return f.write(Entry{
		Disposition: AlreadyDone, Reason: "the effect was already applied",
		Check: &Check{Of: IdempotencyCheck, Finding: "already applied"},
	})
}

func (f *attempt) unsafe(cause string) (Disposition, error) {
	return f.unprocessed(ErrUnsafe, Entry{
		Disposition: Unsafe, Reason: cause, Note: "ask the receiver whether the effect was applied",
		Check: &Check{Of: IdempotencyCheck, Finding: cause},
	})
}

// unprocessed archives the record and returns an error, so that the caller cannot mistake it for success.
func (f *attempt) unprocessed(kind error, last Entry) (Disposition, error) {
	disposition, err := f.write(last)
	if err != nil {
		return 0, err
	}
	return disposition, fmt.Errorf("record %q: %w: %s", f.record.ID, kind, last.Check.Finding)
}

// reopen journals an operator's decision about an unsafe record. It does nothing unless the record
// is still archived.
func (f *attempt) reopen() error {
	if f.record.State != Archived {
		return nil
	}
	queue := f.replayer.queue
	first, _ := queue.order.Checks()
	err := queue.decide(f.record.ID, *f.decision, f.replayer.o.Clock(), Entry{To: first, ApprovedBy: f.decision.By})
	if err == nil {
		f.record.State = first
	}
	return err
}

// replayed journals a successful replay. storeErr is the error, if any, from recording the
// completion.
func (f *attempt) replayed(storeErr error) (Disposition, error) {
	last := Entry{Disposition: Reprocessed, Reason: f.reason}
	if f.schema.Converted > 0 {
		last.Disposition = Transformed
	}
	if storeErr != nil {
		last.Note = storeErr.Error()
	}
	disposition, err := f.write(last)
	return disposition, errors.Join(storeErr, err)
}

// bounced journals a failed replay and quarantines the message as a new record.
func (f *attempt) bounced(cause error) (Disposition, error) {
	r := f.record
	failure := r.Failure
	failure.Class, failure.Error, failure.Parent = f.replayer.o.Classifier.Classify(cause), cause.Error(), r.ID
	if failure.Message == "" {
		failure.Message = r.ID
	}
	next := Arrival(fmt.Sprintf("%s~%d", failure.Message, r.Replays+1), 0, f.replayer.o.Actor, failure)
	next.Reason = "replay failed"
	disposition, err := f.write(Entry{Disposition: Bounced, Reason: f.reason + ", but the handler failed"}, next)
	return disposition, errors.Join(cause, err)
}

func (f *attempt) passed(check State) *Check {
	if check == SchemaCheck {
		return &Check{Of: check, Passed: true, Finding: f.schema.Finding}
	}
	return &Check{Of: check, Passed: true, Finding: f.idempotency}
}

// toSecondCheck returns the transition from the first check to the second.
func (f *attempt) toSecondCheck() Entry {
	first, second := f.replayer.queue.order.Checks()
	return Entry{
		Time: f.replayer.o.Clock(), ID: f.record.ID, From: first, To: second, Actor: f.replayer.o.Actor,
		Reason: "passed", Check: f.passed(first),
	}
}

// beforeSend journals that the message is about to be sent. See [Queue.MaybeSent].
func (f *attempt) beforeSend() error {
	e := f.toSecondCheck()
	if f.record.State == e.To {
		return nil
	}
	f.record.State = e.To
	return f.replayer.queue.Move(e)
}

// MaybeSent reports whether [Replayer.Resend] began to send the record and has not journaled the result.
func (q *Queue) MaybeSent(id string) bool {
	r, _ := q.Get(id)
	_, second := q.order.Checks()
	return r.State == second
}

// ConfirmSent finishes a record for which [Queue.MaybeSent] is true. The reason gives the evidence.
func (q *Queue) ConfirmSent(id, actor, reason string, now Time) (Disposition, error) {
	_, second := q.order.Checks()
	if err := q.Move(Entry{
		Time: now, ID: id, From: second, To: Replayed, Disposition: Reprocessed, Actor: actor, Reason: reason,
		Check: &Check{Of: second, Passed: true, Finding: "passed before the send"},
	}); err != nil {
		return 0, err
	}
	return Reprocessed, nil
}

// write atomically journals the checks that passed, the final transition last, and the entries in
// more.
func (f *attempt) write(last Entry, more ...Entry) (Disposition, error) {
	if err := f.reopen(); err != nil {
		return 0, err
	}
	first, second := f.replayer.queue.order.Checks()
	at := f.record.State
	var entries []Entry
	if at == first && (last.Check == nil || last.Check.Of != first) {
		entries, at = append(entries, f.toSecondCheck()), second
	}
	last.ID, last.From, last.To = f.record.ID, at, last.Disposition.State()
	if last.Check == nil {
		last.Check = f.passed(at)
	}
	entries = append(append(entries, last), more...)
	now := f.replayer.o.Clock()
	for i := range entries {
		entries[i].Time, entries[i].Actor = now, f.replayer.o.Actor
	}
	if err := f.replayer.queue.Move(entries...); err != nil {
		return 0, err
	}
	return last.Disposition, nil
}
