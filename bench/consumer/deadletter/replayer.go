package deadletter

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A Message is the content of a record, read from the dead-letter topic.
type Message struct {
	Key     dedup.Key // the dedup key that the consumer uses
	Version int       // schema version, starting at 1
	Payload []byte

	// MaybeApplied, if set, says why the effect may have been applied without a trace in the dedup store.
	// The record is then [Unsafe], unless the store shows that it is done.
	MaybeApplied string
}

// A Replayer runs both checks on approved records and replays the records that pass.
//
// [Replayer.Replay] holds a claim in the consumer's dedup store, because a delayed retry could apply the effect
// between a lookup and the replay. After [Replayer.Resend], the consumer's own claim prevents that.
type Replayer struct {
	queue *Queue
	store dedup.Store
	guard *dedup.Guard
	o     ReplayerOptions

	mu   sync.Mutex
	busy map[string]bool // records that are being replayed
}

// ReplayerOptions configures a [Replayer]. Actor, Schemas and Clock are required.
type ReplayerOptions struct {
	Actor      string // name written to the journal
	Schemas    SchemaChecker
	Clock      func() Time // the store's clock, normally [dedup.Now]
	Classifier Classifier  // classifies failed replays; the default is [Unclassified]

	// Retention applies to records whose [Failure] has none.
	Retention time.Duration

	// RepeatsAreSafe declares that the effect is idempotent, however late it is repeated. No record is
	// then archived as [Unsafe]. Do not set it if the receiver's idempotency keys expire.
	RepeatsAreSafe bool
}

// NewReplayer returns a replayer for queue. store must be the consumer's dedup store.
func NewReplayer(queue *Queue, store dedup.Store, o ReplayerOptions) (*Replayer, error) {
	switch {
	case queue == nil:
		return nil, errors.New("replayer: queue is required")
	case o.Actor == "":
		return nil, errors.New("replayer: Actor is required")
	case o.Schemas == nil:
		return nil, errors.New("replayer: Schemas is required")
	}
	guard, err := dedup.NewGuard(store, dedup.FailClosed, o.Clock)
	if err != nil {
		return nil, fmt.Errorf("replayer: %w", err)
	}
	if guard.Transactional() {
		return nil, errors.New("replayer: a rollback would undo journaled replays: pass the store without InTx")
	}
	return &Replayer{queue: queue, store: store, guard: guard, o: o, busy: map[string]bool{}}, nil
}

var (
	// ErrNotApproved means that the record still awaits approval.
	ErrNotApproved = errors.New("the record is not approved for replay")
	// ErrBusy means that the dedup key is claimed, or that another call is working on the record.
	// An idempotency check that finds an expired claim renews it, which also causes this error.
	// Try again after the lease.
	ErrBusy = errors.New("the record cannot be processed yet")
	// ErrUnsafe means that the record was archived as [Unsafe] and needs a person's decision.
	ErrUnsafe = errors.New("the replay is unsafe and needs a person's decision")
	// ErrIncompatible means that the record was archived as [Incompatible].
	ErrIncompatible = errors.New("the message is incompatible with the current schema")
)

// A Handler processes a message. See [dedup.Effect].
type Handler func(ctx context.Context, payload []byte, token dedup.Token) (result []byte, err error)

// Replay runs both checks and, if they pass, calls handle while holding the claim. If handle
// fails, the record becomes [Bounced] and the message is quarantined as a new record.
//
// A nil error means that the effect was applied, now or earlier. An error without a disposition
// leaves the record unfinished: try again. With a disposition the error is [ErrUnsafe],
// [ErrIncompatible], the handler's error, or a failure to record the applied effect.
func (p *Replayer) Replay(ctx context.Context, id string, m Message, handle Handler) (Disposition, error) {
	return p.replay(ctx, id, m, nil, p.handling(ctx, m.Key, handle))
}

func (p *Replayer) handling(ctx context.Context, key dedup.Key, handle Handler) func(*attempt) outcome {
	return func(f *attempt) outcome {
		var found outcome
		found.verdict, found.err = p.claim(ctx, key, f, func(ctx context.Context, token dedup.Token) ([]byte, error) {
			f.idempotency += fmt.Sprintf(", claimed with token %d", token)
			result, err := handle(ctx, f.schema.Payload, token)
			if err != nil && ctx.Err() == nil {
				found.bounced = err
			}
			return result, err
		})
		return found
	}
}

// A Sender produces a message to its original topic.
type Sender func(ctx context.Context, payload []byte) error

// Resend runs both checks and, if they pass, sends the message to its original topic. It releases
// the claim first, so that the consumer can take it. If the consumer fails again, it should
// quarantine the message with id as the Parent of its [Failure]. Errors are the same as for
// Replay, except that nil means that the message was sent or already applied.
//
// The check does not cover the time until the copy is consumed. A consumer that must not repeat
// the effect has to call [dedup.Guard.DoAtMostOnce] with the origin of the first message.
//
// The record moves to the second check before it is sent, and stays there after a crash or a failed send.
// The next call counts it as replayed if its effect has been applied since, and otherwise sends it again.
func (p *Replayer) Resend(ctx context.Context, id string, m Message, send Sender) (Disposition, error) {
	return p.replay(ctx, id, m, nil, p.sending(ctx, m.Key, send))
}

