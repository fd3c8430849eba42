package postgres_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// A ledger is a table of effects in the same database as the claims.
type ledger struct {
	t    testing.TB
	pool *pgxpool.Pool
}

func newLedger(t testing.TB, pool *pgxpool.Pool) ledger {
	t.Helper()
	if _, err := pool.Exec(context.Background(),
		"create table if not exists ledger (payment bytea not null)"); err != nil {
		t.Fatal(err)
	}
	return ledger{t, pool}
}

func (l ledger) charges(key dedup.Key) (n int) {
	l.t.Helper()
	if err := l.pool.QueryRow(context.Background(), "select count(*) from ledger where payment = $1",
		[]byte(key)).Scan(&n); err != nil {
		l.t.Fatal(err)
	}
	return n
}

// charge applies the effect of a payment within a transaction that also claims and
// completes it, and leaves the transaction open.
func charge(
	ctx context.Context, store *postgres.Store, pool *pgxpool.Pool, key dedup.Key, now dedup.Time,
) (pgx.Tx, dedup.Outcome, error) {
	tx, err := pool.Begin(ctx)
	if err != nil {
		return nil, 0, err
	}
	within := store.InTx(tx)
	claim, err := within.Claim(ctx, key, now)
	if err != nil || claim.Outcome != dedup.Claimed {
		return tx, claim.Outcome, err
	}
	if _, err := tx.Exec(ctx, "insert into ledger (payment) values ($1)", []byte(key)); err != nil {
		return tx, 0, err
	}
	return tx, claim.Outcome, within.Complete(ctx, key, claim.Token, []byte("receipt"), now)
}

// However a transaction ends, the claim and the effect are both committed or both absent.
func TestDedupRowAndLedgerRowCommitTogether(t *testing.T) {
	ctx := context.Background()
	dsn := servertest.Postgres(t)
	pool := openPool(t, dsn)
	store := newStore(t, pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true})
	ledger := newLedger(t, pool)
	for i, row := range []struct {
		name string
		end  func(tx pgx.Tx) error
		kept bool
	}{
		{"commit", func(tx pgx.Tx) error { return tx.Commit(ctx) }, true},
		{"rollback", func(tx pgx.Tx) error { return tx.Rollback(ctx) }, false},
		{"the consumer's connection breaks", func(tx pgx.Tx) error {
			return tx.Conn().PgConn().Conn().Close()
		}, false},
		{"the server ends the connection", func(tx pgx.Tx) error {
			_, err := pool.Exec(ctx, "select pg_terminate_backend($1)", tx.Conn().PgConn().PID())
			return err
		}, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			payment := key(i)
			tx, outcome, err := charge(ctx, store, pool, payment, 0)
			if err != nil || outcome != dedup.Claimed {
				t.Fatal(outcome, err)
			}
			if _, ok, err := store.Peek(ctx, payment, 0); ok || err != nil {
				t.Errorf("uncommitted claim is visible to other connections: %v", err)
			}
			if err := row.end(tx); err != nil {
				t.Fatal(err)
			}
			tx.Rollback(ctx) // returns the connection to the pool
			// The server may take a moment to notice that the transaction has ended.
			want := 0
			if row.kept {
				want = 1
			}
			eventually(t, "the transaction is over", func() bool {
				var open int
				err := pool.QueryRow(ctx, "select count(*) from pg_stat_activity where state like 'idle in transaction%' and datname = current_database()").Scan(&open)
				return err == nil && open == 0
			})
			record, ok, err := store.Peek(ctx, payment, 1)
			if err != nil {
				t.Fatal(err)
			}
			if charges := ledger.charges(payment); charges != want || ok != row.kept {
				t.Errorf("%d charges, dedup row %v: want %d and %v", charges, ok, want, row.kept)
			}
			if row.kept && (record.Outcome != dedup.Done || string(record.Result) != "receipt") {
				t.Errorf("%+v", record)
			}
			// Deliver the payment again.
			tx, _, err = charge(ctx, store, pool, payment, 1)
			if err != nil {
				t.Fatal(err)
			}
			if err := tx.Commit(ctx); err != nil {
				t.Fatal(err)
			}
			if charges := ledger.charges(payment); charges != 1 {
				t.Errorf("%d charges after a redelivery, want 1", charges)
			}
		})
	}
}

