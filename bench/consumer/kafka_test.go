//go:build kafka

package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// TestKafkaFaults runs faults of ordinary use on Apache Kafka, Postgres and Redis.
func TestKafkaFaults(t *testing.T) {
	kafka := servertest.SharedKafka(t)
	for name, test := range map[string]func(*testing.T, *cluster){
		"groups-postgres": testTwoGroupsOnPostgres,
		"groups-redis":    testTwoGroupsOnRedis,
		"keyed-by-user":   testKeyedByUser,
		"dropped-reply":   testDroppedReply,
		"handler-commits": testHandlerCommits,
		"frozen-member":   testFrozenMember,
		"migrate":         testMigrate,
		"large-records":   testLargeRecords,
		"handler-hangs":   testHandlerHangs,
		"redis-outage":    testRedisOutageAndRebalances,
		"redis-late":      testRedisStartsLater,
		"recreated":       func(t *testing.T, c *cluster) { testRecreatedDeadLetterTopic(t, c, kafka) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newTopics(t, kafka, name, faultPartitions))
		})
	}
}

const faultPartitions = 8

// newTopics returns a cluster whose group and topics have the name.
func newTopics(tb testing.TB, kafka *servertest.Cluster, name string, partitions int) *cluster {
	kafka.CreateTopic(tb, name, partitions, 1)
	kafka.CreateTopic(tb, name+".dlt", 1, 1)
	c := connect(tb, kafka.Addr)
	c.group, c.topic, c.deadLetterTopic = name, name, name+".dlt"
	return c
}

// defaults returns a configuration with only the required fields, and the logger and hook of the test.
func (c *cluster) defaults(handler consumer.Handler) consumer.Config {
	return consumer.Config{
		Group: c.group, Topics: []string{c.topic}, DeadLetterTopic: c.deadLetterTopic, DedupKey: dedupKey, Handler: handler,
		Logger: c.config(handler).Logger, Hook: c,
	}
}

func newRedis(tb testing.TB, url string, lifetimes dedup.Lifetimes) *redis.Store {
	client, err := redis.Dial(url + "?dial_timeout=1m&write_timeout=1m")
	assert.NilError(tb, err)
	tb.Cleanup(client.Close)
	store, err := redis.New(client, redis.Options{Lifetimes: lifetimes})
	assert.NilError(tb, err)
	return store
}

func testTwoGroupsOnPostgres(t *testing.T, c *cluster) {
	l := newLedger(t, longLease)
	c.testTwoGroups(consumer.ExactlyOnce(l.Store, book), l.booked)
}

func testTwoGroupsOnRedis(t *testing.T, c *cluster) {
	c.testTwoGroups(atLeastOnce(newRedis(t, servertest.NewRedis(t).Address(), longLease), c.send), c.sent)
	c.awaitLog("the dedup store can lose keys", 1) // This Redis does not persist them.
}

// Redis is the only store, so the records must wait for it, and its settings must still be checked.
func testRedisStartsLater(t *testing.T, c *cluster) {
	server := servertest.NewRedis(t)
	server.Kill()
	c.produce(0, numbered(0, 0, 10)...)
	c.start(c.defaults(atLeastOnce(newRedis(t, server.Address(), longLease), c.send)))
	c.awaitLog("checking the dedup store failed", 1)
	c.awaitLog("record is waiting", 1)
	assert.Equal(t, len(c.sent()), 0)
	server.Restart()
	c.awaitLog("the dedup store can lose keys", 1)
	c.awaitCommit(0, 10)
	assert.Equal(t, len(c.sent()), 10)
}

func (c *cluster) testTwoGroups(handler consumer.Handler, processed func() []string) {
	consume := func(group, scope string, end int64) {
		c.group = c.topic + group
		config := c.defaults(handler)
		config.Scope = scope
		stop := c.start(config)
		c.awaitCommit(0, end)
		stop()
	}
	c.produce(0, numbered(0, 0, 100)...)
	consume("-first", "", 100)
	consume("-second", c.topic+"-second", 100)
	assert.Equal(c, len(processed()), 200)

	// A renamed group does not read the old records again, and recognises a duplicate of one.
	c.produce(0, numbered(0, 99, 101)...)
	consume("-renamed", c.topic+"-first", 102)
	assert.Equal(c, len(processed()), 201)
	assert.Equal(c, len(c.eventsOf(consumer.Duplicate)), 1)

	// A scope need not be a group.
	consume("-third", "no group", 102)
	assert.Equal(c, len(processed()), 302)
}

func testKeyedByUser(t *testing.T, c *cluster) {
	ids := byUser(0, 3, 0, 30)
	c.produce(0, ids...)
	c.produce(0, ids...)
	config := c.defaults(atLeastOnce(newRedis(t, servertest.NewRedis(t).Address(), longLease), c.send))
	config.Concurrency = 4
	c.start(config)
	c.awaitCommit(0, 60)
	assertKeyOrder(t, c.sent(), ids)
}

