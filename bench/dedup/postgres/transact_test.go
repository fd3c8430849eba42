package postgres_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// long has a lease that no test exceeds. Transact measures the lease in real time.
var long = dedup.Lifetimes{Lease: time.Hour, TTL: 24 * time.Hour}

func keys(numbers ...int) []dedup.Key {
	keys := make([]dedup.Key, len(numbers))
	for i, n := range numbers {
		keys[i] = key(n)
	}
	return keys
}

func upTo(n int) []dedup.Key {
	keys := make([]dedup.Key, n)
	for i := range keys {
		keys[i] = key(i)
	}
	return keys
}

// book returns an effect that adds the fresh keys to the ledger in one statement.
func book(keys []dedup.Key) func(postgres.Tx, []int) error {
	return func(tx postgres.Tx, fresh []int) error {
		var payments [][]byte
		for _, i := range fresh {
			payments = append(payments, keys[i])
		}
		_, err := tx.Exec(context.Background(), "insert into ledger select unnest($1::bytea[])", payments)
		return err
	}
}

// configuredPool opens a pool whose configuration has been edited.
func configuredPool(t testing.TB, dsn string, edit func(*pgxpool.Config)) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		t.Fatal(err)
	}
	edit(config)
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

// wantOnly checks that err matches want and none of the other errors of Transact.
func wantOnly(t *testing.T, err, want error) {
	t.Helper()
	for _, kind := range []error{want, dedup.ErrInProgress, dedup.ErrAborted, dedup.ErrStoreDown} {
		if errors.Is(err, kind) != (kind == want) {
			t.Fatalf("got %v, want only %v", err, want)
		}
	}
	if contains(err, "payment-") || contains(err, fmt.Sprintf("%x", "payment-")) {
		t.Errorf("the error contains a key: %v", err)
	}
}

// A countingConn counts round trips. Each begins with the first write after a read.
type countingConn struct {
	net.Conn
	wrote atomic.Bool
	trips *atomic.Int64
}

func (c *countingConn) Write(p []byte) (int, error) {
	if !c.wrote.Swap(true) {
		c.trips.Add(1)
	}
	return c.Conn.Write(p)
}

func (c *countingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.wrote.Store(false)
	return n, err
}

// All modes but the first work with PgBouncer.
func TestTransact(t *testing.T) {
	for _, mode := range []string{"cache_statement", "cache_describe", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			var trips atomic.Int64
			dsn := servertest.Postgres(t) + " pool_max_conns=1 default_query_exec_mode=" + mode
			pool := configuredPool(t, dsn, func(config *pgxpool.Config) {
				config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
				config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := new(net.Dialer).DialContext(ctx, network, address)
					return &countingConn{Conn: conn, trips: &trips}, err
				}
			})
			store := newStore(t, pool, postgres.Options{Lifetimes: long, CallerClock: true})
			ledger := newLedger(t, pool)
			if n := store.MaxTransactions(); n != 1 {
				t.Errorf("MaxTransactions is %d, want 1", n)
			}
			var from8 []int
			for i := 8; i < 500; i++ {
				from8 = append(from8, i)
			}
			ttl := dedup.Time(long.TTL)
			for i, row := range []struct {
				keys    []dedup.Key
				now     dedup.Time
				fresh   []int
				trips   int64
				charges int // of key 1 afterwards
			}{
				{keys(1), 0, []int{0}, 0, 1}, // This call also prepares the statements.
				{keys(0), 0, []int{0}, 3, 1},
				{keys(7, 1, 3, 7, 2, 3, 6, 5, 4), 0, []int{0, 2, 4, 6, 7, 8}, 3, 1},
				{upTo(500), 0, from8, 3, 1},
				{keys(1, 2, 1), ttl, nil, 2, 1},
				{keys(1, 1), ttl + 1, []int{0}, 3, 2},
				{keys(1), 2*ttl + 1, nil, 2, 2},
			} {
				var got []int
				trips.Store(0)
				err := store.Transact(t.Context(), row.keys, row.now, func(tx postgres.Tx, fresh []int) error {
					got = append([]int{}, fresh...)
					return book(row.keys)(tx, fresh)
				})
				if err != nil || !slices.Equal(got, row.fresh) || (got == nil) != (row.fresh == nil) {
					t.Fatalf("call %d: fresh %v, %v, want %v", i, got, err, row.fresh)
				}
				if n := trips.Load(); i > 0 && n != row.trips {
					t.Errorf("call %d: %d round trips, want %d", i, n, row.trips)
				}
				if n := ledger.charges(key(1)); n != row.charges {
					t.Errorf("call %d: %d charges, want %d", i, n, row.charges)
				}
			}
			err := store.Transact(t.Context(), keys(500), 0, func(tx postgres.Tx, _ []int) error {
				_, err := tx.Exec(t.Context(), "commit")
				return err
			})
			wantOnly(t, err, dedup.ErrAborted)
		})
	}
}

