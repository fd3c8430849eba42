package dedup

import (
	"context"
	"errors"
	"time"
)

// claimHot implements Claim for ClaimsHot. It reads the durable tier while holding the hot claim.
// If it read first, another consumer could complete the key, and the hot tier could lose it,
// before the claim.
func (t *TwoTier) claimHot(ctx context.Context, key Key, now Time) (Claim, error) {
	claim, err := t.hotTier.claim(ctx, key, now)
	if err != nil {
		if t.options.FailurePolicy == FailClosed || ctx.Err() != nil {
			return Claim{}, err
		}
		return t.claimWithoutHot(ctx, key, now, err)
	}
	if claim.Outcome != Claimed {
		return t.hotHit(ctx, key, claim.asRecord(), now)
	}
	if err := t.liftFirst(ctx, key, &claim, now); err != nil {
		err = errors.Join(err, t.dropHotClaim(ctx, key, claim.Token, now))
		if t.options.FailurePolicy == FailClosed || ctx.Err() != nil {
			return Claim{}, err
		}
		return t.claimWithoutHot(ctx, key, now, err)
	}
	if err := t.hotTier.checkToken(claim); err != nil {
		return Claim{}, errors.Join(err, t.dropHotClaim(ctx, key, claim.Token, now))
	}
	t.learnLease(claim, now)
	if t.certainlyNew(key) {
		return claim, nil
	}
	record, ok, err := t.durableTier.peek(ctx, key, now)
	switch {
	case err != nil && t.options.FailurePolicy == FailOpen && ctx.Err() == nil:
		t.unprotected.Add(1)
		return claim, nil
	case err != nil:
		return Claim{}, errors.Join(err, t.dropHotClaim(ctx, key, claim.Token, now))
	case !ok:
		return claim, nil
	}
	// The key is done or has a fallback claim. Release by token, so that a newer hot claim is not
	// removed.
	if err := t.dropHotClaim(ctx, key, claim.Token, now); err != nil && ctx.Err() != nil {
		return Claim{}, err
	}
	if record.Outcome == Done {
		t.promote(ctx, key, record, now)
	}
	return t.markFallback(record).asClaim(), nil
}

// liftFirst raises a claim's token above the current time if the hot tier's counter has restarted.
// All earlier tokens are below that time.
func (t *TwoTier) liftFirst(ctx context.Context, key Key, claim *Claim, now Time) error {
	t.floor.CompareAndSwap(0, uint64(now)+1)
	if uint64(claim.Token)+1 >= t.floor.Load() {
		return nil
	}
	return t.lift(ctx, key, claim, Token(now), now)
}

// claimWithoutHot makes a fallback claim in the durable tier. It updates the filter, so the claim
// is found after the hot tier recovers.
func (t *TwoTier) claimWithoutHot(ctx context.Context, key Key, now Time, hotErr error) (Claim, error) {
	if t.options.Filter != nil {
		t.options.Filter.Add(key)
	}
	claim, err := t.durableTier.claim(ctx, key, now)
	if err == nil {
		err = t.durableTier.checkToken(claim)
	}
	if err != nil {
		return Claim{}, errors.Join(err, hotErr)
	}
	if claim.Outcome != Done {
		claim.Token |= fallbackBit
	}
	for claim.Outcome == Claimed {
		until := t.fallbackUntil.Load()
		if until >= int64(claim.Expires) || t.fallbackUntil.CompareAndSwap(until, int64(claim.Expires)) {
			break
		}
	}
	return claim, nil
}

// dropHotClaim releases an unneeded hot claim, even if ctx has been cancelled.
func (t *TwoTier) dropHotClaim(ctx context.Context, key Key, token Token, now Time) error {
	return t.hotTier.release(context.WithoutCancel(ctx), key, token, now)
}

// releaseHot implements Release for ClaimsHot. A key that is missing from the hot tier may be done
// in the durable tier.
func (t *TwoTier) releaseHot(ctx context.Context, key Key, token Token, now Time) error {
	if token >= fallbackBit {
		return t.durableTier.release(ctx, key, token&^fallbackBit, now)
	}
	_, ok, err := t.hotTier.peek(ctx, key, now)
	switch {
	case err != nil:
		return err
	case ok:
		return t.hotTier.release(ctx, key, token, now)
	}
	if _, ok, err = t.durableTier.peek(ctx, key, now); ok {
		return ErrLost
	}
	return err
}

// learnLease records the hot tier's lease, which hold needs to extend claims.
func (t *TwoTier) learnLease(claim Claim, now Time) {
	lease := claim.Lease
	if lease == 0 {
		lease = time.Duration(claim.Expires - now)
	}
	if t.lease.Load() != int64(lease) {
		t.lease.Store(int64(lease))
	}
}

// A hold is the state of a hot claim just before its completion.
type hold uint8

const (
	holdUnknown hold = iota // the hot tier is down
	holdKept                // the claim is live
	holdRenewed             // the claim had expired or was lost, and was restored
	holdTaken               // another consumer has the key
)

// hold ensures that a hot claim lasts at least half a lease longer. Otherwise another consumer
// could claim the key during the durable write.
func (t *TwoTier) hold(ctx context.Context, key Key, token Token, now Time) (hold, error) {
	record, ok, err := t.hotTier.peek(ctx, key, now)
	lease := time.Duration(t.lease.Load())
	switch {
	case err != nil:
		return holdUnknown, err
	case ok && record.Token != token:
		return holdTaken, nil
	case ok && (record.Outcome == Done || record.Expires >= now.Add(lease/2)):
		return holdKept, nil
	case lease == 0: // the claim was made by an earlier process
		return holdRenewed, nil
	}
	if !ok {
		record.Written = now
	}
	record.Outcome, record.Token = InProgress, token
	record.Expires = max(record.Expires, now.Add(lease))
	if err := t.remember(ctx, key, record, now); err != nil {
		return holdUnknown, err
	}
	switch after, found, err := t.hotTier.peek(ctx, key, now); {
	case err != nil:
		return holdUnknown, err
	case !found || after.Token != token:
		return holdTaken, nil
	case ok:
		return holdKept, nil
	}
	return holdRenewed, nil
}
