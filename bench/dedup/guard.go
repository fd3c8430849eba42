package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Guard claims a key, applies an effect and records its completion.
//
// If a consumer crashes during an effect or exceeds its lease, the store cannot determine whether
// the effect was applied. The same is true after the TTL. [Guard.Do] then applies the effect again
// (at-least-once). Use it if a repeat is acceptable, if the effect shares the store's transaction,
// or if the receiver rejects repeats. [Guard.DoAtMostOnce] returns [ErrUnknownOutcome] instead.
// Use it if a repeat does harm, as for a payment.
//
// # Waiting
//
// Do not acknowledge a message with the verdict [Wait]. Retry it, and hold back later messages
// with the same key. [ErrInProgress] lasts at most until the other consumer's lease expires.
// Retrying once per second is reasonable.
//
// # Store failures
//
// If a claim fails, the [FailurePolicy] decides whether the message waits or is applied without a
// claim. If only the completion fails, the effect has been applied, and the verdict is [Unprotected].
//
// # Shutdown
//
// Stop taking messages and wait for all calls to return. Then close the stores, commit offsets and
// leave the group. A started effect is recorded even if its context is cancelled, which can take
// [FinishTimeout]. Allow at least that termination grace period.
//
// # Transactions
//
// If the store runs in the caller's transaction, a verdict holds only after the commit. Roll back
// after a failed effect. Store.Transact in package postgres is simpler and faster.
type Guard struct {
	store  Store
	policy FailurePolicy
	clock  func() Time
	inTx   bool // the store runs in the caller's transaction
}

// An Effect is work that should happen once, such as a charge. Its result is stored and returned
// for duplicates. It should finish within half the lease.
//
// Pass token to receivers that support fencing. It is 0 when the guard fails open, so the receiver
// must handle that case.
//
// If an error means that nothing happened, the claim is released, and the next delivery can retry at once.
// [Guard.Do] assumes this unless [MaybeApplied] is true for the error. [Guard.DoAtMostOnce] assumes it only
// if the error wraps [ErrNotApplied]. A panic always keeps the claim.
type Effect func(ctx context.Context, token Token) (result []byte, err error)

var (
	// ErrInProgress means that another consumer holds the claim, or crashed while holding it.
	// The message is not processed. Do not acknowledge it; deliver it again later.
	ErrInProgress = errors.New("another attempt holds the claim or a lock, until it ends or its lease expires")

	// ErrMaybeApplied marks an effect error with an unknown outcome. The guard keeps the claim
	// until its lease expires.
	ErrMaybeApplied = errors.New("the effect may have been applied")

	// ErrNotApplied marks an effect error after which it is certain that nothing happened.
	ErrNotApplied = errors.New("the effect was not applied")

	// ErrUnknownOutcome means that [Guard.DoAtMostOnce] refused an effect that may have been applied before.
	// Redelivery does not help. Quarantine the message, so that a person can check with the receiver.
	ErrUnknownOutcome = errors.New("the effect may have been applied before")

	// ErrStoreDown means that a store call failed. The returned error also wraps the store's
	// error.
	ErrStoreDown = errors.New("the dedup store is unavailable")

	// ErrAborted means that an effect kept its own transaction from committing, for example by ignoring a failed
	// statement. The returned error gives the cause and a fix.
	ErrAborted = errors.New("the transaction was rolled back")

	// ErrLate means that claiming took more than half the lease, so the effect was not started.
	ErrLate = errors.New(
		"the claim used over half of its lease: retry, and shorten the store timeout or lengthen the lease")
)

// MaybeApplied reports whether an effect that returned err has an unknown outcome. That is the case for
// [ErrMaybeApplied], and for timeouts and context cancellation that are not marked with [ErrNotApplied].
func MaybeApplied(err error) bool {
	interrupted := errors.Is(err, context.Canceled) || isTimeout(err)
	return errors.Is(err, ErrMaybeApplied) || interrupted && !errors.Is(err, ErrNotApplied)
}

// A Verdict is the outcome of one delivery.
type Verdict uint8

