package bolt

import (
	"bytes"
	"context"
	"fmt"
	"iter"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/dedup"
)

const (
	// maxScanBatch is the number of records per read transaction (1 to 2 ms). Long reads prevent
	// page reuse.
	maxScanBatch = 8192
	// maxSweepBatch limits the deletions per transaction, so claims wait only about 3 ms plus the
	// syncs.
	maxSweepBatch = 512
)

// Sweep deletes the expired records and returns their number. It can run concurrently with claims.
// See [dedup.Lifetimes.Sweepable] for unfinished claims.
//
// Corrupt records are skipped and reported in the error.
func (s *Store) Sweep(ctx context.Context, now dedup.Time) (deleted int, err error) {
	if err := dedup.CheckTime(now); err != nil {
		return 0, err
	}
	var bad unreadable
	for at := []byte{}; at != nil; {
		if err := ctx.Err(); err != nil {
			return deleted, err
		}
		var expired []dedup.Key
		at, err = s.scan(at, maxScanBatch, func(key dedup.Key, r dedup.Record, err error) bool {
			switch {
			case err != nil:
				bad.add(err)
			case s.lifetimes.Sweepable(r, now):
				expired = append(expired, bytes.Clone(key))
			}
			return len(expired) < maxSweepBatch
		})
		if err != nil {
			return deleted, err
		}
		n, err := s.deleteExpired(ctx, expired, now)
		deleted += n
		if err != nil {
			return deleted, err
		}
	}
	return deleted, bad.error()
}

type unreadable struct {
	n     int
	first error
}

func (u *unreadable) add(err error) {
	u.n++
	if u.n == 1 {
		u.first = err
	}
}

func (u *unreadable) error() error {
	if u.n == 0 {
		return nil
	}
	return fmt.Errorf("dedup store: %d records cannot be read: restore the file from a backup: %w", u.n, u.first)
}

// deleteExpired rechecks each key before deleting it, because it may have been claimed since the
// scan.
func (s *Store) deleteExpired(ctx context.Context, expired []dedup.Key, now dedup.Time) (int, error) {
	if len(expired) == 0 {
		return 0, nil
	}
	var deleted []dedup.Key
	err := s.write(ctx, func(records *bbolt.Bucket) error {
		for _, key := range expired {
			r, found, err := get(records, key)
			if err != nil || !found || !s.lifetimes.Sweepable(r, now) {
				continue // the next sweep reports any error
			}
			if err := remove(records, key); err != nil {
				return err
			}
			deleted = append(deleted, key)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	if s.swept != nil {
		for _, key := range deleted {
			s.swept(key)
		}
	}
	return len(deleted), nil
}

// scan visits records in key order, starting at from, until it has seen limit valid records. It
// returns the key at which to resume, or nil at the end. Slices are valid only during visit.
func (s *Store) scan(
	from []byte, limit int, visit func(key dedup.Key, r dedup.Record, err error) bool,
) (next []byte, err error) {
	err = s.view(func(records *bbolt.Bucket) error {
		var last dedup.Key // the last valid key
		cursor := records.Cursor()
		for key, value := cursor.Seek(from); key != nil; key, value = cursor.Next() {
			if limit <= 0 {
				next = append(bytes.Clone(last), 0) // the smallest key greater than last
				return nil
			}
			r, err := parseRecord(key, value)
			switch {
			case err != nil:
				visit(key, r, err)
				continue
			case last != nil && bytes.Compare(last, key) >= 0:
				return fmt.Errorf("dedup store: %w: keys are out of order: restore the file from a backup", errRecord)
			}
			last = key
			limit--
			if !visit(key, r, nil) {
				limit = 0
			}
		}
		return nil
	})
	return next, err
}

// Keys yields every key, for rebuilding a filter. It includes expired records, because a later
// sweep will delete them from the filter. Keys claimed during the iteration may be missed.
//
// An error, such as a corrupt record, is yielded last and means that the keys are incomplete.
func (s *Store) Keys(ctx context.Context) iter.Seq2[dedup.Key, error] {
	return func(yield func(dedup.Key, error) bool) {
		var bad unreadable
		var chunk []dedup.Key
		for at := []byte{}; at != nil; {
			chunk = chunk[:0]
			err := ctx.Err()
			if err == nil {
				at, err = s.scan(at, maxScanBatch, func(key dedup.Key, _ dedup.Record, err error) bool {
					if err != nil {
						bad.add(err)
					}
					chunk = append(chunk, bytes.Clone(key))
					return true
				})
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for _, key := range chunk {
				if !yield(key, nil) {
					return
				}
			}
		}
		if err := bad.error(); err != nil {
			yield(nil, err)
		}
	}
}
