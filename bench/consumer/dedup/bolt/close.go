package bolt

import (
	"errors"
	"fmt"
	"os"
	"time"

	"go.etcd.io/bbolt"
)

// Close answers what is waiting and closes the file. Closing twice is no error.
//
// A store whose file was found damaged may have transactions that never end. Close waits
// for them for a second or two and then lets go of the file all the same, so that it can
// be opened by another store; what stays until the process ends is its mapping in memory.
func (s *Store) Close() error {
	first, ended := s.group.stop()
	if !first {
		return nil
	}
	if ended && s.usable() == nil {
		if err := protect(s.db.Close); err != nil {
			return fmt.Errorf("closing the dedup store: %w", err)
		}
		return nil
	}
	if err := letGo(s.db, s.file); err != nil {
		return fmt.Errorf("closing the dedup store: %w", err)
	}
	return nil
}

// letGo closes a file that is damaged, and so may keep bbolt from closing it: its lock
// is given back in any case. db is nil if bbolt could not even open it, file if it is not
// known.
func letGo(db *bbolt.DB, file *os.File) error {
	var err error
	if db != nil {
		closed := make(chan error, 1)
		go func() { closed <- protect(db.Close) }()
		select {
		case err = <-closed:
		case <-time.After(hangMax):
			err = fmt.Errorf("a transaction does not end (waited %s): the file is free, and stays mapped until the process ends", hangMax)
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