// Transact and a guard can share keys.
func TestTransactAndLeases(t *testing.T) {
	ctx := t.Context()
	store, pool := open(t, long)
	ledger := newLedger(t, pool)
	batch := keys(1, 2)
	held := claim(t, store, key(2), 0, dedup.Claimed)
	wantOnly(t, store.Transact(ctx, batch, held.Expires, book(batch)), dedup.ErrInProgress)
	if c := claim(t, store, key(2), 1, dedup.InProgress); c.Token != held.Token || c.Expires != held.Expires {
		t.Errorf("the lease changed from %+v to %+v", held, c)
	}
	now := held.Expires + 1
	wantOnly(t, store.Transact(ctx, batch, now, book(batch)), nil)
	if a, b := ledger.charges(key(1)), ledger.charges(key(2)); a != 1 || b != 1 {
		t.Errorf("%d and %d charges, want 1 and 1", a, b)
	}
	if c := claim(t, store, key(2), now, dedup.Done); c.Token <= held.Token || c.Expires != long.TTLEnd(now) {
		t.Errorf("%+v after %+v", c, held)
	}
}

func TestTransactLifetimes(t *testing.T) {
	ctx := t.Context()
	pool := openPool(t, servertest.Postgres(t))
	nothing := func(postgres.Tx, []int) error { return nil }
	forever := newStore(t, pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: dedup.Forever}, CallerClock: true})
	wantOnly(t, forever.Transact(ctx, keys(1), dedup.Now(), nothing), nil)
	claim(t, forever, key(1), dedup.MaxTime, dedup.Done)

	server := newStore(t, pool, postgres.Options{Lifetimes: long})
	before := dedup.Now()
	wantOnly(t, server.Transact(ctx, keys(2), 0, nothing), nil)
	if c := claim(t, server, key(2), 0, dedup.Done); c.Expires < before.Add(long.TTL-time.Second) {
		t.Errorf("the completion expires after %s", time.Duration(c.Expires-before))
	}
	wantOnly(t, server.Transact(ctx, keys(2), dedup.MaxTime, func(postgres.Tx, []int) error {
		return errors.New("the caller's clock expired the key")
	}), nil)
}

