package consumer_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/poll"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

const (
	group, topic, deadLetterTopic = "mailer", "emails", "emails.dlt"

	// private starts the key and the value of each record. It must never be logged.
	private = "private-"
)

// A cluster has the two topics. It also collects the logs and events of its consumers, and the calls of their handlers.
type cluster struct {
	testing.TB
	fake   *kfake.Cluster // nil on Apache Kafka
	seeds  kgo.Opt
	client *kgo.Client
	admin  *kadm.Client

	// These differ from the constants if tests share a broker.
	group, topic, deadLetterTopic string

	mu     sync.Mutex
	logs   strings.Builder
	calls  []string
	events map[consumer.Kind][]consumer.Event
}

func newCluster(tb testing.TB, partitions int32) *cluster {
	fake, err := kfake.NewCluster(
		kfake.BrokerConfigs(map[string]string{"group.consumer.heartbeat.interval.ms": "100"}),
		kfake.NumBrokers(1), kfake.SeedTopics(partitions, topic), kfake.SeedTopics(1, deadLetterTopic))
	assert.NilError(tb, err)
	tb.Cleanup(fake.Close)
	c := connect(tb, fake.ListenAddrs()...)
	c.fake = fake
	return c
}

func connect(tb testing.TB, brokers ...string) *cluster {
	c := &cluster{TB: tb, seeds: kgo.SeedBrokers(brokers...), events: map[consumer.Kind][]consumer.Event{}}
	c.group, c.topic, c.deadLetterTopic = group, topic, deadLetterTopic
	c.client = c.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(1_048_588))
	c.admin = kadm.NewClient(c.client)
	tb.Cleanup(func() {
		logs := c.logged()
		assert.Check(tb, !strings.Contains(logs, private) && !strings.Contains(logs, fmt.Sprintf("%x", private)))
		if tb.Failed() {
			tb.Log(logs[max(0, len(logs)-4096):])
		}
	})
	return c
}

func (c *cluster) newClient(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, c.seeds, kgo.DisableClientMetrics())...)
	assert.NilError(c, err)
	c.Cleanup(client.Close)
	return client
}

// record returns a record whose header has the ID. Its record key is the part of the ID before a colon, if any.
func (c *cluster) record(partition int32, id string) *kgo.Record {
	user, _, _ := strings.Cut(id, ":")
	return &kgo.Record{
		Topic: c.topic, Partition: partition, Key: key(user), Value: []byte(private + "value"),
		Headers: []kgo.RecordHeader{{Key: "id", Value: key(id)}},
	}
}

func key(id string) dedup.Key { return dedup.Key(private + id) }

func storedKey(id string) dedup.Key { return dedup.Scoped(group, key(id)) }

func dedupKey(_ context.Context, r *kgo.Record) (dedup.Key, error) { return r.Headers[0].Value, nil }

func idOf(r *kgo.Record) string { return strings.TrimPrefix(string(r.Headers[0].Value), private) }

func (c *cluster) produce(partition int32, ids ...string) {
	var records []*kgo.Record
	for _, id := range ids {
		records = append(records, c.record(partition, id))
	}
	c.produceRecords(records...)
}

func (c *cluster) produceRecords(records ...*kgo.Record) {
	assert.NilError(c, c.client.ProduceSync(c.Context(), records...).FirstErr())
}

// config allows one attempt, so that anything that wrongly counts as an attempt causes a dead letter.
func (c *cluster) config(handler consumer.Handler) consumer.Config {
	return consumer.Config{
		Group: c.group, Topics: []string{c.topic}, DeadLetterTopic: c.deadLetterTopic,
		DedupKey: dedupKey, Handler: handler, Hook: c,
		Attempts: 1, MinBackoff: time.Millisecond, MaxBackoff: 10 * time.Millisecond, GracePeriod: time.Hour,
		Logger: slog.New(slog.NewTextHandler(c, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
}

// start runs a consumer. The function stop shuts it down and waits for that.
func (c *cluster) start(config consumer.Config, options ...kgo.Opt) (stop func()) {
	ctx, cancel := context.WithCancel(c.Context())
	return c.startContext(ctx, cancel, config, options...)
}

func (c *cluster) startContext(
	ctx context.Context, cancel func(), config consumer.Config, options ...kgo.Opt,
) (stop func()) {
	defaults := []kgo.Opt{
		c.seeds, kgo.AutoCommitInterval(100 * time.Millisecond), kgo.HeartbeatInterval(100 * time.Millisecond),
	}
	done := make(chan error, 1)
	go func() { done <- consumer.Run(ctx, config, append(defaults, options...)...) }()
	stop = sync.OnceFunc(func() {
		cancel()
		assert.Check(c, receive(c, done))
	})
	c.Cleanup(stop)
	return stop
}

// noPeriodicCommit leaves only the commits at a rebalance and at shutdown.
var noPeriodicCommit = kgo.AutoCommitInterval(time.Hour)

// Write collects a log line.
func (c *cluster) Write(line []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.logs.Write(line)
}

func (c *cluster) logged() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.logs.String()
}

// OnEvent collects an event.
func (c *cluster) OnEvent(e consumer.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events[e.Kind] = append(c.events[e.Kind], e)
}

func (c *cluster) eventsOf(kind consumer.Kind) []consumer.Event {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.events[kind])
}

// awaitWaits waits until records have been held up n times by the cause.
func (c *cluster) awaitWaits(cause error, n int) {
	c.Helper()
	c.await(fmt.Sprint(n, " waits for: ", cause), func() bool {
		other := func(e consumer.Event) bool { return !errors.Is(e.Err, cause) }
		return len(slices.DeleteFunc(c.eventsOf(consumer.Waiting), other)) >= n
	})
	c.awaitLog("record is waiting", 1)
}

// send is a handler function that always succeeds.
func (c *cluster) send(_ context.Context, r consumer.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, idOf(r.Record))
	return nil
}