// A server kill rolls back an open transaction and keeps a committed one. As a control, an effect
// outside the claim's transaction is applied twice.
func TestServerCrash(t *testing.T) {
	ctx := context.Background()
	server := servertest.NewPostgres(t)
	pool := openPool(t, server.Address())
	store := newStore(t, pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true})
	ledger := newLedger(t, pool)
	committed, open, separate := key(1), key(2), key(3)

	tx, _, err := charge(ctx, store, pool, committed, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := tx.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	claim(t, store, separate, 0, dedup.Claimed)
	if _, err := pool.Exec(ctx, "insert into ledger (payment) values ($1)", []byte(separate)); err != nil {
		t.Fatal(err)
	}
	tx, _, err = charge(ctx, store, pool, open, 0)
	if err != nil {
		t.Fatal(err)
	}
	server.Kill()
	if err := tx.Commit(ctx); err == nil {
		t.Fatal("commit succeeded after the server was killed")
	}
	if _, err := store.Claim(ctx, committed, 1); err == nil || errors.Is(err, dedup.ErrLost) {
		t.Fatalf("call after the server was killed: %v", err)
	}
	server.Restart()
	pool.Reset() // drop the dead connections

	for _, row := range []struct {
		name          string
		key           dedup.Key
		before, after int // charges before and after the redelivery
	}{
		{"committed", committed, 1, 1},
		{"open", open, 0, 1},
		{"without a transaction", separate, 1, 2},
	} {
		if got := ledger.charges(row.key); got != row.before {
			t.Errorf("%s: %d charges after the crash, want %d", row.name, got, row.before)
		}
		tx, _, err := charge(ctx, store, pool, row.key, 11) // the lease is over
		if err != nil {
			t.Fatal(err)
		}
		if err := tx.Commit(ctx); err != nil {
			t.Fatal(err)
		}
		if got := ledger.charges(row.key); got != row.after {
			t.Errorf("%s: %d charges after the redelivery, want %d", row.name, got, row.after)
		}
	}
}

// A claim of a key held by an open transaction waits for that transaction to end.
func TestInTxWaits(t *testing.T) {
	ctx := context.Background()
	store, pool := open(t, lifetimes)
	newLedger(t, pool)
	for i, commit := range []bool{true, false} {
		tx, _, err := charge(ctx, store, pool, key(i), 0)
		if err != nil {
			t.Fatal(err)
		}
		type answer struct {
			claim dedup.Claim
			err   error
		}
		answers := make(chan answer, 1)
		go func() {
			c, err := store.Claim(ctx, key(i), 1)
			answers <- answer{c, err}
		}()
		eventually(t, "the claim waits for a lock", func() bool { return waiting(t, pool) == 1 })
		end, want := tx.Rollback, dedup.Claimed
		if commit {
			end, want = tx.Commit, dedup.Done
		}
		if err := end(ctx); err != nil {
			t.Fatal(err)
		}
		if got := <-answers; got.err != nil || got.claim.Outcome != want {
			t.Errorf("commit %v: %s, %v, want %s", commit, got.claim.Outcome, got.err, want)
		}
	}
}

// A store in a transaction can neither be a tier nor fail open, because its writes may be rolled back.
func TestTransactionIsDetected(t *testing.T) {
	ctx := t.Context()
	store, pool := open(t, dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour})
	table, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Minute}})
	if err != nil {
		t.Fatal(err)
	}
	options := dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: time.Minute}
	tx, err := pool.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	if _, err := dedup.NewTwoTier(table, store.InTx(tx), options); err == nil {
		t.Error("a store within a transaction is accepted as a tier")
	}
	if _, err := dedup.NewGuard(store.InTx(tx), dedup.FailOpen, dedup.Now); err == nil {
		t.Error("a guard that fails open within a transaction is accepted")
	}
	if store.Transactional() || !store.InTx(tx).Transactional() {
		t.Error("Transactional returned the wrong value")
	}
}
