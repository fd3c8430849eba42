//go:build large

package dedup_test

import (
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/storetest"
)

const manyEntries = 1_000_000

func benchmarkInMemory(b *testing.B, open func(testing.TB, dedup.Lifetimes) dedup.Store) {
	storetest.Benchmark(b, storetest.Subject{Open: open, Tick: time.Millisecond, Entries: manyEntries, OnHeap: true})
}

func BenchmarkHotStore(b *testing.B) { benchmarkInMemory(b, openHot) }

// BenchmarkReferenceStore measures a Go map with a mutex.
func BenchmarkReferenceStore(b *testing.B) {
	benchmarkInMemory(b, func(t testing.TB, l dedup.Lifetimes) dedup.Store { return newReference(t, l) })
}
