package bolt

import (
	"fmt"
	"runtime/debug"
)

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
	if cause := s.damage.Load(); cause != nil {
		return *cause
	}
	return nil
}

// handleError converts err to its public form and disables the store if err is fatal.
func (s *Store) handleError(err error) error {
	if err == nil || !isFatal(err) {
		return explain(err)
	}
	err = fmt.Errorf("dedup store: close it and open it again: %w", err)
	if s.damage.CompareAndSwap(nil, &err) {
		close(s.broken)
	}
	return err
}
