package dedup_test

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
)

// tiers returns a two-tier store with the given hot TTL.
func tiers(t testing.TB, fast dedup.Cache, durable dedup.Store, options dedup.TwoTierOptions) *dedup.TwoTier {
	t.Helper()
	store, err := dedup.NewTwoTier(fast, durable, options)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// hotLifetimes limits the hot TTL to both ttl and the durable TTL.
func hotLifetimes(durable dedup.Lifetimes, ttl time.Duration) dedup.Lifetimes {
	if durable.Forever() || durable.TTL > ttl {
		durable.TTL = ttl
	}
	return durable
}

func newTable(t testing.TB, lifetimes dedup.Lifetimes) *memory.Table {
	t.Helper()
	table, err := memory.New(memory.Options{Lifetimes: lifetimes, Resolution: 1, Secret: [16]byte{1}})
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// newRounding returns a table with millisecond resolution.
func newRounding(t testing.TB, lifetimes dedup.Lifetimes) *memory.Table {
	t.Helper()
	table, err := memory.New(memory.Options{Lifetimes: lifetimes, Secret: [16]byte{1}})
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// This runs the conformance suite in both claim modes, with each kind of hot tier. A hot TTL of
// one tick forces promotion.
func TestTwoTier(t *testing.T) {
	for _, row := range []struct {
		claims dedup.Claims
		kind   string
		ttl    time.Duration
	}{
		{dedup.ClaimsDurable, "reference", 1 << 40},
		{dedup.ClaimsDurable, "table", 1},
		{dedup.ClaimsDurable, "table", 1 << 40},
		{dedup.ClaimsHot, "reference", 1},
		{dedup.ClaimsHot, "table", 1 << 40},
		{dedup.ClaimsHot, "table", 2},
	} {
		t.Run(fmt.Sprintf("claims=%s/hot=%s/ttl=%d", row.claims, row.kind, row.ttl), func(t *testing.T) {
			twoTierSuite(t, row.claims, row.kind, row.ttl)
		})
	}
}

func twoTierSuite(t *testing.T, claims dedup.Claims, kind string, ttl time.Duration) {
	compose := func(t testing.TB, durable dedup.Store, lifetimes dedup.Lifetimes) dedup.Store {
		fast := hotLifetimes(lifetimes, ttl)
		options := dedup.TwoTierOptions{Claims: claims, HotTTL: fast.TTL}
		if kind == "table" {
			return recorded{tiers(t, yielding{newTable(t, fast)}, durable, options), durable}
		}
		return recorded{tiers(t, yielding{newReference(t, fast)}, durable, options), durable}
	}
	subject := storetest.Subject{
		Open: func(t testing.TB, lifetimes dedup.Lifetimes) dedup.Store {
			return compose(t, yielding{newReference(t, lifetimes)}, lifetimes)
		},
		EarlyExpires: true, ForgetsExpired: kind == "table" && claims == dedup.ClaimsHot,
		TransientClaims: true, Rounds: 50, Latest: 1 << 40,
	}
	if claims == dedup.ClaimsDurable { // hot claims do not survive a restart
		subject.Reopen = func(t testing.TB, store dedup.Store, lifetimes dedup.Lifetimes) dedup.Store {
			return compose(t, store.(recorded).durable, lifetimes)
		}
	}
	storetest.Run(t, subject)
}

// recorded exposes a store's durable tier.
type recorded struct {
	*dedup.TwoTier
	durable dedup.Store
}

// yielding is a tier that yields the processor before each call, so that the steps of concurrent
// TwoTier calls interleave even on one core.
type yielding struct{ dedup.Cache }

var yields atomic.Uint64

// yield varies its length, so that one call can overtake another.
func yield() {
	for range []int{0, 1, 0, 8, 0, 2, 0}[yields.Add(1)%7] {
		runtime.Gosched()
	}
}

func (y yielding) Unwrap() dedup.Store { return y.Cache }

func (y yielding) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	yield()
	return y.Cache.Claim(ctx, key, now)
}

func (y yielding) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	yield()
	return y.Cache.Complete(ctx, key, token, result, now)
}

func (y yielding) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	yield()
	return y.Cache.Release(ctx, key, token, now)
}

func (y yielding) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	yield()
	return y.Cache.Peek(ctx, key, now)
}

func (y yielding) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	yield()
	return y.Cache.Remember(ctx, key, record, now)
}
