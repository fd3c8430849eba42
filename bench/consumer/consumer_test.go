package consumer_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
)

func TestStartErrors(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	type config = consumer.Config
	run := func(config config, options ...kgo.Opt) error {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		return consumer.Run(ctx, config, append([]kgo.Opt{c.seeds}, options...)...)
	}
	valid := c.config(consumer.AtLeastOnce(newTable(t), dedup.FailClosed, c.send))
	c.produce(0, "a")
	for want, change := range map[string]func(*config){
		"Config.Group is empty":                 func(k *config) { k.Group = "" },
		"Config.Topics is empty":                func(k *config) { k.Topics = nil },
		"Config.DeadLetterTopic is empty":       func(k *config) { k.DeadLetterTopic = "" },
		`"emails" is also in Config.Topics`:     func(k *config) { k.DeadLetterTopic = topic },
		`topic "absent.dlt" is not available`:   func(k *config) { k.DeadLetterTopic = "absent.dlt" },
		`topic "absent" is not available`:       func(k *config) { k.Topics = []string{"absent", topic} },
		"Config.DedupKey is nil":                func(k *config) { k.DedupKey = nil },
		"Config.Attempts is -1":                 func(k *config) { k.Attempts = -1 },
		"MinBackoff is 1s and MaxBackoff is 10": func(k *config) { k.MinBackoff = time.Second },
		"Config.Concurrency is -1":              func(k *config) { k.Concurrency = -1 },
		"Config.Timeout is -1ns":                func(k *config) { k.Timeout = -1 },
		"raise the lease to 2h0m0s":             func(k *config) { k.Timeout = time.Hour },
		"set a shorter Config.Scope":            func(k *config) { k.Scope = strings.Repeat("s", 600) },
		"Config.GracePeriod is -1ns":            func(k *config) { k.GracePeriod = -1 },
	} {
		config := valid
		change(&config)
		assert.ErrorContains(t, run(config), want)
	}
	for want, handler := range map[string]consumer.Handler{
		"Config.Handler is not set":         {},
		"the failure policy has no default": consumer.AtLeastOnce(newTable(t), 0, c.send),
		"no store":                          consumer.AtLeastOnce(nil, dedup.FailClosed, c.send),
		"the function is nil":               consumer.AtMostOnce(newStore(t), nil),
		"the store can lose claims":         consumer.AtMostOnce(newTable(t), c.send),
		"the store is nil":                  consumer.ExactlyOnce(nil, book),
		"the batch size is 0":               consumer.ExactlyOnceBatch(new(postgres.Store), 0, bookAll),
	} {
		assert.ErrorContains(t, run(c.config(handler)), want)
	}
	for want, options := range map[string][]kgo.Opt{
		"marked autocommitting":         {kgo.AutoCommitMarks()},
		"greedy autocommitting":         {kgo.GreedyAutoCommit()},
		"kgo.ConsumeRegex":              {kgo.ConsumeRegex()},
		"kgo.ManualFlushing":            {kgo.ManualFlushing()},
		"transactional IDs":             {kgo.TransactionalID("id")},
		"kgo.DefaultProduceTopicAlways": {kgo.DefaultProduceTopic("other"), kgo.DefaultProduceTopicAlways()},
		`no broker of ["127.0.0.1:1"]`:  {kgo.SeedBrokers("127.0.0.1:1")},
	} {
		assert.ErrorContains(t, run(valid, options...), want)
	}
	_, err := c.admin.AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, deadLetterTopic)
	assert.NilError(t, err)
	assert.ErrorContains(t, run(valid), "is compacted")
	assert.Equal(t, len(c.sent()), 0)
}

func numbered(partition int32, from, to int) (ids []string) {
	for i := from; i < to; i++ {
		ids = append(ids, fmt.Sprintf("%d/%d", partition, i))
	}
	return ids
}

// assertInOrder checks that the first n records of each partition were sent once and in order.
func (c *cluster) assertInOrder(partitions int32, n int) {
	c.Helper()
	for p := range partitions {
		sent := slices.DeleteFunc(c.sent(), func(id string) bool { return !strings.HasPrefix(id, fmt.Sprint(p, "/")) })
		assert.DeepEqual(c, sent, numbered(p, 0, n))
	}
}

func TestOrderAndDuplicates(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	for p := range int32(3) {
		for from := 0; from < 500; from += 50 {
			c.produce(p, numbered(p, max(0, from-10), from+50)...)
		}
	}
	c.start(c.config(consumer.AtLeastOnce(newTable(t), dedup.FailClosed, c.send)), kgo.FetchMaxPartitionBytes(1))
	for p := range int32(3) {
		c.awaitCommit(p, 590)
	}
	c.assertInOrder(3, 500)
	assert.Equal(t, len(c.deadLetters()), 0)
}

