package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

const poolerSetting = "default_query_exec_mode=cache_describe"

var errReplaced = errors.New("the payment failed")

// methods run a statement in each way that a Tx offers, and discard the error.
var methods = map[string]func(ctx context.Context, tx postgres.Tx, sql string){
	"Exec":     func(ctx context.Context, tx postgres.Tx, sql string) { _, _ = tx.Exec(ctx, sql) },
	"QueryRow": func(ctx context.Context, tx postgres.Tx, sql string) { _ = tx.QueryRow(ctx, sql).Scan(nil) },
	"Query": func(ctx context.Context, tx postgres.Tx, sql string) {
		rows, _ := tx.Query(ctx, sql)
		rows.Close()
	},
	"SendBatch": func(ctx context.Context, tx postgres.Tx, sql string) {
		var batch pgx.Batch
		batch.Queue(sql)
		_ = tx.SendBatch(ctx, &batch).Close()
	},
}

// fail runs effect and then one more statement in a transaction, whose effect returns errReplaced.
func fail(t *testing.T, store *postgres.Store, effect func(postgres.Tx)) error {
	return store.Transact(t.Context(), []dedup.Key{dedup.Key(t.Name())}, 0, func(tx postgres.Tx, _ []int) error {
		effect(tx)
		_, _ = tx.Exec(t.Context(), "select 1")
		return errReplaced
	})
}

// An effect that causes the loss of its connection keeps its error, or its record would wait for ever.
func TestEffectLosesItsOwnConnection(t *testing.T) {
	const promptExit = "client_connection_check_interval=10" // Otherwise an abandoned statement delays the cleanup.
	dsn := servertest.Postgres(t) + " " + promptExit
	pool := openPool(t, dsn)
	store := newStore(t, pool, postgres.Options{Lifetimes: long})
	newLedger(t, pool)
	soon := func(t *testing.T) context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		t.Cleanup(cancel)
		return ctx
	}
	for name, run := range methods {
		t.Run("timeout in "+name, func(t *testing.T) {
			wantOnly(t, fail(t, store, func(tx postgres.Tx) { run(soon(t), tx, "select pg_sleep(30)") }), errReplaced)
		})
		t.Run("termination in "+name, func(t *testing.T) {
			const sql = "select pg_terminate_backend(pg_backend_pid())"
			wantOnly(t, fail(t, store, func(tx postgres.Tx) { run(t.Context(), tx, sql) }), errReplaced)
		})
	}
	t.Run("timeout in CopyFrom", func(t *testing.T) {
		endless := pgx.CopyFromFunc(func() ([]any, error) { return []any{make([]byte, 1000)}, nil })
		wantOnly(t, fail(t, store, func(tx postgres.Tx) {
			_, _ = tx.CopyFrom(soon(t), pgx.Identifier{"ledger"}, []string{"payment"}, endless)
		}), errReplaced)
	})
	t.Run("expired lease", func(t *testing.T) {
		brief := newStore(t, pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: 500 * time.Millisecond}})
		wantOnly(t, fail(t, brief, func(tx postgres.Tx) {
			pid := backend(t, tx)
			eventually(t, "the server ends the transaction", func() bool { return !connected(t, pool, pid) })
		}), errReplaced)
	})
	t.Run("query_timeout of PgBouncer", func(t *testing.T) {
		bouncer := servertest.NewPgBouncer(t, dsn, "query_timeout=1")
		pooled := newStore(t, openPool(t, bouncer.Address()+"&"+poolerSetting), postgres.Options{Lifetimes: long})
		slow := func(tx postgres.Tx) {
			exec(t, tx, "set local "+promptExit)
			_, _ = tx.Exec(t.Context(), "select pg_sleep(30)")
		}
		wantOnly(t, fail(t, pooled, slow), errReplaced)
	})
}

func TestOutageUnderAStatement(t *testing.T) {
	server := servertest.NewPostgres(t, "fsync=off")
	direct := openPool(t, server.Address())
	// interrupt checks the result of a transaction whose statement is running when stop is called.
	interrupt := func(t *testing.T, dsn, method string, stop func()) {
		store := newStore(t, openPool(t, dsn), postgres.Options{Lifetimes: long})
		sql := fmt.Sprintf("select pg_sleep(60), '%s'", t.Name())
		result := make(chan error, 1)
		go func() { result <- fail(t, store, func(tx postgres.Tx) { methods[method](t.Context(), tx, sql) }) }()
		direct.Reset()
		eventually(t, "the statement runs", func() (runs bool) {
			const find = "select exists (select from pg_stat_activity where query = $1 and wait_event = 'PgSleep')"
			assert.NilError(t, direct.QueryRow(t.Context(), find, sql).Scan(&runs))
			return runs
		})
		stop()
		err := <-result
		wantOnly(t, err, dedup.ErrStoreDown)
		assert.Check(t, !errors.Is(err, errReplaced))
	}
	for method := range methods {
		t.Run("crash of PgBouncer in "+method, func(t *testing.T) {
			bouncer := servertest.NewPgBouncer(t, server.Address())
			interrupt(t, bouncer.Address()+"&"+poolerSetting, method, bouncer.Kill)
		})
	}
	t.Run("shutdown", func(t *testing.T) { interrupt(t, server.Address(), "Exec", server.Stop) })
	server.Restart()
	t.Run("restart before the effect returns", func(t *testing.T) {
		store := newStore(t, openPool(t, server.Address()), postgres.Options{Lifetimes: long})
		wantOnly(t, fail(t, store, func(tx postgres.Tx) {
			_, _ = tx.Exec(t.Context(), "select pg_terminate_backend(pg_backend_pid())") // the error of a shutdown
			server.Stop()
			server.Restart()
		}), dedup.ErrStoreDown)
	})
	t.Run("crash behind PgBouncer", func(t *testing.T) {
		bouncer := servertest.NewPgBouncer(t, server.Address())
		interrupt(t, bouncer.Address()+"&"+poolerSetting, "Exec", server.Kill)
	})
}