// Each effect first books a payment. Unless Transact returns nil, neither the payment nor its key may remain.
func TestTransactOutcomes(t *testing.T) {
	ctx := t.Context()
	pool := openPool(t, servertest.Postgres(t)+" pool_max_conns=1")
	store := newStore(t, pool, postgres.Options{Lifetimes: long})
	ledger := newLedger(t, pool)
	exec(t, pool, `
		create table once (n int unique deferrable initially deferred);
		create function fail(code text) returns int language plpgsql as
			$$begin raise exception 'failed' using errcode = code; end$$;
		create table late (code text);
		create function fail_late() returns trigger language plpgsql as $$begin perform fail(new.code); end$$;
		create constraint trigger late after insert on late initially deferred for each row execute function fail_late()`)
	type effect = func(postgres.Tx) error
	// run returns the error of the last statement, and ignore returns none.
	run := func(statements ...string) effect {
		return func(tx postgres.Tx) (err error) {
			for _, sql := range statements {
				_, err = tx.Exec(ctx, sql)
			}
			return err
		}
	}
	then := func(f effect, err error) effect {
		return func(tx postgres.Tx) error {
			_ = f(tx)
			return err
		}
	}
	ignore := func(f effect) effect { return then(f, nil) }
	batch := func(sql string) *pgx.Batch {
		var b pgx.Batch
		b.Queue(sql)
		return &b
	}
	const (
		deadlock = "select fail('40P01')"
		ended    = "return nil to commit"
		stray    = "insert into ledger values ('stray')"
	)
	refused := errors.New("no such account")
	for i, row := range []struct {
		name   string
		effect effect
		want   error
		text   string
	}{
		{"success", run(), nil, ""},
		{"savepoint", run("savepoint s", deadlock, "rollback to s"), nil, ""},
		{"error", then(run(), refused), refused, ""},
		{"error after a failed statement", then(run("select 1/0"), refused), refused, ""},
		{"error after a rollback", then(run("rollback"), refused), refused, ""},
		{"ignored error", ignore(run("select 1/0", "select 1")), dedup.ErrAborted, "22012"},
		{"ignored loss of the connection", ignore(run("select pg_terminate_backend(pg_backend_pid())")),
			dedup.ErrAborted, "lost the connection"},
		{"open rows", func(tx postgres.Tx) error {
			_, err := tx.Query(ctx, "select 1")
			return err
		}, dedup.ErrAborted, "close rows"},
		{"commit", run("commit"), dedup.ErrAborted, ended},
		{"ignored commit", ignore(run("commit", stray)), dedup.ErrAborted, ended},
		{"commit and chain", run("commit and chain"), dedup.ErrAborted, ended},
		{"script with a commit", run("begin; " + stray + "; end; " + stray), dedup.ErrAborted, ended},
		{"commit in a batch", func(tx postgres.Tx) error { return tx.SendBatch(ctx, batch("commit")).Close() },
			dedup.ErrAborted, ended},
		{"rollback", run("rollback"), dedup.ErrAborted, ended},
		{"statement after a rollback", run("rollback", stray), dedup.ErrAborted, ended},
		{"new transaction", run("rollback and chain", stray), dedup.ErrAborted, ended},
		{"deferred constraint", run("insert into once values (1), (1)"), dedup.ErrAborted, "23505"},
		{"deadlock", run(deadlock), dedup.ErrInProgress, "40P01"},
		{"replaced deadlock", then(run(deadlock, "select 1"), refused), dedup.ErrInProgress, "40P01"},
		{"deadlock in a savepoint", func(tx postgres.Tx) error {
			err := run("savepoint s", deadlock)(tx)
			return cmp.Or(run("rollback to s")(tx), err)
		}, dedup.ErrInProgress, "40P01"},
		{"ignored deadlock in Query", func(tx postgres.Tx) error {
			rows, _ := tx.Query(ctx, deadlock)
			rows.Close()
			return nil
		}, dedup.ErrInProgress, "40P01"},
		{"ignored deadlock in QueryRow", ignore(func(tx postgres.Tx) error { return tx.QueryRow(ctx, deadlock).Scan(nil) }),
			dedup.ErrInProgress, "40P01"},
		{"ignored deadlock in a batch", ignore(func(tx postgres.Tx) error {
			return tx.SendBatch(ctx, batch(deadlock)).Close()
		}), dedup.ErrInProgress, "40P01"},
		{"serialization failure at the commit", run("insert into late values ('40001')"), dedup.ErrInProgress, "40001"},
		{"full disk at the commit", run("insert into late values ('53100')"), dedup.ErrStoreDown, "disk"},
		{"replaced full disk", then(run("select fail('53100')", "select 1"), refused), dedup.ErrStoreDown, "disk"},
		{"ignored missing statement", ignore(run("execute missing")), dedup.ErrStoreDown, poolerSetting},
		{"duplicate statement in a savepoint", func(tx postgres.Tx) error {
			err := run("savepoint s", "select fail('42P05')")(tx)
			return cmp.Or(run("rollback to s")(tx), err)
		}, dedup.ErrStoreDown, poolerSetting},
		{"recovery from an outage", run("savepoint s", "select fail('53100')", "rollback to s"), nil, ""},
		{"read-only server", run("select fail('25006')"), dedup.ErrStoreDown, "25006"},
		{"connection failure", run("select fail('08006')"), dedup.ErrStoreDown, "08006"},
		{"starting server", run("select fail('57P03')"), dedup.ErrStoreDown, "57P03"},
		{"statement that predates the schema", run("prepare old as select * from once", "alter table once add m int",
			"execute old"), dedup.ErrStoreDown, "0A000"},
		{"unsupported feature", ignore(run("select fail('0A000')")), dedup.ErrAborted, "0A000"},
		{"statement timeout", ignore(run("set local statement_timeout = 1", "select pg_sleep(30)")),
			dedup.ErrAborted, "57014"},
		{"NUL byte", ignore(run("select '\x00'")), dedup.ErrAborted, "08P01"},
		{"limit on temporary files", ignore(run("select fail('53400')")), dedup.ErrAborted, "53400"},
		{"program limit", ignore(run("select fail('54000')")), dedup.ErrAborted, "54000"},
		{"internal error", ignore(run("select fail('XX000')")), dedup.ErrAborted, "XX000"},
		{"network error of another service", then(run(), io.ErrUnexpectedEOF), io.ErrUnexpectedEOF, ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			err := store.Transact(ctx, keys(i), 0, func(tx postgres.Tx, fresh []int) error {
				if err := book(keys(i))(tx, fresh); err != nil {
					t.Fatal(err)
				}
				return row.effect(tx)
			})
			wantOnly(t, err, row.want)
			if row.want != nil {
				wantError(t, err, row.text)
			}
			_, fromServer := errors.AsType[*pgconn.PgError](err)
			if row.want == dedup.ErrInProgress && (fromServer || errors.Is(err, refused)) {
				t.Errorf("%v wraps the error of the effect", err)
			}
			_, done, err := store.Peek(ctx, key(i), 0)
			if err != nil {
				t.Fatal(err)
			}
			charges := ledger.charges(key(i)) + ledger.charges(dedup.Key("stray"))
			if kept := row.want == nil; done != kept || (charges > 0) != kept {
				t.Errorf("done is %v with %d charges", done, charges)
			}
		})
	}
}

