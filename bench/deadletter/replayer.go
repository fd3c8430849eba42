package deadletter

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A Message is what the dead-letter topic has of a record.
type Message struct {
	Key     dedup.Key // of its effect, as the consumer makes it
	Version int       // of its schema, from 1
	Payload []byte
}

// A Replayer takes approved records through both checks to their final state. No record
// gets past it without them, whoever approved it.
//
// It claims with the very store of the normal consumer. That nothing was applied is true
// only for as long as the claim lasts: a delayed retry may land between a look and the
// replay.
type Replayer struct {
	queue *Queue
	store dedup.Store
	o     ReplayerOptions

	mu   sync.Mutex
	busy map[string]bool // records that are being replayed
}

// ReplayerOptions say how a [Replayer] works. Those without a default are required.
type ReplayerOptions struct {
	Actor      string      // who the journal names
	Schemas    *Schemas    // of the messages
	Clock      func() Time // of the store: [dedup.Now] in programs
	Classifier Classifier  // of failed replays; without one they are [Unclassified]

	// RepeatsAreSafe says that the receiver of the effects drops one whose key it has had.
	// Without it a message whose effect may have been applied, since its consumer crashed
	// or got no answer ([dedup.ErrMaybeApplied]), is archived as [Unsafe] for a person to
	// look after. Stores that forget expired claims cannot tell: see [dedup.Claim].
	RepeatsAreSafe bool
}

// NewReplayer returns a replayer. The store is the one that the consumer claims with.
func NewReplayer(queue *Queue, store dedup.Store, o ReplayerOptions) (*Replayer, error) {
	switch {
	case queue == nil:
		return nil, errors.New("replayer: no queue")
	case o.Actor == "":
		return nil, errors.New("replayer: no actor: say who the journal names")
	case o.Schemas == nil || len(o.Schemas.Versions) == 0:
		return nil, errors.New("replayer: no schema: give its versions, at least one")
	}
	if _, err := dedup.NewGuard(store, dedup.FailClosed, o.Clock); err != nil {
		return nil, fmt.Errorf("replayer: %w", err)
	}
	return &Replayer{queue: queue, store: store, o: o, busy: map[string]bool{}}, nil
}

var (
	// ErrNotApproved: the record waits for somebody to decide.
	ErrNotApproved = errors.New("nobody approved the record for replay")
	// ErrBusy: somebody else has the claim of the message, or replays the record. Try
	// again when the lease is over.
	ErrBusy = errors.New("somebody else is at it")
)

// A Handler is how the consumer handles a message, see [dedup.Effect].
type Handler func(ctx context.Context, payload []byte, token dedup.Token) (result []byte, err error)

// Replay handles a message again, under its claim, unless a check says no. If the handler
// fails the message has bounced: the record is final, and a new one, which names it as its
// parent, waits for the next fix.
//
// An error without a disposition leaves the record where it is: try again. With one it
// says what else went wrong: why the message bounced, or that its effect is not recorded.
func (p *Replayer) Replay(ctx context.Context, id string, m Message, handle Handler) (Disposition, error) {
	return p.replay(id, m, func(fit Fit) outcome {
		var found outcome
		found.verdict, found.err = p.claim(ctx, m.Key, fit, func(ctx context.Context, token dedup.Token) ([]byte, error) {
			found.free = fmt.Sprintf("not applied yet, claimed with token %d", token)
			result, err := handle(ctx, fit.Payload, token)
			if err != nil && ctx.Err() == nil {
				found.bounced = err
			}
			return result, err
		})
		return found
	})
}

// Resend sends a message to its topic again, unless a check says no. The consumer there
// claims it, so the claim of the check is given back before. If it fails there it comes
// back as a record whose [Failure] names this one as its parent. Errors are as those of
// Replay.
func (p *Replayer) Resend(ctx context.Context, id string, m Message, send func(ctx context.Context, payload []byte) error) (Disposition, error) {
	return p.replay(id, m, func(fit Fit) outcome {
		verdict, err := p.claim(ctx, m.Key, fit, func(context.Context, dedup.Token) ([]byte, error) { return nil, errFree })
		if errors.Is(err, errFree) {
			if err = send(ctx, fit.Payload); err == nil {
				verdict = dedup.Applied
			}
		}
		return outcome{verdict: verdict, free: "not applied yet", err: err}
	})
}

