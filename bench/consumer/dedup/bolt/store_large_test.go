//go:build large

package bolt_test

import (
	"path/filepath"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
	"github.com/keyspread/keyspread/bench/consumer/dedup/storetest"
)

// The guide dedup-sizing shows the rest of this file.

func BenchmarkBoltStore(b *testing.B) {
	storetest.Benchmark(b, storetest.Subject{
		Open: func(t testing.TB, lifetimes dedup.Lifetimes) dedup.Store {
			store, err := bolt.Open(filepath.Join(t.TempDir(), "claims.db"), bolt.Options{Lifetimes: lifetimes})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { store.Close() })
			return store
		},
	})
}
