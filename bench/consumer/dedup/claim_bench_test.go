// Benchmarks of claims. They print what benchstat reads:
//
//	make bench-dedup            the stores and their peers, a column for each
//	make bench-dedup-gate       fails if hot takes more than its share of otter's time
//	go test ./bench/consumer/dedup -run '^$' -bench Claim -scenario flash-sale
//
// Times depend on the machine and on what else it does. What a pull request can be
// held to is a ratio of two stores that run in turn: the gate is a test, TestRatioGate,
// that compares the ratio of their processor time with the flag -gate. A CI job runs it
// on the pull request alone, as no older result is needed:
//
//	go test ./bench/consumer/dedup -run TestRatioGate -gate 0.5 -v
//
// The aim is 0.35 of otter's time with a million ids. Measured on a busy machine of two
// cores (2026-12): 0.39 to 0.43 for new ids, 0.28 to 0.37 for ids met again, 0.30 to 0.59
// for one hot id, 0.20 to 0.29 in batches of 64; and 0.22 with 44,000 ids, which fit into
// the cache. A million take 34 MB, and by the profile half of a single claim is the wait
// for the two blocks where its id may be (block.touch); moving records and growing are a
// tenth each, SipHash 4 %. A batch waits once for many. Fetching fewer lines of a block
// made it 15 to 25 % slower, as memory then answers twice; a table that is less full is
// 5 % faster, but takes 37.5 B an id instead of 34.
//
// Columns: ns/op by the wall clock, cpu-ns/op of processor time of the whole process,
// with garbage collection and what the store does in the background; B/entry of heap
// for each id that must be remembered, after two turns of the TTL; wrong-% of answers,
// and it fails if that is not 0.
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
	n       int   // ids that are remembered
	batches []int // sizes besides 1
	durable bool  // memory is the server's or the disk's
	own     bool  // the store's own clock counts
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
	return &ours{store: store}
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
	return &ours{store: store}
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
	return &ours{store: store}
}

// BenchmarkClaim claims what a topic delivers, with as many consumers as -cpu says. In
// keys=hot one id is redelivered over and over, else any of the last TTL.
func BenchmarkClaim(b *testing.B) {
	if *scenarioFlag != "" {
		benchmarkScenario(b)
		return
	}
	for _, keys := range []string{"uniform", "hot"} {
		for _, of := range subjects {
			for _, batch := range append([]int{1}, of.batches...) {
				const dup = 10
				var p *player // once for all counts and processors
				var perEntry float64
				b.Run(fmt.Sprintf("store=%s/n=%s/dup=%d/keys=%s/batch=%d", of.name, short(of.n), dup, keys, batch), func(b *testing.B) {
					if p == nil || of.durable { // whose files and servers end with b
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

// ready opens a store and plays until it is full of ids and has forgotten some. The
// services, whose clock or disk sets the pace, are only filled.
func (of subject) ready(tb testing.TB, dup int, hotKey bool, batch int) (*player, float64) {
	before := heap()
	s := newStream(of.n, dup, hotKey)
	s.ownClock = of.own
	p := &player{stream: s, claimer: of.open(tb, s), batch: batch}
	if of.durable {
		p.batch = 64
		defer func() { p.batch = batch }()
	}
	perEntry := p.warm(tb, before)
	return p, perEntry
}

// timeClaims times n claims and reports what they cost.
func timeClaims(b *testing.B, p *player, n int) {
	blocks := p.stream.blocks(n)
	messages := len(blocks) * p.stream.blockSize()
	runtime.GC()
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime()
	p.play(b, blocks)
	cpu := cpuTime() - before
	b.StopTimer()
	wall := b.Elapsed()
	b.ReportMetric(float64(wall.Nanoseconds())/float64(messages), "ns/op")
	b.ReportMetric(float64(cpu.Nanoseconds())/float64(messages), "cpu-ns/op")
	b.ReportMetric(float64(messages)/wall.Seconds(), "claims/s")
	wrong := p.check()
	b.ReportMetric(100*float64(wrong)/float64(p.stream.events), "wrong-%")
	if wrong != 0 {
		b.Fatalf("%d wrong answers", wrong)
	}
}

// short writes a power of ten as 1e6.
func short(n int) string {
	if zeros := len(strconv.Itoa(n)) - 1; strings.Trim(strconv.Itoa(n)[1:], "0") == "" && strconv.Itoa(n)[0] == '1' {
		return "1e" + strconv.Itoa(zeros)
	}
	return strconv.Itoa(n)
}

// TestBenchmarkStores plays a short stream through every store in memory, so that a
// benchmark which cannot be right is found before somebody quotes it.
func TestBenchmarkStores(t *testing.T) {
	for _, of := range subjects {
		if of.durable {
			continue
		}
		of.n = 1e4
		for _, hotKey := range []bool{false, true} {
			for _, batch := range append([]int{1}, of.batches...) {
				p, _ := of.ready(t, 10, hotKey, batch)
				if wrong := p.check(); wrong != 0 {
					t.Errorf("%s, hot key %v, batch %d: %d of %d answers wrong", of.name, hotKey, batch, wrong, p.stream.events)
				}
			}
		}
	}
	// A store that forgets or never forgets is found out.
	for name, c := range map[string]claimer{"forgets": always(true), "never forgets": always(false)} {
		s := newStream(1e4, 10, false)
		p := &player{stream: s, claimer: c, batch: 1}
		p.warm(t, 0)
		if p.check() == 0 {
			t.Errorf("a store that %s passes", name)
		}
	}
}

type always bool

func (a always) claim(dedup.Key, string, dedup.Time) (bool, error) { return bool(a), nil }
