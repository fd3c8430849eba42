package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A hangingStore can block every call until its context ends.
type hangingStore struct {
	dedup.Cache
	hangs     atomic.Bool
	hungCalls []string // calls made while hanging
}

func (h *hangingStore) wait(ctx context.Context, call string) error {
	if !h.hangs.Load() {
		return nil
	}
	h.hungCalls = append(h.hungCalls, call)
	<-ctx.Done()
	return fmt.Errorf("read: %w", ctx.Err())
}

func (h *hangingStore) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if err := h.wait(ctx, "claim"); err != nil {
		return dedup.Claim{}, err
	}
	return h.Cache.Claim(ctx, key, now)
}

func (h *hangingStore) Complete(
	ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time,
) error {
	if err := h.wait(ctx, "complete"); err != nil {
		return err
	}
	return h.Cache.Complete(ctx, key, token, result, now)
}

func (h *hangingStore) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if err := h.wait(ctx, "release"); err != nil {
		return err
	}
	return h.Cache.Release(ctx, key, token, now)
}

func (h *hangingStore) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if err := h.wait(ctx, "peek"); err != nil {
		return dedup.Record{}, false, err
	}
	return h.Cache.Peek(ctx, key, now)
}

func (h *hangingStore) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	if err := h.wait(ctx, "remember"); err != nil {
		return err
	}
	return h.Cache.Remember(ctx, key, record, now)
}

func (h *hangingStore) Forget(ctx context.Context, key dedup.Key) error {
	if err := h.wait(ctx, "forget"); err != nil {
		return err
	}
	return h.Cache.Forget(ctx, key)
}

// shortTimeout is the store timeout. longTimeout is much longer, to expose calls that ignore the
// timeout. Use them with synctest: on a real clock, a responsive store can also time out.
const (
	shortTimeout = 5 * time.Millisecond
	longTimeout  = time.Minute
)

// A timeout counts as a store failure, but cancellation by the caller does not.
func TestWithTimeout(t *testing.T) { synctest.Test(t, testWithTimeout) }

func testWithTimeout(t *testing.T) {
	inner := &hangingStore{Cache: newReference(t, dedup.Lifetimes{Lease: 50, TTL: 100})}
	store, err := dedup.WithTimeout(inner, shortTimeout)
	if err != nil {
		t.Fatal(err)
	}
	longCtx, cancel := context.WithTimeout(t.Context(), longTimeout)
	defer cancel()
	key := dedup.Key("k")
	calls := map[string]func(ctx context.Context) error{
		"claim":    func(ctx context.Context) error { _, err := store.Claim(ctx, key, 0); return err },
		"peek":     func(ctx context.Context) error { _, _, err := store.Peek(ctx, key, 0); return err },
		"complete": func(ctx context.Context) error { return store.Complete(ctx, key, 1, nil, 0) },
		"release":  func(ctx context.Context) error { return store.Release(ctx, key, 1, 0) },
	}
	for _, name := range []string{"claim", "peek", "complete"} {
		if err := calls[name](longCtx); err != nil {
			t.Errorf("%s on a responsive store: %v", name, err)
		}
	}
	if err := calls["release"](longCtx); !errors.Is(err, dedup.ErrLost) {
		t.Errorf("release of a completed key: %v, want ErrLost as it is", err)
	}
	inner.hangs.Store(true)
	for name, call := range calls {
		for _, ctx := range []context.Context{t.Context(), longCtx} {
			if err := call(ctx); !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
				t.Errorf("%s: %v", name, err)
			} else if got, want := err.Error(), "no response within 5ms: read: context deadline exceeded"; got != want {
				t.Errorf("%s: %q, want %q", name, got, want)
			}
		}
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if err := call(gone); !errors.Is(err, context.Canceled) || err.Error() != "read: context canceled" {
			t.Errorf("%s after cancellation: %v", name, err)
		}
	}

	for _, row := range []struct {
		policy  dedup.FailurePolicy
		verdict dedup.Verdict
	}{{dedup.FailOpen, dedup.Unprotected}, {dedup.FailClosed, dedup.Wait}} {
		guard := newGuard(t, store, row.policy)
		verdict, _, err := guard.Do(longCtx, dedup.Key("p1"), successfulEffect(func() {}))
		if verdict != row.verdict || !errors.Is(err, dedup.ErrStoreDown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: %s, %v, want %s", row.policy, verdict, err, row.verdict)
		}
	}
	// The store timeout also limits Complete, so the guard does not wait for FinishTimeout.
	inner.hangs.Store(false)
	began := time.Now()
	verdict, _, err := newGuard(t, store, dedup.FailClosed).Do(longCtx, dedup.Key("p2"),
		successfulEffect(func() { inner.hangs.Store(true) }))
	if took := time.Since(began); verdict != dedup.Unprotected || !errors.Is(err, context.DeadlineExceeded) ||
		took > dedup.FinishTimeout/2 {
		t.Errorf("%s after %s, %v", verdict, took, err)
	}

	for _, bad := range []time.Duration{0, -1} {
		if _, err := dedup.WithTimeout(inner, bad); err == nil {
			t.Errorf("timeout %s is accepted", bad)
		}
	}
	if _, err := dedup.WithTimeout(nil, shortTimeout); err == nil {
		t.Error("a nil store was accepted")
	}
}

