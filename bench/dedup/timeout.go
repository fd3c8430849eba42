package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// WithTimeout limits each call to store. A timeout counts as a store failure and triggers the
// [FailurePolicy]. Without it, a hung server can stall a consumer beyond max.poll.interval.ms.
// Choose a timeout well below half the lease.
//
// A timed-out claim may have succeeded, in which case the key stays blocked until its lease
// expires. The store must honour contexts. For a [TwoTier], wrap the durable tier and set
// TwoTierOptions.HotTimeout.
func WithTimeout(store Store, timeout time.Duration) (Store, error) {
	switch {
	case store == nil:
		return nil, errors.New("timeout: no store")
	case timeout <= 0:
		return nil, fmt.Errorf("timeout %s: must be positive", timeout)
	}
	b := timeoutStore{store, timeout}
	if batches, ok := store.(BatchStore); ok {
		return timeoutBatchStore{b, batches}, nil
	}
	return b, nil
}

type timeoutStore struct {
	store   Store
	timeout time.Duration
}

func (b timeoutStore) Unwrap() Store { return b.store }

func (b timeoutStore) Claim(ctx context.Context, key Key, now Time) (Claim, error) {
	ctx, end := within(ctx, b.timeout)
	claim, err := b.store.Claim(ctx, key, now)
	return claim, end(err)
}

func (b timeoutStore) Complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	ctx, end := within(ctx, b.timeout)
	return end(b.store.Complete(ctx, key, token, result, now))
}

func (b timeoutStore) Release(ctx context.Context, key Key, token Token, now Time) error {
	ctx, end := within(ctx, b.timeout)
	return end(b.store.Release(ctx, key, token, now))
}

func (b timeoutStore) Peek(ctx context.Context, key Key, now Time) (Record, bool, error) {
	ctx, end := within(ctx, b.timeout)
	record, ok, err := b.store.Peek(ctx, key, now)
	return record, ok, end(err)
}

type timeoutBatchStore struct {
	timeoutStore
	batches BatchStore
}

// ClaimBatch implements [BatchStore]. The timeout covers the whole batch.
func (b timeoutBatchStore) ClaimBatch(ctx context.Context, keys []Key, now Time, claims []Claim) error {
	ctx, end := within(ctx, b.timeout)
	return end(b.batches.ClaimBatch(ctx, keys, now, claims))
}

// within applies a timeout unless it is 0. The caller must pass its error to end, which releases
// the context and annotates timeouts.
func within(ctx context.Context, timeout time.Duration) (bounded context.Context, end func(error) error) {
	if timeout == 0 {
		return ctx, passThrough
	}
	return withDeadline(ctx, timeout)
}

// withDeadline is separate from within so that calls without a timeout do not allocate.
func withDeadline(ctx context.Context, timeout time.Duration) (bounded context.Context, end func(error) error) {
	bounded, cancel := context.WithTimeout(ctx, timeout)
	return bounded, func(err error) error {
		defer cancel()
		if err != nil && ctx.Err() == nil && errors.Is(bounded.Err(), context.DeadlineExceeded) && isTimeout(err) {
			return fmt.Errorf("no response within %s: %w", timeout, err)
		}
		return err
	}
}

func passThrough(err error) error { return err }

// isTimeout reports whether err is a context or network timeout.
func isTimeout(err error) bool {
	var slow interface{ Timeout() bool }
	return errors.As(err, &slow) && slow.Timeout()
}
