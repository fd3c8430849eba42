package dedup

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// TierStats counts the calls to one tier.
type TierStats struct {
	Reads  uint64 // lookups
	Claims uint64
	Hits   uint64 // reads and claims that found a record
	Writes uint64 // successful claims, completions, releases, copies and deletions
	Errors uint64
}

// TwoTierStats holds the cumulative counters of a [TwoTier].
type TwoTierStats struct {
	Hot, Durable TierStats
	FilterSaved  uint64 // reads of the durable tier that the filter saved
}

// A tierCount counts calls by outcome, so each call needs one atomic addition.
type tierCount struct {
	readHits, readMisses, readErrors  atomic.Uint64
	claimHits, claimsWon, claimErrors atomic.Uint64
	writes, writeErrors               atomic.Uint64
	_                                 [64]byte // padding against false sharing
}

func (c *tierCount) stats() TierStats {
	readHits, readErrors := c.readHits.Load(), c.readErrors.Load()
	claimHits, claimsWon, claimErrors := c.claimHits.Load(), c.claimsWon.Load(), c.claimErrors.Load()
	return TierStats{
		Reads:  readHits + c.readMisses.Load() + readErrors,
		Claims: claimHits + claimsWon + claimErrors,
		Hits:   readHits + claimHits,
		Writes: claimsWon + c.writes.Load(),
		Errors: readErrors + claimErrors + c.writeErrors.Load(),
	}
}

// Stats returns the current counters. They are not an atomic snapshot.
func (t *TwoTier) Stats() TwoTierStats {
	return TwoTierStats{
		Hot: t.hotTier.stats(), Durable: t.durableTier.stats(),
		FilterSaved: t.filterSaved.Load(),
	}
}

// A tier wraps a store with counters, a timeout and error context.
type tier struct {
	name    string
	store   Store
	timeout time.Duration // per call; 0 for no limit
	_       [64]byte
	tierCount
}

func (t *tier) peek(ctx context.Context, key Key, now Time) (record Record, ok bool, err error) {
	ctx, end := within(ctx, t.timeout)
	record, ok, err = t.store.Peek(ctx, key, now)
	switch err = end(err); {
	case err != nil:
		t.readErrors.Add(1)
		return Record{}, false, fmt.Errorf("%s tier: peek: %w", t.name, err)
	case ok:
		t.readHits.Add(1)
	default:
		t.readMisses.Add(1)
	}
	return record, ok, nil
}

func (t *tier) claim(ctx context.Context, key Key, now Time) (claim Claim, err error) {
	ctx, end := within(ctx, t.timeout)
	claim, err = t.store.Claim(ctx, key, now)
	switch err = end(err); {
	case err != nil:
		t.claimErrors.Add(1)
		return Claim{}, fmt.Errorf("%s tier: claim: %w", t.name, err)
	case claim.Outcome == Claimed:
		t.claimsWon.Add(1)
	default:
		t.claimHits.Add(1)
	}
	return claim, nil
}

func (t *tier) complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	ctx, end := within(ctx, t.timeout)
	return t.wrote("complete", end(t.store.Complete(ctx, key, token, result, now)))
}

func (t *tier) release(ctx context.Context, key Key, token Token, now Time) error {
	ctx, end := within(ctx, t.timeout)
	return t.wrote("release", end(t.store.Release(ctx, key, token, now)))
}

// wrote counts a write and wraps any error except ErrLost.
func (t *tier) wrote(call string, err error) error {
	switch {
	case err == nil:
		t.writes.Add(1)
		return nil
	case errors.Is(err, ErrLost):
		return err
	}
	t.writeErrors.Add(1)
	return fmt.Errorf("%s tier: %s: %w", t.name, call, err)
}

func (t *TwoTier) remember(ctx context.Context, key Key, record Record, now Time) error {
	ctx, end := within(ctx, t.hotTier.timeout)
	return t.hotTier.wrote("remember", end(t.hot.Remember(ctx, key, record, now)))
}

// tryRemember copies a record to the hot tier. It ignores errors, since a missing copy only costs
// a durable read.
func (t *TwoTier) tryRemember(ctx context.Context, key Key, record Record, now Time) {
	_ = t.remember(ctx, key, record, now)
}

// forget deletes a record from the hot tier. It ignores errors, since a leftover claim only makes
// a later claim wait or report TookOver.
func (t *TwoTier) forget(ctx context.Context, key Key) {
	ctx, end := within(ctx, t.hotTier.timeout)
	_ = t.hotTier.wrote("forget", end(t.hot.Forget(ctx, key)))
}