func TestTransactErrors(t *testing.T) {
	ctx := t.Context()
	store, pool := open(t, long)
	newLedger(t, pool)
	missing, err := postgres.New(pool, postgres.Options{Lifetimes: long, Table: "missing"})
	if err != nil {
		t.Fatal(err)
	}
	err = missing.Transact(ctx, keys(1), 0, nil)
	wantOnly(t, err, dedup.ErrStoreDown)
	wantError(t, err, "call Migrate")
	wantError(t, store.Transact(ctx, []dedup.Key{key(1), nil}, 0, nil), "empty dedup key")

	tx, err := pool.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	wantError(t, store.InTx(tx).Transact(ctx, keys(1), 0, nil), "use a dedup.Guard")

	// Cancellation prevents the claim, but not the commit.
	stopped, cancel := context.WithCancel(ctx)
	wantOnly(t, store.Transact(stopped, keys(1), 0, func(postgres.Tx, []int) error {
		cancel()
		return nil
	}), nil)
	claim(t, store, key(1), 0, dedup.Done)
	wantOnly(t, store.Transact(stopped, keys(2), 0, nil), dedup.ErrStoreDown)

	// The server ends the connection between the effect and the commit.
	wantOnly(t, store.Transact(ctx, keys(2), 0, func(tx postgres.Tx, _ []int) error {
		exec(t, pool, fmt.Sprintf("select pg_terminate_backend(%d, 30000)", backend(t, tx)))
		return nil
	}), dedup.ErrStoreDown)
}

func backend(t *testing.T, tx postgres.Tx) (pid int) {
	if err := tx.QueryRow(context.Background(), "select pg_backend_pid()").Scan(&pid); err != nil {
		t.Error(err)
	}
	return pid
}

