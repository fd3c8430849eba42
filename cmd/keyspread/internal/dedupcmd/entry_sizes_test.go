package dedupcmd

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"go.etcd.io/bbolt"
	"golang.org/x/sync/errgroup"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// The sizes must hold in the real stores, for lengths that they were not fitted to. KEYSPREAD_MEASURE=1 adds more such
// lengths, and measuredKeyBytes.
func TestBytesPerEntry(t *testing.T) {
	testmode.SkipUnlessLong(t)
	testmode.Sequential(t)
	lengths := []float64{22}
	if testmode.Nightly() || os.Getenv("KEYSPREAD_MEASURE") == "1" {
		lengths = append(lengths, 77, 300)
	}
	if os.Getenv("KEYSPREAD_MEASURE") == "1" {
		lengths = slices.Concat(lengths, []float64{16, 50, 150, 800}, measuredKeyBytes)
	}
	for _, store := range []struct {
		name      string
		measure   func(t *testing.T, keyBytes, n int) int64
		keys      int
		tolerance float64
	}{
		// These keys fill the hash tables as far as those of 30 days at 116/s do.
		{"redis", measureRedis, 36_703, 0.03},
		// A page holds a whole number of entries, so the real sizes have steps.
		{"postgres", measurePostgres, 20_000, 0.1},
		{"bbolt", measureBolt, 20_000, 0.1},
	} {
		for _, length := range lengths {
			t.Run(fmt.Sprint(store.name, "/", length), func(t *testing.T) {
				measured := float64(store.measure(t, int(length), store.keys)) / float64(store.keys)
				calculated := storeKinds[store.name].entrySize(int(length), int64(store.keys))
				t.Logf("%s, keys of %g B: measured %.1f B/entry, calculated %g", store.name, length, measured, calculated)
				assert.Check(t, scalar.EqualWithinRel(calculated, measured, store.tolerance))
			})
		}
	}
}

// The bytes per entry are measurements of TestBytesPerEntry.
func TestStoresFollowTheKeyLength(t *testing.T) {
	for _, row := range []struct {
		store     string
		tolerance float64
		measured  map[int64]float64
	}{
		{"redis", 0.01, map[int64]float64{16: 139.7, 22: 155.6, 50: 187.5, 77: 203.5, 150: 299.2, 800: 1001.3}},
		{"postgres", 0.1, map[int64]float64{22: 197.8, 77: 386.3, 300: 1293.1, 800: 4160.7}},
		{"bbolt", 0.1, map[int64]float64{22: 158.5, 77: 271.8, 300: 840.5, 800: 2508.2}},
	} {
		for length, perEntry := range row.measured {
			r := size(t, SizeParameters{Rate: 116, TTL: 30 * 24 * hour, KeyBytes: length})
			i := slices.IndexFunc(r.Stores, func(s StoreSize) bool { return s.Store == row.store })
			got := float64(r.Stores[i].Bytes)
			assert.Check(t, scalar.EqualWithinRel(got, perEntry*300_672_000, row.tolerance), "%s, %d B: %g", row.store, length, got)
		}
	}
}

func TestLongestKey(t *testing.T) {
	p := SizeParameters{Rate: 1, TTL: hour, KeyBytes: dedup.MaxKeyBytes}
	assert.Check(t, size(t, p).Stores[0].Bytes > 0)
	p.KeyBytes++
	_, err := calculateSize(p)
	assert.ErrorContains(t, err, "key of 1025 bytes")
}

var oneDay = dedup.Lifetimes{Lease: time.Hour, TTL: 24 * time.Hour}

// randomKeys returns n keys of the given length, which is at least 8 so that they differ.
func randomKeys(keyBytes, n int) []dedup.Key {
	random := rand.NewChaCha8([32]byte{1})
	raw := make([]byte, keyBytes)
	keys := make([]dedup.Key, n)
	for i := range keys {
		_, _ = random.Read(raw) // ChaCha8 never fails.
		keys[i] = base64.RawURLEncoding.AppendEncode(nil, raw)[:keyBytes]
	}
	return keys
}