// What a claim ends with that is not used for an effect.
var (
	errUnfit  = errors.New("the schema check has not passed")
	errUnsafe = fmt.Errorf("an earlier claim ended without a word: %w", dedup.ErrMaybeApplied) // which keeps the claim
	errFree   = errors.New("the key is free")
)

// claim is the idempotency check, and what is done under its claim if both checks pass.
func (p *Replayer) claim(ctx context.Context, key dedup.Key, fit Fit, effect dedup.Effect) (dedup.Verdict, error) {
	store := &witness{Store: p.store}
	guard, err := dedup.NewGuard(store, dedup.FailClosed, p.o.Clock) // a replay can wait
	if err != nil {
		return dedup.Wait, err
	}
	verdict, _, err := guard.Do(ctx, key, func(ctx context.Context, token dedup.Token) ([]byte, error) {
		switch {
		case store.tookOver && !p.o.RepeatsAreSafe:
			return nil, errUnsafe
		case !fit.Fits:
			return nil, errUnfit
		}
		return effect(ctx, token)
	})
	return verdict, err
}

// A witness remembers whether a claim took another one over.
type witness struct {
	dedup.Store
	tookOver bool
}

func (w *witness) Claim(ctx context.Context, key dedup.Key, now Time) (dedup.Claim, error) {
	claim, err := w.Store.Claim(ctx, key, now)
	w.tookOver = claim.TookOver
	return claim, err
}

// Unwrap lets the guard see what kind of store it is.
func (w *witness) Unwrap() dedup.Store { return w.Store }

// An outcome is what the idempotency check, and what followed under its claim, came to.
type outcome struct {
	verdict dedup.Verdict
	free    string // what the check found, if it passed
	bounced error  // why the handler failed
	err     error
}

// replay checks and applies, and writes all steps of the record at once.
func (p *Replayer) replay(id string, m Message, apply func(Fit) outcome) (Disposition, error) {
	if !p.begin(id) {
		return 0, fmt.Errorf("record %q: %w", id, ErrBusy)
	}
	defer p.end(id)
	r, ok := p.queue.Get(id)
	switch {
	case !ok:
		return 0, fmt.Errorf("record %q: %w", id, ErrUnknown)
	case r.State.Final():
		return 0, fmt.Errorf("record %q: %w: it is %s", id, ErrMoved, r.State)
	case r.State != SchemaCheck && r.State != IdempotencyCheck:
		return 0, fmt.Errorf("record %q is %s: %w", id, r.State, ErrNotApproved)
	}
	f := finish{replayer: p, record: &r, fit: p.o.Schemas.Check(m.Version, m.Payload)}
	if !f.fit.Fits && p.queue.order == SchemaFirst {
		return f.incompatible()
	}
	found := apply(f.fit)
	f.free = found.free
	switch {
	case errors.Is(found.err, errUnfit):
		f.free = "not applied yet"
		return f.incompatible()
	case errors.Is(found.err, errUnsafe):
		return f.unsafe()
	case found.verdict == dedup.Skipped:
		return f.alreadyDone()
	case found.bounced != nil:
		return f.bounced(found.bounced)
	case errors.Is(found.err, dedup.ErrInProgress):
		return 0, fmt.Errorf("record %q: %w", id, ErrBusy)
	case found.verdict == dedup.Wait:
		return 0, fmt.Errorf("record %q: %w", id, found.err)
	}
	return f.replayed(found.err)
}

func (p *Replayer) begin(id string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy[id] {
		return false
	}
	p.busy[id] = true
	return true
}

func (p *Replayer) end(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.busy, id)
}
