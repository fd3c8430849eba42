package redis_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"
	"uuid"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// This measures used_memory per completed 36-byte ID, with and without a TTL. The bounds are half
// and twice the 87.8 B reported in github.com/redis/redis/issues/5716. Set KEYSPREAD_MEASURE=1 for
// a million keys.
//
// Redis doubles its hash tables, so sizes just below and above a doubling are measured.
func TestBytesPerEntry(t *testing.T) {
	testmode.Sequential(t)
	sizes := []int{16_000, 32_000}
	if os.Getenv("KEYSPREAD_MEASURE") == "1" {
		sizes = []int{260_000, 500_000, 530_000, 1_000_000}
	}
	for _, ttl := range []time.Duration{0, 24 * time.Hour} {
		client := dial(t, servertest.NewRedis(t).Address())
		store := newStore(t, client, dedup.Lifetimes{Lease: time.Minute, TTL: ttl})
		seed := [32]byte{byte(ttl >> 40)}
		random := rand.NewChaCha8(seed)
		claim(t, store, []byte("warm"), dedup.Claimed)
		before, loaded := info(t, client, "used_memory"), 0
		for _, n := range sizes {
			load(t, store, random, n-loaded)
			loaded = n
			// Wait for rehashing, which temporarily keeps two tables.
			time.Sleep(200 * time.Millisecond)
			perEntry := float64(info(t, client, "used_memory")-before) / float64(n)
			t.Logf("measured: redis, ttl %s, %d entries of 36 B: %.1f B/entry", ttl, n, perEntry)
			if perEntry < 44 || perEntry > 176 {
				t.Errorf("%.1f B/entry, want 44 to 176", perEntry)
			}
		}
	}
}

// load completes n records with distinct IDs.
func load(t testing.TB, store dedup.Store, random *rand.ChaCha8, n int) {
	t.Helper()
	ctx := context.Background()
	const batch = 1000
	for n > 0 {
		keys := make([]dedup.Key, min(batch, n))
		claims := make([]dedup.Claim, len(keys))
		for i := range keys {
			var id uuid.UUID
			if _, err := random.Read(id[:]); err != nil {
				t.Fatal(err)
			}
			keys[i] = []byte(id.String())
		}
		if err := store.(dedup.BatchStore).ClaimBatch(ctx, keys, 0, claims); err != nil {
			t.Fatal(err)
		}
		completeAll(t, store, keys, claims)
		n -= len(keys)
	}
}

// completeAll completes a batch from several goroutines, which share a pipeline.
func completeAll(t testing.TB, store dedup.Store, keys []dedup.Key, claims []dedup.Claim) {
	t.Helper()
	const workers = 50
	errs := make(chan error, workers)
	for w := range workers {
		go func() {
			var failed error
			for i := w; i < len(keys); i += workers {
				if claims[i].Outcome != dedup.Claimed {
					failed = fmt.Errorf("key %q: %s", keys[i], claims[i].Outcome)
				} else if err := store.Complete(context.Background(), keys[i], claims[i].Token, nil, 0); err != nil {
					failed = err
				}
			}
			errs <- failed
		}()
	}
	for range workers {
		if err := <-errs; err != nil {
			t.Fatal(err)
		}
	}
}
