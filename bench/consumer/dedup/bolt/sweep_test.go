package bolt_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
	"github.com/keyspread/keyspread/bench/internal/testseed"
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

func ids(n int) []dedup.Key {
	keys := make([]dedup.Key, n)
	for i := range keys {
		keys[i] = paymentID(uint64(i))
	}
	return keys
}

// Repeated limited sweeps must delete exactly the expired records.
func TestSweepLimit(t *testing.T) {
	var reported []string
	store, _ := create(t, bolt.Options{
		Lifetimes: dedup.Lifetimes{Lease: 1 << 40, TTL: 1000},
		Swept:     func(key dedup.Key) { reported = append(reported, string(key)) },
	})
	keys := ids(5000)
	fill(t, store, keys)
	const now = 3000 // completions at 0 to 1999 have expired
	total := 0
	for _, limit := range []int{1, 7, 600, 600, 600, 600, 600, 0, 0, 5} {
		n, err := store.Sweep(ctx, now, limit)
		if err != nil {
			t.Fatal(err)
		}
		if limit > 0 && n > limit {
			t.Errorf("limit %d: swept %d", limit, n)
		}
		if want := min(limit, 2000-total); limit > 0 && n != want {
			t.Errorf("limit %d after %d: swept %d, want %d", limit, total, n, want)
		}
		total += n
	}
	if total != 2000 || store.Len() != 3000 {
		t.Errorf("swept %d, %d left, want 2000 and 3000", total, store.Len())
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

func TestNegativeSweepLimit(t *testing.T) {
	store, _ := create(t, bolt.Options{Lifetimes: short})
	if _, err := store.Claim(ctx, dedup.Key("k"), 1); err != nil {
		t.Fatal(err)
	}
	if n, err := store.Sweep(ctx, 1<<40, -1); n != 0 || err == nil {
		t.Errorf("swept %d, %v", n, err)
	}
	if n, err := store.Sweep(ctx, 1<<40, 0); n != 1 || err != nil {
		t.Errorf("limit 0: swept %d, %v, want all", n, err)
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
	seed := testseed.Get(t)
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
	n, err := store.Sweep(ctx, 101, 0)
	wg.Wait()
	if err != nil {
		t.Fatal(err)
	}
	more, err := store.Sweep(ctx, 101, 0)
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
	n, err := store.Sweep(cancelled, 11, 0)
	if !errors.Is(err, context.Canceled) || n < 600 || n >= 3000 {
		t.Errorf("swept %d: %v", n, err)
	}
	rest, err := store.Sweep(ctx, 11, 0)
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
		if _, err := store.Sweep(t.Context(), row.now, 0); err != nil {
			t.Fatal(err)
		}
		if got, err := store.Claim(t.Context(), dedup.Key("k"), row.now); err != nil || got.TookOver != row.kept {
			t.Errorf("%+v: got %+v, %v", row, got, err)
		}
	}
}

// BenchmarkSweep times the deletion of a tenth of the records, per record deleted.
func BenchmarkSweep(b *testing.B) {
	keys := ids(100_000)
	for b.Loop() {
		b.StopTimer()
		store, _ := create(b, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40, TTL: 1000}})
		fill(b, store, keys)
		b.StartTimer()
		n, err := store.Sweep(ctx, dedup.Time(len(keys)/10+1000), 0)
		if err != nil || n != len(keys)/10 {
			b.Fatal(n, err)
		}
		b.StopTimer()
		_ = store.Close()
		b.StartTimer()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(len(keys)/10), "ns/deleted")
}

// BenchmarkFileSize reports file bytes per record for random 36-byte IDs, both after loading and
// after two TTLs of sweeping.
func BenchmarkFileSize(b *testing.B) {
	for _, n := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprintf("records=%d", n), func(b *testing.B) {
			for b.Loop() {
				store, _ := create(b, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40}})
				for batch := range slices.Chunk(ids(n), 10_000) {
					if err := store.ClaimBatch(ctx, batch, 0, make([]dedup.Claim, len(batch))); err != nil {
						b.Fatal(err)
					}
				}
				stats, err := store.Stats()
				if err != nil || stats.Records != n {
					b.Fatal(stats, err)
				}
				b.ReportMetric(float64(stats.Bytes)/float64(n), "B/entry")
				b.ReportMetric(float64(stats.Bytes-stats.FreeBytes)/float64(n), "B/entry-used")
				_ = store.Close()
			}
		})
	}
	b.Run("window=100000", func(b *testing.B) {
		const window, batch = 100_000, 1000
		for b.Loop() {
			store, _ := create(b, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1, TTL: window - 1}})
			keys := ids(3 * window)
			claims := make([]dedup.Claim, batch)
			for i := 0; i < len(keys); i += batch {
				if err := store.ClaimBatch(ctx, keys[i:i+batch], dedup.Time(i), claims); err != nil {
					b.Fatal(err)
				}
				if _, err := store.Sweep(ctx, dedup.Time(i), 0); err != nil {
					b.Fatal(err)
				}
			}
			stats, err := store.Stats()
			if err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(stats.Bytes)/float64(stats.Records), "B/entry")
			_ = store.Close()
		}
	})
}

// BenchmarkClaimDuringSweep measures how much a sweep of 50,000 records slows four claiming
// goroutines.
func BenchmarkClaimDuringSweep(b *testing.B) {
	for _, sweeping := range []bool{false, true} {
		b.Run(fmt.Sprintf("sweep=%v", sweeping), func(b *testing.B) {
			var took []time.Duration
			for b.Loop() {
				b.StopTimer()
				store := reopen(b, filepath.Join(b.TempDir(), "claims"),
					bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40, TTL: 1000}})
				fill(b, store, ids(100_000))
				b.StartTimer()
				stop := make(chan struct{})
				var claims sync.WaitGroup
				var mu sync.Mutex
				for g := range 4 {
					claims.Go(func() {
						for i := 0; ; i++ {
							select {
							case <-stop:
								return
							default:
							}
							began := time.Now()
							if _, err := store.Claim(ctx, dedup.Key(fmt.Sprintf("%d/%d", g, i)), 0); err != nil {
								b.Error(err)
								return
							}
							mu.Lock()
							took = append(took, time.Since(began))
							mu.Unlock()
						}
					})
				}
				if sweeping {
					if n, err := store.Sweep(ctx, 51_000, 0); err != nil || n != 50_000 {
						b.Error(n, err)
					}
				} else {
					time.Sleep(time.Second)
				}
				close(stop)
				claims.Wait()
				_ = store.Close()
			}
			slices.Sort(took)
			milliseconds := func(q float64) float64 {
				return float64(took[int(q*float64(len(took)-1))].Microseconds()) / 1000
			}
			b.ReportMetric(milliseconds(0.5), "p50-ms")
			b.ReportMetric(milliseconds(0.99), "p99-ms")
			b.ReportMetric(milliseconds(1), "max-ms")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkScan measures the scan phase of a sweep, per record.
func BenchmarkScan(b *testing.B) {
	store, _ := create(b, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40}})
	fill(b, store, ids(100_000))
	for b.Loop() {
		if n, err := store.Sweep(ctx, 1<<39, 0); n != 0 || err != nil {
			b.Fatal(n, err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/100_000, "ns/record")
}
