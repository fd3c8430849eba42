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

// explain converts a non-fatal error to its public form.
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
		if errors.Is(err, cause) || strings.HasPrefix(err.Error(), resizeError) && strings.Contains(err.Error(), cause.Error()) {
			return true
		}
	}
	return false
}

var noSpace = []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG}