func TestTransactionsAreReadCommittedAndLeaveNoLag(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	producer := c.newClient(kgo.TransactionalID("producer"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		assert.NilError(t, producer.BeginTransaction())
		assert.NilError(t, producer.ProduceSync(t.Context(), c.record(0, fmt.Sprint("committed=", end))).FirstErr())
		assert.NilError(t, producer.EndTransaction(t.Context(), end))
	}
	c.start(c.config(consumer.AtLeastOnce(newTable(t), dedup.FailClosed, c.send)))
	c.awaitCommit(0, 4)
	assert.DeepEqual(t, c.sent(), []string{"committed=true"})
	assert.Equal(t, len(c.deadLetters()), 0)
}

var balancers = map[string]kgo.Opt{
	"cooperative": kgo.Balancers(kgo.CooperativeStickyBalancer()),
	"eager":       kgo.Balancers(kgo.RangeBalancer()),
	"KIP-848":     kgo.ServerSideBalancer(),
}

// The two consumers have separate stores, so only the commit at the rebalance prevents duplicates.
func TestRebalanceCommitsFinishedRecords(t *testing.T) {
	for name, option := range balancers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 4)
			var calls [2]atomic.Int32
			start := func(i int) func() {
				return c.start(c.config(consumer.AtLeastOnce(newTable(t), dedup.FailClosed,
					func(ctx context.Context, r consumer.Record) error {
						calls[i].Add(1)
						time.Sleep(2 * time.Millisecond) // keeps records in the queue
						return c.send(ctx, r)
					})), option, noPeriodicCommit)
			}
			n := 0
			produceUntil := func(what string, done func() bool) {
				c.await(what, func() bool {
					for p := range int32(4) {
						c.produce(p, numbered(p, n, n+5)...)
					}
					n += 5
					return done()
				})
			}
			stopFirst := start(0)
			produceUntil("the first consumer", func() bool { return calls[0].Load() > 20 })
			stopSecond := start(1)
			produceUntil("the second consumer", func() bool { return calls[1].Load() > 20 })
			stopFirst()
			c.awaitSent(4 * n)
			stopSecond()
			c.assertInOrder(4, n)
			for p := range int32(4) {
				assert.Equal(t, c.committed(p), int64(n))
			}
		})
	}
}

// Both partitions are stalled and paused. One moves to a second consumer and back.
func TestStalledPartitionsDoNotBlockRebalance(t *testing.T) {
	for _, stall := range []string{"store down", "handler hangs"} {
		t.Run(stall, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 2)
			const n = 10_000 // fills the buffer
			c.produce(0, numbered(0, 0, n)...)
			c.produce(1, numbered(1, 0, n)...)
			store, polled := &testStore{Store: newTable(t)}, new(polledRecords)
			recovered, endStall := context.WithCancel(t.Context())
			config := c.config(atLeastOnce(store, func(ctx context.Context, r consumer.Record) error {
				<-recovered.Done() // ignores ctx
				if ctx.Err() != nil {
					return ctx.Err()
				}
				return c.send(ctx, r)
			}))
			if store.down.Store(stall == "store down"); !store.down.Load() {
				config.GracePeriod = time.Millisecond
			}
			c.start(config, kgo.WithHooks(polled))
			c.await("full queues", func() bool { return polled[0].Load() == n && polled[1].Load() == n })

			stop := c.start(c.config(consumer.AtLeastOnce(newTable(t), dedup.FailClosed, c.send)))
			c.awaitSent(n)
			stop()
			store.down.Store(false)
			endStall()
			for p := range int32(2) {
				c.produce(p, numbered(p, n, n+1)...)
				c.awaitCommit(p, n+1)
			}
			c.assertInOrder(2, n+1)
			assert.Equal(t, len(c.deadLetters()), 0)
		})
	}
}

// polledRecords counts the records that the client has handed over, by partition.
type polledRecords [2]atomic.Int64

func (p *polledRecords) OnFetchRecordUnbuffered(r *kgo.Record, polled bool) {
	if polled {
		p[r.Partition].Add(1)
	}
}

// expel fails the next heartbeat, so that the member loses its partitions and joins again.
func (c *cluster) expel() {
	c.fake.ControlKey(int16(kmsg.Heartbeat), func(request kmsg.Request) (kmsg.Response, error, bool) {
		response := request.ResponseKind().(*kmsg.HeartbeatResponse)
		response.ErrorCode = kerr.IllegalGeneration.Code
		return response, nil, true
	})
}

// The member is expelled while it waits. It must drop its queue and continue from the committed offset.
func TestLostPartition(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	store := newStore(t)
	_, err := store.Claim(t.Context(), storedKey("b"), dedup.Now())
	assert.NilError(t, err)
	c.produce(0, "a", "b", "c")
	stop := c.start(c.config(consumer.AtLeastOnce(store, dedup.FailClosed, c.send)), noPeriodicCommit)
	c.awaitLog("record is waiting", 1)
	c.expel()
	c.awaitLog(`"duplicate skipped" topic=emails partition=0 offset=0`, 1)
	assert.Equal(t, c.committed(0), int64(0))
	store.expireLeases()
	c.awaitSent(3)
	stop()
	assert.DeepEqual(t, c.sent(), []string{"a", "b", "c"})
	assert.Equal(t, c.committed(0), int64(3))
}

