//go:build kafka

package consumer_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// BenchmarkKafka alternates between Run and a hand-written peer, on Apache Kafka and real stores. Both read the
// same records of 200 bytes, which have 10,000 record keys and no duplicates. Postgres flushes each commit.
func BenchmarkKafka(b *testing.B) {
	kafka := servertest.Kafka(b, servertest.KafkaOptions{})

	// The target for the ratio is 0.5.
	b.Run("PostgresBatch", func(b *testing.B) {
		db := newBenchDatabase(b, defaultPool)
		handler := consumer.ExactlyOnceBatch(db.store, 500,
			func(ctx context.Context, tx postgres.Tx, records []consumer.Record) error {
				ids := make([]string, len(records))
				for i, r := range records {
					ids[i] = string(r.DedupKey)
				}
				_, err := tx.Exec(ctx, "INSERT INTO ledger SELECT unnest($1::text[])", ids)
				return err
			})
		r := newRace(b, kafka, 6, 200_000)
		r.reset = db.reset
		r.compare(r.run(handler, 0), r.poll(db.book))
	})

	// The target is 3 round trips. The peer needs 1, because it claims and books in one statement.
	b.Run("Postgres", func(b *testing.B) {
		db := newBenchDatabase(b, defaultPool)
		handler := consumer.ExactlyOnce(db.store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
			_, err := tx.Exec(ctx, "INSERT INTO ledger VALUES ($1)", string(r.DedupKey))
			return err
		})
		r := newRace(b, kafka, 6, 10_000)
		r.reset = db.reset
		var roundTrips int64
		r.compare(func(ctx context.Context) {
			before := db.writes.Load()
			r.run(handler, 0)(ctx)
			roundTrips += db.writes.Load() - before
		}, r.poll(oneByOne(db.book)))
		// A run has about 50 round trips that do not belong to a record, mostly for its audits.
		perRecord := float64(roundTrips) / float64(r.records) / float64(b.N)
		b.ReportMetric(math.Round(100*perRecord)/100, "round-trips/record")
	})

	// The peer makes one SET NX per record, so it would lose a record in a crash.
	b.Run("Redis", func(b *testing.B) {
		client, err := redis.Dial(servertest.NewRedis(b, "--appendonly", "yes").Address())
		assert.NilError(b, err)
		defer client.Close()
		store, err := redis.New(client, redis.Options{Lifetimes: longLease})
		assert.NilError(b, err)
		setNX := func(ctx context.Context, records []*kgo.Record) error {
			return client.Do(ctx, client.B().Set().Key(idOf(records[0])).Value("1").Nx().Ex(longLease.TTL).Build()).Error()
		}
		for _, threads := range []int{0, 64} {
			b.Run(fmt.Sprint("threads=", threads), func(b *testing.B) {
				r := newRace(b, kafka, 6, 50_000)
				r.reset = func() { assert.NilError(b, client.Do(b.Context(), client.B().Flushall().Build()).Error()) }
				r.compare(r.run(atLeastOnce(store, doNothing), threads), r.poll(oneByOne(setNX)))
			})
		}
	})

	// The peer only counts records, so this shows what Run itself costs.
	b.Run("Memory", func(b *testing.B) {
		r := newRace(b, kafka, 6, 500_000)
		r.compare(
			func(ctx context.Context) { r.run(atLeastOnce(newTable(b), doNothing), 0)(ctx) },
			r.poll(func(context.Context, []*kgo.Record) error { return nil }))
	})

	// With a constant time, the threads call Redis all at once and wait for each other.
	for _, spread := range []time.Duration{0, 5 * time.Millisecond} {
		b.Run(fmt.Sprint("Threads/Memory/spread=", spread), func(b *testing.B) {
			benchmarkThreads(b, kafka, newTable(b), spread)
		})
		b.Run(fmt.Sprint("Threads/Redis/spread=", spread), func(b *testing.B) {
			server := servertest.NewRedis(b, "--appendonly", "yes")
			benchmarkThreads(b, kafka, newRedis(b, server.Address(), longLease), spread)
		})
	}
}

