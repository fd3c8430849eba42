package dedup_test

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// The entries of the samples end within an hour, after 200 years, or never. So frozenNow and a server's own clock give the
// same answers.
var (
	frozenWritten   = dedup.Time(time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC).UnixNano())
	frozenNow       = frozenWritten.Add(24 * time.Hour)
	frozenFarOff    = frozenWritten.Add(200 * 365 * 24 * time.Hour)
	frozenLifetimes = dedup.Lifetimes{Lease: time.Hour}
)

// frozenEntries returns the live entries that every sample has. Redis counts tokens for each hash tag, and the other stores
// have one counter.
func frozenEntries(tokens [4]dedup.Token, leaseEnd, ttlEnd dedup.Time) map[string]dedup.Record {
	scoped := string(dedup.Scoped("billing/eu", dedup.Key("p-1")))
	return map[string]dedup.Record{
		scoped: {Outcome: dedup.Done, Token: tokens[0], Expires: dedup.MaxTime},
		"receipt\x00\xff": {
			Outcome: dedup.Done, Token: tokens[1], Expires: dedup.MaxTime, Result: []byte("paid:12\x00\xff"), HasResult: true,
		},
		"held":     {Outcome: dedup.InProgress, Token: tokens[2], Expires: leaseEnd},
		"with-ttl": {Outcome: dedup.Done, Token: tokens[3], Expires: ttlEnd},
	}
}

// useFrozenEntries reads and claims each entry, and lets the holder of the open claim finish.
func useFrozenEntries(t *testing.T, store dedup.Store, entries map[string]dedup.Record) {
	t.Helper()
	for key, want := range entries {
		record, found, err := store.Peek(t.Context(), dedup.Key(key), frozenNow)
		assert.NilError(t, err)
		assert.Assert(t, found, "%q", key)
		assert.DeepEqual(t, record, want)

		claim, err := store.Claim(t.Context(), dedup.Key(key), frozenNow)
		assert.NilError(t, err)
		assert.DeepEqual(t, want, dedup.Record{
			Outcome: claim.Outcome, Token: claim.Token, Expires: claim.Expires, Result: claim.Result, HasResult: claim.HasResult,
			Written: want.Written,
		})
	}
	held, token := dedup.Key("held"), entries["held"].Token
	assert.ErrorIs(t, store.Complete(t.Context(), held, token+1, nil, frozenNow), dedup.ErrLost)
	assert.NilError(t, store.Complete(t.Context(), held, token, []byte("late"), frozenNow))
	claim, err := store.Claim(t.Context(), held, frozenNow)
	assert.NilError(t, err)
	assert.Equal(t, string(claim.Result), "late")
}

func claimFrozenKey(t *testing.T, store dedup.Store, key string) dedup.Claim {
	t.Helper()
	claim, err := store.Claim(t.Context(), dedup.Key(key), frozenNow)
	assert.NilError(t, err)
	assert.Equal(t, claim.Outcome, dedup.Claimed, key)
	return claim
}

// useFrozenLeftovers is for the stores that keep expired entries. The last token of their samples is 7, and was released.
func useFrozenLeftovers(t *testing.T, store dedup.Store) {
	t.Helper()
	assert.Equal(t, claimFrozenKey(t, store, "released").Token, dedup.Token(8))
	abandoned := claimFrozenKey(t, store, "abandoned")
	assert.Assert(t, abandoned.TookOver && abandoned.Token > 8, "%+v", abandoned)
	deleted, err := dedup.Sweep(t.Context(), store, frozenNow)
	assert.NilError(t, err)
	assert.Equal(t, deleted, 1)
	assert.Assert(t, !claimFrozenKey(t, store, "expired").TookOver)
}

// checkFrozenIdentity expects a new identity after the kind if the sample has none.
func checkFrozenIdentity(t *testing.T, store dedup.Store, kind, saved string) {
	t.Helper()
	identity, err := dedup.Identity(t.Context(), store)
	assert.NilError(t, err)
	if saved != "" {
		assert.Equal(t, identity, kind+saved)
	}
	assert.Assert(t, strings.HasPrefix(identity, kind) && identity != kind, identity)
}

func readFrozen(t *testing.T, commit, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata/frozen", commit, name))
	assert.NilError(t, err)
	return string(data)
}

