package dedup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// ErrNotCommitted: a transaction returned that it applied its effect, but the durable
// tier has no completion of the key.
var ErrNotCommitted = errors.New("the transaction is said to have applied its effect, but its completion is not in the durable tier: was it rolled back, or not committed yet?")

// DoInTx puts the hot tier before an effect that commits together with its claim. What
// the hot tier knows as done is skipped, and no transaction is begun. Otherwise it runs
// transaction, which claims, applies, completes and commits on its own, and returns what
// became of the delivery: Apply of dedup/postgres, or a [Guard] on a store InTx and then
// a commit.
//
//	verdict, receipt, err := tiers.DoInTx(ctx, key, dedup.Now(), func(ctx context.Context) (dedup.Verdict, []byte, error) {
//		return claims.Apply(ctx, key, dedup.Now, charge)
//	})
//
// The hot tier learns of a completion from the durable one only, after the transaction
// has returned: what was rolled back, by whatever mistake, is not there to be read. That
// costs a read of one record for each new message. A verdict that acknowledges although
// the read finds no completion is turned into Wait with [ErrNotCommitted].
// As with [Guard.Do], Wait always has an error.
//
// Claims must be [ClaimsDurable], and the durable tier the store outside of the
// transaction, on the same table.
func (t *TwoTier) DoInTx(ctx context.Context, key Key, now Time, transaction func(ctx context.Context) (Verdict, []byte, error)) (Verdict, []byte, error) {
	if err := CheckKey(key); err != nil {
		return Wait, nil, err
	}
	if t.options.Claims != ClaimsDurable {
		return Wait, nil, errors.New("two tiers: a claim of the hot tier and one within a transaction do not meet: choose ClaimsDurable")
	}
	record, ok, err := t.hotTier.peek(ctx, key, now)
	hangs := isTimeout(err)
	if err != nil && (t.options.FailurePolicy == FailClosed || ctx.Err() != nil) {
		return Wait, nil, fmt.Errorf("%w: %w", ErrStoreDown, err)
	}
	if ok && record.Outcome == Done {
		there, err := t.fetchResult(ctx, key, &record, now)
		if err != nil || !there { // see met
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
	case readErr != nil && err != nil: // the transaction's error may be that of its commit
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
