package postgres_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

func TestConcurrentMigrate(t *testing.T) {
	dsn := servertest.Postgres(t)
	var group sync.WaitGroup
	for range 8 {
		pool := openPool(t, dsn)
		group.Go(func() {
			store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true})
			if err == nil {
				err = store.Migrate(context.Background())
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
}

// An open transaction blocks DDL on the table, and DDL that waits would block every later claim.
func TestMigrateDelaysNobody(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	store, pool := open(t, lifetimes)
	during := func(sql string, work func()) {
		tx, err := pool.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback(ctx)
		exec(t, tx, sql)
		work()
	}
	during("lock dedup_claims in access exclusive mode", func() {
		if err := store.Migrate(ctx); err != nil {
			t.Errorf("with nothing to create: %v", err)
		}
	})

	exec(t, pool, "drop index dedup_claims_expires")
	during("insert into dedup_claims values ('k', 1, 1, true)", func() {
		migrated := make(chan error, 1)
		go func() { migrated <- store.Migrate(ctx) }()
		for i := 0; len(migrated) == 0; i++ {
			claim(t, store, key(i), 0, dedup.Claimed)
		}
		wantError(t, <-migrated, "migrate in table", "55P03", "retry")
	})
	if err := store.Migrate(ctx); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, "drop index dedup_claims_expires") // This fails unless the index is back.
}

func TestMigrateLocksOneTable(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	pool := openPool(t, servertest.Postgres(t))
	migrate := func(table string) error {
		store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true, Table: table})
		if err != nil {
			return err
		}
		return store.Migrate(ctx)
	}
	slow, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true, Table: "slow"})
	if err != nil {
		t.Fatal(err)
	}
	script, err := slow.Migration(ctx)
	if err != nil {
		t.Fatal(err)
	}
	tx, err := pool.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	exec(t, tx, script)

	same := make(chan error, 1)
	go func() { same <- migrate("slow") }()
	eventually(t, "the migration of the same table waits", func() bool { return waiting(t, pool) == 1 })
	if err := migrate("other"); err != nil {
		t.Errorf("another table: %v", err)
	}
	if err := tx.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	if err := <-same; err != nil {
		t.Errorf("the same table: %v", err)
	}
}
