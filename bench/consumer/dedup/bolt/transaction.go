package bolt

import (
	"errors"

	"go.etcd.io/bbolt"
)

// begin starts a transaction.
//
// bbolt keeps its locks if it panics in here, which it does when both heads of the file
// are damaged or gone, and whoever wants them then waits for ever. So these calls go one
// at a time, and there are no more of them after a panic: who comes later gets its error,
// and Close lets go of the file without bbolt. What cannot be helped is a read that ends
// at that very moment: it waits for a lock of bbolt until the process ends.
func (s *Store) begin(writable bool) (tx *bbolt.Tx, err error) {
	s.beginMu.Lock()
	defer s.beginMu.Unlock()
	if err := s.usable(); err != nil {
		return nil, err
	}
	err = protect(func() (err error) {
		tx, err = s.db.Begin(writable)
		return err
	})
	var damaged *damagedError
	if errors.As(err, &damaged) {
		s.locked.Store(true)
	}
	return tx, s.note(err)
}

// view runs a read transaction.
func (s *Store) view(do func(records *bbolt.Bucket) error) error {
	tx, err := s.begin(false)
	if err != nil {
		return err
	}
	err = protect(func() error { return do(tx.Bucket(recordsBucket)) })
	if !s.locked.Load() {
		if endErr := protect(tx.Rollback); err == nil {
			err = endErr
		}
	}
	return s.note(err)
}

// update runs a write transaction and commits it.
func (s *Store) update(do func(records *bbolt.Bucket)) error {
	tx, err := s.begin(true)
	if err != nil {
		return err
	}
	err = protect(func() error {
		do(tx.Bucket(recordsBucket))
		return tx.Commit()
	})
	var damaged *damagedError
	if errors.As(err, &damaged) {
		_ = protect(tx.Rollback) // where the commit did not get to it
	}
	return s.note(err)
}
