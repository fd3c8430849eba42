package bolt

import (
	"bytes"
	"context"
	"fmt"
	"iter"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

const (
	// scanMax is how many records a read transaction of a sweep looks at. Pages
	// freed while it runs cannot be used again, so it is short: 1 or 2 ms.
	scanMax = 8192
	// sweepMax is how many records a sweep deletes in one transaction, which the
	// claims of that moment wait for: about 3 ms beside the syncs.
	sweepMax = 512
)

// Sweep deletes records that are over, at most limit of them, or all if limit is 0,
// and returns how many it deleted. It goes on where the sweep before it stopped, and
// ends when it is back there. Claims go on meanwhile. A context that ends stops it
// between transactions; what was deleted stays deleted.
// An unfinished claim is kept for the TTL after its lease ends; see [dedup.Lifetimes.Sweepable].
//
// Records that cannot be read stay, and do not keep it from the others: their number
// and the first of them are the error then.
func (s *Store) Sweep(ctx context.Context, now dedup.Time, limit int) (deleted int, err error) {
	if limit < 0 {
		return 0, fmt.Errorf("dedup store: sweep at most %d records: give a limit above 0, or 0 for all", limit)
	}
	if err := dedup.CheckTime(now); err != nil {
		return 0, err
	}
	s.sweepMu.Lock()
	defer s.sweepMu.Unlock()
	var bad unreadable
	defer func() { s.stats.unreadable.Store(int64(bad.n)) }()
	from, wrapped := s.sweepAt, s.sweepAt == nil
	for limit == 0 || deleted < limit {
		if err := ctx.Err(); err != nil {
			return deleted, err
		}
		batch := sweepMax
		if limit > 0 {
			batch = min(batch, limit-deleted)
		}
		var over []dedup.Key
		s.sweepAt, err = s.scan(s.sweepAt, scanMax, func(key dedup.Key, r dedup.Record, err error) bool {
			switch {
			case err != nil:
				bad.add(key, err)
			case s.lifetimes.Sweepable(r, now):
				over = append(over, bytes.Clone(key))
			}
			return len(over) < batch
		})
		if err != nil {
			return deleted, err
		}
		n, err := s.deleteExpired(ctx, over, now)
		deleted += n
		switch {
		case err != nil:
			return deleted, err
		case s.sweepAt == nil && wrapped:
			return deleted, bad.error()
		case s.sweepAt == nil:
			wrapped = true
		case wrapped && from != nil && bytes.Compare(s.sweepAt, from) >= 0:
			return deleted, bad.error()
		}
	}
	return deleted, bad.error()
}

// unreadable counts records that cannot be read.
type unreadable struct {
	n     int
	first error
}

func (u *unreadable) add(key dedup.Key, err error) {
	if u.n++; u.n == 1 {
		u.first = fmt.Errorf("the first under key %q: %w", key, err)
	}
}

func (u *unreadable) error() error {
	if u.n == 0 {
		return nil
	}
	return fmt.Errorf("dedup store: %d records cannot be read and stay: restore the file from a copy: %w", u.n, u.first)
}

// deleteExpired deletes those of the keys that are still over: a claim may have taken
// one since it was read.
func (s *Store) deleteExpired(ctx context.Context, over []dedup.Key, now dedup.Time) (int, error) {
	if len(over) == 0 {
		return 0, nil
	}
	var deleted []dedup.Key
	err := s.write(ctx, func(records *bbolt.Bucket) error {
		for _, key := range over {
			r, there, err := get(records, key)
			if err != nil || !there || !s.lifetimes.Sweepable(r, now) {
				continue // what became unreadable meanwhile is the next sweep's to report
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

// scan visits records from a key on, in key order, at most limit of them that can be
// read, with the error of those that cannot. It returns where to go on, or nil at the
// end. Keys and results are valid during the visit only.
func (s *Store) scan(from []byte, limit int, visit func(key dedup.Key, r dedup.Record, err error) bool) (next []byte, err error) {
	err = s.view(func(records *bbolt.Bucket) error {
		var last dedup.Key // that could be read
		cursor := records.Cursor()
		for key, value := cursor.Seek(from); key != nil; key, value = cursor.Next() {
			if limit <= 0 {
				next = append(bytes.Clone(last), 0) // the key after the last, whatever follows
				return nil
			}
			r, err := parseRecord(key, value)
			switch {
			case err != nil:
				visit(key, r, err)
				continue
			case last != nil && bytes.Compare(last, key) >= 0:
				return fmt.Errorf("dedup store: key %q after %q: %w: restore the file from a copy", key, last, errRecord)
			}
			last = key
			if limit--; !visit(key, r, nil) {
				limit = 0
			}
		}
		return nil
	})
	return next, err
}

// Keys yields the key of every record, in short read transactions: claims go on
// meanwhile, and those made during the walk may or may not be in it. It is what a filter
// is rebuilt from, so records that are over and not yet swept are in it too: a filter
// that is told of each key that is swept must have had it.
//
// An error is yielded last. The keys of records that cannot be read are yielded as they
// are, but may be damaged themselves: there is an error then, and a filter that was
// rebuilt from them is not complete.
func (s *Store) Keys(ctx context.Context) iter.Seq2[dedup.Key, error] {
	return func(yield func(dedup.Key, error) bool) {
		var bad unreadable
		var chunk []dedup.Key
		for at := []byte{}; at != nil; {
			chunk = chunk[:0]
			err := ctx.Err()
			if err == nil {
				at, err = s.scan(at, scanMax, func(key dedup.Key, _ dedup.Record, err error) bool {
					if err != nil {
						bad.add(key, err)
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