// BenchmarkEmptyHandler checks BenchmarkDedup of package dedup against a real consumer, which reads one partition from
// Apache Kafka. The stores have the same settings as there, and a thread is a caller, so the records/s should be alike.
func BenchmarkEmptyHandler(b *testing.B) {
	kafka := servertest.Kafka(b, servertest.KafkaOptions{})
	run := func(b *testing.B, store dedup.Store) {
		for _, threads := range []int{1, 16} {
			b.Run(fmt.Sprint("callers=", threads), func(b *testing.B) {
				r := newRace(b, kafka, 1, 10_000)
				r.reportRate(r.run(atLeastOnce(store, doNothing), threads))
			})
		}
	}
	b.Run("store=redis", func(b *testing.B) {
		server := servertest.NewRedis(b, "--appendonly", "yes", "--appendfsync", "always")
		run(b, newRedis(b, server.Address(), longLease))
	})
	b.Run("store=redis-no-fsync", func(b *testing.B) { run(b, newRedis(b, servertest.NewRedis(b).Address(), longLease)) })
	b.Run("store=postgres", func(b *testing.B) { run(b, newBenchDatabase(b, 32).store) })
	b.Run("store=postgres-default-pool", func(b *testing.B) { run(b, newBenchDatabase(b, defaultPool).store) })
}

// benchmarkThreads runs 64 threads on one partition. The handler takes 10 ms, plus or minus up to spread.
// The target is 0.85 of the ideal 6,400 records/s, and the time in the store counts against it.
func benchmarkThreads(b *testing.B, kafka *servertest.Cluster, store dedup.Store, spread time.Duration) {
	const threads, work = 64, 10 * time.Millisecond
	r := newRace(b, kafka, 1, 30_000)
	handler := atLeastOnce(store, func(_ context.Context, record consumer.Record) error {
		random := rand.New(rand.NewPCG(1, uint64(record.Offset)))
		time.Sleep(work - spread + time.Duration(random.Int64N(int64(2*spread)+1)))
		return nil
	})
	rate := r.reportRate(r.run(handler, threads))
	b.ReportMetric(rate*work.Seconds()/threads, "rate-ratio")
}

func doNothing(context.Context, consumer.Record) error { return nil }

// A race lets consumers of different groups read one topic, and times each from its first fetch to its last record.
type race struct {
	*cluster
	b       *testing.B
	records int64
	reset   func()

	groups   int
	began    atomic.Pointer[time.Time]
	finished atomic.Int64
	done     func()
}

var races int

func newRace(b *testing.B, kafka *servertest.Cluster, partitions int, records int64) *race {
	races++
	c := newTopics(b, kafka, fmt.Sprint("race", races), partitions)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range records {
		user := random.IntN(10_000)
		r := c.record(int32(user%partitions), fmt.Sprintf("%d:%016x-%d", user, random.Uint64(), i))
		r.Value = make([]byte, 200)
		c.client.Produce(b.Context(), r, func(_ *kgo.Record, err error) { assert.Check(b, err) })
	}
	assert.NilError(b, c.client.Flush(b.Context()))
	return &race{cluster: c, b: b, records: records, reset: func() {}}
}

func (r *race) compare(ours, peer func(context.Context)) {
	var ourTime, peerTime time.Duration
	for r.b.Loop() {
		peerTime += r.measure(peer)
		ourTime += r.measure(ours)
	}
	total := float64(r.records) * float64(r.b.N)
	r.b.ReportMetric(total/peerTime.Seconds(), "peer-records/s")
	r.b.ReportMetric(total/ourTime.Seconds(), "records/s")
	r.b.ReportMetric(peerTime.Seconds()/ourTime.Seconds(), "rate-ratio")
}

// reportRate times a consumer without a peer, and returns its records per second.
func (r *race) reportRate(consume func(context.Context)) float64 {
	var took time.Duration
	for r.b.Loop() {
		took += r.measure(consume)
	}
	rate := float64(r.records) * float64(r.b.N) / took.Seconds()
	r.b.ReportMetric(rate, "records/s")
	return rate
}