// measureRedis returns the growth of used_memory for n completed keys, in a store that has been in use for a while.
func measureRedis(t *testing.T, keyBytes, n int) int64 {
	ctx := t.Context()
	client, err := redis.Dial(servertest.NewRedis(t).Address())
	assert.NilError(t, err)
	defer client.Close()
	store, err := redis.New(client, redis.Options{Lifetimes: oneDay})
	assert.NilError(t, err)
	complete := func(keys []dedup.Key) {
		var calls errgroup.Group
		calls.SetLimit(50)
		for i, key := range keys {
			// Redis shares the integers below 10,000, which hides the cost of a token for the first 2.5 million claims.
			token := dedup.Token(10_000 + i)
			calls.Go(func() error { return store.Complete(ctx, key, token, nil, 0) })
		}
		assert.NilError(t, calls.Wait())
	}
	used := func() (bytes int64) {
		info, err := client.Do(ctx, client.B().Info().Section("memory").Build()).ToString()
		assert.NilError(t, err)
		_, value, _ := strings.Cut(info, "used_memory:")
		_, err = fmt.Sscan(value, &bytes)
		assert.NilError(t, err)
		return bytes
	}
	keys := randomKeys(keyBytes, n)
	// The first use of each command and connection allocates memory that does not belong to the keys.
	complete(keys[:100])
	used()
	before := used()
	complete(keys)
	// Each lookup advances a rehash, during which Redis keeps two tables.
	complete(keys)
	return used() - before
}

// measurePostgres returns the size of the table and its indexes with n rows, after two TTLs with 100 sweeps each.
func measurePostgres(t *testing.T, keyBytes, n int) int64 {
	ctx := t.Context()
	pool, err := pgxpool.New(ctx, servertest.Postgres(t))
	assert.NilError(t, err)
	defer pool.Close()
	store, err := postgres.New(pool, postgres.Options{Lifetimes: oneDay, Table: "claims", CallerClock: true})
	assert.NilError(t, err)
	assert.NilError(t, store.Migrate(ctx))
	// Otherwise the size would depend on when autovacuum happens to run.
	_, err = pool.Exec(ctx, "alter table claims set (autovacuum_enabled = false)")
	assert.NilError(t, err)
	batches := slices.Collect(slices.Chunk(randomKeys(keyBytes, 3*n), n/100))
	for i, keys := range batches {
		now := dedup.Time(i) * dedup.Time(oneDay.TTL/100)
		assert.NilError(t, store.ClaimBatch(ctx, keys, now, make([]dedup.Claim, len(keys))))
		// This has the effect of a call of Complete for each key. Their times differ, or the index would merge them.
		_, err = pool.Exec(ctx, "update claims set done = true, expires = $1 + token where key = any ($2)",
			int64(now)+int64(oneDay.TTL), keys)
		assert.NilError(t, err)
		_, err = store.Sweep(ctx, now+dedup.Time(time.Second))
		assert.NilError(t, err)
		if i%10 == 0 { // Updates and deletions have left 20% of dead rows, at which autovacuum starts by default.
			_, err = pool.Exec(ctx, "vacuum claims")
			assert.NilError(t, err)
		}
	}
	var rows int
	assert.NilError(t, pool.QueryRow(ctx, "select count(*) from claims").Scan(&rows))
	assert.Equal(t, rows, n)
	var bytes int64
	assert.NilError(t, pool.QueryRow(ctx, "select pg_total_relation_size('claims')").Scan(&bytes))
	return bytes
}

// measureBolt returns the size of a file that holds n keys, after two TTLs with 100 sweeps each. A claim takes as much
// space as a completion.
func measureBolt(t *testing.T, keyBytes, n int) int64 {
	options := bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1, TTL: time.Duration(n - 1)}, NoSync: true}
	path := filepath.Join(t.TempDir(), "claims.db")
	store, err := bolt.Open(path, options)
	assert.NilError(t, err)
	var now dedup.Time
	for keys := range slices.Chunk(randomKeys(keyBytes, 3*n), n/100) {
		assert.NilError(t, store.ClaimBatch(t.Context(), keys, now, make([]dedup.Claim, len(keys))))
		_, err := store.Sweep(t.Context(), now)
		assert.NilError(t, err)
		now += dedup.Time(len(keys))
	}
	assert.NilError(t, store.Close())
	// The file itself grows in steps of up to 16 MB, which matter only in a store as small as this one.
	db, err := bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true})
	assert.NilError(t, err)
	defer db.Close()
	tx, err := db.Begin(false)
	assert.NilError(t, err)
	defer tx.Rollback()
	return tx.Size()
}