// Both clients get the only server connection, on which the first has prepared the statements.
func TestErrorsBehindPgBouncerNameTheSetting(t *testing.T) {
	ctx := t.Context()
	bouncer := servertest.NewPgBouncer(t, servertest.Postgres(t), "default_pool_size=1")
	calls := func() []error {
		store, err := postgres.New(openPool(t, bouncer.Address()+"&pool_max_conns=1"), postgres.Options{Lifetimes: long})
		assert.NilError(t, err)
		migrateErr := store.Migrate(ctx)
		_, claimErr := store.Claim(ctx, key(1), 0)
		_, _, peekErr := store.Peek(ctx, key(1), 0)
		_, identityErr := store.Identity(ctx)
		_, sweepErr := store.Sweep(ctx, 0)
		_, risksErr := store.Risks(ctx)
		return []error{
			migrateErr, claimErr, peekErr, identityErr, sweepErr, risksErr,
			store.Complete(ctx, key(2), 1, nil, 0), store.Renew(ctx, key(2), 0), store.Release(ctx, key(3), 1, 0),
			store.Transact(ctx, keys(4), 0, func(postgres.Tx, []int) error { return nil }),
		}
	}
	assert.NilError(t, errors.Join(calls()...))
	for _, err := range calls() {
		assert.Check(t, contains(err, poolerSetting) && contains(err, "max_prepared_statements"), "%v", err)
	}
}

// Successive transactions get different server connections.
func TestStoreBehindPgBouncer(t *testing.T) {
	ctx := t.Context()
	dsn := servertest.Postgres(t)
	bouncer := servertest.NewPgBouncer(t, dsn, "server_round_robin=1")
	pool := openPool(t, bouncer.Address()+"&pool_max_conns=4&"+poolerSetting)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: long, CallerClock: true})
	assert.NilError(t, err)
	migrated := make(chan error)
	for range 4 {
		go func() { migrated <- store.Migrate(ctx) }()
	}
	for range 4 {
		assert.Check(t, <-migrated)
	}
	ledger := newLedger(t, pool)
	_, err = store.Identity(ctx)
	assert.NilError(t, err)
	complete(t, store, key(1), claim(t, store, key(1), 0, dedup.Claimed).Token, "receipt", 0)
	assert.NilError(t, store.Renew(ctx, key(1), 0))
	assert.NilError(t, store.Release(ctx, key(2), claim(t, store, key(2), 0, dedup.Claimed).Token, 0))

	assert.NilError(t, store.Transact(ctx, keys(2), 0, func(tx postgres.Tx, _ []int) error {
		var amount int
		err := tx.QueryRow(ctx, "select ($1::jsonb->>'Amount')::int", struct{ Amount int }{7}).Scan(&amount)
		assert.Check(t, err == nil && amount == 7, "%d, %v", amount, err)
		rows := pgx.CopyFromRows([][]any{{[]byte(key(2))}})
		_, err = tx.CopyFrom(ctx, pgx.Identifier{"ledger"}, []string{"payment"}, rows)
		return err
	}))
	assert.Equal(t, ledger.charges(key(2)), 1)

	// The idle timeout does not apply during a COPY, so the waiter has to end this transaction.
	frozen := newStore(t, pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Second}, CallerClock: true})
	_, thaw := hold(t, frozen, key(3), func(tx postgres.Tx, wait func()) error {
		_, err := tx.CopyFrom(ctx, pgx.Identifier{"ledger"}, []string{"payment"}, pgx.CopyFromFunc(func() ([]any, error) {
			wait()
			return nil, nil
		}))
		return err
	})
	eventually(t, "the key is taken over", func() bool { return store.Transact(ctx, keys(3), 0, book(keys(3))) == nil })
	assert.Check(t, thaw() != nil)
	assert.Equal(t, ledger.charges(key(3)), 1)

	deleted, err := store.Sweep(ctx, dedup.Time(2*long.TTL))
	assert.Check(t, err == nil && deleted == 3, "%d deleted, %v", deleted, err)
}

// The store raises synchronous_commit, and leaves nothing to the next client of the server connection.
func TestSettingsBehindPgBouncer(t *testing.T) {
	ctx := t.Context()
	bouncer := servertest.NewPgBouncer(t, servertest.Postgres(t), "default_pool_size=1")
	other := openPool(t, bouncer.Address()+"&"+poolerSetting)
	exec(t, other, "set synchronous_commit = off")
	store := newStore(t, openPool(t, bouncer.Address()+"&"+poolerSetting), postgres.Options{Lifetimes: long})
	const sql = `select concat_ws(' ', current_setting('synchronous_commit'), current_setting('lock_timeout'),
		(select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()),
		(select count(*) from pg_cursors where is_holdable))`
	var during, after string
	assert.NilError(t, store.Transact(ctx, keys(1), 0, func(tx postgres.Tx, _ []int) error {
		return tx.QueryRow(ctx, sql).Scan(&during)
	}))
	assert.NilError(t, other.QueryRow(ctx, sql).Scan(&after))
	assert.Equal(t, during, "on 1s 1 1")
	assert.Equal(t, after, "off 0 0 0")
}
