package bolt

import (
	"errors"
	"fmt"
	"os"
	"time"

	"go.etcd.io/bbolt"
)

// Close finishes pending writes and closes the file. It may be called more than once.
//
// A transaction on a corrupt file can hang. Close then waits up to two seconds and releases the
// file lock anyway. The memory mapping remains until the process exits.
func (s *Store) Close() error {
	first, ended := s.group.stop()
	if !first {
		return nil
	}
	if ended && s.fatalError() == nil {
		if err := protect(s.db.Close); err != nil {
			return fmt.Errorf("closing the dedup store: %w", err)
		}
		return nil
	}
	if err := forceClose(s.db, s.file); err != nil {
		return fmt.Errorf("closing the dedup store: %w", err)
	}
	return nil
}

// forceClose releases the file lock even if bbolt hangs or panics. db and file may be nil.
func forceClose(db *bbolt.DB, file *os.File) error {
	var err error
	if db != nil {
		closed := make(chan error, 1)
		go func() { closed <- protect(db.Close) }()
		select {
		case err = <-closed:
		case <-time.After(hangMax):
			err = fmt.Errorf("a transaction hung for %s: the file is unlocked but remains mapped", hangMax)
		}
	}
	if file != nil {
		unlock(file) // the mapping would keep the lock after the file is closed
		if closeErr := file.Close(); err == nil && !errors.Is(closeErr, os.ErrClosed) {
			err = closeErr
		}
	}
	return err
}