func testDroppedReply(t *testing.T, c *cluster) {
	var charges atomic.Int32
	provider := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		charges.Add(1)
		panic(http.ErrAbortHandler) // closes the connection
	}))
	defer provider.Close()
	l := newLedger(t, dedup.Lifetimes{Lease: 4 * time.Second})
	c.produce(0, "a", "a")
	c.start(c.defaults(consumer.AtMostOnce(l.Store, func(context.Context, consumer.Record) error {
		response, err := http.Post(provider.URL, "", nil)
		if err != nil {
			return err
		}
		return response.Body.Close()
	})))
	c.awaitCommit(0, 2)
	assert.Equal(t, charges.Load(), int32(1))
	letters := c.deadLetters()
	assert.Equal(t, len(letters), 2)
	for _, letter := range letters {
		assert.Equal(t, letter.Class, deadletter.UnknownOutcome)
	}
}

// The transaction has no Commit method, so the handler tries an assertion and SQL.
func testHandlerCommits(t *testing.T, c *cluster) {
	l := newLedger(t, longLease)
	statements := []string{"COMMIT", "SELECT 1", "SELECT 1; END", "COMMIT AND CHAIN", "ROLLBACK", "ROLLBACK; BEGIN"}
	c.produce(0, statements...)
	config := c.defaults(consumer.ExactlyOnceBatch(l.Store, 500,
		func(ctx context.Context, tx postgres.Tx, records []consumer.Record) error {
			_, canCommit := tx.(interface{ Commit(context.Context) error })
			assert.Check(t, !canCommit)
			for _, r := range records {
				book(ctx, tx, r)
				tx.Exec(ctx, idOf(r.Record))
			}
			return nil
		}))
	config.Attempts = 2
	c.start(config)
	c.awaitCommit(0, int64(len(statements)))
	assert.DeepEqual(t, l.booked(), []string{"SELECT 1"})
	assert.Equal(t, len(c.deadLetters()), len(statements)-1)
}

// A frozen member has open transactions for the first records of six partitions, which is more than the healthy
// member has connections. The payments example has a test with a real SIGSTOP.
func testFrozenMember(t *testing.T, c *cluster) {
	const held = 6
	lifetimes := dedup.Lifetimes{Lease: 15 * time.Second}
	l := newLedger(t, lifetimes)
	frozen := openLedger(t, l.pool.Config().ConnString()+" pool_max_conns=8", lifetimes)
	c.start(c.defaults(consumer.ExactlyOnce(l.Store, book)))
	c.produce(held, "joined")
	c.awaitCommit(held, 1)

	thawed, thaw := context.WithCancel(t.Context())
	defer thaw()
	var holding sync.WaitGroup
	results := make(chan error, held)
	for p := range int32(held) {
		holding.Add(1)
		go func() {
			r := consumer.Record{Record: c.record(p, numbered(p, 0, 1)[0])}
			keys := []dedup.Key{dedup.Scoped(c.group, key(idOf(r.Record)))}
			results <- frozen.Transact(t.Context(), keys, dedup.Now(), func(tx postgres.Tx, _ []int) error {
				err := book(t.Context(), tx, r)
				holding.Done()
				<-thawed.Done()
				return err
			})
		}()
	}
	holding.Wait()
	for p := range int32(held) {
		c.produce(p, numbered(p, 0, 5)...)
	}
	c.awaitWaits(dedup.ErrInProgress, held)
	c.produce(held+1, numbered(held+1, 0, 5)...)
	c.awaitCommit(held+1, 5)
	assert.Equal(t, len(l.booked()), 1+5)

	for p := range int32(held) {
		c.awaitCommit(p, 5)
	}
	thaw()
	for range held {
		assert.Assert(t, receive(t, results) != nil)
	}
	assert.Equal(t, len(l.booked()), 1+5+5*held)
	assert.Equal(t, len(c.deadLetters()), 0)
}

func testMigrate(t *testing.T, c *cluster) {
	l := newLedger(t, longLease)
	released, release := context.WithCancel(t.Context())
	c.produce(0, "open")
	c.start(c.defaults(consumer.ExactlyOnce(l.Store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
		if c.send(ctx, r); r.Partition == 0 {
			<-released.Done()
		}
		return book(ctx, tx, r)
	})))
	c.awaitSent(1)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	assert.NilError(t, l.Migrate(ctx))
	unrelated, err := postgres.New(l.pool, postgres.Options{Lifetimes: longLease, Table: "unrelated"})
	assert.NilError(t, err)
	assert.NilError(t, unrelated.Migrate(ctx))
	c.produce(1, "later")
	c.awaitCommit(1, 1)
	assert.DeepEqual(t, l.booked(), []string{"later"})
	release()
	c.awaitCommit(0, 1)
}

func reject(context.Context, consumer.Record) error { return consumer.Permanent(errBusy) }

