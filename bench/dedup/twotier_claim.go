package dedup

import (
	"context"
	"errors"
	"time"
)

// claimDurable implements Claim for ClaimsDurable. It caches completions and this process's
// claims. It does not cache other processes' claims, because it would not see their release.
func (t *TwoTier) claimDurable(ctx context.Context, key Key, now Time) (Claim, error) {
	record, ok, hotErr := t.hotTier.peek(ctx, key, now)
	if hotErr != nil && ctx.Err() != nil {
		return Claim{}, hotErr
	}
	if ok {
		return t.hotHit(ctx, key, record, now)
	}
	claim, err := t.durableTier.claim(ctx, key, now)
	if err != nil {
		return Claim{}, errors.Join(err, hotErr)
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

// releaseDurable releases the hot copy first. In the other order it could delete the copy of a
// newer claim. A leftover copy only delays this process until the lease expires.
func (t *TwoTier) releaseDurable(ctx context.Context, key Key, token Token, now Time) error {
	if err := t.hotTier.release(ctx, key, token, now); err != nil && ctx.Err() != nil {
		return err
	}
	return t.durableTier.release(ctx, key, token, now)
}

// claimHot implements Claim for ClaimsHot. It claims in the hot tier before it reads the durable
// tier. In the opposite order it would miss a key that is completed and then lost by the hot tier
// between the two steps.
func (t *TwoTier) claimHot(ctx context.Context, key Key, now Time) (Claim, error) {
	claim, err := t.hotTier.claim(ctx, key, now)
	if err != nil {
		return Claim{}, err
	}
	if claim.Outcome != Claimed {
		return t.hotHit(ctx, key, claim.asRecord(), now)
	}
	if err := t.raiseFirstToken(ctx, key, &claim, now); err != nil {
		return Claim{}, errors.Join(err, t.dropHotClaim(ctx, key, claim.Token, now))
	}
	t.learnLease(claim, now)
	if t.certainlyNew(key) {
		return claim, nil
	}
	record, ok, err := t.durableTier.peek(ctx, key, now)
	switch {
	case err != nil:
		return Claim{}, errors.Join(err, t.dropHotClaim(ctx, key, claim.Token, now))
	case !ok:
		return claim, nil
	}
	// The durable tier has the key, so give up the hot claim. Releasing by token leaves any newer
	// hot claim in place.
	if err := t.dropHotClaim(ctx, key, claim.Token, now); err != nil && ctx.Err() != nil {
		return Claim{}, err
	}
	if record.Outcome == Done {
		t.promote(ctx, key, record, now)
	}
	return record.asClaim(), nil
}

// raiseFirstToken keeps tokens increasing after the hot tier's counter has restarted. It adds the
// current time to a token that is too low, because all tokens issued before the restart are below
// that time.
func (t *TwoTier) raiseFirstToken(ctx context.Context, key Key, claim *Claim, now Time) error {
	t.floor.CompareAndSwap(0, uint64(now)+1)
	if uint64(claim.Token)+1 >= t.floor.Load() {
		return nil
	}
	token := Token(now) + claim.Token // Later hot tokens continue from here.
	err := t.remember(ctx, key, Record{Outcome: InProgress, Token: token, Expires: claim.Expires, Written: now}, now)
	if err == nil {
		claim.Token = token
	}
	return err
}

// dropHotClaim releases an unneeded hot claim, even if ctx has been cancelled.
func (t *TwoTier) dropHotClaim(ctx context.Context, key Key, token Token, now Time) error {
	return t.hotTier.release(context.WithoutCancel(ctx), key, token, now)
}

// releaseHot implements Release for ClaimsHot. A key that is missing from the hot tier may already
// be marked complete in the durable tier.
func (t *TwoTier) releaseHot(ctx context.Context, key Key, token Token, now Time) error {
	_, ok, err := t.hotTier.peek(ctx, key, now)
	switch {
	case err != nil:
		return err
	case ok:
		return t.hotTier.release(ctx, key, token, now)
	}
	_, ok, err = t.durableTier.peek(ctx, key, now)
	if ok {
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
