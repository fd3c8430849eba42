package bolt_test

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// fill completes one key per tick, starting at 0.
func fill(t testing.TB, store *bolt.Store, keys []dedup.Key) {
	t.Helper()
	for i := 0; i < len(keys); i += 1000 {
		batch := keys[i:min(i+1000, len(keys))]
		claims := make([]dedup.Claim, len(batch))
		if err := store.ClaimBatch(ctx, batch, 0, claims); err != nil {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		for j := range batch {
			wg.Go(func() {
				if err := store.Complete(ctx, batch[j], claims[j].Token, nil, dedup.Time(i+j)); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	}
}

// paymentID returns a deterministic, random-looking 36-byte ID.
func paymentID(i uint64) dedup.Key {
	var id uuid.UUID
	x := i
	for half := range 2 {
		x += 0x9e3779b97f4a7c15 // SplitMix64
		z := x
		z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
		z = (z ^ z>>27) * 0x94d049bb133111eb
		binary.LittleEndian.PutUint64(id[8*half:], z^z>>31)
	}
	return dedup.Key(id.String())
}

func ids(n int) []dedup.Key {
	keys := make([]dedup.Key, n)
	for i := range keys {
		keys[i] = paymentID(uint64(i))
	}
	return keys
}

// A sweep of several transactions must delete exactly the expired records.
func TestSweep(t *testing.T) {
	testmode.Sequential(t)
	var reported []string
	store, _ := create(t, bolt.Options{
		Lifetimes: dedup.Lifetimes{Lease: 1 << 40, TTL: 1000},
		Swept:     func(key dedup.Key) { reported = append(reported, string(key)) },
	})
	keys := ids(5000)
	fill(t, store, keys)
	const now = 3000 // completions at 0 to 1999 have expired
	for _, want := range []int{2000, 0} {
		if n, err := store.Sweep(ctx, now); n != want || err != nil || store.Len() != 3000 {
			t.Errorf("swept %d, %v, %d left, want %d and 3000", n, err, store.Len(), want)
		}
	}
	slices.Sort(reported)
	if reported = slices.Compact(reported); len(reported) != 2000 {
		t.Errorf("reported %d keys, want 2000", len(reported))
	}
	for i, key := range keys {
		// At time 0 nothing is expired, so a missing record was deleted.
		if _, ok, err := store.Peek(ctx, key, 0); ok != (i >= 2000) || err != nil {
			t.Fatalf("key %d: there %v, %v", i, ok, err)
		}
	}
	left := 0
	for key, err := range store.Keys(ctx) {
		if err != nil || len(key) != 36 {
			t.Fatal(key, err)
		}
		left++
	}
	if left != 3000 {
		t.Errorf("keys yields %d, want 3000", left)
	}
}

// A key that is claimed again during a sweep must survive it.
func TestSweepDuringClaims(t *testing.T) {
	store, _ := create(t, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 50, TTL: 50}})
	keys := ids(4000)
	claims := make([]dedup.Claim, len(keys))
	if err := store.ClaimBatch(ctx, keys, 0, claims); err != nil {
		t.Fatal(err)
	}
	seed := testmode.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	again := rng.Perm(len(keys))[:1000]
	var wg sync.WaitGroup
	for part := range 4 {
		wg.Go(func() {
			for _, i := range again[part*250 : (part+1)*250] {
				claim, err := store.Claim(ctx, keys[i], 101)
				if err != nil || claim.Outcome != dedup.Claimed || claim.Token == claims[i].Token {
					t.Errorf("seed %d: %+v, %v", seed, claim, err)
				}
			}
		})
	}
	n, err := store.Sweep(ctx, 101)
	wg.Wait()
	if err != nil {
		t.Fatal(err)
	}
	more, err := store.Sweep(ctx, 101)
	if err != nil {
		t.Fatal(err)
	}
	if store.Len() != 1000 {
		t.Errorf("seed %d: %d left after %d and %d swept, want 1000", seed, store.Len(), n, more)
	}
	for _, i := range again {
		if _, ok, err := store.Peek(ctx, keys[i], 101); !ok || err != nil {
			t.Fatalf("seed %d: key %d was swept though claimed again: %v", seed, i, err)
		}
	}
}

// The next sweep resumes after a cancelled one.
func TestSweepStops(t *testing.T) {
	cancelled, cancel := context.WithCancel(ctx)
	swept := 0
	store, _ := create(t, bolt.Options{
		Lifetimes: dedup.Lifetimes{Lease: 5, TTL: 5},
		Swept: func(dedup.Key) {
			if swept++; swept == 600 {
				cancel()
			}
		},
	})
	keys := ids(3000)
	if err := store.ClaimBatch(ctx, keys, 0, make([]dedup.Claim, len(keys))); err != nil {
		t.Fatal(err)
	}
	n, err := store.Sweep(cancelled, 11)
	if !errors.Is(err, context.Canceled) || n < 600 || n >= 3000 {
		t.Errorf("swept %d: %v", n, err)
	}
	rest, err := store.Sweep(ctx, 11)
	if err != nil || n+rest != 3000 || store.Len() != 0 {
		t.Errorf("swept %d and %d, %d left: %v", n, rest, store.Len(), err)
	}
}

func TestSweepKeepsUnfinishedClaims(t *testing.T) {
	for _, row := range []struct {
		ttl  time.Duration
		now  dedup.Time
		kept bool
	}{{100, 11, true}, {100, 110, true}, {100, 111, false}, {0, 1 << 60, true}} {
		store, _ := create(t, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 10, TTL: row.ttl}})
		if _, err := store.Claim(t.Context(), dedup.Key("k"), 0); err != nil {
			t.Fatal(err)
		}
		if _, err := store.Sweep(t.Context(), row.now); err != nil {
			t.Fatal(err)
		}
		if got, err := store.Claim(t.Context(), dedup.Key("k"), row.now); err != nil || got.TookOver != row.kept {
			t.Errorf("%+v: got %+v, %v", row, got, err)
		}
	}
}
