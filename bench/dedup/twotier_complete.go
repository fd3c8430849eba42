package dedup

import (
	"context"
	"errors"
)

// completeDurable completes a claim issued by the durable tier, and then updates the hot tier. A hot
// tier failure never prevents the durable write, because the effect has been applied.
func (t *TwoTier) completeDurable(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	held, ok, hotErr := t.hotTier.peek(ctx, key, now)
	if hotErr != nil && ctx.Err() != nil {
		return hotErr
	}
	hangs := isTimeout(hotErr) // if the hot tier timed out, do not call it again
	if err := t.durableTier.complete(ctx, key, token, result, now); err != nil {
		return err
	}
	switch {
	case hangs:
	case ok && held.Token == token:
		t.tryRemember(ctx, key, Record{
			Outcome: Done, Token: token, Expires: now.Add(t.options.HotTTL), Written: now,
			Result: result, HasResult: len(result) > 0,
		}, now)
	default:
		// The hot tier no longer has this claim. Any other hot record of the key can be deleted,
		// because the durable tier has the completion. The next lookup copies it to the hot tier
		// with its correct expiry.
		t.forget(ctx, key)
	}
	return nil
}

// completeHot completes a claim issued by the hot tier. It returns ErrLost if the claim was taken
// over or the durable tier has another completion. Once the durable write succeeds, later hot tier
// errors are ignored.
func (t *TwoTier) completeHot(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	if t.options.Filter != nil {
		t.options.Filter.Add(key) // add first, so the filter never misses a stored key
	}
	state, hotErr := t.ensureLease(ctx, key, token, now)
	switch {
	case hotErr != nil && ctx.Err() != nil:
		return hotErr
	case state == leaseTaken:
		return ErrLost
	}
	hangs := isTimeout(hotErr) // if the hot tier timed out, do not call it again
	err := t.durableTier.complete(ctx, key, token, result, now)
	switch {
	case err != nil && !errors.Is(err, ErrLost): // the write may have succeeded, so keep the claim
		return err
	case hangs:
	case err == nil && state == leaseKept:
		_ = t.hotTier.complete(ctx, key, token, result, now)
	default:
		// This may be a repeated call, so do not restart the TTL. The next lookup will promote the
		// record with its correct expiry.
		_ = t.dropHotClaim(ctx, key, token, now)
	}
	return err
}
