package dedup_test

import (
	"context"
	"math"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
)

// After an error, a reused slice must not contain claims from an earlier batch.
func TestReferenceBatchErrors(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for name, row := range map[string]struct {
		ctx  context.Context
		keys []dedup.Key
		now  dedup.Time
	}{
		"cancelled":       {ended, []dedup.Key{dedup.Key("c"), dedup.Key("d")}, 1},
		"an empty key":    {t.Context(), []dedup.Key{dedup.Key("c"), nil}, 1},
		"too few keys":    {t.Context(), []dedup.Key{dedup.Key("c")}, 1},
		"a negative time": {t.Context(), []dedup.Key{dedup.Key("c"), dedup.Key("d")}, -1},
	} {
		store := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})
		claims := make([]dedup.Claim, 2)
		if err := store.ClaimBatch(t.Context(), []dedup.Key{dedup.Key("a"), dedup.Key("b")}, 1, claims); err != nil {
			t.Fatal(err)
		}
		if err := store.ClaimBatch(row.ctx, row.keys, row.now, claims); err == nil {
			t.Errorf("%s: no error", name)
		}
		for i, claim := range claims {
			if claim.Outcome != 0 || claim.Token != 0 {
				t.Errorf("%s: claim %d = %+v, left over from the previous batch", name, i, claim)
			}
		}
	}
}

// Tokens must not wrap around to 0.
func TestReferenceTokenExhaustion(t *testing.T) {
	store := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})
	if err := store.Complete(t.Context(), dedup.Key("a"), math.MaxUint64-1, nil, 1); err != nil {
		t.Fatal(err)
	}
	claims := make([]dedup.Claim, 2)
	err := store.ClaimBatch(t.Context(), []dedup.Key{dedup.Key("b"), dedup.Key("c")}, 1, claims)
	if err == nil || claims[0].Token != math.MaxUint64 || claims[1].Outcome != 0 {
		t.Errorf("%+v, %v, want the last token, and then an error", claims, err)
	}
	if claim, err := store.Claim(t.Context(), dedup.Key("d"), 1); err == nil {
		t.Errorf("%+v, want an error", claim)
	}
	if claim, err := store.Claim(t.Context(), dedup.Key("b"), 1); err != nil || claim.Outcome != dedup.InProgress {
		t.Errorf("already claimed key: %+v, %v", claim, err)
	}
}

func newReference(t testing.TB, lifetimes dedup.Lifetimes) *dedup.Reference {
	t.Helper()
	store, err := dedup.NewReference(lifetimes)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func TestReference(t *testing.T) {
	open := func(t testing.TB, lifetimes dedup.Lifetimes) dedup.Store { return newReference(t, lifetimes) }
	t.Run("tick=1ns", func(t *testing.T) {
		storetest.Run(t, storetest.Subject{
			Open:   open,
			Reopen: func(_ testing.TB, store dedup.Store, _ dedup.Lifetimes) dedup.Store { return store },
		})
	})
	t.Run("tick=1ms", func(t *testing.T) {
		storetest.Run(t, storetest.Subject{Open: open, Tick: 1e6, Rounds: 100})
	})
	t.Run("model", func(t *testing.T) {
		storetest.Run(t, storetest.Subject{Open: open, Latest: 1 << 40, Rounds: 100})
	})
}
