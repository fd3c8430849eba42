package dedup

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// TierStats counts what a tier was asked.
type TierStats struct {
	Reads  uint64 // lookups
	Claims uint64
	Hits   uint64 // reads and claims that met a record
	Writes uint64 // claims that won, completions, releases, copies and dropped copies
	Errors uint64 // calls that could not be answered
}

// TwoTierStats counts what both tiers were asked since the store was made.
type TwoTierStats struct {
	Hot, Durable TierStats
	FilterSaved  uint64 // reads of the durable tier that the filter saved
	Unprotected  uint64 // claims won without the durable tier, which was down
}

// A tierCount counts calls by how they ended, so that each costs one addition.
type tierCount struct {
	readHits, readMisses, readErrors  atomic.Uint64
	claimHits, claimsWon, claimErrors atomic.Uint64
	writes, writeErrors               atomic.Uint64
	_                                 [64]byte // not on a line with what is only read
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

// Stats returns the counts so far. Counts of calls that are under way may be in part.
func (t *TwoTier) Stats() TwoTierStats {
	return TwoTierStats{
		Hot: t.hotTier.stats(), Durable: t.durableTier.stats(),
		FilterSaved: t.filterSaved.Load(), Unprotected: t.unprotected.Load(),
	}
}

// A tier is one of the two stores: its calls are counted, bounded, and have its name
// before their errors.
type tier struct {
	name    string
	store   Store
	timeout time.Duration // of each call; 0 is none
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

// wrote counts a write and names the call of an error that is not an answer.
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

// remember copies a record to the hot tier.
func (t *TwoTier) remember(ctx context.Context, key Key, record Record, now Time) error {
	ctx, end := within(ctx, t.hotTier.timeout)
	return t.hotTier.wrote("remember", end(t.hot.Remember(ctx, key, record, now)))
}

// copy copies a record to the hot tier. That it fails is counted and costs a read
// later; the answer is known.
func (t *TwoTier) copy(ctx context.Context, key Key, record Record, now Time) {
	_ = t.remember(ctx, key, record, now)
}

// forget drops what the hot tier has of a key. That it fails costs a takeover that is
// none, or a wait for the end of a lease.
func (t *TwoTier) forget(ctx context.Context, key Key) {
	ctx, end := within(ctx, t.hotTier.timeout)
	_ = t.hotTier.wrote("forget", end(t.hot.Forget(ctx, key)))
}