const (
	// Wait means that the message was not processed. Do not acknowledge it. Retry it, or
	// quarantine it after [ErrUnknownOutcome].
	Wait Verdict = iota + 1
	// Applied means that the effect was applied and recorded.
	Applied
	// Skipped means that the effect was applied earlier. The stored result is returned.
	Skipped
	// Unprotected means that the effect was applied but not recorded, so a redelivery may repeat
	// it. The error wraps [ErrStoreDown].
	Unprotected
	// Overtaken means that the effect was applied after another consumer took over the expired
	// claim, so it may have been applied twice. The error wraps [ErrLost].
	Overtaken
)

// String returns the name of the verdict, for logs.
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

// Acknowledge reports whether the effect has been applied, so that the message can be
// acknowledged.
func (v Verdict) Acknowledge() bool {
	return v == Applied || v == Skipped || v == Unprotected || v == Overtaken
}

// NewGuard returns a guard for store. All consumers of the store must use the same clock, normally
// [Now].
func NewGuard(store Store, policy FailurePolicy, clock func() Time) (*Guard, error) {
	switch {
	case store == nil:
		return nil, errors.New("guard: no store")
	case clock == nil:
		return nil, errors.New("guard: no clock: pass dedup.Now")
	}
	if err := policy.Validate(); err != nil {
		return nil, fmt.Errorf("guard: %w", err)
	}
	inTx := isTransactional(store)
	if inTx && policy == FailOpen {
		return nil, errors.New("guard: fail-open cannot be used within a transaction: choose fail-closed")
	}
	return &Guard{store: store, policy: policy, clock: clock, inTx: inTx}, nil
}

// Now returns the wall-clock time.
func Now() Time { return Time(time.Now().UnixNano()) }

// Do applies the effect unless the key is done, and returns the verdict and the effect's result.
//
// A nil error means that the effect was applied, now or earlier. [Wait] always comes with an
// error: [ErrInProgress], [ErrStoreDown], [ErrLate], or the error from the effect or context.
// Other verdicts have an error if the completion could not be written, the result was too long or
// the claim was lost. Use [Verdict.Acknowledge] to decide whether to acknowledge.
//
// Errors do not contain the key, which can be personal data.
// Cancelling ctx prevents the effect from starting, but does not prevent recording its outcome.
//
// Do takes over an expired claim and applies the effect. If the effect then fails, the claim is
// kept until its lease ends, so that the store still shows that an earlier attempt has an unknown
// outcome.
func (g *Guard) Do(ctx context.Context, key Key, effect Effect) (Verdict, []byte, error) {
	return g.do(ctx, key, effect, nil)
}

// DoAtMostOnce is like [Guard.Do], but applies the effect only if the store proves that it was never applied.
// It returns Wait and [ErrUnknownOutcome] if an earlier claim expired unfinished, or if the key has no
// completion and the message is older than [Guard.Retention]. Refusing an expired claim renews it for one lease.
// An error of the effect keeps the claim and matches [ErrMaybeApplied], unless it wraps [ErrNotApplied].
//
// Origin is when the first message with this key was created, minus any clock skew. Do not pass the timestamp
// of a retry. It may be 0 if the store has no TTL.
//
// With Redis, an in-memory store or [FailOpen] the retention is 0, so no effect is ever applied. The guarantee
// assumes that the store was not replaced or restored, and that its TTL was not raised, since origin. Package consumer
// checks both.
func (g *Guard) DoAtMostOnce(ctx context.Context, key Key, origin Time, effect Effect) (Verdict, []byte, error) {
	cautious := func(ctx context.Context, token Token) ([]byte, error) {
		result, err := effect(ctx, token)
		if err != nil && !errors.Is(err, ErrNotApplied) {
			err = unrecordedError{err}
		}
		return result, err
	}
	return g.do(ctx, key, cautious, func(claim Claim) error { return g.checkNeverApplied(claim, origin) })
}

