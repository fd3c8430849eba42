package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Guard ties claim and effect together: it claims a key, applies the effect if
// nobody else has, and records that it was applied.
//
// If a consumer crashes during an effect or exceeds its lease, the store cannot tell whether the effect
// was applied. The same is true after the TTL. The two methods differ in what they do then:
//
//   - [Guard.Do] applies the effect again (at-least-once). Use it if a repeat is acceptable, as for e-mail.
//     Also use it if the effect shares a transaction with the store (dedup/postgres), or if the receiver
//     rejects repeats by key or token.
//   - [Guard.DoAtMostOnce] returns [ErrUnknownOutcome]. Use it if a repeat does harm, as for a payment.
//
// # Waiting
//
// A message with the verdict Wait is not acknowledged: it is delivered again, and the
// messages of its key that come after it wait too. With [ErrInProgress] somebody else
// is at it, or crashed at it, and by the end of that claim's lease everything is known:
// Record.Expires of the store's Peek. Asking each second costs little and learns sooner
// if the other one finishes. After other errors the pause is a matter of load only.
//
// # When a store is down
//
// Guard and two tiers each have a [WhenDown]. The tiers' decides first, whether what is
// left of them can answer; the guard's decides about a claim that they could not answer:
//
//	guard        two tiers     hot down            durable down           both down
//	fail-closed  fail-closed   wait                skip, else wait        wait
//	fail-closed  durable-only  the durable decides skip, else wait        wait
//	fail-closed  fail-open     the durable decides the hot one decides    wait
//	fail-open    fail-closed   unprotected         skip, else unprotected unprotected
//	fail-open    durable-only  the durable decides skip, else unprotected unprotected
//	fail-open    fail-open     the durable decides the hot one decides    unprotected
//
// Skip: what the hot tier has as done is skipped, provided that it keeps the result or
// there is none. Where the hot one decides, an effect is applied once in this process
// and is not in the durable tier: the verdict is Unprotected there too. A guard on one
// store treats DurableOnly as FailClosed, since there is no other store to go on with.
// What is recommended: DurableOnly for the tiers, with [ClaimsDurable], without which it
// is refused; and for the guard what the owner of the effect can bear.
//
// # Shutting down
//
// End the contexts of [Guard.Do], or take no more messages; wait until all calls have
// returned; then close the stores, and last commit what was acknowledged and leave the
// group. An effect that has begun is completed or given back although its context has
// ended, which takes at most [FinishTimeout] if the store hangs: leave the process that
// much time (a termination grace period), or what was applied is applied again.
//
// # In a transaction
//
// On a store that works within a transaction (InTx of dedup/postgres) a verdict holds
// once that is committed, and nothing is acknowledged before. A failed effect wants a
// rollback, which frees the key too. Postgres has Apply for all of it, and
// [TwoTier.DoInTx] puts a hot tier before it.
type Guard struct {
	store    Store
	whenDown FailurePolicy
	clock    func() Time
	inTx     bool // the store works within a transaction of the caller
}

// An Effect is what must happen once: a charge, an e-mail. It passes the token on to a
// receiver that can refuse old ones, and returns a result for those who ask again. It
// should end, or give up, within half of the lease.
//
// The token is 0 where the store is down and the guard fails open: there is no claim,
// and nothing to fence with. A receiver that refuses tokens smaller than one it has seen
// would refuse it, and one that takes 0 for "no check" is not fenced meanwhile.
//
// An error means that nothing happened, and the next delivery tries again at once. If the effect may have
// happened, as after a broken connection, the error must wrap [ErrMaybeApplied]. Timeouts, context
// cancellation and panics are treated that way automatically.
type Effect func(ctx context.Context, token Token) (result []byte, err error)

var (
	// ErrInProgress means that another consumer holds the claim, or crashed while holding it.
	// The message is not processed. Do not acknowledge it; deliver it again later.
	ErrInProgress = errors.New("another consumer holds the claim: deliver the message again later")

	// ErrMaybeApplied is what an effect wraps if it does not know whether it
	// happened: the claim is then not given back, and others wait until its lease
	// ends.
	ErrMaybeApplied = errors.New("the effect may have been applied")

	// ErrUnknownOutcome means that [Guard.DoAtMostOnce] refused an effect that may have been applied before.
	// Redelivery does not help. Quarantine the message, so that a person can check with the receiver.
	ErrUnknownOutcome = errors.New("the effect may have been applied before")

	// ErrStoreDown: the store could not be asked. The store's error is wrapped too.
	ErrStoreDown = errors.New("the dedup store cannot be asked")

	// ErrLate: the claim was won, but it took so long that less than half of its lease
	// was left. The effect could have outlived it, and was not begun.
	ErrLate = errors.New("the claim came too late: less than half of its lease was left, and the effect was not begun: deliver again, and give the store a timeout well below half of the lease, or a longer lease")
)

// A Verdict is what became of one delivery.
type Verdict uint8

