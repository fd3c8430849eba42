package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// A Message is the content of a record, read from the dead-letter topic.
type Message struct {
	Key     dedup.Key // the dedup key that the consumer uses
	Payload []byte
	Origin  Time // applies if the record's [Failure] has none
	// NotBefore is the earliest time at which the consumer can have had the message, if that is later than its origin.
	NotBefore Time

	// MaybeApplied, if set, says why the effect may have been applied without a trace in the dedup store.
	// The record is then [Unsafe], unless the store shows that it is done.
	MaybeApplied string
	// Unsent means that the topic was seen not to have an interrupted replay of this record. It lets
	// [Replayer.ReplayUnsafe] resume.
	Unsent bool
	// Settled means that the key is done because an operator has used it up, and not because of an effect.
	Settled bool
	// Veto, if set, is called once both checks have passed. Its error prevents the replay and leaves the record
	// unchanged.
	Veto func() error
}

// A SchemaResult is the result of the schema check.
type SchemaResult struct {
	Compatible bool
	Finding    string // human-readable; required
	// Transformed, if not nil, is the payload converted to the current schema. It is sent instead of the original.
	Transformed []byte
	Transform   string // the program that converted it, for the journal
}

// A Replayer runs both checks on approved records, and sends those that pass to their original topic.
// It is not safe for concurrent use.
type Replayer struct {
	queue *Queue
	guard *dedup.Guard
	o     ReplayerOptions
}

// ReplayerOptions configures a [Replayer]. Actor, Schema and Clock are required.
type ReplayerOptions struct {
	Actor string // name written to the journal
	// Schema checks a payload against the consumer's current schema. An error means that the check could not be
	// made, and leaves the record unchanged.
	Schema func(payload []byte) (SchemaResult, error)
	Clock  func() Time // the store's clock, normally [dedup.Now]

	// Retention applies to records whose [Failure] has none.
	Retention time.Duration
}

// NewReplayer returns a replayer for queue. store must be the consumer's dedup store.
func NewReplayer(queue *Queue, store dedup.Store, o ReplayerOptions) (*Replayer, error) {
	switch {
	case queue == nil:
		return nil, errors.New("replayer: queue is required")
	case o.Actor == "":
		return nil, errors.New("replayer: Actor is required")
	case o.Schema == nil:
		return nil, errors.New("replayer: Schema is required")
	}
	guard, err := dedup.NewGuard(store, dedup.FailClosed, o.Clock)
	if err != nil {
		return nil, fmt.Errorf("replayer: %w", err)
	}
	return &Replayer{queue: queue, guard: guard, o: o}, nil
}

// ErrNotApproved means that the record still awaits approval.
var ErrNotApproved = errors.New("the record is not approved for replay")

// A Sender produces a message to its original topic.
type Sender func(ctx context.Context, payload []byte) error

// Replay runs both checks on an approved record. It sends the message if they pass, and otherwise archives the
// record as [AlreadyDone], [Incompatible] or [Unsafe]. After an error the record is unfinished, and the call can be
// repeated. The error wraps [dedup.ErrInProgress] if the dedup key is claimed.
//
// The checks do not cover the time until the copy is consumed, so the consumer must claim the key too. A consumer
// that must not repeat the effect has to call [dedup.Guard.DoAtMostOnce] with the origin of the first message.
// If the consumer fails again, quarantine the message with id as the Parent of its [Failure].
//
// The record moves to the second check before it is sent, and stays there after a crash or a failed send.
// The next call counts it as replayed if its effect has been applied since, and otherwise sends it again.
func (p *Replayer) Replay(ctx context.Context, id string, m Message, send Sender) (Disposition, error) {
	r, ok := p.queue.Get(id)
	switch {
	case !ok:
		return 0, fmt.Errorf("record %q: %w", id, ErrNotFound)
	case r.State.final():
		return 0, fmt.Errorf("record %q: %w: it is %s", id, ErrStateChanged, r.State)
	case !r.Approved():
		return 0, fmt.Errorf("record %q is %s: %w", id, r.State, ErrNotApproved)
	}
	a := attempt{Replayer: p, record: r, message: m}
	return a.run(ctx, send)
}

// A Decision records who verified that the effect of an [Unsafe] record was not applied. Both
// fields are required and are journaled. Verify only after the last attempt with that dedup key,
// including attempts for other records.
type Decision struct {
	By     string // the person
	Reason string // the evidence, such as "the provider lists no charge for p-17"
}

