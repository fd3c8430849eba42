package dedup_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// BenchmarkDedup times whole records and single claims in every store, with the same 10,000 entries and the same keys.
// [storetest.Benchmark] describes the cases, the concurrency, and how new keys make a store grow.
//
// bbolt, Redis and Postgres all sync a write to the disk of the temporary directory before they answer. If that
// directory is in memory, set TMPDIR. Redis is often run without that guarantee, so redis-no-fsync is a server without
// persistence. The servers share the machine and listen on a Unix socket, so add the round trip of your network.
// Every store fits in memory, and no read waits for the disk.
//
// A name such as two-tier-redis-postgres is Redis in front of Postgres. Two tiers use [dedup.ClaimsDurable], which makes
// a claim as safe as in the durable store alone. The hot tier answers every redelivery here. [BenchmarkFilter] times
// [dedup.ClaimsHot], and redeliveries that the hot tier has forgotten.
func BenchmarkDedup(b *testing.B) {
	runStores(b, storetest.Benchmark, []benchStore{
		{"memory", nil, memorySubject()},
		{"bbolt", nil, bboltSubject()},
		{"redis", needs{redisServer}, redisSubject("--appendonly", "yes", "--appendfsync", "always")},
		{"redis-no-fsync", needs{redisServer}, redisSubject()},
		{"postgres", needs{postgresServer}, postgresSubject()},
		{"two-tier-memory-bbolt", nil, twoTierSubject(bboltSubject())},
		{"two-tier-memory-postgres", needs{postgresServer}, twoTierSubject(postgresSubject())},
		{"two-tier-redis-postgres", needs{redisServer, postgresServer}, mailerSubject()},
	})
}

type benchStore struct {
	name    string
	servers needs // nil if the store needs only Go
	subject storetest.Subject
}

type needs []*benchServer

type benchServer struct {
	name, program    string
	debian, homebrew string // package names
	reported         sync.Once
}

var (
	redisServer    = &benchServer{name: "Redis", program: "redis-server", debian: "redis-server", homebrew: "redis"}
	postgresServer = &benchServer{name: "Postgres", program: "postgres", debian: "postgresql", homebrew: "postgresql@17"}
)

func (s *benchServer) installed() bool { return servertest.Installed(s.program) }

// reportMissing prints a line for keyspread compare, because go test shows a skip only with -v. Without the "#",
// benchstat would read the line as configuration, and start new tables for all later results in the file.
func (s *benchServer) reportMissing() {
	s.reported.Do(func() {
		fmt.Printf("# missing-%s: %s is not installed, so it was not measured. "+
			"Install it with %q (Debian/Ubuntu) or %q (macOS).\n",
			strings.ToLower(s.name), s.name, "sudo apt-get install "+s.debian, "brew install "+s.homebrew)
	})
}

// runStores runs a sub-benchmark for each store that -bench selects. The missing servers come first, so that the
// reader learns of them before waiting for the rest.
func runStores(b *testing.B, benchmark func(*testing.B, storetest.Subject), stores []benchStore) {
	var installed []benchStore
	for _, s := range stores {
		missing := slices.DeleteFunc(slices.Clone(s.servers), (*benchServer).installed)
		if len(missing) == 0 {
			installed = append(installed, s)
			continue
		}
		b.Run("store="+s.name, func(b *testing.B) {
			for _, server := range missing {
				server.reportMissing()
			}
			b.SkipNow()
		})
	}
	for _, s := range installed {
		s.subject.Tick = time.Millisecond // the resolution of the table in memory
		b.Run("store="+s.name, func(b *testing.B) { benchmark(b, s.subject) })
	}
}

func memorySubject() storetest.Subject {
	open := func(t testing.TB, l dedup.Lifetimes) dedup.Store { return newRounding(t, l) }
	return storetest.Subject{Open: open, OnHeap: true}
}

func redisSubject(settings ...string) storetest.Subject {
	open := func(t testing.TB, l dedup.Lifetimes) dedup.Store {
		client, err := redis.Dial(servertest.NewRedis(t, settings...).Address())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		store, err := redis.New(client, redis.Options{Lifetimes: l})
		if err != nil {
			t.Fatal(err)
		}
		return store
	}
	return storetest.Subject{Open: open, OwnClock: true}
}

func postgresSubject() storetest.Subject {
	var pool *pgxpool.Pool
	open := func(t testing.TB, l dedup.Lifetimes) dedup.Store {
		var err error
		// With the default pool, the fill and 16 callers would wait for connections.
		pool, err = pgxpool.New(t.Context(), servertest.Postgres(t)+" pool_max_conns=32")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(pool.Close)
		store, err := postgres.New(pool, postgres.Options{Lifetimes: l, CallerClock: true}) // The benchmark lets old keys expire.
		if err != nil {
			t.Fatal(err)
		}
		if err := store.Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		return store
	}
	// A connection chooses its query plan from its first statements. After the batches of the fill, single claims would
	// reuse a plan that a consumer without batches never gets, and would look twice as fast.
	reconnect := func(_ testing.TB, filled dedup.Store, _ dedup.Lifetimes) dedup.Store {
		pool.Reset()
		return filled
	}
	return storetest.Subject{Open: open, AfterFill: reconnect}
}

// twoTierSubject adds a hot tier in memory after the fill. The untimed redeliveries then copy every entry to that tier.
func twoTierSubject(durable storetest.Subject) storetest.Subject {
	addHotTier := func(t testing.TB, store dedup.Store, l dedup.Lifetimes) dedup.Store {
		store = durable.AfterFill(t, store, l)
		options := dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: l.TTL}
		return tiers(t, newRounding(t, l), store, options)
	}
	return storetest.Subject{Open: durable.Open, AfterFill: addHotTier}
}

// mailerSubject has the lifetimes and options of examples/mailer. Redis is only a cache there, so it needs no fsync.
func mailerSubject() storetest.Subject {
	durable := postgresSubject()
	open := func(t testing.TB, _ dedup.Lifetimes) dedup.Store {
		return durable.Open(t, dedup.Lifetimes{Lease: time.Minute})
	}
	addRedis := func(t testing.TB, store dedup.Store, l dedup.Lifetimes) dedup.Store {
		store = durable.AfterFill(t, store, l)
		cache := redisSubject().Open(t, dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour})
		return tiers(t, cache.(dedup.Cache), store, dedup.TwoTierOptions{HotTimeout: 100 * time.Millisecond})
	}
	return storetest.Subject{Open: open, AfterFill: addRedis, OwnClock: true}
}
