package journal_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

var (
	providerDown = journal.Failure{Class: deadletter.DependencyDown, Service: "payments", Retention: dedup.Forever}
)

func newQueue(t testing.TB, order journal.Order) *journal.Queue {
	t.Helper()
	queue, err := journal.New(order)
	if err != nil {
		t.Fatal(err)
	}
	return queue
}

func move(t testing.TB, queue *journal.Queue, entries ...journal.Entry) {
	t.Helper()
	if err := queue.Move(entries...); err != nil {
		t.Fatal(err)
	}
}

func newStore(t testing.TB) dedup.Store {
	t.Helper()
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return durable{store}
}

// durable declares that a store loses nothing, which is true during a test.
type durable struct{ dedup.Store }

func (durable) Retention() time.Duration { return dedup.Forever }

// checkCents accepts amounts in cents, and converts whole euros.
func checkCents(payload []byte) (journal.SchemaResult, error) {
	if euros, ok := bytes.CutSuffix(payload, []byte(" euros")); ok {
		cents := []byte(string(euros) + "00 cents")
		return journal.SchemaResult{Compatible: true, Finding: "converted from euros", Transformed: cents}, nil
	}
	if !bytes.HasSuffix(payload, []byte(" cents")) {
		return journal.SchemaResult{Finding: "the amount has no unit"}, nil
	}
	return journal.SchemaResult{Compatible: true, Finding: "in cents"}, nil
}
