package dedup

import (
	"context"
	"errors"
)

// claimDurable implements Claim for ClaimsDurable. It caches completions and this process's
// claims. It does not cache other processes' claims, because it would not see their release.
func (t *TwoTier) claimDurable(ctx context.Context, key Key, now Time) (Claim, error) {
	record, ok, hotErr := t.hotTier.peek(ctx, key, now)
	if hotErr != nil && (t.options.FailurePolicy == FailClosed || ctx.Err() != nil) {
		return Claim{}, hotErr
	}
	if ok {
		return t.hotHit(ctx, key, record, now)
	}
	claim, err := t.durableTier.claim(ctx, key, now)
	if err != nil {
		if t.options.FailurePolicy != FailOpen || ctx.Err() != nil || hotErr != nil {
			return Claim{}, errors.Join(err, hotErr)
		}
		return t.claimWithoutDurable(ctx, key, now, err)
	}
	if err := t.durableTier.checkToken(claim); err != nil {
		return Claim{}, err
	}
	switch {
	case hotErr != nil:
	case claim.Outcome == Claimed:
		t.copy(ctx, key, Record{Outcome: InProgress, Token: claim.Token, Expires: claim.Expires, Written: now}, now)
	case claim.Outcome == Done:
		t.promote(ctx, key, claim.asRecord(), now)
	}
	return claim, nil
}

// claimWithoutDurable makes a fallback claim in the hot tier. If the failed durable claim actually
// succeeded, it expires with its lease.
func (t *TwoTier) claimWithoutDurable(ctx context.Context, key Key, now Time, down error) (Claim, error) {
	claim, err := t.hotTier.claim(ctx, key, now)
	if err != nil {
		return Claim{}, errors.Join(down, err)
	}
	if claim.Outcome != Claimed {
		return claim, nil
	}
	if claim.Token < fallbackBit {
		if err := t.lift(ctx, key, &claim, fallbackBit, now); err != nil {
			return Claim{}, errors.Join(down, err, t.dropHotClaim(ctx, key, claim.Token, now))
		}
	}
	t.unprotected.Add(1)
	return claim, nil
}

// releaseDurable releases the hot copy first. In the other order it could delete the copy of a
// newer claim. A leftover copy only delays this process until the lease expires.
func (t *TwoTier) releaseDurable(ctx context.Context, key Key, token Token, now Time) error {
	hotErr := t.hotTier.release(ctx, key, token, now)
	switch {
	case token >= fallbackBit:
		return hotErr // a fallback claim has no durable record
	case hotErr != nil && ctx.Err() != nil:
		return hotErr
	case errors.Is(hotErr, ErrLost), t.options.FailurePolicy != FailClosed:
		hotErr = nil
	}
	err := t.durableTier.release(ctx, key, token, now)
	if errors.Is(err, ErrLost) {
		return err
	}
	return errors.Join(err, hotErr)
}