const (
	// Wait: the effect was not applied by this delivery, and it may never have been:
	// somebody else is at it, the effect failed, or the store is down or slow. Do not
	// acknowledge; deliver again, or quarantine after [ErrUnknownOutcome].
	Wait Verdict = iota + 1
	// Applied: the effect was applied, and that is recorded.
	Applied
	// Skipped: the effect had been applied before. Its result is returned.
	Skipped
	// Unprotected: the effect was applied, but there is no record of it since the
	// store is down: the next redelivery applies it again. The error says why, and
	// wraps [ErrStoreDown].
	Unprotected
	// Overtaken: the effect was applied, but the lease ended first and another
	// consumer took the key over: the effect may have been applied twice. The error
	// wraps [ErrLost]. Give a longer lease, and look after the effect.
	Overtaken
)

// String names the verdict.
func (v Verdict) String() string {
	switch v {
	case Wait:
		return "wait"
	case Applied:
		return "applied"
	case Skipped:
		return "skipped"
	case Unprotected:
		return "unprotected"
	case Overtaken:
		return "overtaken"
	}
	return fmt.Sprintf("verdict %d", uint8(v))
}

// Acknowledge tells whether the message is dealt with: the effect was applied, by this
// delivery or by an earlier one.
func (v Verdict) Acknowledge() bool {
	return v == Applied || v == Skipped || v == Unprotected || v == Overtaken
}

// NewGuard returns a guard on a store. The clock is that of all consumers of the
// store: [Now] in programs.
func NewGuard(store Store, whenDown FailurePolicy, clock func() Time) (*Guard, error) {
	switch {
	case store == nil:
		return nil, errors.New("guard: no store")
	case clock == nil:
		return nil, errors.New("guard: no clock: give dedup.Now, or the ticks of a model")
	}
	if err := whenDown.Validate(); err != nil {
		return nil, fmt.Errorf("guard: %w", err)
	}
	inTx := isTransactional(store)
	if inTx && whenDown == FailOpen {
		return nil, errors.New("guard: fail-open on a store within a transaction: a transaction that failed can apply nothing: choose fail-closed")
	}
	return &Guard{store: store, whenDown: whenDown, clock: clock, inTx: inTx}, nil
}

// Transactional reports whether the store works in the caller's transaction. A verdict then holds only
// after the commit.
func (g *Guard) Transactional() bool { return g.inTx }

// Now is the time of day of this machine.
func Now() Time { return Time(time.Now().UnixNano()) }

// Do applies the effect of a delivery unless it was applied before, and returns what
// became of the delivery with the result of the effect.
//
// A nil error means that the effect was applied, now or earlier, and the message can be acknowledged.
// The verdict Wait always has an error: [ErrInProgress], [ErrStoreDown], [ErrLate], or that of the effect
// or the context. Other verdicts have an error if the effect was applied but the completion could not be
// written, the result was too long, or the claim was lost. [Verdict.Acknowledge] identifies those.
//
// A context that ends before the effect begins leaves it alone. Afterwards it is the
// effect's to heed; its end is recorded in any case, see [FinishTimeout].
//
// Do takes over an expired claim and applies the effect. If the effect then fails, the claim is kept until
// its lease ends, so that the store still shows that an earlier attempt has an unknown outcome.
func (g *Guard) Do(ctx context.Context, key Key, effect Effect) (Verdict, []byte, error) {
	return g.do(ctx, key, effect, nil)
}

// DoAtMostOnce is like [Guard.Do], but applies the effect only if the store proves that it was never applied.
// It returns Wait and [ErrUnknownOutcome] if an earlier claim expired unfinished, or if the key has no
// completion and the message is older than [Guard.Retention]. Refusing an expired claim renews it for one lease.
//
// Origin is when the first message with this key was created, minus any clock skew. Do not pass the timestamp
// of a retry. It may be 0 if the store has no TTL.
//
// With Redis, an in-memory store or [FailOpen] the retention is 0, so no effect is ever applied. The guarantee
// assumes that the store was not replaced or restored, and that its TTL was not raised, since origin.
func (g *Guard) DoAtMostOnce(ctx context.Context, key Key, origin Time, effect Effect) (Verdict, []byte, error) {
	return g.do(ctx, key, effect, func(claim Claim) error { return g.checkNeverApplied(claim, origin) })
}

// do applies the effect. If check is not nil, the effect needs a claim that check accepts.
func (g *Guard) do(ctx context.Context, key Key, effect Effect, check func(Claim) error) (Verdict, []byte, error) {
	if err := CheckKey(key); err != nil {
		return Wait, nil, err
	}
	began := g.clock()
	claim, err := g.store.Claim(ctx, key, began)
	switch {
	case err != nil && ctx.Err() != nil:
		return Wait, nil, err
	case err != nil && g.whenDown == FailOpen && check == nil:
		return g.unprotected(ctx, key, effect, err)
	case err != nil:
		return Wait, nil, fmt.Errorf("%w, and nothing is applied meanwhile (%s): %w", ErrStoreDown, g.whenDown, err)
	}
	switch claim.Outcome {
	case Done:
		return Skipped, claim.Result, nil
	case InProgress:
		return Wait, nil, fmt.Errorf("apply %x: %w", shortKey(key), ErrInProgress)
	}
	if check != nil {
		if err := check(claim); err != nil {
			return Wait, nil, errors.Join(err, g.release(context.WithoutCancel(ctx), key, claim))
		}
	}
	if err := g.mayBegin(ctx, claim, began); err != nil {
		err = fmt.Errorf("apply %x: %w", shortKey(key), err)
		return Wait, nil, errors.Join(err, g.release(context.WithoutCancel(ctx), key, claim))
	}
	return g.apply(ctx, key, claim, effect)
}