// ReplayUnsafe replays an [Unsafe] record after a person has confirmed that its effect was not applied.
// The schema check still applies, and a completion in the store still gives [AlreadyDone]. The sender must pass
// the decision on, or a consumer that calls [dedup.Guard.DoAtMostOnce] refuses the message again.
//
// The decision is journaled before the send and covers only this call. After a crash, [Replayer.Replay] checks the
// record again. Errors are those of Replay, [ErrEvidence] if the decision is incomplete, and [ErrStateChanged] if
// the record is not unsafe.
func (p *Replayer) ReplayUnsafe(ctx context.Context, id string, d Decision, m Message, s Sender) (Disposition, error) {
	r, ok := p.queue.Get(id)
	switch {
	case !ok:
		return 0, fmt.Errorf("record %q: %w", id, ErrNotFound)
	case !r.InDoubt(), r.Disposition != Unsafe && !m.Unsent:
		return 0, fmt.Errorf("record %q: %w: it is not archived as unsafe", id, ErrStateChanged)
	case d.By == "" || d.Reason == "":
		return 0, fmt.Errorf("record %q: %w: set By and Reason of the decision", id, ErrEvidence)
	}
	a := attempt{Replayer: p, record: r, message: m, decision: &d}
	return a.run(ctx, s)
}

// An attempt is one replay of a record.
type attempt struct {
	*Replayer
	record   Record
	message  Message
	decision *Decision // nil unless a person replays an unsafe record
	schema   SchemaResult
}

func (a *attempt) run(ctx context.Context, send Sender) (Disposition, error) {
	id := a.record.ID
	if a.queue.order == SchemaFirst {
		if d, err := a.checkSchema(); d != 0 || err != nil {
			return d, err
		}
	}
	done, err := a.lookUp(ctx)
	switch {
	case errors.Is(err, dedup.ErrUnknownOutcome):
		return a.finish(Entry{
			Disposition: Unsafe, Reason: err.Error(), Note: "ask the receiver whether the effect was applied",
			Check: &Check{Of: IdempotencyCheck, Finding: err.Error()},
		})
	case err != nil:
		return 0, fmt.Errorf("record %q: %w", id, err)
	case done && a.queue.MaybeSent(id) && !a.message.Unsent:
		return a.queue.ConfirmSent(id, a.o.Actor, "the effect was applied after an interrupted send", a.o.Clock())
	case done && a.message.Settled:
		return a.finish(Entry{
			Disposition: AlreadyDone, Reason: "an operator has settled its ID",
			Check: &Check{Of: IdempotencyCheck, Finding: "settled by hand"},
		})
	case done:
		return a.finish(Entry{
			Disposition: AlreadyDone, Reason: "the effect was already applied",
			Check: &Check{Of: IdempotencyCheck, Finding: "already applied"},
		})
	}
	if a.queue.order == IdempotencyFirst {
		if d, err := a.checkSchema(); d != 0 || err != nil {
			return d, err
		}
	}
	return a.send(ctx, send)
}

// send replays a record that has passed both checks.
func (a *attempt) send(ctx context.Context, send Sender) (Disposition, error) {
	id := a.record.ID
	if a.message.Veto != nil {
		if err := a.message.Veto(); err != nil {
			return 0, fmt.Errorf("record %q: %w", id, err)
		}
	}

	// Entering the second check is the journal's only sign that the message may have been sent.
	if err := a.queue.Move(a.toSecondCheck()...); err != nil {
		return 0, err
	}
	a.record, _ = a.queue.Get(id)
	payload, last := a.message.Payload, Entry{Disposition: Reprocessed, Reason: "both checks passed"}
	if a.schema.Transformed != nil {
		payload = a.schema.Transformed
		last.Disposition = Transformed
		last.Transform = a.schema.Transform
	}
	if a.decision != nil {
		last.Reason = a.passed(IdempotencyCheck).Finding
	}
	if err := send(ctx, payload); err != nil {
		return 0, fmt.Errorf("record %q: %w", id, err)
	}
	last.Check = a.passed(a.record.State)
	return a.finish(last)
}

// errFree makes the guard release its claim, so that the consumer can take it.
var errFree = fmt.Errorf("the key is free: %w", dedup.ErrNotApplied)

// lookUp is the idempotency check. It goes through a guard, as the consumer does, and reports whether the effect is
// done. The error wraps [dedup.ErrUnknownOutcome] if the store cannot prove either answer.
func (a *attempt) lookUp(ctx context.Context) (done bool, err error) {
	var verdict dedup.Verdict
	var result []byte
	var doubt error
	origin := max(cmp.Or(min(a.record.Failure.Origin, a.record.Quarantined), a.message.Origin), a.message.NotBefore)
	free := func(context.Context, dedup.Token) ([]byte, error) {
		if a.decision == nil {
			doubt = a.doubt(origin)
		}
		return nil, errFree
	}
	if a.decision != nil {
		verdict, result, err = a.guard.Do(ctx, a.message.Key, free)
	} else {
		verdict, result, err = a.guard.DoAtMostOnce(ctx, a.message.Key, origin, free)
	}
	if errors.Is(err, errFree) {
		return false, doubt
	}
	// Only a replay that names the next round passes such a key.
	if outcome.Of(dedup.Record{Outcome: dedup.Done, Result: result}).Kind == outcome.Unknown {
		return false, errors.New("package consumer has stored an unknown outcome: use keyspread redrive")
	}
	return verdict == dedup.Skipped, err
}