func (r *race) measure(consume func(context.Context)) (took time.Duration) {
	ctx, stop := context.WithCancel(r.Context())
	defer stop()
	r.reset()
	r.groups++
	r.group = fmt.Sprint(r.topic, "-", r.groups)
	r.began.Store(nil)
	r.finished.Store(0)
	r.done = func() {
		took = time.Since(*r.began.Load())
		stop()
	}
	runtime.GC()
	consume(ctx)
	return took
}

func (r *race) OnFetchBatchRead(kgo.BrokerMetadata, string, int32, kgo.FetchBatchMetrics) {
	r.began.CompareAndSwap(nil, new(time.Now()))
}

func (r *race) OnEvent(e consumer.Event) {
	if e.Kind != consumer.Processed {
		r.b.Errorf("unexpected event %s: %v", e.Kind, e.Err)
	}
	r.count(1)
}

func (r *race) count(records int) {
	if r.finished.Add(int64(records)) == r.records {
		r.done()
	}
}

// run returns a consumer that calls Run.
func (r *race) run(handler consumer.Handler, threads int) func(context.Context) {
	return func(ctx context.Context) {
		config := r.defaults(handler)
		config.Concurrency, config.Hook = threads, r
		config.Scope = r.group // Each group processes the whole topic again.
		assert.NilError(r, consumer.Run(ctx, config, r.seeds, kgo.WithHooks(r)))
	}
}

type pollFunc = func(context.Context, []*kgo.Record) error

// poll returns a bare franz-go consumer that calls handle once per poll.
func (r *race) poll(handle pollFunc) func(context.Context) {
	return func(ctx context.Context) {
		client, err := kgo.NewClient(r.seeds, kgo.ConsumerGroup(r.group), kgo.ConsumeTopics(r.topic), kgo.WithHooks(r))
		assert.NilError(r, err)
		defer client.Close()
		for ctx.Err() == nil {
			records := client.PollFetches(ctx).Records()
			assert.NilError(r, handle(ctx, records))
			r.count(len(records))
		}
	}
}

func oneByOne(handle pollFunc) pollFunc {
	return func(ctx context.Context, records []*kgo.Record) error {
		for i := range records {
			if err := handle(ctx, records[i:i+1]); err != nil {
				return err
			}
		}
		return nil
	}
}

// A benchDatabase has a ledger, the store and the peer's table of IDs. It counts the writes to its connections.
type benchDatabase struct {
	b      *testing.B
	pool   *pgxpool.Pool
	store  *postgres.Store
	writes atomic.Int64
}

// defaultPool is the number of connections that pgxpool allows on a machine with up to four cores.
const defaultPool = 4

func newBenchDatabase(b *testing.B, connections int) *benchDatabase {
	db := &benchDatabase{b: b}
	config, err := pgxpool.ParseConfig(fmt.Sprint(servertest.Postgres(b), " pool_max_conns=", connections))
	assert.NilError(b, err)
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return countingConn{conn, &db.writes}, err
	}
	db.pool, err = pgxpool.NewWithConfig(b.Context(), config)
	assert.NilError(b, err)
	b.Cleanup(db.pool.Close)
	db.store, err = postgres.New(db.pool, postgres.Options{Lifetimes: longLease})
	assert.NilError(b, err)
	assert.NilError(b, db.store.Migrate(b.Context()))
	_, err = db.pool.Exec(b.Context(), "CREATE TABLE ledger (id text); CREATE TABLE seen (id text PRIMARY KEY)")
	assert.NilError(b, err)
	return db
}

func (db *benchDatabase) reset() {
	_, err := db.pool.Exec(db.b.Context(), "TRUNCATE ledger, seen, dedup_claims; CHECKPOINT")
	assert.NilError(db.b, err)
}

// book is the hand-written peer.
func (db *benchDatabase) book(ctx context.Context, records []*kgo.Record) error {
	ids := make([]string, len(records))
	for i, r := range records {
		ids[i] = string(r.Headers[0].Value)
	}
	_, err := db.pool.Exec(ctx, `
		WITH fresh AS (INSERT INTO seen SELECT unnest($1::text[]) ON CONFLICT DO NOTHING RETURNING id)
		INSERT INTO ledger SELECT id FROM fresh`, ids)
	return err
}

type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}
