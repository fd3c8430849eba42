package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A tier adds a timeout to the calls of a store, and its name to their errors.
type tier struct {
	name    string
	store   Store
	timeout time.Duration // per call; 0 for no limit
}

func (t *tier) peek(ctx context.Context, key Key, now Time) (Record, bool, error) {
	ctx, end := within(ctx, t.timeout)
	record, ok, err := t.store.Peek(ctx, key, now)
	if err := t.explain("peek", end(err)); err != nil {
		return Record{}, false, err
	}
	return record, ok, nil
}

func (t *tier) claim(ctx context.Context, key Key, now Time) (Claim, error) {
	ctx, end := within(ctx, t.timeout)
	claim, err := t.store.Claim(ctx, key, now)
	return claim, t.explain("claim", end(err))
}

func (t *tier) complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	ctx, end := within(ctx, t.timeout)
	return t.explain("complete", end(t.store.Complete(ctx, key, token, result, now)))
}

func (t *tier) release(ctx context.Context, key Key, token Token, now Time) error {
	ctx, end := within(ctx, t.timeout)
	return t.explain("release", end(t.store.Release(ctx, key, token, now)))
}

// explain wraps any error except ErrLost.
func (t *tier) explain(call string, err error) error {
	if err == nil || errors.Is(err, ErrLost) {
		return err
	}
	return fmt.Errorf("%s tier: %s: %w", t.name, call, err)
}

func (t *TwoTier) remember(ctx context.Context, key Key, record Record, now Time) error {
	ctx, end := within(ctx, t.hotTier.timeout)
	return t.hotTier.explain("remember", end(t.hot.Remember(ctx, key, record, now)))
}

// tryRemember copies a record to the hot tier. It ignores errors, since a missing copy only costs
// a durable read.
func (t *TwoTier) tryRemember(ctx context.Context, key Key, record Record, now Time) {
	_ = t.remember(ctx, key, record, now)
}

// forget deletes a record from the hot tier. It ignores errors, since a leftover claim only makes
// a later claim wait or report TookOver.
func (t *TwoTier) forget(ctx context.Context, key Key) {
	ctx, end := within(ctx, t.hotTier.timeout)
	_ = end(t.hot.Forget(ctx, key))
}