// A panic releases the only connection, and the effect's Tx cannot reach it afterwards.
func TestTxAfterPanic(t *testing.T) {
	ctx := t.Context()
	pool := openPool(t, servertest.Postgres(t)+" pool_max_conns=1")
	store := newStore(t, pool, postgres.Options{Lifetimes: long})
	ledger := newLedger(t, pool)
	var leaked postgres.Tx
	func() {
		defer func() {
			if got := recover(); got != "bug" {
				t.Errorf("recovered %v", got)
			}
		}()
		_ = store.Transact(ctx, keys(1), 0, func(tx postgres.Tx, fresh []int) error {
			leaked = tx
			_ = book(keys(1))(tx, fresh)
			panic("bug")
		})
	}()
	if _, ok := leaked.(interface{ Commit(context.Context) error }); ok {
		t.Error("the Tx has a Commit method")
	}
	wantOnly(t, store.Transact(ctx, keys(1), 0, func(tx postgres.Tx, fresh []int) error {
		var batch pgx.Batch
		batch.Queue("select 1")
		_, execErr := leaked.Exec(ctx, "select 1")
		rows, queryErr := leaked.Query(ctx, "select 1")
		_, rowsErr := pgx.CollectRows(rows, pgx.RowTo[int])
		rowErr := leaked.QueryRow(ctx, "select 1").Scan(nil)
		batchErr := leaked.SendBatch(ctx, &batch).Close()
		_, copyErr := leaked.CopyFrom(ctx, pgx.Identifier{"ledger"}, []string{"payment"}, pgx.CopyFromRows(nil))
		for _, err := range []error{execErr, queryErr, rowsErr, rowErr, batchErr, copyErr} {
			wantError(t, err, "the transaction is over")
		}
		return book(keys(1))(tx, fresh)
	}), nil)
	if n := ledger.charges(key(1)); n != 1 {
		t.Errorf("%d charges, want 1", n)
	}
}

// The effect has the session's lock_timeout, and the session keeps its settings.
func TestTransactSettings(t *testing.T) {
	ctx := t.Context()
	pool := openPool(t, servertest.Postgres(t)+" pool_max_conns=1")
	store := newStore(t, pool, postgres.Options{Lifetimes: long})
	exec(t, pool, "set lock_timeout = '7s'")
	const sql = "select current_setting('lock_timeout') || ' ' || current_setting('idle_in_transaction_session_timeout')"
	var during, after string
	wantOnly(t, store.Transact(ctx, keys(1), 0, func(tx postgres.Tx, _ []int) error {
		return tx.QueryRow(ctx, sql).Scan(&during)
	}), nil)
	if err := pool.QueryRow(ctx, sql).Scan(&after); err != nil || during != "7s 1h" || after != "7s 0" {
		t.Errorf("settings %q during and %q after the transaction, %v", during, after, err)
	}
}

// Once the transaction that held a key has ended, the key is done if it committed, and fresh if it rolled back.
func TestTransactAfterAnotherTransaction(t *testing.T) {
	ctx := t.Context()
	store, pool := open(t, long)
	ledger := newLedger(t, pool)
	for i, end := range []func(pgx.Tx, context.Context) error{pgx.Tx.Commit, pgx.Tx.Rollback} {
		tx, _, err := charge(ctx, store, pool, key(i), 0)
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback(ctx)
		wantOnly(t, store.Transact(ctx, keys(i), 0, book(keys(i))), dedup.ErrInProgress)
		if err := end(tx, ctx); err != nil {
			t.Fatal(err)
		}
		wantOnly(t, store.Transact(ctx, keys(i), 0, book(keys(i))), nil)
		if n := ledger.charges(key(i)); n != 1 {
			t.Errorf("case %d: %d charges, want 1", i, n)
		}
	}
}

