package redrivecmd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

var lifetimes = dedup.Lifetimes{Lease: time.Minute, TTL: 24 * time.Hour}

func postgresStore(t testing.TB) (dedup.Store, string) {
	url := servertest.Postgres(t)
	pool, err := pgxpool.New(t.Context(), url)
	assert.NilError(t, err)
	t.Cleanup(pool.Close)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
	assert.NilError(t, err)
	assert.NilError(t, store.Migrate(t.Context()))
	return store, url
}

// startedRedis returns the URL of a server that covers the records from now on. Redis knows its start only to the second.
func startedRedis(t testing.TB, settings ...string) string {
	url := servertest.NewRedis(t, settings...).Address()
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	return url
}

func redisStore(t testing.TB) (dedup.Store, string) {
	url := startedRedis(t, "--appendonly", "yes")
	client, err := redis.Dial(url + "?write_timeout=30s")
	assert.NilError(t, err)
	t.Cleanup(client.Close)
	store, err := redis.New(client, redis.Options{Lifetimes: lifetimes})
	assert.NilError(t, err)
	return store, url
}

func storeAt(url string) redrivecmd.StoreOptions {
	return redrivecmd.StoreOptions{URL: url, Timeout: time.Minute}
}

func TestStoreErrorsHideThePassword(t *testing.T) {
	for _, url := range []string{
		"mysql://u:hunter2@host/db", "postgres://u:hunter2@host:x/db", "redis://u:hunter2@host:x", "redis://:hunter2%@host",
		"postgres://u:hunter2@127.0.0.1:1/db", "redis://u:hunter2@127.0.0.1:1", "redis://u:x/hunter2@127.0.0.1:1",
		"redis://u:1/hunter2@127.0.0.1", "postgres://u:x@hunter2@127.0.0.1:1/db",
	} {
		_, err := redrivecmd.OpenStore(t.Context(), storeAt(url), remedy.All)
		assert.Assert(t, err != nil && !strings.Contains(err.Error(), "hunter2"), "%v", err)
	}
}

func TestUnusedStoreIsAnError(t *testing.T) {
	for _, url := range []string{servertest.Postgres(t), servertest.Redis(t)} {
		_, err := redrivecmd.OpenStore(t.Context(), storeAt(url), remedy.All)
		assert.ErrorContains(t, err, "--store-name")
		assert.ErrorContains(t, err, "--lookup")
	}
}

func TestRedisRestartDuringRun(t *testing.T) {
	server := servertest.NewRedis(t)
	f := newFixture(t)
	client, err := redis.Dial(server.Address() + "?dial_timeout=1m&write_timeout=1m")
	assert.NilError(t, err)
	defer client.Close()
	store, err := redis.New(client, redis.Options{Lifetimes: dedup.Lifetimes{Lease: time.Hour}})
	assert.NilError(t, err)
	claim, err := store.Claim(t.Context(), dedup.Key("a"), 0)
	assert.NilError(t, err)
	assert.NilError(t, store.Complete(t.Context(), dedup.Key("a"), claim.Token, nil, 0))
	time.Sleep(3 * time.Second) // The uptime must exceed the age of the record.
	f.fail("a", func(r *kgo.Record, _ *headers.Letter) { r.Timestamp = time.Now().Add(-1500 * time.Millisecond) })
	f.approveAll()
	f.options.Store, err = redrivecmd.OpenStore(t.Context(), storeAt(server.Address()), remedy.All)
	assert.NilError(t, err)
	defer f.options.Store.Close()

	server.Kill()
	server.Restart()
	result, err := f.run()
	for range 20 { // Each broken connection fails one call.
		if err != nil {
			result, err = f.run()
		}
	}
	assert.Equal(t, f.states(result, err), "unsafe")
}

