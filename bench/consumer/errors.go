package consumer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"runtime/debug"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/keyspread/keyspread/bench/dedup"
)

// ErrSkip is returned by a handler or by Config.DedupKey for a record that needs no processing. A transaction is rolled
// back, and there is no dead letter. A skip does not use up the dedup key, so a later record with that key is handled.
var ErrSkip = NotApplied(errors.New("skip this record"))

// Permanent marks an error of a handler, so that the record is dead-lettered without further attempts.
// With [AtMostOnce], return Permanent(NotApplied(err)). Otherwise the outcome counts as unknown, which uses up the ID.
// It returns nil if err is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// Temporary marks an error of a handler or of Config.DedupKey that will go away, such as an outage of a service. The
// record waits for as long as that takes, and the error does not count towards Config.Attempts. With [AtMostOnce], the
// handler must return Temporary(NotApplied(err)). Otherwise the outcome is unknown, and the log and the dead letter say
// that the mark was ignored. It returns nil if err is nil.
func Temporary(err error) error {
	if err == nil {
		return nil
	}
	return temporaryError{err}
}

type temporaryError struct{ error }

func (e temporaryError) Unwrap() error { return e.error }

// isTemporary lets [Permanent] and [ErrSkip] win, because they can only have been added on purpose.
func isTemporary(err error) bool {
	_, temporary := errors.AsType[temporaryError](err)
	_, permanent := errors.AsType[permanentError](err)
	return temporary && !permanent && !errors.Is(err, ErrSkip)
}

// isOutage reports whether err says that a service has not answered, and nothing about the record.
func isOutage(err error) bool {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		// Only an unknown schema ID can be the record's fault. A proxy also answers with 404, but without that code.
		return response.ErrorCode != sr.ErrSchemaNotFound.Code
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		return request.Op != "parse" // url.Parse has the same type of error as an HTTP request.
	}
	// Not every net.Error will do, because an invalid IP address in a record is one too.
	_, connection := errors.AsType[*net.OpError](err)
	_, lookup := errors.AsType[*net.DNSError](err)
	return connection || lookup || errors.Is(err, context.DeadlineExceeded)
}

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

// explainIgnoredMark adds the fix to an error of an at-most-once call that is marked with [Temporary] or [Permanent],
// but not with [NotApplied]. A few words come first, because dead letters and tables keep only the start of an error.
// Any other error is returned as it is.
func explainIgnoredMark(err error) error {
	var mark string
	switch _, permanent := errors.AsType[permanentError](err); {
	case errors.Is(err, dedup.ErrMaybeApplied): // The handler has panicked, or has said that the outcome is unknown.
		return err
	case permanent:
		mark = "Permanent"
	case isTemporary(err):
		mark = "Temporary"
	default:
		return err
	}
	return fmt.Errorf("%s ignored without NotApplied: %w; if the call surely had no effect, return %[1]s(NotApplied(err))",
		mark, err)
}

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
