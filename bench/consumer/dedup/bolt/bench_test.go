package bolt_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
)

// BenchmarkGroupCommit compares concurrent claims with bbolt's Update and Batch. claims/commit is
// the mean group size.
func BenchmarkGroupCommit(b *testing.B) {
	for _, goroutines := range []int{1, 8, 64} {
		name := func(store string) string { return fmt.Sprintf("store=%s/goroutines=%d", store, goroutines) }
		b.Run(name("bolt"), func(b *testing.B) {
			store, err := bolt.Open(filepath.Join(b.TempDir(), "claims"),
				bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}})
			if err != nil {
				b.Fatal(err)
			}
			defer store.Close()
			share(b, goroutines, func(key []byte) error {
				_, err := store.Claim(context.Background(), key, 1)
				return err
			})
			stats, err := store.Stats()
			if err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(stats.Writes)/float64(stats.Commits), "claims/commit")
		})
		for _, peer := range []struct {
			name  string
			write func(*bbolt.DB, func(*bbolt.Tx) error) error
		}{
			{"bbolt-update", (*bbolt.DB).Update},
			{"bbolt-batch", (*bbolt.DB).Batch},
		} {
			b.Run(name(peer.name), func(b *testing.B) {
				db, err := bbolt.Open(filepath.Join(b.TempDir(), "claims"), 0o600, nil)
				if err != nil {
					b.Fatal(err)
				}
				defer db.Close()
				if err := db.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte("records")); return err }); err != nil {
					b.Fatal(err)
				}
				var value [17]byte
				share(b, goroutines, func(key []byte) error {
					return peer.write(db, func(tx *bbolt.Tx) error { return tx.Bucket([]byte("records")).Put(key, value[:]) })
				})
			})
		}
	}
}

// share divides the benchmark's iterations among goroutines, with a new key for each.
func share(b *testing.B, goroutines int, do func(key []byte) error) {
	b.Helper()
	var next atomic.Int64
	var wg sync.WaitGroup
	b.ResetTimer()
	for range goroutines {
		wg.Go(func() {
			for {
				i := next.Add(1)
				if i > int64(b.N) {
					return
				}
				if err := do(paymentID(uint64(i))); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "claims/s")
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
