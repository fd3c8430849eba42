package dedup_test

import (
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/storetest"
)

func newReference(t testing.TB, lifetimes dedup.Lifetimes) *dedup.Reference {
	t.Helper()
	store, err := dedup.NewReference(lifetimes)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// This runs the conformance suite on the reference store.
func TestReference(t *testing.T) {
	open := func(t testing.TB, lifetimes dedup.Lifetimes) dedup.Store { return newReference(t, lifetimes) }
	t.Run("tick=1ns", func(t *testing.T) {
		storetest.Run(t, storetest.Subject{
			Open:   open,
			Reopen: func(_ testing.TB, store dedup.Store, _ dedup.Lifetimes) dedup.Store { return store },
		})
	})
	t.Run("tick=1ms", func(t *testing.T) {
		storetest.Run(t, storetest.Subject{Open: open, Tick: 1e6, Rounds: 100})
	})
	t.Run("model", func(t *testing.T) {
		storetest.Run(t, storetest.Subject{Open: open, Latest: 1 << 40, Rounds: 100})
	})
}
