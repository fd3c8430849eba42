package postgres_test

import (
	"context"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func TestSweep(t *testing.T) {
	testmode.Sequential(t)
	ctx := t.Context()
	store, pool := open(t, dedup.Lifetimes{Lease: 1, TTL: 10})
	const rows = 25_000 // 2.5 sweep batches
	fill(t, pool, rows)
	stopped, cancel := context.WithCancel(ctx)
	cancel()
	if n, err := store.Sweep(stopped, rows+1); n != 0 || err == nil {
		t.Errorf("stopped: %d, %v", n, err)
	}
	for _, want := range []int{rows, 0} {
		if n, err := store.Sweep(ctx, rows+1); err != nil || n != want {
			t.Errorf("swept %d, %v, want %d", n, err, want)
		}
	}
}

// A store with a short TTL must not delete the evidence of one with a long TTL in the same table.
func TestSweepKeepsUnfinishedClaims(t *testing.T) {
	long, pool := open(t, dedup.Lifetimes{Lease: 10, TTL: 10_000})
	short := newStore(t, pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: 10, TTL: 1}, CallerClock: true})
	claim(t, long, key(1), 0, dedup.Claimed)
	complete(t, long, key(2), 1, "", 0)
	complete(t, short, key(3), 1, "", 0)
	if n, err := short.Sweep(t.Context(), 5000); n != 1 || err != nil {
		t.Errorf("swept %d, %v, want 1", n, err)
	}
	if !claim(t, long, key(1), 5000, dedup.Claimed).TookOver {
		t.Error("the unfinished claim was deleted")
	}
	claim(t, long, key(2), 5000, dedup.Done)
}

func TestIdentity(t *testing.T) {
	ctx := t.Context()
	store, pool := open(t, lifetimes)
	identity := func(store dedup.Store) string {
		id, err := dedup.Identity(ctx, store)
		if err != nil || !strings.HasPrefix(id, "postgres:") {
			t.Errorf("identity %q, %v", id, err)
		}
		return id
	}

	// A caller that does not see the row yet must get the identity of the caller that came first.
	tx, err := pool.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	first := identity(store.InTx(tx))
	second := make(chan string, 1)
	go func() { second <- identity(store) }()
	eventually(t, "the second caller waits", func() bool { return waiting(t, pool) == 1 })
	if err := tx.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	if got := <-second; got != first {
		t.Errorf("concurrent callers got %s and %s", first, got)
	}

	if _, err := store.Sweep(ctx, dedup.MaxTime); err != nil {
		t.Fatal(err)
	}
	copied := newStore(t, pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true, Table: "copied"})
	exec(t, pool, "insert into copied select * from dedup_claims")
	if got := identity(copied); got != first {
		t.Errorf("after a sweep and a restore: %s, want %s", got, first)
	}

	tx, err = pool.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	exec(t, tx, "delete from dedup_claims")
	if got := identity(store); got != first { // This blocks if it writes.
		t.Errorf("during a transaction: %s, want %s", got, first)
	}
	if err := tx.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	if identity(store) == first {
		t.Error("an emptied table kept its identity")
	}
}
