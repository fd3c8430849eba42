package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func TestStore(t *testing.T) {
	testmode.SkipUnlessLong(t)
	const rounds = 300
	var servers sync.Map // maps each store to its DSN
	open := func(t testing.TB, dsn string, options postgres.Options) dedup.Store {
		store := newStore(t, openPool(t, dsn), options)
		servers.Store(store, dsn)
		return store
	}
	t.Run("caller's clock", func(t *testing.T) {
		storetest.Run(t, storetest.Subject{
			Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store {
				return open(t, servertest.Postgres(t), postgres.Options{Lifetimes: l, CallerClock: true})
			},
			Reopen: func(t testing.TB, store dedup.Store, l dedup.Lifetimes) dedup.Store {
				dsn, _ := servers.Load(store)
				return open(t, dsn.(string), postgres.Options{Lifetimes: l, CallerClock: true})
			},
			Rounds: rounds,
		})
	})
	t.Run("server's clock", func(t *testing.T) {
		storetest.Run(t, storetest.Subject{
			Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store {
				return open(t, servertest.Postgres(t), postgres.Options{Lifetimes: l})
			},
			OwnClock: true, Tick: time.Microsecond, Rounds: rounds,
		})
	})
}

// A hot tier may complete with tokens that the sequence has not reached. Later tokens must still
// be larger.
func TestExternalTokens(t *testing.T) {
	store, _ := open(t, lifetimes)
	complete(t, store, key(1), 1_000_000, "", 0)
	if c := claim(t, store, key(1), 101, dedup.Claimed); c.Token <= 1_000_000 {
		t.Errorf("token %d after 1,000,000", c.Token)
	}
	if err := store.Complete(context.Background(), key(2), 1<<63, nil, 0); err == nil {
		t.Error("a token that overflows the column was accepted")
	}
}

