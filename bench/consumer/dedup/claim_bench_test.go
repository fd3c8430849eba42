// Claim benchmarks, in benchstat format:
//
//	make bench-dedup        compare all stores with third-party maps
//	make bench-dedup-gate   check the hot table's CPU time relative to otter
//	go test ./bench/consumer/dedup -run '^$' -bench Claim -scenario flash-sale
//
// The goal is 0.35 of otter's CPU time with a million IDs. Measured on two busy cores (2026-12),
// the ratio was 0.39 to 0.43 for new IDs, 0.28 to 0.37 for duplicates, 0.30 to 0.59 for one hot ID
// and 0.20 to 0.29 in batches of 64. Half of a single claim is spent on cache misses.
//
// cpu-ns/op includes garbage collection and background work. B/entry is the heap per live ID after
// two TTLs. wrong-% must be 0.
package dedup_test

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
	"github.com/keyspread/keyspread/bench/consumer/dedup/redis"
	"github.com/keyspread/keyspread/bench/internal/testserver"
)

// A subject is a store to be benchmarked.
type subject struct {
	name    string
	open    func(testing.TB, *stream) claimer
	n       int   // live IDs
	batches []int // batch sizes other than 1
	durable bool  // data is not on the Go heap
	own     bool  // the store uses its own clock
}

var subjects = []subject{
	{name: "hot", open: claimHot, n: 1e6, batches: []int{64}},
	{name: "otter", open: claimOtter, n: 1e6},
	{name: "xsync", open: claimXsync, n: 1e6},
	{name: "syncmap", open: claimSyncMap, n: 1e6},
	{name: "reference", open: claimReference, n: 1e6, batches: []int{64}},
	{name: "bolt", open: claimBolt, n: 1e4, batches: []int{64}, durable: true},
	{name: "redis", open: claimRedis, n: 1e4, batches: []int{64}, durable: true, own: true},
	{name: "postgres", open: claimPostgres, n: 1e4, batches: []int{64}, durable: true},
}

func claimBolt(tb testing.TB, s *stream) claimer {
	store, err := bolt.Open(filepath.Join(tb.TempDir(), "claims.db"), bolt.Options{Lifetimes: s.lifetimes()})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { store.Close() })
	return &storeClaimer{store: store}
}

func claimRedis(tb testing.TB, s *stream) claimer {
	client, err := redis.Dial(testserver.Redis(tb))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(client.Close)
	store, err := redis.New(client, redis.Options{Lifetimes: s.lifetimes()})
	if err != nil {
		tb.Fatal(err)
	}
	return &storeClaimer{store: store}
}

func claimPostgres(tb testing.TB, s *stream) claimer {
	pool, err := pgxpool.New(context.Background(), testserver.Postgres(tb))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(pool.Close)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: s.lifetimes()})
	if err != nil {
		tb.Fatal(err)
	}
	if err := store.Migrate(context.Background()); err != nil {
		tb.Fatal(err)
	}
	return &storeClaimer{store: store}
}

// BenchmarkClaim claims a message stream with -cpu consumers. With keys=hot, all redeliveries have
// the same ID.
func BenchmarkClaim(b *testing.B) {
	if *scenarioFlag != "" {
		benchmarkScenario(b)
		return
	}
	for _, keys := range []string{"uniform", "hot"} {
		for _, of := range subjects {
			for _, batch := range append([]int{1}, of.batches...) {
				const dup = 10
				var p *driver // reused across -count and -cpu values
				var perEntry float64
				b.Run(fmt.Sprintf("store=%s/n=%s/dup=%d/keys=%s/batch=%d", of.name, formatPowerOfTen(of.n), dup, keys, batch),
					func(b *testing.B) {
						if p == nil || of.durable { // a durable store is closed when its sub-benchmark ends
							p, perEntry = of.ready(b, dup, keys == "hot", batch)
						}
						timeClaims(b, p, b.N)
						if !of.durable {
							b.ReportMetric(perEntry, "B/entry")
						}
					})
			}
		}
	}
}

// ready opens a store and brings it to a steady state. Durable stores are only filled.
func (of subject) ready(tb testing.TB, dup int, hotKey bool, batch int) (*driver, float64) {
	before := heap()
	s := newStream(of.n, dup, hotKey)
	s.ownClock = of.own
	p := &driver{stream: s, claimer: of.open(tb, s), batch: batch}
	if of.durable {
		p.batch = 64
		defer func() { p.batch = batch }()
	}
	perEntry := p.warm(tb, before)
	return p, perEntry
}

// timeClaims reports the wall-clock and CPU time of n claims.
func timeClaims(b *testing.B, p *driver, n int) {
	blocks := p.stream.blocks(n)
	messages := len(blocks) * p.stream.blockSize()
	runtime.GC()
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime()
	p.run(b, blocks)
	cpu := cpuTime() - before
	b.StopTimer()
	wall := b.Elapsed()
	b.ReportMetric(float64(wall.Nanoseconds())/float64(messages), "ns/op")
	b.ReportMetric(float64(cpu.Nanoseconds())/float64(messages), "cpu-ns/op")
	b.ReportMetric(float64(messages)/wall.Seconds(), "claims/s")
	mismatches := p.check()
	b.ReportMetric(100*float64(mismatches)/float64(p.stream.events), "wrong-%")
	if mismatches != 0 {
		b.Fatalf("%d wrong outcomes", mismatches)
	}
}

// formatPowerOfTen writes a power of ten as 1e6.
func formatPowerOfTen(n int) string {
	if zeros := len(strconv.Itoa(n)) - 1; strings.Trim(strconv.Itoa(n)[1:], "0") == "" && strconv.Itoa(n)[0] == '1' {
		return "1e" + strconv.Itoa(zeros)
	}
	return strconv.Itoa(n)
}

// The benchmarked stores must return the expected outcomes on a short message stream.
func TestBenchmarkStores(t *testing.T) {
	for _, of := range subjects {
		if of.durable {
			continue
		}
		of.n = 1e4
		for _, hotKey := range []bool{false, true} {
			for _, batch := range append([]int{1}, of.batches...) {
				p, _ := of.ready(t, 10, hotKey, batch)
				if mismatches := p.check(); mismatches != 0 {
					t.Errorf("%s, hot key %v, batch %d: %d of %d outcomes wrong", of.name, hotKey, batch, mismatches, p.stream.events)
				}
			}
		}
	}
	// The check must catch stores with wrong expiry.
	for name, c := range map[string]claimer{"forgets": always(true), "never forgets": always(false)} {
		s := newStream(1e4, 10, false)
		p := &driver{stream: s, claimer: c, batch: 1}
		p.warm(t, 0)
		if p.check() == 0 {
			t.Errorf("a store that %s passes", name)
		}
	}
}

type always bool

func (a always) claim(dedup.Key, string, dedup.Time) (bool, error) { return bool(a), nil }
