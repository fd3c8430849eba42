package postgres_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// lifetimes holds the default lifetimes, in ticks.
var lifetimes = dedup.Lifetimes{Lease: 10, TTL: 100}

func openPool(t testing.TB, dsn string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(context.Background(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

func newStore(t testing.TB, pool *pgxpool.Pool, options postgres.Options) *postgres.Store {
	t.Helper()
	store, err := postgres.New(pool, options)
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Migrate(context.Background()); err != nil {
		t.Fatal(err)
	}
	return store
}

// open returns an empty store.
func open(t testing.TB, lifetimes dedup.Lifetimes) (*postgres.Store, *pgxpool.Pool) {
	t.Helper()
	pool := openPool(t, servertest.Postgres(t))
	return newStore(t, pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true}), pool
}

func key(i int) dedup.Key { return fmt.Appendf(nil, "payment-%06d", i) }

func claim(t testing.TB, store dedup.Store, key dedup.Key, now dedup.Time, want dedup.Outcome) dedup.Claim {
	t.Helper()
	c, err := store.Claim(context.Background(), key, now)
	if err != nil {
		t.Fatal(err)
	}
	if c.Outcome != want {
		t.Fatalf("claim of %q at %d: %s, want %s", key, now, c.Outcome, want)
	}
	return c
}

func complete(t testing.TB, store dedup.Store, key dedup.Key, token dedup.Token, result string, now dedup.Time) {
	t.Helper()
	if err := store.Complete(context.Background(), key, token, []byte(result), now); err != nil {
		t.Fatal(err)
	}
}

func eventually(t testing.TB, what string, is func() bool) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !is(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out after 30 s waiting until %s", what)
		}
	}
}

func contains(err error, what string) bool { return err != nil && strings.Contains(err.Error(), what) }

// An execer is a pool or a transaction.
type execer interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

func exec(t testing.TB, db execer, sql string) {
	t.Helper()
	if _, err := db.Exec(context.Background(), sql); err != nil {
		t.Fatal(err)
	}
}

// waiting returns the number of sessions that wait for a lock.
func waiting(t testing.TB, pool *pgxpool.Pool) (n int) {
	t.Helper()
	const sql = "select count(*) from pg_stat_activity where wait_event_type = 'Lock' and datname = current_database()"
	if err := pool.QueryRow(context.Background(), sql).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}
