package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
)

var errOutage = consumer.Temporary(consumer.NotApplied(errBusy))

// commitOf returns what the group has committed for partition 0.
func (c *cluster) commitOf() kadm.Offset {
	offsets, _ := c.admin.FetchOffsets(c.Context(), c.group) // fails until the group exists
	commit, _ := offsets.Lookup(c.topic, 0)
	return commit.Offset
}

// reset commits an offset for partition 0 of the stopped group, as kafka-consumer-groups.sh does.
func (c *cluster) reset(offset int64, metadata string) {
	commit := kadm.Offset{Topic: c.topic, At: offset, LeaderEpoch: -1, Metadata: metadata}
	assert.NilError(c, c.admin.CommitAllOffsets(c.Context(), c.group, kadm.Offsets{c.topic: {0: commit}}))
}

func TestRewind(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *cluster, newHandler){
		"bad release": testBadRelease, "corrected": testCorrectedRecords,
	} {
		for store, newHandler := range localHandlers {
			t.Run(name+"/"+store, func(t *testing.T) {
				t.Parallel()
				test(t, newCluster(t, 1), newHandler)
			})
		}
	}
}

// 50 payments are booked. A bad release then loses 100 in four ways, and is stuck on the very first payment. So the
// reset does not even move the committed offset.
func testBadRelease(t *testing.T, c *cluster, newHandler newHandler) {
	ids := []string{"stuck:stuck"}
	for i := range 50 {
		ids = append(ids, fmt.Sprint(i, ":fine"))
	}
	for i := range 100 {
		ids = append(ids, fmt.Sprint(i, ":", []string{"declined", "skipped", "undecodable", "filtered"}[i%4]))
	}
	c.produce(0, ids...)
	var rolledBack atomic.Bool
	fault := func(r *kgo.Record, errs map[string]error) error {
		if _, fate, _ := strings.Cut(idOf(r), ":"); !rolledBack.Load() {
			return errs[fate]
		}
		return nil
	}
	config := c.config(newHandler(t, func(_ context.Context, r consumer.Record) error {
		return fault(r.Record, map[string]error{"stuck": errOutage, "declined": errDeclined, "skipped": consumer.ErrSkip})
	}))
	config.DedupKey = func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
		return r.Headers[0].Value, fault(r, map[string]error{"undecodable": errOther, "filtered": consumer.ErrSkip})
	}
	config.Concurrency = 3
	stop := c.start(config)
	c.awaitEvents(consumer.DeadLetter, 50)
	c.awaitEvents(consumer.Skipped, 50)
	stop()
	assert.Equal(t, len(c.processed()), 50)

	rolledBack.Store(true)
	c.reset(0, "")
	stop = c.start(config)
	c.awaitCommit(0, int64(len(ids)))
	stop()
	assertKeyOrder(t, c.processed(), ids)
	assert.Equal(t, len(c.eventsOf(consumer.Duplicate)), 50)
}

// The first record of each payment is skipped or declined, and its second record has the same ID. Later, an operator
// replays the dead letters.
func testCorrectedRecords(t *testing.T, c *cluster, newHandler newHandler) {
	const payments = 100
	errs := map[string]error{"pending": consumer.ErrSkip, "9900 cents": errDeclined}
	record := func(id, state string) *kgo.Record {
		r := c.record(0, id)
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "state", Value: []byte(state)})
		return r
	}
	ids := byUser(0, 20, 0, payments)
	var records []*kgo.Record
	for i, id := range ids {
		records = append(records, record(id, []string{"pending", "9900 cents"}[i%2]), record(id, "final"))
	}
	c.produceRecords(records...)
	var lenient atomic.Bool
	config := c.config(newHandler(t, func(_ context.Context, r consumer.Record) error {
		if lenient.Load() {
			return nil
		}
		return errs[string(r.Headers[1].Value)]
	}))
	config.Concurrency = 3
	stop := c.start(config)
	c.awaitCommit(0, 2*payments)

	lenient.Store(true)
	for _, letter := range c.deadLetters() {
		c.produceRecords(c.replay(ids[letter.Offset/2], letter))
	}
	c.awaitCommit(0, 2*payments+payments/2)
	stop()
	assertKeyOrder(t, c.processed(), ids)
	for _, e := range c.eventsOf(consumer.Processed) {
		assert.Equal(t, string(e.Record.Headers[1].Value), "final")
	}
}

// A stuckGroup has a handler that waits for each record of the key "stuck" until the key is freed. Its store
// remembers nothing after a restart, as if the TTL had passed, so only the commit can prevent a second call.
type stuckGroup struct {
	*cluster
	freed atomic.Bool
}

func (g *stuckGroup) run(options ...kgo.Opt) (stop func()) {
	return g.start(g.threaded(4, newTable(g), func(ctx context.Context, r consumer.Record) error {
		if strings.HasPrefix(idOf(r.Record), "stuck") && !g.freed.Load() {
			return errOutage
		}
		return g.send(ctx, r)
	}), options...)
}

// withStuck returns n IDs, of which every tenth has the key "stuck".
func withStuck(n int) []string {
	ids := byUser(0, 50, 0, n)
	for i := 0; i < n; i += 10 {
		ids[i] = fmt.Sprint("stuck:", i)
	}
	return ids
}

// finish frees the key, and runs a consumer until the group has committed an offset.
func (g *stuckGroup) finish(offset int64) {
	g.freed.Store(true)
	stop := g.run()
	g.awaitCommit(0, offset)
	stop()
}

var progressTests = map[string]func(*testing.T, *stuckGroup){
	"restart": testRestart, "rebalance": testRebalance, "foreign": testForeignMetadata, "aborted": testAbortedRecords,
}