// Overlapping batches in random order book each payment once.
func TestTransactConcurrently(t *testing.T) {
	store, pool := open(t, long)
	newLedger(t, pool)
	const payments = 200
	rng := rand.New(rand.NewPCG(testmode.Seed(t), 0))
	var group sync.WaitGroup
	for range 4 {
		order := keys(rng.Perm(payments)...)
		group.Go(func() {
			for batch := range slices.Chunk(order, 20) {
				err := dedup.ErrInProgress
				for errors.Is(err, dedup.ErrInProgress) {
					err = store.Transact(t.Context(), batch, 0, book(batch))
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
	var rows, distinct int
	err := pool.QueryRow(t.Context(), "select count(*), count(distinct payment) from ledger").Scan(&rows, &distinct)
	if err != nil || rows != payments || distinct != payments {
		t.Errorf("%d charges for %d payments, %v, want %d", rows, distinct, err, payments)
	}
}

// A frozen holder loses its transaction after its lease, wherever it stopped.
func TestFrozenHolder(t *testing.T) {
	ctx := t.Context()
	for name, freeze := range map[string]func(tx postgres.Tx, wait func()) error{
		"between statements": func(_ postgres.Tx, wait func()) error {
			wait()
			return nil
		},
		"in a copy": func(tx postgres.Tx, wait func()) error {
			source := pgx.CopyFromFunc(func() ([]any, error) {
				wait()
				return nil, nil
			})
			_, err := tx.CopyFrom(ctx, pgx.Identifier{"ledger"}, []string{"payment"}, source)
			return err
		},
		"in a large result": func(tx postgres.Tx, wait func()) error {
			rows, _ := tx.Query(ctx, "select repeat('x', 10000) from generate_series(1, 10000)")
			wait()
			rows.Close()
			return rows.Err()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			healthy, pool := open(t, long)
			ledger := newLedger(t, pool)
			const lease = time.Second
			frozen := newStore(t, pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: lease}})
			began := time.Now()
			pid, thaw := hold(t, frozen, key(1), freeze)
			if name == "between statements" { // The server needs no waiter for this.
				eventually(t, "the server ends the transaction", func() bool { return !connected(t, pool, pid) })
			}
			eventually(t, "the key is taken over", func() bool {
				err := healthy.Transact(ctx, keys(1), 0, book(keys(1)))
				if err != nil {
					wantOnly(t, err, dedup.ErrInProgress)
				}
				return err == nil
			})
			if took := time.Since(began); took < lease {
				t.Errorf("the holder lost its transaction after %s, within its lease", took)
			}
			if err := thaw(); err == nil || ledger.charges(key(1)) != 1 {
				t.Errorf("the holder got %v, and there are %d charges", err, ledger.charges(key(1)))
			}
		})
	}
}

// hold books key in a transaction and freezes. Thaw lets it continue and returns the error of Transact.
func hold(
	t *testing.T, store *postgres.Store, key dedup.Key, freeze func(tx postgres.Tx, wait func()) error,
) (pid int, thaw func() error) {
	frozen, thawed, result := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		keys := []dedup.Key{key}
		result <- store.Transact(context.Background(), keys, 0, func(tx postgres.Tx, fresh []int) error {
			pid = backend(t, tx)
			if err := book(keys)(tx, fresh); err != nil {
				return err
			}
			return freeze(tx, func() {
				close(frozen)
				<-thawed
			})
		})
	}()
	select {
	case <-frozen:
	case err := <-result:
		t.Fatalf("the holder did not freeze: %v", err)
	}
	thaw = sync.OnceValue(func() error {
		close(thawed)
		return <-result
	})
	t.Cleanup(func() { _ = thaw() })
	return pid, thaw
}

func connected(t *testing.T, pool *pgxpool.Pool, pid int) (is bool) {
	const sql = "select exists (select from pg_stat_activity where pid = $1)"
	if err := pool.QueryRow(t.Context(), sql, pid).Scan(&is); err != nil {
		t.Fatal(err)
	}
	return is
}

// A waiter with a short lease gives up, and ends neither a transaction within its own lease nor an unmarked one.
func TestWaiterSparesOtherTransactions(t *testing.T) {
	ctx := t.Context()
	store, pool := open(t, long)
	ledger := newLedger(t, pool)
	const lease = time.Second
	waiter := newStore(t, pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: lease}})
	_, thaw := hold(t, store, key(1), func(_ postgres.Tx, wait func()) error {
		wait()
		return nil
	})
	unmarked, _, err := charge(ctx, store, pool, key(2), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unmarked.Rollback(ctx)
	exec(t, unmarked, "select pg_advisory_xact_lock_shared(1, 1)")

	time.Sleep(lease)
	for _, batch := range [][]dedup.Key{keys(0, 1), keys(0, 2)} {
		err := waiter.Transact(ctx, batch, 0, book(batch))
		wantOnly(t, err, dedup.ErrInProgress)
		wantError(t, err, "holds a lock")
	}
	if err := errors.Join(thaw(), unmarked.Commit(ctx)); err != nil {
		t.Fatal(err)
	}
	wantOnly(t, store.Transact(ctx, upTo(3), 0, book(upTo(3))), nil)
	for i := range 3 {
		if n := ledger.charges(key(i)); n != 1 {
			t.Errorf("key %d: %d charges, want 1", i, n)
		}
	}
}
