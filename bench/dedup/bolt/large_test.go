//go:build large

package bolt_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
)

// BenchmarkSweep times the deletion of a tenth of the records, per record deleted.
func BenchmarkSweep(b *testing.B) {
	keys := ids(100_000)
	for b.Loop() {
		b.StopTimer()
		store, _ := create(b, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40, TTL: 1000}})
		fill(b, store, keys)
		b.StartTimer()
		n, err := store.Sweep(ctx, dedup.Time(len(keys)/10+1000))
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
				b.ReportMetric(float64(store.Bytes())/float64(n), "B/entry")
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
				if _, err := store.Sweep(ctx, dedup.Time(i)); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(store.Bytes())/float64(store.Len()), "B/entry")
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
					if n, err := store.Sweep(ctx, 51_000); err != nil || n != 50_000 {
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
		if n, err := store.Sweep(ctx, 1<<39); n != 0 || err != nil {
			b.Fatal(n, err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/100_000, "ns/record")
}
