package dedup_test

import (
	"path/filepath"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
)

// The guide dedup-sizing shows the rest of this file.

func bboltSubject() storetest.Subject {
	var path string
	open := func(t testing.TB, options bolt.Options) dedup.Store {
		store, err := bolt.Open(path, options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { store.Close() })
		return store
	}
	return storetest.Subject{
		Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store {
			path = filepath.Join(t.TempDir(), "claims.db")
			return open(t, bolt.Options{Lifetimes: l, NoSync: true})
		},
		// The file is filled without fsync to save time, and measured with fsync.
		AfterFill: func(t testing.TB, filled dedup.Store, l dedup.Lifetimes) dedup.Store {
			if err := filled.(*bolt.Store).Close(); err != nil {
				t.Fatal(err)
			}
			return open(t, bolt.Options{Lifetimes: l})
		},
	}
}
