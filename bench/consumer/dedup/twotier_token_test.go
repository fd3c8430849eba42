package dedup_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// Tokens must increase across a restart, although unfinished hot claims are lost.
func TestClaimsHotTokensAfterRestart(t *testing.T) {
	for kind, open := range map[string]func(dedup.Lifetimes) dedup.Cache{
		"table":     func(l dedup.Lifetimes) dedup.Cache { return newTable(t, l) },
		"reference": func(l dedup.Lifetimes) dedup.Cache { return newReference(t, l) },
	} {
		lifetimes := dedup.Lifetimes{Lease: time.Second, TTL: time.Minute}
		durable := newReference(t, dedup.Lifetimes{Lease: time.Second})
		now := dedup.Time(1_750_000_000_000_000_000)
		if kind == "table" {
			now = 1 << 41 // within the table's limit of 1 << 43
		}
		last := dedup.Token(0)
		for restart := range 5 {
			store := tiers(t, open(lifetimes), durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: lifetimes.TTL})
			for i := range 1000 {
				key := dedup.Key(fmt.Sprint(i % 100))
				claim, err := store.Claim(t.Context(), key, now)
				if err != nil || claim.Outcome != dedup.Claimed || claim.Token <= last {
					t.Fatalf("%s, start %d, claim %d: %+v, %v, want a token above %d", kind, restart, i, claim, err, last)
				}
				last = claim.Token
				if record, ok, err := store.Peek(t.Context(), key, now); err != nil || !ok || record.Token != last {
					t.Fatalf("%s: peek %+v, %v, %v", kind, record, ok, err)
				}
				now = now.Add(lifetimes.Lease + 1) // a crash followed by a takeover
			}
		}
		// The hot tier can also restart while the process keeps running.
		if kind == "reference" {
			fast := &replaced{Cache: open(lifetimes)}
			store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: lifetimes.TTL})
			for range 3 {
				claim, err := store.Claim(t.Context(), dedup.Key("k"), now)
				if err != nil || claim.Outcome != dedup.Claimed || claim.Token <= last {
					t.Fatalf("%+v, %v, want a token above %d", claim, err, last)
				}
				last = claim.Token
				fast.Cache = open(lifetimes)
				now++
			}
		}
	}
}

// A replaced cache can be swapped for an empty one.
type replaced struct{ dedup.Cache }

// Concurrent first claims must have one winner per key, with a valid token.
func TestClaimsHotFirstClaims(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: time.Hour, TTL: time.Hour}
	for range 50 {
		store := tiers(t, newTable(t, lifetimes), newReference(t, lifetimes), dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: lifetimes.TTL})
		var group sync.WaitGroup
		var mu sync.Mutex
		won := map[int]int{}
		for range 8 {
			group.Go(func() {
				for i := range 4 {
					key := dedup.Key(fmt.Sprint(i))
					claim, err := store.Claim(t.Context(), key, 1<<40)
					if err != nil {
						t.Error(err)
						return
					}
					if claim.Outcome != dedup.Claimed {
						continue
					}
					if claim.Token < 1<<40 {
						t.Errorf("token %d", claim.Token)
					}
					if err := store.Complete(t.Context(), key, claim.Token, nil, 1<<40); err != nil {
						t.Errorf("complete %d with token %d: %v", i, claim.Token, err)
					}
					mu.Lock()
					won[i]++
					mu.Unlock()
				}
			})
		}
		group.Wait()
		for i := range 4 {
			if won[i] != 1 {
				t.Fatalf("key %d was won %d times", i, won[i])
			}
		}
	}
}