func TestShutdown(t *testing.T) {
	for name, row := range map[string]struct {
		grace     time.Duration
		running   func(ctx, run context.Context) error // the handler of record b, after the shutdown began
		committed int64
	}{
		"the running record finishes": {time.Hour, func(ctx, _ context.Context) error {
			time.Sleep(50 * time.Millisecond)
			return ctx.Err()
		}, 2},
		"the grace period ends": {time.Millisecond, func(ctx, _ context.Context) error {
			<-ctx.Done()
			time.Sleep(50 * time.Millisecond)
			return ctx.Err()
		}, 1},
		"the handler uses the context of Run": {time.Hour, func(_, run context.Context) error { return run.Err() }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1)
			c.produce(0, "a", "b", "c")
			run, cancel := context.WithCancel(t.Context())
			defer cancel()
			var returned atomic.Bool
			config := c.config(consumer.AtLeastOnce(newTable(t), dedup.FailClosed,
				func(ctx context.Context, r consumer.Record) error {
					if c.send(ctx, r); idOf(r.Record) != "b" {
						return nil
					}
					defer returned.Store(true)
					<-run.Done()
					return row.running(ctx, run)
				}))
			config.GracePeriod = row.grace
			// The last two options would prevent the commit if Run did not override them.
			stop := c.startContext(run, cancel, config, noPeriodicCommit, kgo.WithContext(run),
				kgo.OnPartitionsRevoked(func(context.Context, *kgo.Client, map[string][]int32) {}))
			c.awaitSent(2)
			stop()
			assert.Assert(t, returned.Load())
			assert.DeepEqual(t, c.sent(), []string{"a", "b"})
			assert.Equal(t, c.committed(0), row.committed)
			assert.Equal(t, len(c.deadLetters()), 0)
		})
	}
}

func TestShutdownWhileTheBrokerHoldsADeadLetter(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.produce(0, "a")
	held := make(chan bool, 100)
	c.fake.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		held <- true
		return nil, nil, true // no response
	})
	config := c.config(consumer.AtLeastOnce(newTable(t), dedup.FailClosed,
		func(context.Context, consumer.Record) error { return errors.New("rejected") }))
	config.GracePeriod = time.Millisecond
	stop := c.start(config)
	receive(t, held)
	stop()
	assert.Equal(t, c.committed(0), int64(0))
}

// fetchedBytes counts what the client has read from partition 0.
type fetchedBytes struct{ atomic.Int64 }

func (f *fetchedBytes) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, partition int32, m kgo.FetchBatchMetrics) {
	if partition == 0 {
		f.Add(int64(m.UncompressedBytes))
	}
}

func TestStalledPartitionHasBoundedMemory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	const backlog = 30_000
	value := bytes.Repeat([]byte("v"), 1000)
	var records []*kgo.Record
	for _, id := range numbered(0, 0, backlog) {
		records = append(records, c.record(0, id))
		records[len(records)-1].Value = value
	}
	c.produceRecords(records...)
	recovered, endStall := context.WithCancel(t.Context())
	defer endStall()
	var fetched fetchedBytes
	c.start(c.config(atLeastOnce(newTable(t), func(ctx context.Context, r consumer.Record) error {
		if r.Partition == 0 {
			<-recovered.Done()
		}
		return c.send(ctx, r)
	})), kgo.WithHooks(&fetched))
	// Each of these records needs another fetch, which would also read 1 MiB of partition 0.
	for i := range 30 {
		c.produce(1, numbered(1, i, i+1)...)
		c.awaitSent(i + 1)
	}
	// The last fetch filled the buffer of 10,000 records, and another was in flight at the pause.
	t.Logf("fetched %d bytes of a backlog of %d", fetched.Load(), backlog*len(value))
	assert.Assert(t, fetched.Load() <= 12<<20)
	assert.Equal(t, c.committed(0), int64(0))
	endStall()
	c.awaitCommit(0, backlog)
	c.assertInOrder(1, backlog)
}

// The group has no offset yet, so the next owner would start at the end again and skip the unfinished records.
func TestFirstPositionIsCommitted(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	store.down.Store(true)
	config, atEnd := c.config(atLeastOnce(store, c.send)), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())
	stop := c.start(config, atEnd)
	n := 0
	c.await("a record to wait", func() bool {
		n++
		c.produce(0, fmt.Sprint(n))
		return len(c.eventsOf(consumer.Waiting)) > 0
	})
	stop()
	first := c.eventsOf(consumer.Waiting)[0].Record.Offset
	assert.Equal(t, c.committed(0), first)
	store.down.Store(false)
	c.start(config, atEnd)
	c.awaitCommit(0, int64(n))
	assert.Equal(t, len(c.sent()), n-int(first))
}
