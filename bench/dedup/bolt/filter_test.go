package bolt_test

import (
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/filter"
)

// A cuckoo filter that follows the store's sweeps must never miss a stored key or overflow.
func TestFilterFollowsStore(t *testing.T) {
	const window, batch, total = 2000, 100, 6000
	set, err := filter.NewCuckoo(filter.CuckooOptions{Keys: window + 2*batch, Seed: [16]byte{1}})
	if err != nil {
		t.Fatal(err)
	}
	warm := filter.NewWarm(set)
	store, path := create(t, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1, TTL: window - 1}})
	keys := ids(total)
	claim := func(store *bolt.Store, from int) {
		t.Helper()
		if err := store.ClaimBatch(ctx, keys[from:from+batch], dedup.Time(from), make([]dedup.Claim, batch)); err != nil {
			t.Fatal(err)
		}
	}
	for i := 0; i < window; i += batch {
		claim(store, i)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}

	store = reopen(t, path, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1, TTL: window - 1}, NoSync: true,
		Swept: func(key dedup.Key) {
			if err := warm.Forget(key); err != nil {
				t.Error(err)
			}
		}})
	if err := warm.Rebuild(t.Context(), store.Keys(ctx)); err != nil {
		t.Fatal(err)
	}
	for i := window; i < total; i += batch {
		for _, key := range keys[i : i+batch] {
			warm.Add(key)
		}
		claim(store, i)
		if _, err := store.Sweep(ctx, dedup.Time(i)); err != nil {
			t.Fatal(err)
		}
		for key, err := range store.Keys(ctx) {
			if err != nil {
				t.Fatal(err)
			}
			if !warm.MayContain(key) {
				t.Fatalf("at %d: false negative for %s", i, key)
			}
		}
	}
	if !warm.Trusted() || set.Len() != store.Len() {
		t.Errorf("trusted %v, %d keys in the filter, %d in the store", warm.Trusted(), set.Len(), store.Len())
	}
}
