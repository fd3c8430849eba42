package dedup

import (
	"context"
	"errors"
	"time"
)

// claimHot claims in the hot tier first and looks the key up in the durable one while
// it holds the claim. The other order is not safe: between a look that finds nothing
// and the claim another consumer may complete the key and the hot tier forget it.
func (t *TwoTier) claimHot(ctx context.Context, key Key, now Time) (Claim, error) {
	claim, err := t.hotTier.claim(ctx, key, now)
	if err != nil {
		if t.options.FailurePolicy == FailClosed || ctx.Err() != nil {
			return Claim{}, err
		}
		return t.claimWithoutHot(ctx, key, now, err)
	}
	if claim.Outcome != Claimed {
		return t.met(ctx, key, claim.record(), now)
	}
	if err := t.liftFirst(ctx, key, &claim, now); err != nil {
		err = errors.Join(err, t.giveBack(ctx, key, claim.Token, now))
		if t.options.FailurePolicy == FailClosed || ctx.Err() != nil {
			return Claim{}, err
		}
		return t.claimWithoutHot(ctx, key, now, err)
	}
	if err := t.hotTier.insideOnly(claim); err != nil {
		return Claim{}, errors.Join(err, t.giveBack(ctx, key, claim.Token, now))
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
		return Claim{}, errors.Join(err, t.giveBack(ctx, key, claim.Token, now))
	case !ok:
		return claim, nil
	}
	// Done, or in progress by a claim that was made while the hot tier was down. The
	// claim is given back by its token: should its lease have ended meanwhile, that
	// of another consumer stays.
	if err := t.giveBack(ctx, key, claim.Token, now); err != nil && ctx.Err() != nil {
		return Claim{}, err
	}
	if record.Outcome == Done {
		t.promote(ctx, key, record, now)
	}
	return t.seen(record).answer(), nil
}

// liftFirst gives the first claim a token above all that were given before the hot tier
// lost its memory, by a restart or later: those were below the caller's time then.
func (t *TwoTier) liftFirst(ctx context.Context, key Key, claim *Claim, now Time) error {
	t.floor.CompareAndSwap(0, uint64(now)+1)
	if uint64(claim.Token)+1 >= t.floor.Load() {
		return nil
	}
	return t.lift(ctx, key, claim, Token(now), now)
}

// claimWithoutHot claims in the durable tier while the hot one is down. The filter
// has to know, so that a hot tier that is back does not call the key new.
func (t *TwoTier) claimWithoutHot(ctx context.Context, key Key, now Time, hotErr error) (Claim, error) {
	if t.options.Filter != nil {
		t.options.Filter.Add(key)
	}
	claim, err := t.durableTier.claim(ctx, key, now)
	if err == nil {
		err = t.durableTier.insideOnly(claim)
	}
	if err != nil {
		return Claim{}, errors.Join(err, hotErr)
	}
	if claim.Outcome != Done {
		claim.Token |= outside
	}
	for claim.Outcome == Claimed {
		until := t.outsideUntil.Load()
		if until >= int64(claim.Expires) || t.outsideUntil.CompareAndSwap(until, int64(claim.Expires)) {
			break
		}
	}
	return claim, nil
}

// giveBack releases a claim of the hot tier for which the caller gets another answer,
// also if the caller has gone: the key would be held until its lease ends.
func (t *TwoTier) giveBack(ctx context.Context, key Key, token Token, now Time) error {
	return t.hotTier.release(context.WithoutCancel(ctx), key, token, now)
}

// releaseHot asks the durable tier about what the hot one does not know: it may be done.
func (t *TwoTier) releaseHot(ctx context.Context, key Key, token Token, now Time) error {
	if token >= outside {
		return t.durableTier.release(ctx, key, token&^outside, now)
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

// learnLease notes the lease of the hot tier, which a claim is held for again while its
// completion is written.
func (t *TwoTier) learnLease(claim Claim, now Time) {
	lease := claim.Lease
	if lease == 0 {
		lease = time.Duration(claim.Expires - now)
	}
	if t.lease.Load() != int64(lease) {
		t.lease.Store(int64(lease))
	}
}

// A hold is what the hot tier has of a claim that is about to be completed.
type hold uint8

const (
	holdUnknown hold = iota // the hot tier is down
	holdKept                // the claim is there
	holdRenewed             // its lease was over, or it was forgotten, and it holds again
	holdTaken               // somebody else has the key
)

// hold makes sure that a claim keeps others out while the durable tier is written, for
// half of a lease at least. Somebody who looked the key up meanwhile would not find the
// completion yet and would claim.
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
	case lease == 0: // no claim was made here: this one is of an earlier process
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
	switch after, there, err := t.hotTier.peek(ctx, key, now); {
	case err != nil:
		return holdUnknown, err
	case !there || after.Token != token:
		return holdTaken, nil
	case ok:
		return holdKept, nil
	}
	return holdRenewed, nil
}