// do implements Do and DoAtMostOnce. If check is not nil, the effect runs only if check accepts
// the claim.
func (g *Guard) do(ctx context.Context, key Key, effect Effect, check func(Claim) error) (Verdict, []byte, error) {
	if err := CheckKey(key); err != nil {
		return Wait, nil, err
	}
	began := g.clock()
	claim, err := g.store.Claim(ctx, key, began)
	switch {
	case err != nil && ctx.Err() != nil:
		return Wait, nil, err
	case err != nil && g.policy == FailOpen && check == nil:
		return g.unprotected(ctx, effect, err)
	case err != nil:
		return Wait, nil, fmt.Errorf("%w (%s): %w", ErrStoreDown, g.policy, err)
	}
	switch claim.Outcome {
	case Done:
		return Skipped, claim.Result, nil
	case InProgress:
		return Wait, nil, ErrInProgress
	}
	if check != nil {
		if err := check(claim); err != nil {
			return Wait, nil, errors.Join(err, g.release(context.WithoutCancel(ctx), key, claim))
		}
	}
	if err := g.mayBegin(ctx, claim, began); err != nil {
		return Wait, nil, errors.Join(err, g.release(context.WithoutCancel(ctx), key, claim))
	}
	return g.apply(ctx, key, claim, effect)
}

// mayBegin returns an error unless half the lease remains. Otherwise a slow store or a paused
// process could let the effect overlap a takeover. A claim inside a transaction cannot be taken
// over.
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

// unprotected applies an effect without a claim while the store is down.
func (g *Guard) unprotected(ctx context.Context, effect Effect, down error) (Verdict, []byte, error) {
	down = fmt.Errorf("%w: %w", ErrStoreDown, down)
	result, err := effect(ctx, 0)
	if err != nil {
		return Wait, nil, errors.Join(fmt.Errorf("apply without a claim: %w", err), down)
	}
	err = fmt.Errorf("applied without a claim: %w", down)
	return Unprotected, result, unrecordedError{err}
}

// apply runs the effect and then completes or releases the claim, even if ctx has been cancelled.
func (g *Guard) apply(ctx context.Context, key Key, claim Claim, effect Effect) (Verdict, []byte, error) {
	after := context.WithoutCancel(ctx)
	result, err := effect(ctx, claim.Token)
	if err != nil {
		if MaybeApplied(err) {
			return Wait, nil, err
		}
		return Wait, nil, errors.Join(err, g.release(after, key, claim))
	}
	kept, tooLong := result, error(nil)
	if len(kept) > MaxResultBytes {
		kept = nil
		tooLong = fmt.Errorf("applied, but the result of %d bytes is not kept (limit %d): return a reference instead",
			len(result), MaxResultBytes)
	}
	switch err := g.complete(after, key, claim.Token, kept); {
	case errors.Is(err, ErrLost):
		err = fmt.Errorf("applied: %w", err)
		return Overtaken, result, unrecordedError{err}
	case err != nil:
		if g.inTx { // the failed transaction rolls the effect back
			return Wait, nil, fmt.Errorf("%w: %w", ErrStoreDown, err)
		}
		err = fmt.Errorf("applied, but not recorded: %w: %w", ErrStoreDown, err)
		return Unprotected, result, unrecordedError{err}
	}
	return Applied, result, tooLong
}

// An unrecordedError reports an effect that may have been applied but is not recorded as complete. It matches
// ErrMaybeApplied so that, when guard calls are nested, the outer call does not release its claim.
type unrecordedError struct{ error }

func (e unrecordedError) Unwrap() []error { return []error{e.error, ErrMaybeApplied} }

// FinishTimeout limits the store call after an effect. That call ignores the caller's
// cancellation, because an unrecorded effect could be repeated.
const FinishTimeout = 10 * time.Second

func (g *Guard) complete(ctx context.Context, key Key, token Token, result []byte) error {
	if _, ok := g.store.(interface{ NeverBlocks() }); !ok { // The timer costs more than an in-memory call.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, FinishTimeout)
		defer cancel()
	}
	return g.store.Complete(ctx, key, token, result, g.clock())
}

// release frees a claim whose effect was not applied. It ignores ErrLost. In a transaction it
// ignores all errors, because the rollback frees the key.
func (g *Guard) release(ctx context.Context, key Key, claim Claim) error {
	if claim.TookOver {
		return nil // This claim is the only evidence that the previous holder may have applied the effect.
	}
	ctx, cancel := context.WithTimeout(ctx, FinishTimeout)
	defer cancel()
	if err := g.store.Release(ctx, key, claim.Token, g.clock()); err != nil && !errors.Is(err, ErrLost) && !g.inTx {
		return fmt.Errorf("release failed, so the claim ends with its lease: %w", err)
	}
	return nil
}
