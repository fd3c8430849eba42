package bolt

import (
	"errors"

	"go.etcd.io/bbolt"
)

// begin starts a transaction. If both meta pages are corrupt, bbolt panics while holding its locks
// and later calls would deadlock. begin therefore serialises calls and refuses them after a panic.
// A read that finishes during the panic can still block forever.
func (s *Store) begin(writable bool) (tx *bbolt.Tx, err error) {
	s.beginMu.Lock()
	defer s.beginMu.Unlock()
	if err := s.fatalError(); err != nil {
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
	return tx, s.handleError(err)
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
	return s.handleError(err)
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
		_ = protect(tx.Rollback) // in case Commit did not close the transaction
	}
	return s.handleError(err)
}
