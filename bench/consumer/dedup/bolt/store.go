package bolt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// Lifetimes returns the configured lifetimes.
func (s *Store) Lifetimes() dedup.Lifetimes { return s.lifetimes }

// Retention returns the TTL, or [dedup.Forever] without one. See [dedup.Guard.Retention].
// It returns 0 with NoSync, because a machine crash can then lose records.
func (s *Store) Retention() time.Duration {
	if s.db.NoSync {
		return 0
	}
	return cmp.Or(s.lifetimes.TTL, dedup.Forever)
}

// Claim implements [dedup.Store]. It returns once the claim is on disk. Cancellation has no effect
// after the write has started.
func (s *Store) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if err := ctx.Err(); err != nil {
		return dedup.Claim{}, err
	}
	if err := errors.Join(dedup.CheckKey(key), dedup.CheckTime(now)); err != nil {
		return dedup.Claim{}, err
	}
	claim, settled, err := s.lookup(key, now)
	if err != nil || settled {
		return claim, err
	}
	err = s.write(ctx, func(records *bbolt.Bucket) (err error) {
		claim, err = s.claim(records, key, now)
		return err
	})
	if err != nil {
		return dedup.Claim{}, err
	}
	return claim, nil
}

// ClaimBatch implements [dedup.BatchStore] with at most one write transaction. A corrupt record
// fails only its own key.
func (s *Store) ClaimBatch(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
	clear(claims)
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := errors.Join(dedup.CheckBatch(keys, claims), dedup.CheckTime(now)); err != nil {
		return err
	}
	var refused batchErrors
	open := make([]int, 0, len(keys)) // indexes of keys that need a write
	err := s.view(func(records *bbolt.Bucket) error {
		for i, key := range keys {
			r, found, err := get(records, key)
			switch {
			case err != nil:
				refused.add(err)
			case isLive(r, found, now):
				claims[i] = claimFor(r)
			default:
				open = append(open, i)
			}
		}
		return nil
	})
	if err != nil || len(open) == 0 {
		return errors.Join(err, refused.summary(len(keys)))
	}
	answers := make([]dedup.Claim, len(open)) // separate from claims, which a hung transaction must not modify later
	var late batchErrors
	err = s.write(ctx, func(records *bbolt.Bucket) error {
		for n, i := range open {
			claim, err := s.claim(records, keys[i], now)
			if err != nil {
				late.add(err)
				continue
			}
			answers[n] = claim
		}
		return nil
	})
	if err != nil {
		return err
	}
	for n, i := range open {
		claims[i] = answers[n]
	}
	refused.n += late.n
	if refused.first == nil {
		refused.first = late.first
	}
	return refused.summary(len(keys))
}

type batchErrors struct {
	n     int
	first error
}

func (r *batchErrors) add(err error) {
	if r.n++; r.n == 1 {
		r.first = err
	}
}

// summary returns one error for a batch with the given number of keys, or nil if no key failed.
func (r *batchErrors) summary(keys int) error {
	if r.n == 0 {
		return nil
	}
	return fmt.Errorf("claim %d keys in a batch, of which %d failed: %w", keys, r.n, r.first)
}

// lookup tries to answer a claim with a read transaction, and settled reports whether it could.
// The record that it reads may not be synced yet, but then the call that wrote it has not returned
// either.
func (s *Store) lookup(key dedup.Key, now dedup.Time) (claim dedup.Claim, settled bool, err error) {
	err = s.view(func(records *bbolt.Bucket) error {
		r, found, err := get(records, key)
		if err != nil {
			return err
		}
		if settled = isLive(r, found, now); settled {
			claim = claimFor(r)
		}
		return nil
	})
	return claim, settled, err
}

// isLive reports whether a lookup found an unexpired record, so that a claim needs no write.
func isLive(r dedup.Record, found bool, now dedup.Time) bool {
	return found && !dedup.Expired(r.Expires, now)
}