// mayBegin tells whether the effect of a claim that was asked for at began may begin:
// at least half of the lease has to be left. A store that took long, or a process that
// was stopped meanwhile, would otherwise begin it while the next one may claim. Within
// a transaction nobody can, for as long as that lasts.
func (g *Guard) mayBegin(ctx context.Context, claim Claim, began Time) error {
	if err := ctx.Err(); err != nil || g.inTx {
		return err
	}
	lease := claim.Lease
	if lease == 0 {
		lease = time.Duration(claim.Expires - began)
	}
	if took := time.Duration(g.clock() - began); took > lease/2 {
		return fmt.Errorf("%w: it took %s of %s", ErrLate, took, lease)
	}
	return nil
}

// unprotected applies an effect for which there is no claim, since the store is down.
func (g *Guard) unprotected(ctx context.Context, key Key, effect Effect, down error) (Verdict, []byte, error) {
	down = fmt.Errorf("%w: %w", ErrStoreDown, down)
	result, err := effect(ctx, 0)
	if err != nil {
		return Wait, nil, errors.Join(fmt.Errorf("apply %x without a claim: %w", shortKey(key), err), down)
	}
	err = fmt.Errorf("applied %x without a claim: %w", shortKey(key), down)
	return Unprotected, result, unrecorded{err}
}

// apply applies an effect under a claim. What follows the effect must reach the store
// although the caller may be going: a record that is not written is an effect that is
// repeated.
func (g *Guard) apply(ctx context.Context, key Key, claim Claim, effect Effect) (Verdict, []byte, error) {
	after := context.WithoutCancel(ctx)
	result, err := effect(ctx, claim.Token)
	if err != nil {
		err = fmt.Errorf("apply %x: %w", shortKey(key), err)
		if errors.Is(err, ErrMaybeApplied) || errors.Is(err, context.Canceled) || isTimeout(err) {
			return Wait, nil, err
		}
		return Wait, nil, errors.Join(err, g.release(after, key, claim))
	}
	kept, tooLong := result, error(nil)
	if len(kept) > MaxResultBytes {
		kept, tooLong = nil, fmt.Errorf("applied %x: its result of %d bytes is not kept, the longest is %d: keep a reference to it", shortKey(key), len(result), MaxResultBytes)
	}
	switch err := g.complete(after, key, claim.Token, kept); {
	case errors.Is(err, ErrLost):
		err = fmt.Errorf("applied %x: %w", shortKey(key), err)
		return Overtaken, result, unrecorded{err}
	case err != nil:
		if g.inTx { // which has failed, and takes the effect back
			return Wait, nil, fmt.Errorf("apply %x: %w: %w", shortKey(key), ErrStoreDown, err)
		}
		err = fmt.Errorf("applied %x, which is not recorded: %w: %w", shortKey(key), ErrStoreDown, err)
		return Unprotected, result, unrecorded{err}
	}
	return Applied, result, tooLong
}

// unrecorded is the error of an effect that was applied without a completion. It matches ErrMaybeApplied,
// so an enclosing effect that returns it keeps its own claim.
type unrecorded struct{ error }

func (e unrecorded) Unwrap() []error { return []error{e.error, ErrMaybeApplied} }

// FinishTimeout bounds the call to the store that follows an effect, which the caller's
// context does not: the effect was applied, and a record that is not written is an
// effect that is repeated.
const FinishTimeout = 10 * time.Second

func (g *Guard) complete(ctx context.Context, key Key, token Token, result []byte) error {
	ctx, cancel := context.WithTimeout(ctx, FinishTimeout)
	defer cancel()
	return g.store.Complete(ctx, key, token, result, g.clock())
}

// release gives a claim back. That somebody else has the key by now is no matter, and
// within a transaction neither is an error: it has failed, and the rollback frees the
// key.
func (g *Guard) release(ctx context.Context, key Key, claim Claim) error {
	if claim.TookOver {
		return nil // This claim is the only evidence that the previous holder may have applied the effect.
	}
	ctx, cancel := context.WithTimeout(ctx, FinishTimeout)
	defer cancel()
	if err := g.store.Release(ctx, key, claim.Token, g.clock()); err != nil && !errors.Is(err, ErrLost) && !g.inTx {
		return fmt.Errorf("give the claim back, which now ends with its lease: %w", err)
	}
	return nil
}

// shortKey keeps long keys out of errors.
func shortKey(key Key) Key { return key[:min(len(key), 24)] }
