//go:build kafka

package consumer_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// TestKafkaOutcomes repeats the tests of outcomes and of waiting on Apache Kafka, Postgres and Redis.
func TestKafkaOutcomes(t *testing.T) {
	t.Parallel()
	kafka := servertest.SharedKafka(t)
	for name, test := range map[string]func(*testing.T, *cluster, newHandler){
		"finished":  testFinishedRecordsStayFinished,
		"release":   testBadRelease,
		"corrected": testCorrectedRecords,
		"failing":   func(t *testing.T, c *cluster, h newHandler) { testFailingKeys(t, c, h, 8) },
		"queue":     testFinishedJobDoesNotQueueBehindRetries,
		"registry": func(t *testing.T, c *cluster, h newHandler) {
			testRegistryOutage(t, c, h, outages["unavailable"])
		},
	} {
		for guarantee, handler := range serverHandlers {
			t.Run(name+"/"+guarantee, func(t *testing.T) {
				t.Parallel()
				topic := fmt.Sprint(name, "-", guarantee, "-", time.Now().UnixNano())
				test(t, newTopics(t, kafka, topic, 3), handler)
			})
		}
	}
}

// TestKafkaRepairs repeats the tests of marks, shutdowns and outages on Apache Kafka, Postgres and Redis.
func TestKafkaRepairs(t *testing.T) {
	t.Parallel()
	kafka := servertest.SharedKafka(t)
	topics := func(t *testing.T, partitions int) *cluster {
		return newTopics(t, kafka, fmt.Sprint("repairs-", time.Now().UnixNano()), partitions)
	}
	redis := func(t *testing.T) dedup.Store { return newRedis(t, servertest.NewRedis(t).Address(), longLease) }
	t.Run("marks", func(t *testing.T) { testIgnoredMarks(t, topics(t, 1), newLedger(t, longLease).Store) })
	t.Run("charge", func(t *testing.T) { testCancelledCharge(t, topics(t, 1), newLedger(t, longLease).Store) })
	t.Run("email", func(t *testing.T) { testCancelledEmail(t, topics(t, 1), redis(t)) })
	t.Run("outage", func(t *testing.T) { testResumeTogether(t, topics(t, 24), redis(t)) })
}

// Every partition is in an outage when the bank returns, and a turn comes once an hour. So the test ends only if the
// first success starts all the other partitions. TestPartitionsResumeTogether has the times, on a virtual clock.
func testResumeTogether(t *testing.T, c *cluster, store dedup.Store) {
	const partitions, outageKeys = 24, 32
	var down atomic.Bool
	down.Store(true)
	config := c.threaded(4, store, func(context.Context, consumer.Record) error {
		if down.Load() {
			return errOutage
		}
		return nil
	})
	config.MinBackoff, config.MaxBackoff = time.Hour, time.Hour
	c.start(config)
	var later []*kgo.Record
	for p := range int32(partitions) {
		for i := range outageKeys {
			c.produce(p, fmt.Sprint(p, "-", i))
		}
		later = append(later, c.record(p, fmt.Sprint(p, "-later")))
	}
	c.awaitWaits(errOutage, partitions*outageKeys)
	down.Store(false)
	c.produceRecords(later...)
	c.awaitEvents(consumer.Processed, partitions)
}

// TestKafkaProgress repeats the tests of the commit's metadata on Apache Kafka, and adds those that need its settings.
func TestKafkaProgress(t *testing.T) {
	t.Parallel()
	kafka := servertest.SharedKafka(t)
	tests := maps.Clone(progressTests)
	tests["tool"] = func(t *testing.T, g *stuckGroup) { testResetWithKafkasTool(t, g, kafka.Addr) }
	tests["compacted"] = testCompactedRecords
	tests["ttl"] = testWaitOutlastsTheTTL
	tests["distance"] = testOneStuckRecord
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, &stuckGroup{cluster: newTopics(t, kafka, fmt.Sprint("progress-", name, time.Now().UnixNano()), 1)})
		})
	}
}

// The reset leaves the offset as it is, so only the metadata shows it.
func testResetWithKafkasTool(t *testing.T, g *stuckGroup, broker string) {
	ids := withStuck(100)
	g.produce(0, ids...)
	stop := g.run()
	g.awaitSent(90)
	stop()
	servertest.Run(t, servertest.Java(t, "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
		"--bootstrap-server", broker, "--group", g.group, "--topic", g.topic, "--reset-offsets", "--to-earliest", "--execute"))
	g.finish(100)
	assertKeyOrder(t, g.sent()[90:], ids)
}