func TestFrozenBolt(t *testing.T) {
	for commit, identity := range map[string]string{"d1ed8ee6": "", "51b57908": "DJH6MD7RQ4T54WI5FZX6BIJ6PV"} {
		t.Run(commit, func(t *testing.T) {
			unzipped, err := gzip.NewReader(strings.NewReader(readFrozen(t, commit, "claims.db.gz")))
			assert.NilError(t, err)
			data, err := io.ReadAll(unzipped)
			assert.NilError(t, err)
			path := filepath.Join(t.TempDir(), "claims.db")
			assert.NilError(t, os.WriteFile(path, data, 0o600))
			store, err := bolt.Open(path, bolt.Options{Lifetimes: frozenLifetimes, NoSync: true})
			assert.NilError(t, err)
			defer store.Close()

			assert.Equal(t, store.Len(), 6)
			entries := frozenEntries([4]dedup.Token{1, 2, 3, 4}, frozenFarOff, frozenFarOff)
			for key, entry := range entries {
				entry.Written = frozenWritten
				entries[key] = entry
			}
			useFrozenEntries(t, store, entries)
			useFrozenLeftovers(t, store)
			checkFrozenIdentity(t, store, "bolt:", identity)
		})
	}
}

func TestFrozenPostgres(t *testing.T) {
	for commit, identity := range map[string]string{"d1ed8ee6": "", "51b57908": "7P2OC5MKZAQLJTJN7N3DYBC72O"} {
		t.Run(commit, func(t *testing.T) {
			dsn := servertest.Postgres(t)
			// The dump changes the settings of its session, so the store must not get that connection.
			conn, err := pgx.Connect(t.Context(), dsn)
			assert.NilError(t, err)
			defer conn.Close(t.Context())
			var schema string // Tests share the server, and each has a schema of its own.
			assert.NilError(t, conn.QueryRow(t.Context(), "SELECT current_schema()").Scan(&schema))
			_, err = conn.Exec(t.Context(), strings.ReplaceAll(readFrozen(t, commit, "claims.sql"), "public.", schema+"."))
			assert.NilError(t, err)

			pool, err := pgxpool.New(t.Context(), dsn)
			assert.NilError(t, err)
			defer pool.Close()
			store, err := postgres.New(pool, postgres.Options{Lifetimes: frozenLifetimes})
			assert.NilError(t, err)
			assert.NilError(t, store.Migrate(t.Context()))

			useFrozenEntries(t, store, frozenEntries([4]dedup.Token{1, 2, 3, 4}, frozenFarOff, frozenFarOff))
			useFrozenLeftovers(t, store)
			checkFrozenIdentity(t, store, "postgres:", identity)
		})
	}
}

func TestFrozenRedis(t *testing.T) {
	word := regexp.MustCompile(`"[^"]*"|\S+`)
	for commit, sample := range map[string]struct {
		identity         string
		leaseEnd, ttlEnd dedup.Time // in milliseconds
	}{
		"d1ed8ee6": {"", 8106384794330, 8106384794330},
		"51b57908": {"YO3ZWMUT3JKR5LVQXLIVRXLLAL", 8106384795108, 8106384795109},
	} {
		t.Run(commit, func(t *testing.T) {
			client, err := redis.Dial(servertest.Redis(t))
			assert.NilError(t, err)
			defer client.Close()
			for line := range strings.Lines(readFrozen(t, commit, "claims.redis")) {
				words := word.FindAllString(line, -1)
				for i, w := range words {
					if w[0] == '"' {
						words[i], err = strconv.Unquote(w)
						assert.NilError(t, err)
					}
				}
				assert.NilError(t, client.Do(t.Context(), client.B().Arbitrary(words...).Build()).Error())
			}
			store, err := redis.New(client, redis.Options{Lifetimes: frozenLifetimes})
			assert.NilError(t, err)

			const cachedToken = 1<<60 + 1 // A number of Lua would round it.
			entries := frozenEntries([4]dedup.Token{1, 1, 1, 1}, sample.leaseEnd*1e6, sample.ttlEnd*1e6)
			entries["cached"] = dedup.Record{Outcome: dedup.Done, Token: cachedToken, Expires: dedup.MaxTime, HasResult: true}
			useFrozenEntries(t, store, entries)
			assert.Equal(t, claimFrozenKey(t, store, "released").Token, dedup.Token(2))
			assert.NilError(t, store.Forget(t.Context(), dedup.Key("cached")))
			assert.Equal(t, claimFrozenKey(t, store, "cached").Token, dedup.Token(cachedToken+1))
			checkFrozenIdentity(t, store, "redis:", sample.identity)
		})
	}
}
