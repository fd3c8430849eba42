package dedup

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// A tier adds a timeout to the calls of a store, and its name to their errors.
type tier struct {
	name    string
	store   Store
	timeout time.Duration           // per call; 0 for no limit
	failure atomic.Pointer[failure] // the latest; see CheckHotTier
}

type failure struct {
	err error
	at  time.Time
}

func (t *tier) peek(ctx context.Context, key Key, now Time) (Record, bool, error) {
	bounded, end := within(ctx, t.timeout)
	record, ok, err := t.store.Peek(bounded, key, now)
	if err := t.note(ctx, "peek", end(err)); err != nil {
		return Record{}, false, err
	}
	return record, ok, nil
}

func (t *tier) claim(ctx context.Context, key Key, now Time) (Claim, error) {
	bounded, end := within(ctx, t.timeout)
	claim, err := t.store.Claim(bounded, key, now)
	return claim, t.note(ctx, "claim", end(err))
}

func (t *tier) complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	bounded, end := within(ctx, t.timeout)
	return t.note(ctx, "complete", end(t.store.Complete(bounded, key, token, result, now)))
}

func (t *tier) release(ctx context.Context, key Key, token Token, now Time) error {
	bounded, end := within(ctx, t.timeout)
	return t.note(ctx, "release", end(t.store.Release(bounded, key, token, now)))
}

// note is like explain, and also keeps a failure unless the caller has given up.
func (t *tier) note(ctx context.Context, call string, err error) error {
	err = t.explain(call, err)
	if err != nil && !errors.Is(err, ErrLost) && ctx.Err() == nil {
		t.failure.Store(&failure{err, time.Now()})
	}
	return err
}

// explain wraps any error except ErrLost.
func (t *tier) explain(call string, err error) error {
	if err == nil || errors.Is(err, ErrLost) {
		return err
	}
	return fmt.Errorf("%s tier: %s: %w", t.name, call, err)
}

func (t *TwoTier) remember(ctx context.Context, key Key, record Record, now Time) error {
	bounded, end := within(ctx, t.hotTier.timeout)
	return t.hotTier.note(ctx, "remember", end(t.hot.Remember(bounded, key, record, now)))
}

// tryRemember copies a record to the hot tier. It ignores errors, since a missing copy only costs
// a durable read.
func (t *TwoTier) tryRemember(ctx context.Context, key Key, record Record, now Time) {
	_ = t.remember(ctx, key, record, now)
}

// forget deletes a record from the hot tier. It ignores errors, since a leftover claim only makes
// a later claim wait or report TookOver.
func (t *TwoTier) forget(ctx context.Context, key Key) {
	bounded, end := within(ctx, t.hotTier.timeout)
	_ = end(t.hot.Forget(bounded, key))
}

// recoveryTime is how long a hot tier must work before its outage counts as over. Calls succeed and fail side by side
// while the connections come back, so a shorter time would split one outage into several.
const recoveryTime = 3 * time.Second

// CheckHotTier returns the latest error of the last three seconds that a [TwoTier] with [ClaimsDurable] has hidden from
// its callers by using the durable tier alone. It also tries a remote hot tier itself, so it needs no traffic.
// It returns nil for any other store.
func CheckHotTier(ctx context.Context, store Store) error {
	t, ok := capability[*TwoTier](store)
	if !ok || t.options.Claims != ClaimsDurable {
		return nil
	}
	if !IsLocal(t.hot) {
		// A replica or a full server still answers reads, so this is a write. Its record has expired already.
		now := Now()
		probe := Record{Outcome: InProgress, Token: 1, Written: now, Expires: now}
		if err := t.remember(ctx, Key("keyspread/probe"), probe, now); err != nil {
			return err
		}
	}
	if last := t.hotTier.failure.Load(); last != nil && time.Since(last.at) < recoveryTime {
		return last.err
	}
	return nil
}