func (p *Replayer) sending(ctx context.Context, key dedup.Key, send Sender) func(*attempt) outcome {
	return func(f *attempt) outcome {
		verdict, err := p.claim(ctx, key, f,
			func(context.Context, dedup.Token) ([]byte, error) { return nil, errUnclaimed })
		if !errors.Is(err, errUnclaimed) {
			return outcome{verdict: verdict, err: err, maybeSent: p.queue.MaybeSent(f.record.ID)}
		}
		if err = f.beforeSend(); err == nil {
			err = send(ctx, f.schema.Payload)
		}
		if err != nil {
			return outcome{verdict: dedup.Wait, err: err}
		}
		return outcome{verdict: dedup.Applied}
	}
}

// These errors make the guard release a claim without applying an effect.
var (
	errSchemaFailed = errors.New("the schema check has not passed")
	errUnclaimed    = errors.New("the key is free")
)

// claim runs the idempotency check. If both checks pass, it runs effect while holding the claim.
func (p *Replayer) claim(ctx context.Context, key dedup.Key, f *attempt, effect dedup.Effect) (dedup.Verdict, error) {
	apply := func(ctx context.Context, token dedup.Token) ([]byte, error) {
		if !f.schema.Compatible {
			return nil, errSchemaFailed
		}
		if err := f.reopen(); err != nil {
			return nil, err
		}
		return effect(ctx, token)
	}
	switch {
	case f.decision != nil:
		f.reason = f.decision.By + " confirmed that the effect was not applied"
	case p.o.RepeatsAreSafe:
		f.reason = "the effect is declared idempotent"
	default:
		f.reason, f.idempotency = "both checks passed", "not applied yet"
		return p.atMostOnce(ctx, key, f, apply)
	}
	f.idempotency = f.reason
	verdict, _, err := p.guard.Do(ctx, key, apply)
	return verdict, err
}

// An outcome is the result of the idempotency check and the handler.
type outcome struct {
	verdict dedup.Verdict
	bounced error // the handler's error
	err     error

	maybeSent bool // an earlier attempt began to send the message
}

// replay implements Replay, Resend and their variants for unsafe records.
func (p *Replayer) replay(
	ctx context.Context, id string, m Message, d *Decision, apply func(*attempt) outcome,
) (Disposition, error) {
	if err := p.begin(id); err != nil {
		return 0, err
	}
	defer p.end(id)
	r, err := p.eligible(id, d)
	if err != nil {
		return 0, err
	}
	f := attempt{replayer: p, record: &r, decision: d, maybeApplied: m.MaybeApplied}
	f.schema = p.o.Schemas.Check(m.Version, m.Payload)
	if f.schema.Err != nil {
		return 0, fmt.Errorf("record %q: the schema check failed to run: %w", id, f.schema.Err)
	}
	if !f.schema.Compatible && p.queue.order == SchemaFirst {
		return f.incompatible()
	}
	found := apply(&f)
	switch {
	case errors.Is(found.err, errSchemaFailed):
		return f.incompatible()
	case found.verdict == dedup.Skipped && found.maybeSent:
		return p.queue.ConfirmSent(id, p.o.Actor, "the effect was applied after an interrupted send", p.o.Clock())
	case found.verdict == dedup.Skipped:
		return f.alreadyDone()
	case found.bounced != nil:
		return f.bounced(found.bounced)
	case errors.Is(found.err, dedup.ErrUnknownOutcome):
		return f.unsafe(found.err.Error())
	case found.verdict == dedup.Wait:
		return 0, p.unfinished(ctx, id, m.Key, found.err)
	}
	return f.replayed(found.err)
}

// eligible returns the record if it may be replayed. It must be approved or, if d is not nil,
// archived as Unsafe.
func (p *Replayer) eligible(id string, d *Decision) (Record, error) {
	r, ok := p.queue.Get(id)
	switch {
	case !ok:
		return r, fmt.Errorf("record %q: %w", id, ErrNotFound)
	case d != nil:
		if r.Disposition != Unsafe {
			return r, fmt.Errorf("record %q: %w: it is not archived as unsafe", id, ErrStateChanged)
		}
		if d.By == "" || d.Reason == "" {
			return r, fmt.Errorf("record %q: %w: set By and Reason of the decision", id, ErrEvidence)
		}
	case r.State.Final():
		return r, fmt.Errorf("record %q: %w: it is %s", id, ErrStateChanged, r.State)
	case r.State != SchemaCheck && r.State != IdempotencyCheck:
		return r, fmt.Errorf("record %q is %s: %w", id, r.State, ErrNotApproved)
	}
	return r, nil
}

// unfinished wraps a retryable error from the guard. If the key is claimed, it returns ErrBusy
// with the time to wait.
func (p *Replayer) unfinished(ctx context.Context, id string, key dedup.Key, err error) error {
	if !errors.Is(err, dedup.ErrInProgress) {
		return fmt.Errorf("record %q: %w", id, err)
	}
	now, wait := p.o.Clock(), "when the lease has ended"
	if held, ok, err := p.store.Peek(ctx, key, now); err == nil && ok && held.Outcome == dedup.InProgress {
		wait = fmt.Sprint("in ", time.Duration(held.Expires-now).Truncate(time.Second)+time.Second)
	}
	return fmt.Errorf("record %q: %w: the last attempt or idempotency check still has a lease on its dedup key: "+
		"try again %s", id, ErrBusy, wait)
}

func (p *Replayer) begin(id string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy[id] {
		return fmt.Errorf("record %q: %w: another call is working on it", id, ErrBusy)
	}
	p.busy[id] = true
	return nil
}

func (p *Replayer) end(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.busy, id)
}
