package postgres_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// During a rebalance two consumers process the same batch. Claims apply each message once, whereas
// read-then-write applies it twice.
func TestRebalanceRace(t *testing.T) {
	const messages = 200
	ctx := context.Background()
	dsn := servertest.Postgres(t)
	consumers := make([]*postgres.Store, 2)
	pools := make([]*pgxpool.Pool, 2)
	for i := range consumers {
		pools[i] = openPool(t, dsn)
		consumers[i] = newStore(t, pools[i], postgres.Options{Lifetimes: lifetimes, CallerClock: true})
	}
	var lock sync.Mutex
	charges := make(map[int]int)
	charge := func(i int) {
		lock.Lock()
		defer lock.Unlock()
		charges[i]++
	}

	var group sync.WaitGroup
	for _, store := range consumers {
		group.Go(func() {
			for i := range messages {
				c, err := store.Claim(ctx, key(i), 0)
				if err != nil {
					t.Error(err)
				}
				if c.Outcome == dedup.Claimed {
					charge(i)
				}
			}
		})
	}
	group.Wait()
	for i := range messages {
		if charges[i] != 1 {
			t.Errorf("message %d: %d charges, want 1", i, charges[i])
		}
	}

	clear(charges)
	exec(t, pools[0], "create table seen (key bytea)")
	for i := range messages {
		var lookups, writes sync.WaitGroup
		lookups.Add(len(pools))
		for _, pool := range pools {
			writes.Go(func() {
				var seen bool
				err := pool.QueryRow(ctx, "select exists (select from seen where key = $1)", []byte(key(i))).Scan(&seen)
				lookups.Done()
				lookups.Wait() // both read before either writes
				if err == nil && !seen {
					charge(i)
					_, err = pool.Exec(ctx, "insert into seen values ($1)", []byte(key(i)))
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		writes.Wait()
	}
	for i := range messages {
		if charges[i] != 2 {
			t.Errorf("message %d, SELECT then INSERT: %d charges, want 2", i, charges[i])
		}
	}
}

// fill inserts n completions whose TTL ends at 1, 2, … n, shuffled on disk.
func fill(t testing.TB, pool *pgxpool.Pool, n int) {
	t.Helper()
	if _, err := pool.Exec(context.Background(), `
		insert into dedup_claims (key, token, expires, done)
		select convert_to('k' || i, 'UTF8'), i, i, true from generate_series(1, $1::bigint) as i order by hashint8(i)`, n); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, "analyze dedup_claims")
}

// This is a 1:1000 model of 500 rows/s with a 24 h TTL and hourly sweeps. The table peaks at 25
// hours of rows, and a sweep takes 180 batches.
func TestSweepBatches(t *testing.T) {
	const (
		scale   = 1000
		perHour = 500 * 3600 / scale
		batch   = 10_000 / scale
		hours   = 25
	)
	ctx := context.Background()
	store, pool := open(t, dedup.Lifetimes{Lease: 1, TTL: 24 * perHour})
	fill(t, pool, hours*perHour) // one row per tick
	if sizes, err := store.Measure(ctx); err != nil || sizes.Records*scale != 45_000_000 {
		t.Errorf("%d rows before the sweep, %v", sizes.Records*scale, err)
	}
	rows, batches := 0, 0
	for {
		n, err := store.SweepBatch(ctx, perHour+1, batch) // the first hour has expired
		if err != nil {
			t.Fatal(err)
		}
		if n > batch {
			t.Fatalf("a batch of %d, want at most %d", n, batch)
		}
		if n > 0 {
			rows, batches = rows+n, batches+1
		}
		if n < batch {
			break
		}
	}
	if rows*scale != 1_800_000 || batches != 180 {
		t.Errorf("%d rows in %d batches, want 1,800,000 in 180", rows*scale, batches)
	}
	var oldest int64
	if err := pool.QueryRow(ctx, "select min(expires) from dedup_claims").Scan(&oldest); err != nil ||
		oldest != perHour+1 {
		t.Errorf("oldest remaining row expires at %d (%v), want %d", oldest, err, perHour+1)
	}
}

// Expired rows count as absent but use space until they are swept.
func TestTableGrowsUntilSwept(t *testing.T) {
	ctx := context.Background()
	store, pool := open(t, dedup.Lifetimes{Lease: 1000, TTL: 10})
	const rows = 500
	fill(t, pool, rows)
	claim(t, store, key(1), 0, dedup.Claimed)
	complete(t, store, key(1), 1<<40, "", dedup.MaxTime-5) // lasts forever
	records := func() int64 {
		t.Helper()
		sizes, err := store.Measure(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return sizes.Records
	}
	if _, ok, err := store.Peek(ctx, []byte("k1"), rows+1); ok || err != nil {
		t.Errorf("an expired row is found: %v", err)
	}
	if n := records(); n != rows+1 {
		t.Errorf("got %d expired rows before a sweep, want %d", n, rows+1)
	}
	if n, err := store.Sweep(ctx, rows+1); err != nil || n != rows {
		t.Errorf("swept %d, %v, want %d", n, err, rows)
	}
	if n := records(); n != 1 {
		t.Errorf("%d rows after the sweep, want 1", n)
	}
	if n, err := store.Sweep(ctx, dedup.MaxTime); err != nil || n != 0 {
		t.Errorf("swept %d rows without expiry, %v", n, err)
	}

	// Two sweepers do not wait for each other, nor for a consumer that holds a row.
	fill(t, pool, rows)
	tx, err := pool.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	if n, err := store.InTx(tx).SweepBatch(ctx, rows+1, rows/2); err != nil || n != rows/2 {
		t.Fatalf("swept %d, %v", n, err)
	}
	if n, err := store.Sweep(ctx, rows+1); err != nil || n != rows-rows/2 {
		t.Errorf("the second sweeper swept %d, %v, want the other %d", n, err, rows-rows/2)
	}
}

// Claims and sweeps must not scan the whole table.
func TestSweepAndClaimUseTheirIndexes(t *testing.T) {
	ctx := context.Background()
	store, pool := open(t, lifetimes)
	fill(t, pool, 20_000)
	during := func(work func(*postgres.Store)) (before, after map[string]int64) {
		t.Helper()
		tx, err := pool.Begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback(ctx)
		before = scans(t, tx)
		work(store.InTx(tx))
		return before, scans(t, tx)
	}
	read := func(what, index string, work func(*postgres.Store)) {
		t.Helper()
		before, after := during(work)
		if n := after["table"] - before["table"]; n != 0 {
			t.Errorf("%s read the whole table %d times", what, n)
		}
		if after[index] == before[index] {
			t.Errorf("%s did not use %s: %v", what, index, after)
		}
	}
	if before, after := during(func(s *postgres.Store) { s.Measure(ctx) }); after["table"] == before["table"] {
		t.Errorf("a scan of the whole table was not counted: %v", after)
	}
	read("a sweep", "dedup_claims_expires", func(s *postgres.Store) {
		if n, err := s.SweepBatch(ctx, 5000, 100); err != nil || n != 100 {
			t.Fatal(n, err)
		}
	})
	read("a batch of claims", "dedup_claims_pkey", func(s *postgres.Store) {
		keys := make([]dedup.Key, 500)
		for i := range keys {
			keys[i] = fmt.Appendf(nil, "k%d", 2*i)
		}
		if err := s.ClaimBatch(ctx, keys, 300, make([]dedup.Claim, len(keys))); err != nil {
			t.Fatal(err)
		}
	})
	read("a completion", "dedup_claims_pkey", func(s *postgres.Store) { complete(t, s, []byte("k3"), 1<<40, "", 300) })
}

// scans counts, within a transaction, the scans of the table and of its indexes.
func scans(t testing.TB, tx pgx.Tx) map[string]int64 {
	t.Helper()
	var text []byte
	if err := tx.QueryRow(context.Background(), `
		select json_object_agg(name, n) from (
			select 'table' as name, pg_stat_get_xact_numscans('dedup_claims'::regclass) as n
			union all
			select indexrelid::regclass::text, pg_stat_get_xact_numscans(indexrelid) from pg_index where indrelid = 'dedup_claims'::regclass
		) as s`).Scan(&text); err != nil {
		t.Fatal(err)
	}
	counts := make(map[string]int64)
	if err := json.Unmarshal(text, &counts); err != nil {
		t.Fatal(err)
	}
	return counts
}

// Acknowledged claims and completions must survive a server kill. Latencies are logged but not
// checked.
func TestSystemOfRecord(t *testing.T) {
	ctx := context.Background()
	server := servertest.NewPostgres(t)
	pool := openPool(t, server.Address())
	store := newStore(t, pool, postgres.Options{Lifetimes: lifetimes, CallerClock: true})
	if risks, err := store.Risks(ctx); err != nil || len(risks) > 0 {
		t.Errorf("risks of a server with the default settings: %v, %v", risks, err)
	}
	const n = 60
	var claims, duplicates, completions []time.Duration
	timed := func(into *[]time.Duration, work func()) {
		start := time.Now()
		work()
		*into = append(*into, time.Since(start))
	}
	tokens := make([]dedup.Token, n)
	for i := range n {
		timed(&claims, func() { tokens[i] = claim(t, store, key(i), 0, dedup.Claimed).Token })
		timed(&duplicates, func() { claim(t, store, key(i), 1, dedup.InProgress) })
		if i%2 == 0 {
			timed(&completions, func() { complete(t, store, key(i), tokens[i], fmt.Sprint(i), 1) })
		}
	}
	server.Kill()
	server.Restart()
	pool.Reset()
	for i := range n {
		record, ok, err := store.Peek(ctx, key(i), 2)
		if err != nil {
			t.Fatal(err)
		}
		want := dedup.Record{Outcome: dedup.InProgress, Token: tokens[i], Expires: 10}
		if i%2 == 0 {
			want = dedup.Record{Outcome: dedup.Done, Token: tokens[i], Expires: 101, HasResult: true}
		}
		if !ok || record.Outcome != want.Outcome || record.Token != want.Token || record.Expires != want.Expires ||
			record.HasResult != want.HasResult ||
			want.HasResult && string(record.Result) != fmt.Sprint(i) {
			t.Errorf("key %d after a crash: %+v (%v), want %+v", i, record, ok, want)
		}
	}
	if c := claim(t, store, key(1), 11, dedup.Claimed); !c.TookOver || c.Token <= slices.Max(tokens) {
		t.Errorf("%+v, want a takeover and a token above %d", c, slices.Max(tokens))
	}
	var report strings.Builder
	for _, row := range []struct {
		name string
		of   []time.Duration
	}{{"new", claims}, {"duplicate", duplicates}, {"complete", completions}} {
		slices.Sort(row.of)
		fmt.Fprintf(&report, " %s p50 %s p90 %s;",
			row.name, row.of[len(row.of)/2].Round(time.Microsecond), row.of[len(row.of)*9/10].Round(time.Microsecond))
	}
	t.Logf("measured on this machine, Unix socket, one connection:%s", report.String())
}
