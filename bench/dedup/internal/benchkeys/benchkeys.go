// Package benchkeys gives the benchmarks of all stores and filters the same keys.
package benchkeys

import (
	"context"
	"encoding/binary"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

const (
	// Bytes is the length of a key, which is that of a UUID in text form.
	Bytes = 36
	// Entries is the standard number of completed keys. With ten times as many, a store that syncs each write would
	// take minutes to fill. With fewer, the heap of a table in memory would be too small to measure.
	Entries = 10_000
	// Batch is the number of keys in a batch. A larger batch would spread a sync or a round trip over more keys.
	Batch = 64
)

// Put writes a distinct, random-looking key for each number. It runs while the timer does, so
// it makes eight letters at a time.
func Put(key dedup.Key, number uint64) {
	const nibbles, letters = 0x0f0f0f0f0f0f0f0f, 0x6161616161616161
	x, y := splitmix.Mix(number), splitmix.Mix(^number)
	binary.LittleEndian.PutUint64(key, x&nibbles+letters)
	binary.LittleEndian.PutUint64(key[8:], x>>4&nibbles+letters)
	binary.LittleEndian.PutUint64(key[16:], y&nibbles+letters)
	binary.LittleEndian.PutUint64(key[24:], y>>4&nibbles+letters)
	copy(key[32:Bytes], "-key")
}

// Fill claims and completes the keys with the numbers 0 to n-1. The function at gives the time of each completion.
// Fill returns an error if the store fails or already has one of the keys.
func Fill(ctx context.Context, store dedup.Store, n uint64, at func(number uint64) dedup.Time) error {
	return inBatches(ctx, store, n, func(first uint64, keys []dedup.Key) error {
		claims, err := claimAll(ctx, store, keys, at(first), dedup.Claimed)
		if err != nil {
			return err
		}
		for i, key := range keys {
			if err := store.Complete(ctx, key, claims[i].Token, nil, at(first+uint64(i))); err != nil {
				return fmt.Errorf("complete %q: %w", key, err)
			}
		}
		return nil
	})
}

// Redeliver claims the keys with the numbers 0 to n-1, and returns an error unless all of them are done.
// It makes single claims, because batches would warm another path than the one that is timed next.
func Redeliver(ctx context.Context, store dedup.Store, n uint64, now dedup.Time) error {
	withoutBatches := struct{ dedup.Store }{store}
	return inBatches(ctx, store, n, func(_ uint64, keys []dedup.Key) error {
		_, err := claimAll(ctx, withoutBatches, keys, now, dedup.Done)
		return err
	})
}

// inBatches calls do with consecutive batches of the first n keys, until a call fails.
func inBatches(ctx context.Context, store dedup.Store, n uint64, do func(first uint64, keys []dedup.Key) error) error {
	group, running := errgroup.WithContext(ctx)
	// A server syncs concurrent writes together. A local store gains nothing, and its layout would vary between runs.
	group.SetLimit(32)
	if dedup.IsLocal(store) {
		group.SetLimit(1)
	}
	for first := uint64(0); first < n && running.Err() == nil; first += Batch {
		keys := make([]dedup.Key, min(Batch, n-first))
		for i := range keys {
			keys[i] = make(dedup.Key, Bytes)
			Put(keys[i], first+uint64(i))
		}
		group.Go(func() error { return do(first, keys) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

func claimAll(
	ctx context.Context, store dedup.Store, keys []dedup.Key, now dedup.Time, want dedup.Outcome,
) (claims []dedup.Claim, err error) {
	claims = make([]dedup.Claim, len(keys))
	batchStore, hasBatches := store.(dedup.BatchStore)
	if hasBatches {
		err = batchStore.ClaimBatch(ctx, keys, now, claims)
	}
	for i, key := range keys {
		if !hasBatches {
			claims[i], err = store.Claim(ctx, key, now)
		}
		if err != nil || claims[i].Outcome != want {
			return nil, ClaimError(key, claims[i].Outcome, want, err)
		}
	}
	return claims, nil
}

// ClaimError describes a claim that failed with err, or that had the wrong outcome if err is nil.
func ClaimError(key dedup.Key, got, want dedup.Outcome, err error) error {
	if err != nil {
		return fmt.Errorf("claim %q: %w", key, err)
	}
	return fmt.Errorf("claim %q: %s, want %s: check the store, Subject.OwnClock and Subject.Tick with storetest.Run",
		key, got, want)
}