// While the group is down, compaction deletes both finished and unfinished records.
func testCompactedRecords(t *testing.T, g *stuckGroup) {
	g.produce(0, "stuck1:a", "x:a", "stuck2:a", "y:a", "stuck1:b", "x:b")
	stop := g.run()
	g.awaitSent(3)
	stop()

	var settings []kadm.AlterConfig
	for name, value := range map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "segment.ms": "1"} {
		settings = append(settings, kadm.AlterConfig{Name: name, Value: &value})
	}
	_, err := g.admin.AlterTopicConfigs(t.Context(), settings, g.topic)
	assert.NilError(t, err)
	end := int64(6)
	g.await("compaction", func() bool {
		g.produce(0, fmt.Sprint("filler", end)) // The active segment is never compacted.
		end++
		time.Sleep(time.Second)
		reader := g.newClient(kgo.ConsumeTopics(g.topic))
		defer reader.Close()
		return reader.PollRecords(t.Context(), 1).Records()[0].Offset == 2
	})
	g.finish(end)
	later := slices.DeleteFunc(g.sent()[3:], func(id string) bool { return strings.HasPrefix(id, "filler") })
	assertKeyOrder(t, later, []string{"stuck2:a", "stuck1:b"})
	assert.Equal(t, len(g.sent()), int(end)-1)
}

// One account waits for longer than the TTL, and then the consumer restarts.
func testWaitOutlastsTheTTL(t *testing.T, g *stuckGroup) {
	l := newLedger(t, dedup.Lifetimes{Lease: time.Hour, TTL: time.Second})
	ids := append([]string{"stuck"}, byUser(0, 50, 0, 200)...)
	g.produce(0, ids...)
	config := g.config(consumer.ExactlyOnce(l.Store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
		if r.Offset == 0 && !g.freed.Load() {
			return errOutage
		}
		return book(ctx, tx, r)
	}))
	config.Concurrency = 3
	stop := g.start(config, noPeriodicCommit)
	g.awaitEvents(consumer.Processed, 200)
	time.Sleep(2 * l.Lifetimes().TTL)
	stop()
	g.freed.Store(true)
	g.start(config)
	g.awaitCommit(0, 201)
	assertKeyOrder(t, l.booked(), ids)
}

func testOneStuckRecord(t *testing.T, g *stuckGroup) {
	const ahead = 99_999
	g.produce(0, append([]string{"stuck"}, byUser(0, 50, 0, ahead)...)...)
	stop := g.run()
	g.awaitSent(ahead)
	stop()
	g.finish(1 + ahead)
	assert.DeepEqual(t, g.sent()[ahead:], []string{"stuck"})
}

// A gatedConn calls before with the API key of each request.
type gatedConn struct {
	net.Conn
	before func(kmsg.Key)
}

func (c gatedConn) Write(request []byte) (int, error) {
	c.before(kmsg.Key(binary.BigEndian.Uint16(request[4:])))
	return c.Conn.Write(request)
}

// The first member cannot finish offset 1, and is cut off for longer than its session just as it rejoins. The second
// member finishes and commits both partitions. When the first is back, the commits must not go back to 1.
func TestKafkaEvictedWhileRejoining(t *testing.T) {
	t.Parallel()
	c := newTopics(t, servertest.SharedKafka(t), fmt.Sprint("evicted-", time.Now().UnixNano()), 2)
	var armed, cut atomic.Bool
	defer cut.Store(false)
	gate := func(key kmsg.Key) {
		if key == kmsg.JoinGroup && armed.Swap(false) {
			cut.Store(true)
		}
		for cut.Load() {
			time.Sleep(10 * time.Millisecond)
		}
	}
	dialer := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return gatedConn{conn, gate}, err
	})
	first := c.threaded(4, newTable(t), func(ctx context.Context, r consumer.Record) error {
		if r.Offset == 1 {
			return errOutage
		}
		return c.send(ctx, r)
	})
	session := kgo.SessionTimeout(6 * time.Second)
	c.start(first, dialer, session)
	produce := func(from, to int) {
		for p := range int32(2) {
			c.produce(p, numbered(p, from, to)...)
		}
	}
	awaitCommits := func(offset int64) {
		c.awaitCommit(0, offset)
		c.awaitCommit(1, offset)
	}
	produce(0, 2)
	awaitCommits(1)
	armed.Store(true)
	stopSecond := c.start(c.threaded(4, newTable(t), c.send), session)
	c.await("the cut", cut.Load)
	produce(2, 12)
	awaitCommits(12)

	cut.Store(false)
	c.awaitLog("unable to join group session: UNKNOWN_MEMBER_ID", 1)
	stopSecond()
	produce(12, 13)
	awaitCommits(13)
}

// 300 characters cannot hold the progress of these records, so the other keys wait instead.
func TestKafkaLowMetadataLimit(t *testing.T) {
	t.Parallel()
	kafka := servertest.Kafka(t, servertest.KafkaOptions{Properties: map[string]string{"offset.metadata.max.bytes": "300"}})
	g := &stuckGroup{cluster: newTopics(t, kafka, "limit", 1)}
	ids := withStuck(10_000)
	g.produce(0, ids...)
	for range 2 {
		waits := len(g.eventsOf(consumer.Waiting))
		stop := g.run()
		g.awaitSent(2000)
		g.awaitEvents(consumer.Waiting, waits+50)
		stop()
	}
	assert.Assert(t, len(g.sent()) < 5000)
	g.finish(10_000)
	assertKeyOrder(t, g.sent(), ids)
	assert.Assert(t, !strings.Contains(g.logged(), "refused"))
}