// sent returns the IDs of the records that were passed to send.
func (c *cluster) sent() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.calls)
}

// patience only limits a test that fails. Beside the crash tests, a consumer can be slower than 30 records/s.
const patience = 3 * time.Minute

func (c *cluster) await(what string, done func() bool) {
	c.Helper()
	poll.WaitOn(c, func(poll.LogT) poll.Result {
		if done() {
			return poll.Success()
		}
		return poll.Continue("waiting for %s", what)
	}, poll.WithTimeout(patience), poll.WithDelay(10*time.Millisecond))
}

func (c *cluster) awaitLog(text string, times int) {
	c.Helper()
	c.await(text, func() bool { return strings.Count(c.logged(), text) >= times })
}

func (c *cluster) awaitSent(n int) {
	c.Helper()
	c.await(fmt.Sprint(n, " calls"), func() bool { return len(c.sent()) >= n })
}

func (c *cluster) awaitCommit(partition int32, offset int64) {
	c.Helper()
	c.await(fmt.Sprint("a commit of offset ", offset), func() bool { return c.committed(partition) == offset })
}

func receive[T any](tb testing.TB, from <-chan T) (value T) {
	tb.Helper()
	select {
	case value = <-from:
	case <-time.After(patience):
		tb.Fatal("nothing was received")
	}
	return value
}

// committed returns 0 if the group has not committed.
func (c *cluster) committed(partition int32) int64 {
	offsets, _ := c.admin.FetchOffsets(c.Context(), c.group) // fails until the group exists
	offset, _ := offsets.Lookup(c.topic, partition)
	return max(offset.At, 0)
}

func (c *cluster) deadLetters() (letters []headers.Letter) {
	ends, err := c.admin.ListEndOffsets(c.Context(), c.deadLetterTopic)
	assert.NilError(c, errors.Join(err, ends.Error()))
	client := c.newClient(kgo.ConsumeTopics(c.deadLetterTopic))
	for int64(len(letters)) < ends[c.deadLetterTopic][0].Offset {
		for r := range client.PollFetches(c.Context()).RecordsAll() {
			letter, err := headers.Parse(r)
			assert.NilError(c, err)
			assert.Equal(c, bytes.HasPrefix(r.Value, []byte(private+"value")), letter.Reference == "")
			letters = append(letters, letter)
		}
	}
	return letters
}

var longLease = dedup.Lifetimes{Lease: time.Hour, TTL: 24 * time.Hour}

func newTable(tb testing.TB) *memory.Table {
	table, err := memory.New(memory.Options{Lifetimes: longLease})
	assert.NilError(tb, err)
	return table
}

// A testStore is a bolt store with outages, and with a clock that tests advance to end leases and TTLs.
type testStore struct {
	dedup.Store
	down  atomic.Bool
	ahead atomic.Int64
}

func newStore(tb testing.TB) *testStore {
	file, err := bolt.Open(filepath.Join(tb.TempDir(), "claims"), bolt.Options{Lifetimes: longLease})
	assert.NilError(tb, err)
	tb.Cleanup(func() { file.Close() })
	return &testStore{Store: file}
}

var errRefused = errors.New("connection refused")

func (s *testStore) Unwrap() dedup.Store { return s.Store }

func (s *testStore) advance(d time.Duration) { s.ahead.Add(int64(d)) }

func (s *testStore) expireLeases() { s.advance(2 * longLease.Lease) }

func (s *testStore) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if s.down.Load() {
		return dedup.Claim{}, errRefused
	}
	return s.Store.Claim(ctx, key, now+dedup.Time(s.ahead.Load()))
}

func (s *testStore) Complete(
	ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time,
) error {
	if s.down.Load() {
		return errRefused
	}
	return s.Store.Complete(ctx, key, token, result, now+dedup.Time(s.ahead.Load()))
}

// A ledger is a Postgres store, and a table in which handlers book the IDs of their records.
type ledger struct {
	*postgres.Store
	tb   testing.TB
	pool *pgxpool.Pool
}

// newLedger returns an empty ledger with a pool of four connections, the default on a small machine.
func newLedger(tb testing.TB, lifetimes dedup.Lifetimes) *ledger {
	l := openLedger(tb, servertest.Postgres(tb)+" pool_max_conns=4", lifetimes)
	assert.NilError(tb, l.Migrate(tb.Context()))
	_, err := l.pool.Exec(tb.Context(), "CREATE TABLE ledger (serial bigserial, id text)")
	assert.NilError(tb, err)
	return l
}

func openLedger(tb testing.TB, dsn string, lifetimes dedup.Lifetimes) *ledger {
	pool, err := pgxpool.New(tb.Context(), dsn)
	assert.NilError(tb, err)
	tb.Cleanup(pool.Close)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
	assert.NilError(tb, err)
	return &ledger{store, tb, pool}
}

func book(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
	_, err := tx.Exec(ctx, "INSERT INTO ledger (id) VALUES ($1)", idOf(r.Record))
	return err
}

// booked returns the IDs in the order in which they were booked.
func (l *ledger) booked() []string {
	rows, _ := l.pool.Query(l.tb.Context(), "SELECT id FROM ledger ORDER BY serial")
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	assert.NilError(l.tb, err)
	return ids
}
