package dedup_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/hot"
)

// BenchmarkPath times each path through the tiers: a new ID (miss), a hot hit (hot), a durable hit
// (durable), a promoted hit (promote) and an expired record (expired). The durable tier is the
// in-memory reference.
func BenchmarkPath(b *testing.B) {
	const n = 1_000_000
	for _, shards := range []int{1, 64, 256} {
		for _, keys := range []string{"uniform", "hot"} {
			for _, path := range []string{"miss", "hot", "durable", "promote", "expired"} {
				if keys == "hot" && path != "hot" && path != "promote" {
					continue // an id can be new, or expire, only once
				}
				var f *pathFixture
				b.Run(fmt.Sprintf("path=%s/shards=%d/keys=%s/n=%s", path, shards, keys, formatPowerOfTen(n)), func(b *testing.B) {
					if f == nil {
						f = newPathFixture(b, path, shards, n)
					}
					f.run(b, path, keys == "hot")
				})
			}
		}
	}
}

// A pathFixture is a table of n IDs with an optional durable tier. Records live for just under n
// ticks.
type pathFixture struct {
	store dedup.Store
	n     uint64
	ticks atomic.Uint64 // current time
}

func newPathFixture(b *testing.B, path string, shards, n int) *pathFixture {
	lifetime := time.Duration(n - n/100)
	table, err := hot.New(hot.Options{
		Lifetimes: dedup.Lifetimes{Lease: lifetime, TTL: lifetime}, Resolution: 1, Shards: shards,
	})
	if err != nil {
		b.Fatal(err)
	}
	f := &pathFixture{store: table, n: uint64(n)}
	if path == "durable" || path == "promote" {
		durable, err := dedup.NewReference(dedup.Lifetimes{Lease: lifetime})
		if err != nil {
			b.Fatal(err)
		}
		if f.store, err = dedup.NewTwoTier(table, durable, dedup.TwoTierOptions{
			Claims: dedup.ClaimsDurable, HotTTL: lifetime, Promotion: dedup.PromotionRefreshes, FailurePolicy: dedup.FailClosed,
		}); err != nil {
			b.Fatal(err)
		}
	}
	key := make([]byte, idBytes)
	for i := range f.n {
		now := dedup.Time(i)
		claim, err := f.store.Claim(context.Background(), pathKey(key, i), now)
		if err == nil && path != "expired" {
			err = f.store.Complete(context.Background(), key, claim.Token, nil, now)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	f.ticks.Store(f.n)
	if path == "promote" {
		table.Flush()
		for i := range f.n {
			if _, err := f.store.Claim(context.Background(), pathKey(key, i), dedup.Time(f.n)); err != nil {
				b.Fatal(err)
			}
		}
	}
	if path == "hot" { // the oldest IDs have expired
		for i := range f.n {
			record := dedup.Record{Outcome: dedup.Done, Token: 1, Expires: dedup.MaxTime}
			if err := table.Remember(context.Background(), pathKey(key, i), record, dedup.Time(2*f.n)); err != nil {
				b.Fatal(err)
			}
		}
	}
	return f
}

// run benchmarks one path. Each consumer reserves 256 IDs at a time.
func (f *pathFixture) run(b *testing.B, path string, hotKey bool) {
	ctx := context.Background()
	var mismatches atomic.Int64
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime()
	b.RunParallel(func(pb *testing.PB) {
		key := make([]byte, idBytes)
		var tick, left uint64
		for pb.Next() {
			if left == 0 {
				left = 256
				tick = f.ticks.Add(left) - left
			}
			tick, left = tick+1, left-1
			id, now, want := tick%f.n, dedup.Time(tick), dedup.Done
			switch path {
			case "miss":
				id, want = tick, dedup.Claimed
			case "expired":
				want = dedup.Claimed
			case "hot", "promote":
				id, now = tick*0x9e3779b97f4a7c15%f.n, dedup.Time(f.n)
				if hotKey {
					id = 7
				}
			}
			claim, err := f.store.Claim(ctx, pathKey(key, id), now)
			if err != nil || claim.Outcome != want {
				mismatches.Add(1)
			}
		}
	})
	cpu := cpuTime() - before
	b.StopTimer()
	b.ReportMetric(float64(cpu.Nanoseconds())/float64(b.N), "cpu-ns/op")
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "claims/s")
	b.ReportMetric(100*float64(mismatches.Load())/float64(b.N), "wrong-%")
	if mismatches.Load() != 0 {
		b.Fatalf("%d of %d outcomes wrong", mismatches.Load(), b.N)
	}
}

func pathKey(key []byte, i uint64) dedup.Key {
	binary.LittleEndian.PutUint64(key, i*0x9e3779b97f4a7c15)
	binary.LittleEndian.PutUint64(key[8:], i)
	return key
}