// A bank is down for 6,000 keys on 6 partitions, with 8 threads and the default backoff. Threads that slept through
// the backoffs made 217 dead letters in 40 s. The bounds are on rates, so a slow machine cannot exceed them.
func TestKafkaOutage(t *testing.T) {
	t.Parallel()
	const partitions, keys, callsPerSecond, lettersPerSecond = 6, 6000, 20, 217. / 40
	kafka := servertest.SharedKafka(t)
	for name, row := range map[string]struct {
		handler string
		err     error
	}{
		"attempts": {"ExactlyOnce", errBusy}, "temporary": {"AtLeastOnce", errOutage},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTopics(t, kafka, fmt.Sprint("outage-", name, time.Now().UnixNano()), partitions)
			for p := range int32(partitions) {
				c.produce(p, numbered(p, 0, keys/partitions)...)
			}
			var up atomic.Bool
			var calls atomic.Int64
			config := c.defaults(serverHandlers[row.handler](t, func(context.Context, consumer.Record) error {
				if calls.Add(1); up.Load() {
					return nil
				}
				return row.err
			}))
			config.Concurrency = 8
			began := time.Now()
			c.start(config)
			// Each partition begins with 32 keys and 32 retries, and those that the other threads have already taken.
			const burst = partitions * (32 + 32 + 8)
			for range 4 {
				time.Sleep(10 * time.Second)
				made, letters := calls.Load(), len(c.eventsOf(consumer.DeadLetter))
				seconds := time.Since(began).Seconds()
				t.Logf("after %.0f s: %d calls and %d dead letters", seconds, made, letters)
				assert.Assert(t, float64(made) <= burst+callsPerSecond*seconds)
				assert.Assert(t, float64(letters) <= lettersPerSecond*seconds)
			}
			up.Store(true)
			for p := range int32(partitions) {
				c.awaitCommit(p, keys/partitions)
			}
			c.await("all events", func() bool { return len(c.processed())+len(c.eventsOf(consumer.DeadLetter)) == keys })
		})
	}
}

// serverHandlers has each guarantee on each server that supports it.
var serverHandlers = map[string]newHandler{
	"ExactlyOnce":      inBatches(1),
	"ExactlyOnceBatch": inBatches(50),
	"AtMostOnce": func(t *testing.T, handle handleFunc) consumer.Handler {
		return consumer.AtMostOnce(newLedger(t, longLease).Store, handle)
	},
	"AtLeastOnce": func(t *testing.T, handle handleFunc) consumer.Handler {
		return atLeastOnce(newRedis(t, servertest.NewRedis(t).Address(), longLease), handle)
	},
}

func inBatches(size int) newHandler {
	return func(t *testing.T, handle handleFunc) consumer.Handler {
		return consumer.ExactlyOnceBatch(newLedger(t, longLease).Store, size,
			func(ctx context.Context, _ postgres.Tx, records []consumer.Record) error {
				for _, r := range records {
					if err := handle(ctx, r); err != nil {
						return err
					}
				}
				return nil
			})
	}
}

// A duplicate that arrives after a late replay has to find round 0, which would expire long before the replay's round.
func TestKafkaReplayRenewsItsDeadLetter(t *testing.T) {
	kafka := servertest.SharedKafka(t)
	short := dedup.Lifetimes{Lease: longLease.Lease, TTL: time.Hour}
	l, url := newLedger(t, longLease), servertest.NewRedis(t).Address()
	shortLedger, err := postgres.New(l.pool, postgres.Options{Lifetimes: short})
	assert.NilError(t, err)
	for name, row := range map[string]struct{ old, store dedup.Store }{
		"postgres": {shortLedger, l.Store},
		"redis":    {newRedis(t, url, short), newRedis(t, url, longLease)},
	} {
		c := newTopics(t, kafka, fmt.Sprint("renew-", name, time.Now().UnixNano()), 1)
		event := dedup.Scoped(c.group, key("a"))
		// The shorter TTL stands for an unknown outcome that has only an hour left.
		unknown := outcome.Outcome{Kind: outcome.Unknown}
		assert.NilError(t, row.old.Complete(t.Context(), event, 1, unknown.Result(), dedup.Now()))
		replayed := dedup.Now().Truncate(time.Second)
		c.produceRecords(c.replay("a", headers.Letter{Group: c.group, Round: 1}))
		c.start(c.config(atLeastOnce(row.store, c.send)))
		c.awaitSent(1)
		stored, _, err := row.store.Peek(t.Context(), event, dedup.Now())
		assert.NilError(t, err)
		assert.Assert(t, stored.Expires >= replayed.Add(longLease.TTL), name)
	}
}