// doubt returns why a free key does not prove that the effect was never applied, or nil. The retention recorded
// with the failure counts, because it may be shorter than the current one, which the guard has checked.
func (a *attempt) doubt(origin Time) error {
	retention := cmp.Or(a.record.Failure.Retention, a.o.Retention)
	var cause string
	switch age := time.Duration(a.o.Clock() - origin); {
	case retention <= 0:
		cause = "the consumer fails open or did not set Failure.Retention"
	case retention != dedup.Forever && origin <= 0:
		cause = "dedup entries expire and the age of the message is unknown"
	case age > retention:
		cause = fmt.Sprintf("the message is %s old and dedup entries were kept for %s",
			age.Round(time.Millisecond), retention)
	case a.record.Failure.Class == deadletter.UnknownOutcome:
		cause = "the consumer has reported an unknown outcome"
	case a.message.MaybeApplied != "":
		cause = a.message.MaybeApplied
	default:
		return nil
	}
	return fmt.Errorf("%w: %s", dedup.ErrUnknownOutcome, cause)
}

// checkSchema archives a record that fails the schema check. It returns 0 if the record passes.
func (a *attempt) checkSchema() (_ Disposition, err error) {
	if a.schema, err = a.o.Schema(a.message.Payload); err != nil {
		return 0, fmt.Errorf("record %q: the schema check failed to run: %w", a.record.ID, err)
	}
	if a.schema.Compatible {
		return 0, nil
	}
	return a.finish(Entry{
		Disposition: Incompatible, Reason: "incompatible with the current schema",
		Note:  "needs manual handling: " + a.schema.Finding,
		Check: &Check{Of: SchemaCheck, Finding: a.schema.Finding},
	})
}

func (a *attempt) passed(check State) *Check {
	finding := "not applied yet"
	switch {
	case check == SchemaCheck:
		finding = a.schema.Finding
	case a.decision != nil:
		finding = a.decision.By + " confirmed that the effect was not applied"
	}
	return &Check{Of: check, Passed: true, Finding: finding}
}

// toFirstCheck returns the entries that reopen an unsafe record with the person's decision. Other records need none.
func (a *attempt) toFirstCheck() []Entry {
	if a.record.State != Archived {
		return nil
	}
	first, _ := a.queue.order.checks()
	now, id, d := a.o.Clock(), a.record.ID, a.decision
	return []Entry{
		{Time: now, ID: id, From: Archived, To: UnderReview, Actor: d.By, Reason: d.Reason},
		{Time: now, ID: id, From: UnderReview, To: first, Actor: d.By, Reason: d.Reason, ApprovedBy: d.By},
	}
}

// toSecondCheck returns the entries that take the record through the first check, unless it is past it.
func (a *attempt) toSecondCheck() []Entry {
	first, second := a.queue.order.checks()
	if a.record.State == second {
		return nil
	}
	return append(a.toFirstCheck(), Entry{
		Time: a.o.Clock(), ID: a.record.ID, From: first, To: second, Actor: a.o.Actor, Reason: "passed",
		Check: a.passed(first), Transform: a.schema.Transform,
	})
}

// finish atomically journals the way to the check that decided, and the final transition last.
func (a *attempt) finish(last Entry) (Disposition, error) {
	first, second := a.queue.order.checks()
	entries, from := a.toSecondCheck(), second
	if last.Check.Of == first && a.record.State != second {
		entries = a.toFirstCheck()
		from = first
	}
	last.Time = a.o.Clock()
	last.ID = a.record.ID
	last.Actor = a.o.Actor
	last.From, last.To = from, last.Disposition.state()
	if err := a.queue.Move(append(entries, last)...); err != nil {
		return 0, err
	}
	return last.Disposition, nil
}

// MaybeSent reports whether [Replayer.Replay] began to send the record and has not journaled the result.
func (q *Queue) MaybeSent(id string) bool {
	r, _ := q.Get(id)
	_, second := q.order.checks()
	return r.State == second
}

// ConfirmSent finishes a record for which [Queue.MaybeSent] is true. The reason gives the evidence.
func (q *Queue) ConfirmSent(id, actor, reason string, now Time) (Disposition, error) {
	_, second := q.order.checks()
	d := Reprocessed
	if r, _ := q.Get(id); r.transformed {
		d = Transformed
	}
	if err := q.Move(Entry{
		Time: now, ID: id, From: second, To: Replayed, Disposition: d, Actor: actor, Reason: reason,
		Check: &Check{Of: second, Passed: true, Finding: "passed before the send"},
	}); err != nil {
		return 0, err
	}
	return d, nil
}
