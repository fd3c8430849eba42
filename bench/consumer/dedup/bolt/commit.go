package bolt

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// counters count what a store did since it was opened.
type counters struct{ commits, writes, failures, unreadable atomic.Int64 }

// commit runs a group in one transaction. What one member is refused does not touch
// the others; what the transaction is refused, all of them are.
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

// resizeError begins what bbolt reports if the file may not grow. It keeps the cause in
// words only.
const resizeError = "file resize error"

// ruinous tells which errors of a transaction leave the file in doubt. A write that
// was refused (no space, quota, a limit) is not: the transaction was undone, and the
// next may find space. A sync that failed is: the system may drop the pages it could
// not write and report the next sync as fine.
func ruinous(err error) bool {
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

// explain words an error that leaves the store usable.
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

// isFull tells whether a write was refused for want of space: the disk's, the user's
// or the process's.
func isFull(err error) bool {
	for _, cause := range noSpace {
		if errors.Is(err, cause) || strings.HasPrefix(err.Error(), resizeError) && strings.Contains(err.Error(), cause.Error()) {
			return true
		}
	}
	return false
}

var noSpace = []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG}
