package postgres_test

import (
	"context"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"
	"uuid"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// This measures disk use per completed 36-byte ID, for rows written once and for rows claimed and
// then completed. Set KEYSPREAD_MEASURE=1 for a million rows.
//
// The minimum is 92 B per row (24 header, 40 key, 24 other columns, 4 pointer), plus index entries
// of 52 B and 20 B.
func TestBytesPerEntry(t *testing.T) {
	testmode.Sequential(t)
	n := 20_000
	if os.Getenv("KEYSPREAD_MEASURE") == "1" {
		n = 1_000_000
	}
	ctx := context.Background()
	pool := openPool(t, servertest.Postgres(t))
	vacuumed := func(store *postgres.Store, table string) postgres.Sizes {
		t.Helper()
		exec(t, pool, "vacuum analyze "+table)
		sizes, err := store.Measure(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if sizes.Records != int64(n) {
			t.Fatalf("%d records, want %d", sizes.Records, n)
		}
		return sizes
	}
	report := func(what string, sizes postgres.Sizes, low, high float64) {
		t.Helper()
		per := func(bytes int64) float64 { return float64(bytes) / float64(n) }
		total := per(sizes.Heap + sizes.Indexes)
		t.Logf("measured: postgres, %s, %d entries of 36 B: %.1f B/entry (heap %.1f, indexes %.1f)",
			what, n, total, per(sizes.Heap), per(sizes.Indexes))
		if total < low || total > high {
			t.Errorf("%s: %.1f B/entry, want %g to %g", what, total, low, high)
		}
	}
	l := dedup.Lifetimes{Lease: time.Minute, TTL: 24 * time.Hour}
	random := rand.NewChaCha8([32]byte{1})
	ids := func(n int) []dedup.Key {
		keys := make([]dedup.Key, n)
		for i := range keys {
			var id uuid.UUID
			if _, err := random.Read(id[:]); err != nil {
				t.Fatal(err)
			}
			keys[i] = []byte(id.String())
		}
		return keys
	}

	raw := func(keys []dedup.Key) [][]byte {
		texts := make([][]byte, len(keys))
		for i, key := range keys {
			texts[i] = key
		}
		return texts
	}

	once := newStore(t, pool, postgres.Options{Lifetimes: l, Table: "once", CallerClock: true})
	now := dedup.Time(1)
	for keys := range slices.Chunk(ids(n), 5000) {
		now += dedup.Time(time.Second)
		if _, err := pool.Exec(ctx, "insert into once select k, n, $2::bigint + n, true from unnest($1::bytea[]) with ordinality as u (k, n)", raw(keys), int64(now)); err != nil {
			t.Fatal(err)
		}
	}
	report("written once", vacuumed(once, "once"), 120, 260)

	twice := newStore(t, pool, postgres.Options{Lifetimes: l, Table: "twice", CallerClock: true})
	claims := make([]dedup.Claim, 1000)
	for keys := range slices.Chunk(ids(n), len(claims)) {
		now += dedup.Time(time.Second)
		if err := twice.ClaimBatch(ctx, keys, now, claims[:len(keys)]); err != nil {
			t.Fatal(err)
		}
		// This has the same effect as calling Complete on each key.
		if _, err := pool.Exec(ctx, "update twice set done = true, expires = $1 where key = any ($2)",
			int64(now)+int64(l.TTL), raw(keys)); err != nil {
			t.Fatal(err)
		}
	}
	report("claimed and completed", vacuumed(twice, "twice"), 140, 520)
}