// claim claims a key inside a write transaction.
func (s *Store) claim(records *bbolt.Bucket, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	r, found, err := get(records, key)
	if err != nil {
		return dedup.Claim{}, err
	}
	if found && !dedup.Expired(r.Expires, now) {
		return claimFor(r), nil
	}
	token, err := nextToken(records, r)
	if err != nil {
		return dedup.Claim{}, err
	}
	claimed := dedup.Record{Outcome: dedup.InProgress, Token: token, Expires: s.lifetimes.LeaseEnd(now), Written: now}
	if err := put(records, key, claimed, found); err != nil {
		return dedup.Claim{}, err
	}
	return dedup.Claim{
		Outcome: dedup.Claimed, Token: claimed.Token, Expires: claimed.Expires,
		TookOver: found && r.Outcome == dedup.InProgress,
	}, nil
}

// Complete implements [dedup.Store]. It returns once the completion is on disk.
func (s *Store) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := errors.Join(dedup.CheckCompletion(key, token, result), dedup.CheckTime(now)); err != nil {
		return err
	}
	return s.write(ctx, func(records *bbolt.Bucket) error {
		r, found, err := get(records, key)
		if err != nil {
			return err
		}
		if found && !dedup.Expired(r.Expires, now) {
			switch {
			case r.Token != token:
				return dedup.ErrLost
			case r.Outcome == dedup.Done:
				return nil
			}
		}
		if uint64(token) > records.Sequence() { // the token was issued by a hot tier
			if err := records.SetSequence(uint64(token)); err != nil {
				return err
			}
		}
		return put(records, key, dedup.Record{
			Outcome: dedup.Done, Token: token, Expires: s.lifetimes.TTLEnd(now), Written: now, Result: result,
		}, found)
	})
}

// Release implements [dedup.Store].
func (s *Store) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := errors.Join(dedup.CheckCompletion(key, token, nil), dedup.CheckTime(now)); err != nil {
		return err
	}
	return s.write(ctx, func(records *bbolt.Bucket) error {
		r, found, err := get(records, key)
		switch {
		case err != nil:
			return err
		case !found || dedup.Expired(r.Expires, now):
			return nil
		case r.Token != token || r.Outcome == dedup.Done:
			return dedup.ErrLost
		}
		return remove(records, key)
	})
}

// Peek implements [dedup.Store].
func (s *Store) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (record dedup.Record, ok bool, err error) {
	if err := ctx.Err(); err != nil {
		return dedup.Record{}, false, err
	}
	if err := dedup.CheckTime(now); err != nil {
		return dedup.Record{}, false, err
	}
	err = s.view(func(records *bbolt.Bucket) error {
		r, found, err := get(records, key)
		if err != nil || !found || dedup.Expired(r.Expires, now) {
			return err
		}
		r.Result = bytes.Clone(r.Result)
		record, ok = r, true
		return nil
	})
	return record, ok, err
}

// write runs do in the next transaction and returns once it is committed to disk.
func (s *Store) write(ctx context.Context, do func(records *bbolt.Bucket) error) error {
	if err := s.fatalError(); err != nil {
		return err
	}
	err := s.group.submit(ctx, do)
	if errors.Is(err, errHangs) {
		return s.fatalError()
	}
	return err
}

// Stats describes a store's contents and its activity since Open.
type Stats struct {
	Records   int   // includes expired records until they are swept
	Bytes     int64 // file size, including free pages
	FreeBytes int64 // size of the free pages
	Commits   int64 // transactions, two syncs each
	Writes    int64 // requests in those transactions
	Failures  int64 // transactions that failed

	// Unreadable is the number of corrupt records found by the last sweep.
	Unreadable int64
}

// Stats returns the current statistics.
func (s *Store) Stats() (Stats, error) {
	stats := Stats{
		Commits: s.stats.commits.Load(), Writes: s.stats.writes.Load(), Failures: s.stats.failures.Load(),
		Unreadable: s.stats.unreadable.Load(),
	}
	err := s.view(func(records *bbolt.Bucket) error {
		tx := records.Tx()
		stats.Records = int(tx.Bucket(headerBucket).Sequence())
		stats.Bytes = tx.Size()
		stats.FreeBytes = int64(s.db.Stats().FreePageN) * int64(s.db.Info().PageSize)
		return nil
	})
	return stats, err
}

// Len returns the number of records held, or 0 after Close.
func (s *Store) Len() int {
	stats, _ := s.Stats()
	return stats.Records
}

// Bytes returns the size of the file, or 0 after Close.
func (s *Store) Bytes() int64 {
	stats, _ := s.Stats()
	return stats.Bytes
}
