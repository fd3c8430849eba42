package consumer

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// ErrSkip is returned by a handler or by Config.DedupKey for a record that needs no processing. Its offset is
// committed, without a dead letter or an entry in the store. A transaction is rolled back.
var ErrSkip = NotApplied(errors.New("skip this record"))

// Permanent marks an error of a handler, so that the record is dead-lettered without further attempts.
// With [AtMostOnce], the outcome counts as unknown unless err is also marked with [NotApplied].
// It returns nil if err is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// NotApplied marks an error of a handler after which it is certain that nothing happened, such as a refused
// connection. [AtMostOnce] retries no other error. For one that a retry cannot cure, such as a declined card,
// return Permanent(NotApplied(err)). It returns nil if err is nil.
func NotApplied(err error) error {
	if err == nil {
		return nil
	}
	return notAppliedError{err}
}

type notAppliedError struct{ error }

func (e notAppliedError) Unwrap() []error { return []error{e.error, dedup.ErrNotApplied} }

// A handlerError comes from the user's function. Other errors of a delivery come from the guard or the store.
type handlerError struct{ error }

func (e handlerError) Unwrap() error { return e.error }

// A timeoutError is the error of a handler that exceeded Config.Timeout.
type timeoutError struct {
	cause   error
	timeout time.Duration
}

func (e timeoutError) Error() string {
	return fmt.Sprintf("the handler exceeded Config.Timeout of %s: %v", e.timeout, e.cause)
}

func (e timeoutError) Unwrap() []error { return []error{context.DeadlineExceeded, e.cause} }

// A panicError matches ErrMaybeApplied, so that the guard keeps the claim.
type panicError struct {
	value any
	stack []byte
}

func (e panicError) Error() string { return fmt.Sprintf("panic: %v\n%s", e.value, e.stack) }
func (e panicError) Unwrap() error { return dedup.ErrMaybeApplied }

// protect runs a function of the user. It recovers a panic, which would otherwise recur after every restart.
func protect(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = handlerError{Permanent(panicError{value, debug.Stack()})}
		}
	}()
	if err := f(); err != nil {
		return handlerError{err}
	}
	return nil
}