// Eight consumers repeatedly take over one key. Tokens must increase in claim order despite lock
// waits.
func TestTokensGrowOverTakeovers(t *testing.T) {
	ctx := context.Background()
	store, pool := open(t, dedup.Lifetimes{Lease: 1, TTL: 1})
	if _, err := pool.Exec(ctx, `
		create table history (n serial, token bigint);
		create function remember() returns trigger language plpgsql as
			$$begin insert into history (token) values (new.token); return new; end$$;
		create trigger remember after insert or update on dedup_claims for each row execute function remember()`); err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	for worker := range 8 {
		group.Go(func() {
			for i := range 40 {
				// Consecutive claims are two ticks apart, across all goroutines.
				if _, err := store.Claim(ctx, key(1), dedup.Time(2*(8*i+worker))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
	var claims, unordered int
	if err := pool.QueryRow(ctx, `select count(*), count(*) filter (where token <= before)
		from (select token, lag(token) over (order by n) as before from history) as h`).Scan(&claims, &unordered); err != nil {
		t.Fatal(err)
	}
	if unordered != 0 || claims < 2 {
		t.Errorf("%d of %d tokens are not larger than the one before", unordered, claims)
	}
}

// TestBatchesDoNotDeadlock claims the same keys, some of them expired, in batches of
// opposite orders.
func TestBatchesDoNotDeadlock(t *testing.T) {
	ctx := context.Background()
	store, _ := open(t, dedup.Lifetimes{Lease: 1, TTL: 1})
	const workers, keys, rounds = 6, 40, 15
	wins := make([][]int, rounds)
	rng := rand.New(rand.NewPCG(testmode.Seed(t), 0))
	var lock sync.Mutex
	for round := range rounds {
		wins[round] = make([]int, keys)
		now := dedup.Time(round * 10)
		var group sync.WaitGroup
		for range workers {
			order := rng.Perm(keys)
			group.Go(func() {
				batch := make([]dedup.Key, keys)
				for i, k := range order {
					batch[i] = key(k)
				}
				claims := make([]dedup.Claim, keys)
				if err := store.ClaimBatch(ctx, batch, now, claims); err != nil {
					t.Error(err)
					return
				}
				lock.Lock()
				defer lock.Unlock()
				for i, c := range claims {
					if c.Outcome == dedup.Claimed {
						var k int
						fmt.Sscanf(string(batch[i]), "payment-%d", &k)
						wins[round][k]++
					}
				}
			})
		}
		group.Wait()
		for k, n := range wins[round] {
			if n != 1 {
				t.Fatalf("round %d: key %d has %d winners", round, k, n)
			}
		}
		for k := range keys / 2 {
			record, _, err := store.Peek(ctx, key(k), now)
			if err != nil {
				t.Fatal(err)
			}
			complete(t, store, key(k), record.Token, "r", now)
		}
	}
}

// A duplicate must not allocate a transaction ID, which would require a WAL write.
func TestDuplicateWritesNothing(t *testing.T) {
	ctx := context.Background()
	store, pool := open(t, lifetimes)
	held := claim(t, store, key(1), 0, dedup.Claimed)
	done := claim(t, store, key(2), 0, dedup.Claimed)
	complete(t, store, key(2), done.Token, "receipt", 0)
	written := func(claims func(*postgres.Store)) bool {
		tx, err := pool.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback(ctx)
		claims(store.InTx(tx))
		var number *string
		if err := tx.QueryRow(ctx, "select pg_current_xact_id_if_assigned()::text").Scan(&number); err != nil {
			t.Fatal(err)
		}
		return number != nil
	}
	if written(func(s *postgres.Store) {
		if c := claim(t, s, key(1), 1, dedup.InProgress); c.Token != held.Token {
			t.Errorf("token %d, want the holder's %d", c.Token, held.Token)
		}
		if c := claim(t, s, key(2), 1, dedup.Done); string(c.Result) != "receipt" {
			t.Errorf("result %q", c.Result)
		}
	}) {
		t.Error("duplicates wrote to the database")
	}
	if !written(func(s *postgres.Store) { claim(t, s, key(3), 1, dedup.Claimed) }) {
		t.Error("write detection does not work: a new claim was not detected")
	}
}

// These names would allow SQL injection if they were not quoted.
func TestNamesAreQuoted(t *testing.T) {
	ctx := context.Background()
	pool := openPool(t, servertest.Postgres(t))
	schema := fmt.Sprintf(`odd "schema' %d`, time.Now().UnixNano())
	quoted := `"` + strings.ReplaceAll(schema, `"`, `""`) + `"`
	exec(t, pool, "create schema "+quoted)
	t.Cleanup(func() { pool.Exec(ctx, "drop schema "+quoted+" cascade") })
	for _, options := range []postgres.Options{
		{Schema: schema, Table: `a"b'c; drop table x --`},
		{Table: `a"b'c; drop table x --`},
		{Table: strings.Repeat("t", postgres.MaxTableBytes)},
		{Table: "select"},
	} {
		options.Lifetimes, options.CallerClock = lifetimes, true
		store := newStore(t, pool, options)
		if err := store.Migrate(ctx); err != nil {
			t.Errorf("second call: %v", err)
		}
		c := claim(t, store, key(1), 0, dedup.Claimed)
		complete(t, store, key(1), c.Token, "r", 0)
		claim(t, store, key(1), 1, dedup.Done)
		if sizes, err := store.Measure(ctx); err != nil || sizes.Records != 1 || sizes.Heap == 0 || sizes.Indexes == 0 {
			t.Errorf("%q: %+v, %v", options.Table, sizes, err)
		}
	}
	for _, options := range []postgres.Options{
		{Lifetimes: lifetimes, Table: strings.Repeat("t", postgres.MaxTableBytes+1)},
		{Lifetimes: lifetimes, Table: "a\x00b"},
		{Table: "t"},
	} {
		if _, err := postgres.New(pool, options); err == nil {
			t.Errorf("%+v was accepted", options)
		}
	}
}

// The store uses the caller's time exactly, only if CallerClock is set.
func TestClocks(t *testing.T) {
	ctx := context.Background()
	pool := openPool(t, servertest.Postgres(t))
	l := dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}
	server := newStore(t, pool, postgres.Options{Lifetimes: l, Table: "server"})
	before := dedup.Time(time.Now().UnixNano())
	c := claim(t, server, key(1), 0, dedup.Claimed)
	if lease := time.Duration(c.Expires - before); lease < time.Minute-time.Second || lease > time.Minute+10*time.Second {
		t.Errorf("the lease ends %s after now", lease)
	}
	// The store must ignore the caller's clock, which is past every expiry time.
	if claimed := claim(t, server, key(1), dedup.MaxTime, dedup.InProgress); claimed.Token != c.Token {
		t.Errorf("token %d, want %d", claimed.Token, c.Token)
	}
	complete(t, server, key(1), c.Token, "", 0)
	if record, ok, err := server.Peek(ctx, key(1), dedup.MaxTime); err != nil || !ok ||
		record.Expires-c.Expires < dedup.Time(58*time.Minute) {
		t.Errorf("%+v, %v, %v", record, ok, err)
	}
	caller := newStore(t, pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true, Table: "caller"})
	c = claim(t, caller, key(1), 5, dedup.Claimed)
	if c.Expires != 15 {
		t.Errorf("the lease ends at %d, want 15", c.Expires)
	}
	claim(t, caller, key(1), 15, dedup.InProgress)
	if c := claim(t, caller, key(1), 16, dedup.Claimed); !c.TookOver {
		t.Error("TookOver is not set")
	}
	// Times near MaxTime must not overflow.
	if c := claim(t, caller, key(2), dedup.MaxTime-3, dedup.Claimed); c.Expires != dedup.MaxTime {
		t.Errorf("the lease ends at %d", c.Expires)
	}
}

// Errors name the operation and, if possible, a fix.
func TestErrors(t *testing.T) {
	ctx := context.Background()
	dsn := servertest.Postgres(t)
	pool := openPool(t, dsn)
	store := newStore(t, pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true})

	t.Run("no table", func(t *testing.T) {
		missing, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true, Table: "missing"})
		if err != nil {
			t.Fatal(err)
		}
		_, err = missing.Claim(ctx, key(1), 0)
		wantError(t, err, `claim in table "missing"`, "call Migrate")
		_, err = missing.Sweep(ctx, 0)
		wantError(t, err, `sweep in table "missing"`, "call Migrate")
	})
	t.Run("blocked by a transaction", func(t *testing.T) {
		tx, err := pool.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback(ctx)
		claim(t, store.InTx(tx), key(2), 0, dedup.Claimed)
		shortTimeout, err := postgres.New(openPool(t, dsn+" lock_timeout=50"), postgres.Options{Lifetimes: lifetimes, CallerClock: true})
		if err != nil {
			t.Fatal(err)
		}
		_, err = shortTimeout.Claim(ctx, key(2), 0)
		wantError(t, err, "claim in table", "lock_timeout")
		bounded, err := postgres.New(openPool(t, dsn+" statement_timeout=50"), postgres.Options{Lifetimes: lifetimes, CallerClock: true})
		if err != nil {
			t.Fatal(err)
		}
		err = bounded.ClaimBatch(ctx, []dedup.Key{key(1), key(2)}, 0, make([]dedup.Claim, 2))
		wantError(t, err, "claim in table", "statement_timeout")
		// A failed batch must not leave any key claimed.
		if _, ok, err := store.Peek(ctx, key(1), 0); ok || err != nil {
			t.Errorf("key 1 was claimed by a batch that failed: %v", err)
		}
		shortCtx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		defer cancel()
		_, err = store.Claim(shortCtx, key(2), 0)
		wantError(t, err, "claim in table")
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want DeadlineExceeded", err)
		}
	})
	t.Run("serialization", func(t *testing.T) {
		tx, err := pool.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback(ctx)
		exec(t, tx, "set transaction isolation level repeatable read")
		within := store.InTx(tx)
		claim(t, within, key(3), 0, dedup.Claimed) // the first statement fixes the transaction's snapshot
		claim(t, store, key(4), 0, dedup.Claimed)
		_, err = within.Claim(ctx, key(4), 0)
		wantError(t, err, "claim in table", "run this transaction again", "40001")
		_, err = within.Claim(ctx, key(5), 0)
		wantError(t, err, "roll it back")
	})
	t.Run("deadlock", func(t *testing.T) {
		first, err := pool.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer first.Rollback(ctx)
		second, err := pool.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer second.Rollback(ctx)
		claim(t, store.InTx(first), key(6), 0, dedup.Claimed)
		claim(t, store.InTx(second), key(7), 0, dedup.Claimed)
		ends := make(chan error, 2)
		go func() {
			_, err := store.InTx(first).Claim(ctx, key(7), 0)
			first.Rollback(ctx)
			ends <- err
		}()
		go func() {
			_, err := store.InTx(second).Claim(ctx, key(6), 0)
			second.Rollback(ctx)
			ends <- err
		}()
		err = errors.Join(<-ends, <-ends) // Postgres aborts one of the two
		wantError(t, err, "use ClaimBatch", "40P01")
	})
	t.Run("no connection left", func(t *testing.T) {
		config, err := pgxpool.ParseConfig(dsn)
		if err != nil {
			t.Fatal(err)
		}
		config.MaxConns = 1
		small, err := pgxpool.NewWithConfig(ctx, config)
		if err != nil {
			t.Fatal(err)
		}
		defer small.Close()
		tx, err := small.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback(ctx)
		shortCtx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		defer cancel()
		exhausted, err := postgres.New(small, postgres.Options{Lifetimes: lifetimes, CallerClock: true})
		if err != nil {
			t.Fatal(err)
		}
		_, err = exhausted.Claim(shortCtx, key(8), 0)
		wantError(t, err, "claim in table")
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want DeadlineExceeded", err)
		}
	})
	t.Run("closed", func(t *testing.T) {
		closed, err := pgxpool.New(ctx, dsn)
		if err != nil {
			t.Fatal(err)
		}
		closed.Close()
		store, err := postgres.New(closed, postgres.Options{Lifetimes: lifetimes, CallerClock: true})
		if err != nil {
			t.Fatal(err)
		}
		_, err = store.Claim(ctx, key(9), 0)
		wantError(t, err, "claim in table", "closed pool")
	})
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error, want one with %q", parts)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("error %q does not contain %q", err, part)
		}
	}
}
