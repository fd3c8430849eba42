package dedup_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
)

func TestRetention(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: 5, TTL: 100}
	open := func(options bolt.Options) dedup.Store {
		store, err := bolt.Open(filepath.Join(t.TempDir(), "claims"), options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { store.Close() })
		return store
	}
	durable := open(bolt.Options{Lifetimes: lifetimes})
	bounded, err := dedup.WithTimeout(durable, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	wrapped, err := dedup.WithTimeout(newReference(t, dedup.Lifetimes{Lease: 5}), time.Second)
	if err != nil {
		t.Fatal(err)
	}
	twoTier := func(claims dedup.Claims) dedup.Store {
		options := dedup.TwoTierOptions{Claims: claims, HotTTL: 10}
		return tiers(t, newTable(t, dedup.Lifetimes{Lease: 5, TTL: 10}), durable, options)
	}
	for name, row := range map[string]struct {
		store               dedup.Store
		want, completionTTL time.Duration
	}{
		"bolt":            {durable, 100, 100},
		"no TTL":          {open(bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 5}}), dedup.Forever, dedup.Forever},
		"NoSync":          {open(bolt.Options{Lifetimes: lifetimes, NoSync: true}), 0, 100},
		"timeout":         {bounded, 100, 100},
		"reference":       {newReference(t, lifetimes), 0, 100},
		"wrapped, no TTL": {wrapped, 0, dedup.Forever},
		"memory":          {newTable(t, lifetimes), 0, 100},
		"two tiers":       {twoTier(dedup.ClaimsDurable), 100, 100},
		"hot claims":      {twoTier(dedup.ClaimsHot), 0, 100},
	} {
		if got := newGuard(t, row.store, dedup.FailClosed).Retention(); got != row.want {
			t.Errorf("%s: retention %s, want %s", name, got, row.want)
		}
		if got := newGuard(t, row.store, dedup.FailOpen).Retention(); got != 0 {
			t.Errorf("%s: retention %s under fail-open, want 0", name, got)
		}
		if got := newGuard(t, row.store, dedup.FailClosed).CompletionTTL(); got != row.completionTTL {
			t.Errorf("%s: completion TTL %s, want %s", name, got, row.completionTTL)
		}
		if got := newGuard(t, row.store, dedup.FailOpen).CompletionTTL(); got != 0 {
			t.Errorf("%s: completion TTL %s under fail-open, want 0", name, got)
		}
	}
}
