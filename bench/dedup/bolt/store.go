package bolt

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/dedup"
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
	var claims [1]dedup.Claim
	if err := s.claimAll(ctx, []dedup.Key{key}, now, claims[:]); err != nil {
		return dedup.Claim{}, err
	}
	return claims[0], nil
}

// ClaimBatch implements [dedup.BatchStore] with at most one write transaction. After an error, no
// key is claimed.
func (s *Store) ClaimBatch(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
	clear(claims)
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := errors.Join(dedup.CheckBatch(keys, claims), dedup.CheckTime(now)); err != nil {
		return err
	}
	err := s.claimAll(ctx, keys, now, claims)
	if err != nil {
		clear(claims)
	}
	return err
}

// claimAll answers duplicates from a read transaction, and claims the other keys in a write transaction.
// A record that it reads may not be synced yet, but then the call that wrote it has not returned either.
func (s *Store) claimAll(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
	var free []int // indexes of the keys without a live record
	err := s.view(func(records *bbolt.Bucket) error {
		for i, key := range keys {
			r, found, err := get(records, key)
			switch {
			case err != nil:
				return err
			case found && !dedup.Expired(r.Expires, now):
				claims[i] = claimFor(r)
			default:
				free = append(free, i)
			}
		}
		return nil
	})
	if err != nil || len(free) == 0 {
		return err
	}
	return s.write(ctx, func(records *bbolt.Bucket) (err error) {
		for _, i := range free {
			if claims[i], err = s.claim(records, keys[i], now); err != nil {
				return err
			}
		}
		return nil
	})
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

// Identity returns the ID of the file; see [dedup.Identity].
func (s *Store) Identity(ctx context.Context) (string, error) {
	var id string
	err := s.write(ctx, func(records *bbolt.Bucket) error {
		header := records.Tx().Bucket(headerBucket)
		id = cmp.Or(string(header.Get(identityName)), rand.Text())
		return header.Put(identityName, []byte(id))
	})
	if err != nil {
		return "", err
	}
	return "bolt:" + id, nil
}

// Len returns the number of records, including expired records that have not been swept. It returns 0
// after Close.
func (s *Store) Len() (n int) {
	_ = s.view(func(records *bbolt.Bucket) error {
		n = int(records.Tx().Bucket(headerBucket).Sequence())
		return nil
	})
	return n
}

// Local marks the store for [dedup.IsLocal].
func (*Store) Local() {}
