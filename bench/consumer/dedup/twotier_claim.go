package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"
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
		t.tryRemember(ctx, key, Record{Outcome: InProgress, Token: claim.Token, Expires: claim.Expires, Written: now}, now)
	case claim.Outcome == Done:
		t.promote(ctx, key, claim.asRecord(), now)
	}
	return claim, nil
}

// claimWithoutDurable claims the key in the hot tier after the durable tier returned an error. If
// the durable tier stored a claim despite the error, that claim expires with its lease.
func (t *TwoTier) claimWithoutDurable(ctx context.Context, key Key, now Time, down error) (Claim, error) {
	claim, err := t.hotTier.claim(ctx, key, now)
	if err != nil {
		return Claim{}, errors.Join(down, err)
	}
	if claim.Outcome != Claimed {
		return claim, nil
	}
	if claim.Token < fallbackBit {
		if err := t.raiseToken(ctx, key, &claim, fallbackBit, now); err != nil {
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

// claimHot implements Claim for ClaimsHot. It claims in the hot tier before it reads the durable
// tier. In the opposite order it would miss a key that is completed and then lost by the hot tier
// between the two steps.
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
	if err := t.raiseFirstToken(ctx, key, &claim, now); err != nil {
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
	// The durable tier has a completion or a fallback claim, so give up the hot claim. Releasing
	// by token leaves any newer hot claim in place.
	if err := t.dropHotClaim(ctx, key, claim.Token, now); err != nil && ctx.Err() != nil {
		return Claim{}, err
	}
	if record.Outcome == Done {
		t.promote(ctx, key, record, now)
	}
	return t.markFallback(record).asClaim(), nil
}

// raiseFirstToken keeps tokens increasing after the hot tier's counter has restarted. It adds the
// current time to a token that is too low, because all tokens issued before the restart are below
// that time.
func (t *TwoTier) raiseFirstToken(ctx context.Context, key Key, claim *Claim, now Time) error {
	t.floor.CompareAndSwap(0, uint64(now)+1)
	if uint64(claim.Token)+1 >= t.floor.Load() {
		return nil
	}
	return t.raiseToken(ctx, key, claim, Token(now), now)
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

// releaseHot implements Release for ClaimsHot. A key that is missing from the hot tier may already
// be marked complete in the durable tier.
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

// learnLease records the length of the hot tier's lease, which ensureLease needs to extend claims.
func (t *TwoTier) learnLease(claim Claim, now Time) {
	lease := claim.Lease
	if lease == 0 {
		lease = time.Duration(claim.Expires - now)
	}
	if t.lease.Load() != int64(lease) {
		t.lease.Store(int64(lease))
	}
}

// A leaseState is the state of a hot claim just before its completion.
type leaseState uint8

const (
	leaseUnknown leaseState = iota // the hot tier is down
	leaseKept                      // the claim is live
	leaseRenewed                   // the claim had expired or was lost, and was restored
	leaseTaken                     // another consumer has the key
)

// ensureLease ensures that a hot claim lasts at least half a lease longer. Otherwise another consumer
// could claim the key during the durable write.
func (t *TwoTier) ensureLease(ctx context.Context, key Key, token Token, now Time) (leaseState, error) {
	record, ok, err := t.hotTier.peek(ctx, key, now)
	lease := time.Duration(t.lease.Load())
	switch {
	case err != nil:
		return leaseUnknown, err
	case ok && record.Token != token:
		return leaseTaken, nil
	case ok && (record.Outcome == Done || record.Expires >= now.Add(lease/2)):
		return leaseKept, nil
	case lease == 0: // the claim was made by an earlier process
		return leaseRenewed, nil
	}
	if !ok {
		record.Written = now
	}
	record.Outcome, record.Token = InProgress, token
	record.Expires = max(record.Expires, now.Add(lease))
	if err := t.remember(ctx, key, record, now); err != nil {
		return leaseUnknown, err
	}
	switch after, found, err := t.hotTier.peek(ctx, key, now); {
	case err != nil:
		return leaseUnknown, err
	case !found || after.Token != token:
		return leaseTaken, nil
	case ok:
		return leaseKept, nil
	}
	return leaseRenewed, nil
}

// fallbackBit marks the token of a fallback claim, which one tier issues while the tier that
// normally issues claims is down. Each tier has its own token counter, so Complete and Release
// need the bit to choose the tier. Time-based tokens stay below it until the year 2116.
const fallbackBit Token = 1 << 62

// checkToken rejects a new token that would be mistaken for a fallback token.
func (t *tier) checkToken(claim Claim) error {
	if claim.Outcome == Claimed && claim.Token >= fallbackBit {
		return fmt.Errorf("%s tier: token %d must be below %d: start with smaller tokens, or flush the tier if it is a cache",
			t.name, claim.Token, fallbackBit)
	}
	return nil
}

// raiseToken adds floor to a hot claim's token. Later hot tokens continue from there.
func (t *TwoTier) raiseToken(ctx context.Context, key Key, claim *Claim, floor Token, now Time) error {
	token := floor + claim.Token
	err := t.remember(ctx, key, Record{Outcome: InProgress, Token: token, Expires: claim.Expires, Written: now}, now)
	if err == nil {
		claim.Token = token
	}
	return err
}

// markFallback sets fallbackBit on a durable claim under ClaimsHot, where every durable claim is a
// fallback.
func (t *TwoTier) markFallback(record Record) Record {
	if t.options.Claims == ClaimsHot && record.Outcome == InProgress {
		record.Token |= fallbackBit
	}
	return record
}

func (r Record) asClaim() Claim {
	return Claim{
		Outcome: r.Outcome, Token: r.Token, Expires: r.Expires, Written: r.doneAt(),
		Result: r.Result, HasResult: r.HasResult,
	}
}

func (c Claim) asRecord() Record {
	return Record{Outcome: c.Outcome, Token: c.Token, Expires: c.Expires, Written: c.Written, Result: c.Result,
		HasResult: c.HasResult}
}