func TestProgress(t *testing.T) {
	for name, test := range progressTests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, &stuckGroup{cluster: newCluster(t, 1)})
		})
	}
}

func testRestart(t *testing.T, g *stuckGroup) {
	ids := withStuck(400)
	for half := range slices.Chunk(ids, 200) {
		g.produce(0, half...)
		before := len(g.sent())
		stop := g.run(noPeriodicCommit)
		g.awaitSent(before + 180)
		stop()
	}
	g.finish(400)
	assertKeyOrder(t, g.sent(), ids)
}

// An eager balancer revokes the partition whenever a member joins or leaves.
func testRebalance(t *testing.T, g *stuckGroup) {
	ids, eager := withStuck(400), kgo.Balancers(kgo.RangeBalancer())
	stop := func() {}
	for quarter := range slices.Chunk(ids, 100) {
		stopNext := g.run(eager, noPeriodicCommit)
		before := len(g.sent())
		g.produce(0, quarter...)
		g.awaitSent(before + 90)
		stop()
		stop = stopNext
	}
	stop()
	g.finish(400)
	assertKeyOrder(t, g.sent(), ids)
}

// The periodic commit stores the progress although its offset stands still. Metadata that is not that of the commit
// makes the consumer repeat records, and lose none.
func testForeignMetadata(t *testing.T, g *stuckGroup) {
	ids := append([]string{"first"}, withStuck(50)...)
	g.produce(0, ids[:2]...)
	stop := g.run()
	g.awaitCommit(0, 1)
	g.produce(0, ids[2:]...)
	g.await("metadata", func() bool { return consumer.ParseCommit(g.topic, 0, 1, g.commitOf().Metadata).Finished() > 0 })
	stop()
	own := g.commitOf().Metadata
	for _, commit := range []kadm.Offset{
		{At: 1, Metadata: "kgo-6f1c4b1e"},
		{At: 1, Metadata: `bgAAAAUAAQ== {"of": "another client"}`},
		{At: 1, Metadata: own[:len(own)-2]},
		{At: 0, Metadata: own},
	} {
		before := len(g.sent())
		g.reset(commit.At, commit.Metadata)
		g.finish(int64(len(ids)))
		assertKeyOrder(t, g.sent()[before:], ids[commit.At:])
	}
	assert.Equal(t, strings.Count(g.logged(), "the metadata is damaged"), 2)
}

// Markers and aborted records leave gaps between the offsets.
func testAbortedRecords(t *testing.T, g *stuckGroup) {
	producer := g.newClient(kgo.TransactionalID(g.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var want []string
	for i, ids := range slices.Collect(slices.Chunk(withStuck(60), 20)) {
		assert.NilError(t, producer.BeginTransaction())
		for _, id := range ids {
			assert.NilError(t, producer.ProduceSync(t.Context(), g.record(0, id)).FirstErr())
		}
		assert.NilError(t, producer.EndTransaction(t.Context(), i != 1))
		if i != 1 {
			want = append(want, ids...)
		}
	}
	stop := g.run()
	g.awaitSent(36)
	stop()
	g.finish(63)
	assertKeyOrder(t, g.sent(), want)
}

// refuseCommits answers the commits that refuse selects with an error.
func (c *cluster) refuseCommits(code *kerr.Error, refuse func(kmsg.OffsetCommitRequestTopicPartition) bool) {
	c.fake.ControlKey(int16(kmsg.OffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		request := r.(*kmsg.OffsetCommitRequest)
		topic := request.Topics[0]
		if !refuse(topic.Partitions[0]) {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.OffsetCommitResponse)
		response.Topics = []kmsg.OffsetCommitResponseTopic{{
			Topic: topic.Topic, TopicID: topic.TopicID,
			Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: code.Code}},
		}}
		return response, nil, true
	})
}

// The broker does not tell its limit, so the consumer finds out at shutdown. The commit keeps as much as fits.
func TestLimitThatTheBrokerDoesNotTell(t *testing.T) {
	t.Parallel()
	g := &stuckGroup{cluster: newCluster(t, 1)}
	g.refuseCommits(kerr.OffsetMetadataTooLarge, func(p kmsg.OffsetCommitRequestTopicPartition) bool {
		return len(*p.Metadata) > 150
	})
	ids := withStuck(3000)
	g.produce(0, ids...)
	stop := g.run(noPeriodicCommit)
	g.awaitSent(2700)
	stop()
	g.awaitLog("offset.metadata.max.bytes", 1)
	g.finish(3000)
	again := g.sent()[2700:]
	assert.Assert(t, !slices.Contains(again, ids[1]) && slices.Contains(again, ids[2999]))
	assert.Equal(t, len(slices.Compact(slices.Sorted(slices.Values(g.sent())))), len(ids))
}

// If the next record ran first, a crash could book the dead-lettered record after it.
func TestDeadLetterIsCommittedBeforeTheNextRecordOfItsKey(t *testing.T) {
	for _, threads := range []int{0, 4} {
		c := newCluster(t, 1)
		var allowed atomic.Bool
		c.refuseCommits(kerr.UnknownServerError, func(kmsg.OffsetCommitRequestTopicPartition) bool { return !allowed.Load() })
		c.produce(0, "a:declined", "a:next")
		stop := c.start(c.threaded(threads, newTable(t), func(ctx context.Context, r consumer.Record) error {
			if r.Offset == 0 {
				return errDeclined
			}
			return c.send(ctx, r)
		}), noPeriodicCommit)
		c.awaitWaits(kerr.UnknownServerError, 3)
		assert.Equal(t, len(c.sent()), 0)
		allowed.Store(true)
		c.awaitSent(1)
		assert.Equal(t, c.committed(0), int64(1))
		stop()
		assert.Equal(t, len(c.deadLetters()), 1)
	}
}
