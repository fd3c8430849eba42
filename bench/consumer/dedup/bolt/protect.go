package bolt

import (
	"fmt"
	"runtime/debug"
)

// A damagedError is a panic of bbolt, or a fault while it read its mapped file.
type damagedError struct{ cause any }

func (e *damagedError) Error() string {
	return fmt.Sprintf("the file is damaged or cannot be read: restore it from a copy: %v", e.cause)
}

// protect turns what bbolt does about a damaged file into an error: it panics where
// a page makes no sense, and a page that is missing or unreadable is a fault of
// memory, because the file is mapped.
func protect(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = &damagedError{cause}
		}
	}()
	return do()
}

// usable is the error of a store that must not be used any more.
func (s *Store) usable() error {
	if cause := s.damage.Load(); cause != nil {
		return *cause
	}
	return nil
}

// note keeps the first error after which nothing in the file can be relied on, and
// returns errors as callers get them.
func (s *Store) note(err error) error {
	if err == nil || !ruinous(err) {
		return explain(err)
	}
	err = fmt.Errorf("dedup store: close it and open it again: %w", err)
	if s.damage.CompareAndSwap(nil, &err) {
		close(s.broken)
	}
	return err
}
