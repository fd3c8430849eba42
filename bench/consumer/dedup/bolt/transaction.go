package bolt

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"syscall"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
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

type counters struct{ commits, writes, failures, unreadable atomic.Int64 }

// commit runs the requests in one transaction. A request's error affects only that request, but a
// transaction error fails them all.
func (s *Store) commit(members []*request) {
	err := s.update(func(records *bbolt.Bucket) {
		for _, r := range members {
			r.err = r.do(records)
		}
	})
	if err != nil {
		s.stats.failures.Add(1)
		for _, r := range members {
			r.err = err
		}
		return
	}
	s.stats.commits.Add(1)
	s.stats.writes.Add(int64(len(members)))
}

// resizeError is the prefix of bbolt's error when the file cannot grow. bbolt does not wrap the
// cause.
const resizeError = "file resize error"

// isFatal reports whether err leaves the file in an unknown state. A failed write is rolled back
// and can be retried. A failed sync is fatal, because the kernel may drop the dirty pages and
// report the next sync as successful.
func isFatal(err error) bool {
	var refused *fs.PathError
	switch {
	case errors.Is(err, bolterrors.ErrDatabaseNotOpen), errors.Is(err, errRecord):
		return false
	case errors.As(err, &refused):
		return refused.Op != "write"
	case strings.HasPrefix(err.Error(), resizeError):
		return false
	}
	return true
}

// explain wraps a non-fatal bbolt error for callers, using ErrClosed or dedup.ErrFull where they
// apply.
func explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, bolterrors.ErrDatabaseNotOpen):
		return ErrClosed
	case errors.Is(err, errRecord):
		return err
	case isFull(err):
		return fmt.Errorf("dedup store: nothing was written: %w: %w", dedup.ErrFull, err)
	}
	return fmt.Errorf("dedup store: nothing was written: %w", err)
}

// isFull reports whether err was caused by a full disk, a quota or a file size limit.
func isFull(err error) bool {
	for _, cause := range noSpace {
		if errors.Is(err, cause) || strings.HasPrefix(err.Error(), resizeError) &&
			strings.Contains(err.Error(), cause.Error()) {
			return true
		}
	}
	return false
}

var noSpace = []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG}

// A damagedError wraps a failed page check, or a panic or memory fault in bbolt.
type damagedError struct{ cause any }

func (e *damagedError) Error() string {
	return fmt.Sprintf("the file is damaged or unreadable: restore it from a backup: %v", e.cause)
}

// protect converts panics in do to errors. bbolt panics on an invalid page, and reading a missing
// page of the mapped file causes a memory fault.
func protect(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = &damagedError{cause}
		}
	}()
	return do()
}

// fatalError returns the error that disabled the store, or nil.
func (s *Store) fatalError() error {
	if cause := s.fatalErr.Load(); cause != nil {
		return *cause
	}
	return nil
}

// handleError wraps err for callers and disables the store if err is fatal.
func (s *Store) handleError(err error) error {
	if err == nil || !isFatal(err) {
		return explain(err)
	}
	err = fmt.Errorf("dedup store: close it and open it again: %w", err)
	if s.fatalErr.CompareAndSwap(nil, &err) {
		close(s.broken)
	}
	return err
}