func testRecreatedDeadLetterTopic(t *testing.T, c *cluster, kafka *servertest.Cluster) {
	config := c.defaults(atLeastOnce(newLedger(t, longLease).Store, reject))
	config.Concurrency = 8
	c.start(config)
	c.produce(0, "before")
	c.awaitCommit(0, 1)

	_, err := c.admin.DeleteTopic(t.Context(), c.deadLetterTopic)
	assert.NilError(t, err)
	servertest.Eventually(t, func() error {
		topics, err := c.admin.ListTopics(t.Context())
		if err == nil && topics.Has(c.deadLetterTopic) {
			err = errors.New("the topic still exists")
		}
		return err
	})
	kafka.CreateTopic(t, c.deadLetterTopic, 1, 1)
	c.produce(0, numbered(0, 0, 20)...)
	c.awaitCommit(0, 21)
	c.awaitWaits(kerr.UnknownTopicID, 1)
	assert.Equal(t, len(c.deadLetters()), 20)
}

// The first record is too large for a client with default settings, and the second for the dead-letter topic.
func testLargeRecords(t *testing.T, c *cluster) {
	var records []*kgo.Record
	for _, size := range []int{1_000_091, 1_048_400, 100} {
		r := c.record(0, fmt.Sprint(size))
		noise := make([]byte, size-len(r.Value))
		rand.NewChaCha8([32]byte{}).Read(noise)
		r.Value = append(r.Value, noise...)
		c.produceRecords(r)
		records = append(records, r)
	}
	c.start(c.defaults(atLeastOnce(newLedger(t, longLease).Store, reject)))
	c.awaitCommit(0, 3)
	letters := c.deadLetters()
	assert.Equal(t, len(letters), 3)
	assert.Assert(t, letters[0].Reference == "" && letters[1].RefersTo(records[1]) && letters[2].Reference == "")
	c.awaitLog("only refers to its record", 1)
}

func testHandlerHangs(t *testing.T, c *cluster) {
	store := newRedis(t, servertest.NewRedis(t).Address(), dedup.Lifetimes{Lease: 2 * time.Second})
	released, release := context.WithCancel(t.Context())
	defer release()
	c.produce(3, "honours its context")
	c.produce(5, "ignores its context")
	c.start(c.defaults(atLeastOnce(store, func(ctx context.Context, r consumer.Record) error {
		if r.Partition == 5 {
			<-released.Done()
			return c.send(ctx, r)
		}
		<-ctx.Done()
		return ctx.Err()
	})))
	c.awaitLog(`partition=3 offset=0 attempt=1 error="the handler exceeded Config.Timeout of 1s`, 1)
	c.awaitLog(`WARN msg="record is waiting" topic=handler-hangs partition=5 offset=0 error="still waiting for the`, 1)
	c.awaitCommit(3, 1)
	assert.Assert(t, is.Contains(c.deadLetters()[0].Error, "exceeded Config.Timeout"))
	release()
	c.awaitCommit(5, 1)
	assert.Equal(t, len(c.sent()), 1)
}

// Redis is killed while the consumers are idle, and one of them stops during the outage.
func testRedisOutageAndRebalances(t *testing.T, c *cluster) {
	const partitions, step = faultPartitions, 250
	// With everysec, Redis holds back acknowledged writes while a slow disk syncs, and the kill would lose them.
	server := servertest.NewRedis(t, "--appendonly", "yes", "--appendfsync", "no")
	store := newRedis(t, server.Address(), longLease)

	var calls [2]atomic.Int32
	start := func(i int) func() {
		return c.start(c.config(atLeastOnce(store, func(ctx context.Context, r consumer.Record) error {
			if idOf(r.Record) == "poison" {
				return errBusy
			}
			calls[i].Add(1)
			return c.send(ctx, r)
		})))
	}
	// Each call starts with duplicates of the last 10% of the previous call.
	var n int
	var end int64
	produce := func(count int) {
		from := max(0, n-count/10)
		n += count
		end += int64(n - from)
		for p := range int32(partitions) {
			c.produce(p, numbered(p, from, n)...)
		}
	}
	awaitCommits := func() {
		for p := range int32(partitions) {
			c.awaitCommit(p, end)
		}
	}
	stopFirst := start(0)
	produce(step)
	c.awaitSent(1)
	start(1)
	c.await("the second consumer", func() bool {
		produce(10)
		time.Sleep(10 * time.Millisecond)
		return calls[1].Load() > 0
	})
	awaitCommits()

	server.Kill()
	produce(step)
	c.awaitWaits(dedup.ErrStoreDown, 20)
	stopFirst()
	assert.Equal(t, len(c.sent()), partitions*(n-step))
	server.Restart()
	produce(step)
	awaitCommits()
	c.assertInOrder(partitions, n)

	c.produce(0, "poison")
	c.awaitCommit(0, end+1)
	letters := c.deadLetters()
	assert.Equal(t, len(letters), 1)
	assert.Equal(t, letters[0].DedupTTL, longLease.TTL)
}
