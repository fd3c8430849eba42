package dedup_test

import (
	"context"
	"encoding/binary"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/storetest"
)

// The default benchmarks keep few records, so they start quickly and depend little on the memory
// traffic of other programs. The build tag "large" adds a million records and servers.
const fewEntries = 10_000

func openHot(t testing.TB, l dedup.Lifetimes) dedup.Store { return newRounding(t, l) }

func BenchmarkHot(b *testing.B) {
	storetest.Benchmark(b, storetest.Subject{Open: openHot, Tick: time.Millisecond, Entries: fewEntries, OnHeap: true})
}

// BenchmarkTwoTier uses a second table as the durable tier, because a table needs no sweeps.
func BenchmarkTwoTier(b *testing.B) {
	open := func(t testing.TB, l dedup.Lifetimes) dedup.Store {
		options := dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: l.TTL}
		return tiers(t, newRounding(t, l), newRounding(t, l), options)
	}
	storetest.Benchmark(b, storetest.Subject{Open: open, Tick: time.Millisecond, Entries: fewEntries})
}

// BenchmarkGuard claims, applies and completes a new message.
func BenchmarkGuard(b *testing.B) {
	const lifetime = fewEntries * time.Millisecond
	var now dedup.Time
	table := newRounding(b, dedup.Lifetimes{Lease: lifetime, TTL: lifetime})
	guard, err := dedup.NewGuard(table, dedup.FailClosed, func() dedup.Time { return now })
	if err != nil {
		b.Fatal(err)
	}
	key := make(dedup.Key, 36)
	effect := func(context.Context, dedup.Token) ([]byte, error) { return nil, nil }
	deliver := func() {
		now = now.Add(time.Millisecond)
		binary.LittleEndian.PutUint64(key, uint64(now))
		if verdict, _, err := guard.Do(context.Background(), key, effect); verdict != dedup.Applied {
			b.Fatal(verdict, err)
		}
	}
	for range fewEntries {
		deliver()
	}
	b.ReportAllocs()
	for b.Loop() {
		deliver()
	}
}
