package consumer

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A Handler is a function that processes records, together with its dedup store and its guarantee.
// Create one with [AtLeastOnce], [AtMostOnce] or [ExactlyOnce]. [Run] reports invalid arguments.
//
// The function is called concurrently for different partitions, and must not modify the record.
// It should have a timeout below half the lease of the store.
type Handler struct {
	deliver   func(context.Context, dedup.Key, *kgo.Record) (dedup.Verdict, error)
	guarantee guarantee
	dedupTTL  time.Duration
	invalid   error
}

type guarantee uint8

const (
	atLeastOnce guarantee = iota
	atMostOnce
	exactlyOnce
)

var errNoFunction = errors.New("the function is nil")

// AtLeastOnce calls handle again if the outcome of an earlier call is unknown; see [dedup.Guard.Do].
// The policy says whether records wait or are processed without deduplication while the store is down.
//
// An error from handle means that nothing happened, unless [dedup.MaybeApplied] is true for it.
// In that case the next attempt waits for the lease to expire.
func AtLeastOnce(
	store dedup.Store, policy dedup.FailurePolicy, handle func(context.Context, *kgo.Record) error,
) Handler {
	guard, err := newGuard(store, policy, handle)
	if err != nil {
		return Handler{invalid: err}
	}
	deliver := func(ctx context.Context, key dedup.Key, r *kgo.Record) (dedup.Verdict, error) {
		verdict, _, err := guard.Do(ctx, key, func(ctx context.Context, _ dedup.Token) ([]byte, error) {
			return nil, call(func() error { return handle(ctx, r) })
		})
		return verdict, err
	}
	return Handler{deliver: deliver, guarantee: atLeastOnce, dedupTTL: guard.CompletionTTL()}
}

// AtMostOnce dead-letters a record if the outcome of an earlier call is unknown, or if the record is
// older than the TTL of the store; see [dedup.Guard.DoAtMostOnce]. The age counts from [headers.Produced].
// Records wait while the store is down. The store must have a positive [dedup.Guard.Retention].
//
// An error from handle has an unknown outcome too, unless it is marked with [NotApplied].
func AtMostOnce(store dedup.Store, handle func(context.Context, *kgo.Record) error) Handler {
	guard, err := newGuard(store, dedup.FailClosed, handle)
	if err == nil && guard.Retention() <= 0 {
		err = errors.New("the store can lose claims: use package postgres or bolt, or choose AtLeastOnce")
	}
	if err != nil {
		return Handler{invalid: err}
	}
	deliver := func(ctx context.Context, key dedup.Key, r *kgo.Record) (dedup.Verdict, error) {
		var origin dedup.Time // 0 means unknown
		if produced := headers.Produced(r); !produced.IsZero() {
			origin = dedup.Time(produced.UnixNano())
		}
		verdict, _, err := guard.DoAtMostOnce(ctx, key, origin,
			func(ctx context.Context, _ dedup.Token) ([]byte, error) {
				return nil, call(func() error { return handle(ctx, r) })
			})
		return verdict, err
	}
	return Handler{deliver: deliver, guarantee: atMostOnce, dedupTTL: guard.CompletionTTL()}
}

func newGuard(
	store dedup.Store, policy dedup.FailurePolicy, handle func(context.Context, *kgo.Record) error,
) (*dedup.Guard, error) {
	if handle == nil {
		return nil, errNoFunction
	}
	return dedup.NewGuard(store, policy, dedup.Now)
}

// A TxStore commits a claim and an effect in one transaction. The Store of package postgres is a
// TxStore[pgx.Tx].
type TxStore[Tx any] interface {
	Apply(
		ctx context.Context, key dedup.Key, clock func() dedup.Time,
		effect func(context.Context, Tx, dedup.Token) ([]byte, error),
	) (dedup.Verdict, []byte, error)
	Retention() time.Duration
}

// ExactlyOnce calls handle in the transaction that writes the dedup row. Changes made through the
// transaction are committed once per key within the TTL of the store. An error rolls them back.
//
// Records wait while the store is down. A failed commit counts as an outage, so do not use deferred
// constraints to reject records. An outage that makes handle fail uses up one attempt.
func ExactlyOnce[Tx any](store TxStore[Tx], handle func(context.Context, Tx, *kgo.Record) error) Handler {
	switch {
	case store == nil:
		return Handler{invalid: errors.New("the store is nil")}
	case handle == nil:
		return Handler{invalid: errNoFunction}
	}
	deliver := func(ctx context.Context, key dedup.Key, r *kgo.Record) (dedup.Verdict, error) {
		verdict, _, err := store.Apply(ctx, key, dedup.Now,
			func(ctx context.Context, tx Tx, _ dedup.Token) ([]byte, error) {
				return nil, call(func() error { return handle(ctx, tx, r) })
			})
		if errors.Is(err, dedup.ErrAborted) {
			err = handlerError{dedup.ErrAborted}
		}
		return verdict, err
	}
	return Handler{deliver: deliver, guarantee: exactlyOnce, dedupTTL: store.Retention()}
}

// Permanent marks an error of a handler, so that the record is dead-lettered without further attempts.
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
// connection or a declined card. [AtMostOnce] retries no other error. It returns nil if err is nil.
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

// A panicError matches ErrMaybeApplied, so that the guard keeps the claim.
type panicError struct {
	value any
	stack []byte
}

func (e panicError) Error() string { return fmt.Sprintf("panic: %v\n%s", e.value, e.stack) }
func (e panicError) Unwrap() error { return dedup.ErrMaybeApplied }

// call runs a function of the user. It recovers a panic, which would otherwise recur after every restart.
func call(f func() error) (err error) {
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
