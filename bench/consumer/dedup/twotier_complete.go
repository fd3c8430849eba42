package dedup

import (
	"context"
	"errors"
	"fmt"
)

// complete writes the durable tier and then the hot tier. A hot tier failure never prevents the
// durable write, because the effect has been applied.
func (t *TwoTier) complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	if t.options.Filter != nil {
		t.options.Filter.Add(key) // add first, so the filter never misses a stored key
	}
	switch {
	case t.options.Claims == ClaimsHot && token < fallbackBit:
		return t.completeHot(ctx, key, token, result, now)
	case t.options.Claims == ClaimsHot:
		return t.completeWithoutHot(ctx, key, token&^fallbackBit, result, now)
	case token < fallbackBit:
		return t.completeDurable(ctx, key, token, result, now)
	}
	return t.completeWithoutDurable(ctx, key, token, result, now)
}

// failsOpen reports whether to record a completion in the hot tier after the durable write failed.
func (t *TwoTier) failsOpen(ctx context.Context, err error) bool {
	return t.options.FailurePolicy == FailOpen && ctx.Err() == nil && !errors.Is(err, ErrLost)
}

// completeDurable completes a claim issued by the durable tier.
func (t *TwoTier) completeDurable(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	held, ok, hotErr := t.hotTier.peek(ctx, key, now)
	if hotErr != nil && ctx.Err() != nil {
		return hotErr
	}
	hangs := isTimeout(hotErr) // if the hot tier timed out, do not call it again
	if err := t.durableTier.complete(ctx, key, token, result, now); err != nil {
		if t.failsOpen(ctx, err) && !hangs {
			return errors.Join(err, t.hotTier.complete(ctx, key, token, result, now))
		}
		return err
	}
	switch {
	case hangs:
	case ok && held.Token == token, t.options.FailurePolicy == FailOpen:
		// Under FailOpen, always cache the completion, because only the hot tier deduplicates
		// during an outage.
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

// completeWithoutDurable completes a fallback claim issued by the hot tier. It needs a new claim
// in the durable tier. If the key is in progress there, it records the completion only in the hot
// tier and returns an error.
func (t *TwoTier) completeWithoutDurable(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	held, ok, hotErr := t.hotTier.peek(ctx, key, now)
	switch {
	case hotErr != nil && ctx.Err() != nil:
		return hotErr
	case ok && held.Token != token:
		return ErrLost
	}
	err := t.claimAndComplete(ctx, &t.durableTier, key, result, now)
	switch {
	case errors.Is(err, ErrLost) && ok && held.Outcome == Done:
		return nil // an earlier call has completed it
	case errors.Is(err, ErrLost):
		_ = t.dropHotClaim(ctx, key, token, now) // the next lookup caches the other consumer's completion
		return err
	case isTimeout(hotErr) || err != nil && !t.failsOpen(ctx, err):
		return err
	}
	hotErr = t.hotTier.complete(ctx, key, token, result, now)
	if err == nil { // the completion is durable, so a hot error does not matter
		return nil
	}
	return errors.Join(err, hotErr)
}

// claimAndComplete records a completion in a tier that did not issue the original claim.
func (t *TwoTier) claimAndComplete(ctx context.Context, in *tier, key Key, result []byte, now Time) error {
	claim, err := in.claim(ctx, key, now)
	switch {
	case err != nil:
		return err
	case claim.Outcome == Done:
		return ErrLost
	case claim.Outcome == InProgress:
		return fmt.Errorf("%s tier: the key is held until %d: complete again after that", in.name, claim.Expires)
	}
	return in.complete(ctx, key, claim.Token, result, now)
}

// completeHot completes a claim issued by the hot tier. It returns ErrLost if the claim was taken
// over or the durable tier has another completion. Once the durable write succeeds, later hot tier
// errors are ignored.
func (t *TwoTier) completeHot(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	state, hotErr := t.ensureLease(ctx, key, token, now)
	switch {
	case hotErr != nil && ctx.Err() != nil:
		return hotErr
	case state == leaseTaken:
		return ErrLost
	}
	hangs := isTimeout(hotErr) // if the hot tier timed out, do not call it again
	err := t.checkNoFallback(ctx, key, now)
	if err == nil {
		err = t.durableTier.complete(ctx, key, token, result, now)
	}
	switch {
	case err != nil && t.failsOpen(ctx, err) && !hangs:
		return errors.Join(err, t.hotTier.complete(ctx, key, token, result, now))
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

// checkNoFallback returns [ErrLost] if the durable tier has a fallback claim for the key.
// Comparing tokens is not enough, because the two tiers may have issued the same number.
func (t *TwoTier) checkNoFallback(ctx context.Context, key Key, now Time) error {
	if int64(now) > t.fallbackUntil.Load() {
		return nil
	}
	record, ok, err := t.durableTier.peek(ctx, key, now)
	if err == nil && ok && record.Outcome == InProgress {
		return ErrLost
	}
	return err
}

// completeWithoutHot completes a fallback claim issued by the durable tier. Deleting the hot
// record afterwards is safe, because the durable tier has the completion.
func (t *TwoTier) completeWithoutHot(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	err := t.durableTier.complete(ctx, key, token, result, now)
	switch {
	case err == nil:
		t.forget(ctx, key)
	case t.failsOpen(ctx, err):
		return errors.Join(err, t.claimAndComplete(ctx, &t.hotTier, key, result, now))
	}
	return err
}
