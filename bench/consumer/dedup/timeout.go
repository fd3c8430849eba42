package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// WithTimeout returns a store that gives each call to another one so much time. A call
// that has no answer by then is a failure of the store, and what happens is decided by
// [WhenDown], however patient the caller's context is: a server that hangs (a stopped
// process, a network that swallows packets) otherwise takes as long as its client
// allows, and a consumer that is silent for longer than max.poll.interval.ms (5 minutes
// by default, for all messages of a poll together) is thrown out of its group.
//
// A context of the caller that ends first is no failure of the store. Whether a call
// without an answer has happened is not known: claim again, and wait for the own lease
// to end if it has. The timeout should be well below half of the lease.
//
// The store must honour contexts, as those of dedup/redis and dedup/postgres do. One in
// memory or in a file has nothing to wait for but the disk, and a write that the disk
// has begun is awaited. Tiers of a [TwoTier] have [TwoTierOptions.HotTimeout] and
// [TwoTierOptions.DurableTimeout] instead.
func WithTimeout(store Store, timeout time.Duration) (Store, error) {
	switch {
	case store == nil:
		return nil, errors.New("timeout: no store")
	case timeout <= 0:
		return nil, fmt.Errorf("timeout %s: give the time that the store has for an answer, above 0", timeout)
	}
	b := bounded{store, timeout}
	if batches, ok := store.(BatchStore); ok {
		return boundedBatch{b, batches}, nil
	}
	return b, nil
}

// bounded is a store whose calls end in time.
type bounded struct {
	store   Store
	timeout time.Duration
}

// Unwrap returns the store without timeout.
func (b bounded) Unwrap() Store { return b.store }

// Claim implements [Store].
func (b bounded) Claim(ctx context.Context, key Key, now Time) (Claim, error) {
	ctx, end := within(ctx, b.timeout)
	claim, err := b.store.Claim(ctx, key, now)
	return claim, end(err)
}

// Complete implements [Store].
func (b bounded) Complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	ctx, end := within(ctx, b.timeout)
	return end(b.store.Complete(ctx, key, token, result, now))
}

// Release implements [Store].
func (b bounded) Release(ctx context.Context, key Key, token Token, now Time) error {
	ctx, end := within(ctx, b.timeout)
	return end(b.store.Release(ctx, key, token, now))
}

// Peek implements [Store].
func (b bounded) Peek(ctx context.Context, key Key, now Time) (Record, bool, error) {
	ctx, end := within(ctx, b.timeout)
	record, ok, err := b.store.Peek(ctx, key, now)
	return record, ok, end(err)
}

// boundedBatch is bounded for stores that take batches.
type boundedBatch struct {
	bounded
	batches BatchStore
}

// ClaimBatch implements [BatchStore]; the timeout is that of the whole batch.
func (b boundedBatch) ClaimBatch(ctx context.Context, keys []Key, now Time, claims []Claim) error {
	ctx, end := within(ctx, b.timeout)
	return end(b.batches.ClaimBatch(ctx, keys, now, claims))
}

// within bounds a call by a timeout; 0 is none. end takes the call's error and returns
// it, saying so if the timeout was the reason.
func within(ctx context.Context, timeout time.Duration) (bounded context.Context, end func(error) error) {
	if timeout == 0 {
		return ctx, asItIs
	}
	return withDeadline(ctx, timeout)
}

// withDeadline is within for a timeout. It is apart so that a call without one allocates
// nothing.
func withDeadline(ctx context.Context, timeout time.Duration) (bounded context.Context, end func(error) error) {
	bounded, cancel := context.WithTimeout(ctx, timeout)
	return bounded, func(err error) error {
		defer cancel()
		if err != nil && ctx.Err() == nil && errors.Is(bounded.Err(), context.DeadlineExceeded) && isTimeout(err) {
			return fmt.Errorf("no answer within %s: %w", timeout, err)
		}
		return err
	}
}

func asItIs(err error) error { return err }

// isTimeout tells whether a call failed because of the time it took, by the context's
// deadline or a connection's.
func isTimeout(err error) bool {
	var slow interface{ Timeout() bool }
	return errors.As(err, &slow) && slow.Timeout()
}
