package dedup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// ErrNotCommitted means that a transaction reported success but left no completion in the durable
// tier.
var ErrNotCommitted = errors.New("the completion is not in the durable tier: the transaction was rolled back or not committed")

// DoInTx adds the hot tier to an effect that commits atomically with its claim. It skips keys that
// are done in the hot tier. Otherwise it calls transaction, which must claim, apply, complete and
// commit:
//
//	tiers.DoInTx(ctx, key, dedup.Now(), func(ctx context.Context) (dedup.Verdict, []byte, error) {
//	    return store.Apply(ctx, key, dedup.Now, charge)
//	})
//
// It then reads the completion back from the durable tier, so a rolled-back completion is never
// cached. If the completion is missing, it returns Wait and [ErrNotCommitted]. Wait always comes
// with an error.
//
// It requires [ClaimsDurable]. The durable tier must be a non-transactional store on the same
// table.
func (t *TwoTier) DoInTx(ctx context.Context, key Key, now Time, transaction func(ctx context.Context) (Verdict, []byte, error)) (Verdict, []byte, error) {
	if err := CheckKey(key); err != nil {
		return Wait, nil, err
	}
	if t.options.Claims != ClaimsDurable {
		return Wait, nil, errors.New("two tiers: DoInTx requires ClaimsDurable")
	}
	record, ok, err := t.hotTier.peek(ctx, key, now)
	hangs := isTimeout(err)
	if err != nil && (t.options.FailurePolicy == FailClosed || ctx.Err() != nil) {
		return Wait, nil, fmt.Errorf("%w: %w", ErrStoreDown, err)
	}
	if ok && record.Outcome == Done {
		found, err := t.fetchResult(ctx, key, &record, now)
		if err != nil || !found { // see hotHit
			return Wait, nil, cmp.Or(err, ErrInProgress)
		}
		return Skipped, record.Result, nil
	}
	verdict, result, err := transaction(ctx)
	if !verdict.Acknowledge() {
		return Wait, nil, cmp.Or(err, ErrInProgress)
	}
	after, cancel := context.WithTimeout(context.WithoutCancel(ctx), FinishTimeout)
	defer cancel()
	switch record, ok, readErr := t.durableTier.peek(after, key, now); {
	case readErr != nil && err != nil: // err may be a failed commit
		return Wait, nil, errors.Join(err, readErr)
	case readErr != nil:
		return verdict, result, nil
	case !ok || record.Outcome != Done:
		return Wait, nil, errors.Join(fmt.Errorf("apply %x: %w", shortKey(key), ErrNotCommitted), err)
	case !hangs:
		t.promote(after, key, record, now)
	}
	return verdict, result, err
}