// WithTimeout must preserve batching and the optional methods.
func TestWithTimeoutKeepsCapabilities(t *testing.T) {
	reference := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})
	store, err := dedup.WithTimeout(reference, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	claims := make([]dedup.Claim, 2)
	if err := store.(dedup.BatchStore).ClaimBatch(t.Context(), []dedup.Key{dedup.Key("a"), dedup.Key("b")}, 0,
		claims); err != nil || claims[1].Outcome != dedup.Claimed {
		t.Errorf("%+v, %v", claims, err)
	}
	if _, err := dedup.NewTwoTier(newReference(t, dedup.Lifetimes{Lease: 5, TTL: 6}), store, dedup.TwoTierOptions{
		Claims: dedup.ClaimsDurable, HotTTL: 6,
	}); err == nil {
		t.Error("a hot TTL above the durable TTL was accepted through WithTimeout")
	}
	plain, err := dedup.WithTimeout(&hangingStore{Cache: reference}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := plain.(dedup.BatchStore); ok {
		t.Error("WithTimeout added batch support to a store without it")
	}
	within, err := dedup.WithTimeout(inTransaction{reference}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := dedup.NewGuard(within, dedup.FailOpen, dedup.Now); err == nil {
		t.Error("WithTimeout hides that the store is transactional")
	}
}

// A hung tier is called only once per claim and once per completion.
func TestTwoTierHangs(t *testing.T) {
	for _, row := range []struct {
		claims      dedup.Claims
		hangs       string
		claimed     bool
		claimCalls  []string // expected calls to the hung tier
		finishCalls []string
	}{
		{dedup.ClaimsDurable, "hot", true, []string{"peek"}, []string{"peek"}},
		{dedup.ClaimsDurable, "durable", false, []string{"claim"}, []string{"complete"}},
		{dedup.ClaimsHot, "hot", false, []string{"claim"}, []string{"peek"}},
		{dedup.ClaimsHot, "durable", false, []string{"peek"}, []string{"complete"}},
	} {
		test := func(t *testing.T) {
			lifetimes := dedup.Lifetimes{Lease: 50, TTL: 100}
			fast := &hangingStore{Cache: newReference(t, lifetimes)}
			durable := &hangingStore{Cache: newReference(t, lifetimes)}
			bounded, err := dedup.WithTimeout(durable, shortTimeout)
			if err != nil {
				t.Fatal(err)
			}
			store := tiers(t, fast, bounded, dedup.TwoTierOptions{
				Claims: row.claims, HotTTL: 100, HotTimeout: shortTimeout,
			})
			tier := fast
			if row.hangs == "durable" {
				tier = durable
			}
			held, err := store.Claim(t.Context(), dedup.Key("held"), 0)
			if err != nil || held.Outcome != dedup.Claimed {
				t.Fatal(held, err)
			}
			tier.hangs.Store(true)
			claim, err := store.Claim(t.Context(), dedup.Key("new"), 0)
			if (claim.Outcome == dedup.Claimed) != row.claimed || row.claimed != (err == nil) ||
				err != nil && !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s, %v, want claimed %v", claim.Outcome, err, row.claimed)
			}
			if !slices.Equal(tier.hungCalls, row.claimCalls) {
				t.Errorf("a claim calls the hung tier with %v, want %v", tier.hungCalls, row.claimCalls)
			}
			tier.hungCalls = nil
			err = store.Complete(t.Context(), dedup.Key("held"), held.Token, nil, 0)
			if (row.hangs == "hot") != (err == nil) {
				t.Errorf("complete: %v", err)
			}
			if !slices.Equal(tier.hungCalls, row.finishCalls) {
				t.Errorf("a completion calls the hung tier with %v, want %v", tier.hungCalls, row.finishCalls)
			}
			tier.hangs.Store(false)
			if err := store.Complete(t.Context(), dedup.Key("held"), held.Token, nil, 0); err != nil {
				t.Errorf("complete again: %v", err)
			}
			if claim, err := store.Claim(t.Context(), dedup.Key("held"), 51); err != nil || claim.Outcome != dedup.Done {
				t.Errorf("final delivery: %s, %v", claim.Outcome, err)
			}
		}
		t.Run(fmt.Sprintf("claims=%s/hangs=%s", row.claims, row.hangs), func(t *testing.T) {
			synctest.Test(t, test)
		})
	}
}

// A hot hit without a timeout must not allocate.
func TestTwoTierHitAllocations(t *testing.T) {
	for _, claims := range bothClaims {
		lifetimes := dedup.Lifetimes{Lease: 50, TTL: 100}
		store := tiers(t, newTable(t, lifetimes), newReference(t, lifetimes),
			dedup.TwoTierOptions{Claims: claims, HotTTL: 100})
		key := dedup.Key("k")
		claim, err := store.Claim(t.Context(), key, 0)
		if err == nil {
			err = store.Complete(t.Context(), key, claim.Token, nil, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		ctx := t.Context()
		if n := testing.AllocsPerRun(100, func() { claim, err = store.Claim(ctx, key, 1) }); n != 0 || err != nil ||
			claim.Outcome != dedup.Done {
			t.Errorf("claims %s: %s, %v, %v allocations", claims, claim.Outcome, err, n)
		}
	}
}

// The durable tier is a table here, so any allocation comes from the logic of the two tiers.
func TestTwoTierNewKeyAllocations(t *testing.T) {
	for _, claims := range bothClaims {
		lifetimes := dedup.Lifetimes{Lease: 50, TTL: 100}
		store := tiers(t, newTable(t, lifetimes), newTable(t, lifetimes), dedup.TwoTierOptions{Claims: claims, HotTTL: 100})
		ctx, key := t.Context(), dedup.Key{0}
		n := testing.AllocsPerRun(250, func() {
			key[0]++
			if claim, err := store.Claim(ctx, key, 0); err != nil || claim.Outcome != dedup.Claimed {
				t.Fatal(claim.Outcome, err)
			}
		})
		if n != 0 {
			t.Errorf("claims %s: %v allocations", claims, n)
		}
	}
}
