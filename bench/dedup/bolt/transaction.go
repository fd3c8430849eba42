package bolt

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/keyspread/keyspread/bench/dedup"
)

// view runs do in a read transaction.
func (s *Store) view(do func(records *bbolt.Bucket) error) error {
	if err := s.fatalError(); err != nil {
		return err
	}
	err := s.db.View(func(tx *bbolt.Tx) error { return do(tx.Bucket(recordsBucket)) })
	if errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return ErrClosed
	}
	return err
}

// write runs do in a transaction and returns once that is on disk. An error from do rolls it back.
func (s *Store) write(ctx context.Context, do func(records *bbolt.Bucket) error) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if err := errors.Join(s.fatalError(), ctx.Err()); err != nil {
		return err
	}
	var refused error
	err := s.db.Update(func(tx *bbolt.Tx) error {
		refused = do(tx.Bucket(recordsBucket))
		return refused
	})
	switch {
	case err == nil || refused != nil:
		return err
	case errors.Is(err, bolterrors.ErrDatabaseNotOpen):
		return ErrClosed
	case isFatal(err):
		err = fmt.Errorf("dedup store: close it and open it again: %w", err)
		s.fatalErr.Store(&err)
		return err
	case isFull(err):
		return fmt.Errorf("dedup store: nothing was written: %w: %w", dedup.ErrFull, err)
	}
	return fmt.Errorf("dedup store: nothing was written: %w", err)
}

// fatalError returns the error that disabled the store, or nil.
func (s *Store) fatalError() error {
	if cause := s.fatalErr.Load(); cause != nil {
		return *cause
	}
	return nil
}

// isFatal reports whether a failed commit leaves the file in an unknown state. A failed write is
// rolled back and can be retried. A failed sync is fatal, because the kernel may drop the dirty
// pages and report the next sync as successful.
func isFatal(err error) bool {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Op != "write"
	}
	return !isResizeError(err)
}

// isFull reports whether err was caused by a full disk, a quota or a file size limit.
func isFull(err error) bool {
	causes := []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG}
	return slices.ContainsFunc(causes, func(cause syscall.Errno) bool {
		return errors.Is(err, cause) || isResizeError(err) && strings.Contains(err.Error(), cause.Error())
	})
}

// isResizeError reports whether the file could not grow. bbolt does not wrap the cause of this error.
func isResizeError(err error) bool { return strings.HasPrefix(err.Error(), "file resize error") }