func TestRedisHistory(t *testing.T) {
	for name, row := range map[string]struct {
		settings []string
		age      time.Duration
		want     string
	}{
		"started before": {nil, 0, "replayed"},
		"started since":  {nil, time.Hour, "unsafe"},
		"started since, with an append-only file": {[]string{"--appendonly", "yes"}, time.Hour, "unsafe"},
		"evicted keys": {
			[]string{"--appendonly", "yes", "--maxmemory", "3mb", "--maxmemory-policy", "volatile-lru"}, 0, "unsafe",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, url := newFixture(t), startedRedis(t, row.settings...)
			client, err := redis.Dial(url)
			assert.NilError(t, err)
			defer client.Close()
			store, err := redis.New(client,
				redis.Options{Lifetimes: dedup.Lifetimes{Lease: time.Hour, TTL: time.Hour}, Prefix: "p"})
			assert.NilError(t, err)
			for i := range byte(60) { // 6 MB
				claim, err := store.Claim(t.Context(), dedup.Key{i}, 0)
				assert.NilError(t, err)
				assert.NilError(t, store.Complete(t.Context(), dedup.Key{i}, claim.Token, make([]byte, 100_000), 0))
			}
			f.fail("a", func(r *kgo.Record, _ *headers.Letter) { r.Timestamp = time.Now().Add(-row.age) })
			f.approveAll()
			f.options.Store, err = redrivecmd.OpenStore(t.Context(),
				redrivecmd.StoreOptions{URL: url, Name: "p", Timeout: time.Minute}, remedy.All)
			assert.NilError(t, err)
			defer f.options.Store.Close()
			assert.Equal(t, f.states(f.run()), row.want)
		})
	}
}

func TestRounds(t *testing.T) {
	applied, unknown := outcome.Outcome{Kind: outcome.Applied}, outcome.Outcome{Kind: outcome.Unknown}
	rows := []struct {
		payment string
		round   int // of the dead letter, whose own class is harmless
		stored  []outcome.Outcome
		want    string
	}{
		{"declined", 0, nil, "replayed"},
		{"unknown", 0, []outcome.Outcome{unknown}, "unsafe"},
		{"declined after a decision", 1, []outcome.Outcome{unknown}, "replayed"},
		{"applied later", 0, []outcome.Outcome{unknown, unknown, applied}, "already-done"},
		{"applied earlier", 1, []outcome.Outcome{applied}, "already-done"},
		{"failed again", 0, []outcome.Outcome{unknown, unknown}, "blocked"},
		{"claimed", 0, nil, "not-checked"},
	}
	for name, open := range map[string]func(testing.TB) (dedup.Store, string){
		"postgres": postgresStore, "redis": redisStore,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			var url string
			f.store, url = open(t)
			var want []string
			for _, row := range rows {
				f.fail(row.payment, func(_ *kgo.Record, l *headers.Letter) { l.Round = row.round })
				f.end(row.payment, row.stored...)
				want = append(want, row.want)
			}
			f.claim("claimed", 1, time.Now())
			assert.NilError(t, f.open(storeAt(url)))
			f.approveAll()
			assert.Equal(t, f.states(f.run()), strings.Join(want, " "))
		})
	}
}

// An operator has archived a payment. The consumer could not find the dedup key of its duplicate.
func TestKeyThatTheConsumerDoesNotUse(t *testing.T) {
	for _, field := range []string{"value:id", "value:cents"} {
		t.Run(field, func(t *testing.T) {
			f := newFixture(t)
			f.fail("a", func(*kgo.Record, *headers.Letter) {})
			f.fail("a", func(_ *kgo.Record, l *headers.Letter) { l.Class, l.DedupKey = deadletter.Undecodable, nil })
			f.states(f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
				return t.Archive(redrivecmd.Filter{IDs: []string{id(0)}}, "operator", "paid by hand")
			}))
			f.approveAll()
			f.selectKey(field)
			assert.Equal(t, f.states(f.run()), "unsafe")
		})
	}
}

func TestDecisionBeforeTheCheckIsAnError(t *testing.T) {
	f := newFixture(t)
	f.fail("a", func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome })
	f.approveAll()
	f.options.NotApplied = &journal.Decision{By: "operator", Reason: "the bank lists no charge"}
	f.options.IDs = []string{id(0)}
	_, err := f.run()
	assert.ErrorContains(t, err, "without --not-applied")
}
