//go:build kafka

package consumer_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// TestKafkaGroup checks where a group starts, and what its members report.
func TestKafkaGroup(t *testing.T) {
	t.Parallel()
	kafka := servertest.SharedKafka(t)
	run := func(name string, partitions int, test func(*cluster)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newTopics(t, kafka, "group-"+rand.Text(), partitions))
		})
	}
	run("open transaction", 2, testOpenTransaction)
	run("start offsets", 2, testStartOffsets)
	run("new topic", 1, func(c *cluster) { testNewTopic(c, kafka) })
	for name, balancer := range balancers {
		run("added partitions/"+name, 3, func(c *cluster) { testAddedPartitions(c, balancer) })
		run("assignment/"+name, 1, func(c *cluster) { testAssignment(c, balancer) })
	}
}

// addPartition adds the partition with the number, and produces a record to it.
func (c *cluster) addPartition(number int32, id string) {
	added, err := c.admin.UpdatePartitions(c.Context(), int(number)+1, c.topic)
	assert.NilError(c, err)
	assert.NilError(c, added.Error())
	servertest.Eventually(c, func() error { // A new client has no old metadata.
		client := c.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		return client.ProduceSync(c.Context(), c.record(number, id)).FirstErr()
	})
}

func testAddedPartitions(c *cluster, balancer kgo.Opt) {
	options := []kgo.Opt{
		balancer, resetToEnd, kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(time.Second),
	}
	config := c.config(atLeastOnce(newTable(c), c.send))
	for p := range int32(3) {
		c.produce(p, fmt.Sprint("old ", p))
	}
	stopFirst, stopSecond := c.start(config, options...), c.start(config, options...)
	c.awaitCommit(2, 1)
	c.addPartition(3, "added while running")
	c.awaitSent(1)
	stopFirst()
	stopSecond()

	// Partitions 0 to 2 have not returned a record yet. Retention passes the commit of partition 2.
	c.produce(1, "idle until now")
	c.produce(2, "deleted", "retained")
	_, err := c.admin.DeleteRecords(c.Context(), kadm.Offsets{c.topic: {2: {Topic: c.topic, Partition: 2, At: 2}}})
	assert.NilError(c, err)
	c.addPartition(4, "added while down")
	stop := c.start(config, options...)
	c.awaitSent(4)
	stop()

	c.addPartition(5, "added before a rename")
	config.Scope, config.Group = c.group, c.group+"-renamed"
	c.start(config, options...)
	c.awaitSent(5)
	assert.DeepEqual(c, slices.Sorted(slices.Values(c.sent())),
		[]string{"added before a rename", "added while down", "added while running", "idle until now", "retained"})
	c.awaitLog(`so it is read from its start" topic=`+c.topic+" partition=4", 1)
}

// A rolling restart subscribes a running group to a second topic. The broker refuses commits from outside the group.
func testNewTopic(c *cluster, kafka *servertest.Cluster) {
	config := c.config(atLeastOnce(newTable(c), c.send))
	c.produce(0, "old")
	c.start(config, resetToEnd)
	c.awaitCommit(0, 1)

	c.topic += "-second"
	kafka.CreateTopic(c, c.topic, 2, 1)
	c.produce(1, "old in the second topic")
	config.Topics = []string{config.Topics[0], c.topic}
	c.start(config, resetToEnd)
	c.awaitCommit(1, 1)
	c.produce(1, "new")
	c.awaitCommit(1, 2)
	assert.DeepEqual(c, c.sent(), []string{"new"})
}

// Partition 1 has ten records, a minute apart, and partition 0 is empty. The reference is a client without a group.
func testStartOffsets(c *cluster) {
	began := time.Now().Add(-time.Hour)
	for i := range 10 {
		r := c.record(1, fmt.Sprint(i))
		r.Timestamp = began.Add(time.Duration(i) * time.Minute)
		c.produceRecords(r)
	}
	offset := kgo.NewOffset()
	for i, start := range []kgo.Offset{
		offset.At(2), offset.AtStart().Relative(3), offset.AtEnd().Relative(-4), offset.AtEnd().Relative(-99),
		offset.AfterMilli(began.Add(5 * time.Minute).UnixMilli()), kgo.LookbackOffset(2 * time.Minute),
	} {
		reference := c.newClient(kgo.ConsumeTopics(c.topic), kgo.ConsumeStartOffset(start))
		want := reference.PollRecords(c.Context(), 1).Records()[0].Offset
		c.group = fmt.Sprint(c.topic, i)
		before := len(c.sent())
		stop := c.start(c.config(atLeastOnce(newTable(c), c.send)), kgo.ConsumeStartOffset(start))
		c.awaitSent(before + 1)
		stop()
		assert.Equal(c, c.sent()[before], fmt.Sprint(want), "start at %s", start)
	}
}

// Two members share one partition, so one of them is ready without any.
func testAssignment(c *cluster, balancer kgo.Opt) {
	owner := fmt.Sprintf("true map[%s:[0]]", c.topic)
	c.produce(0, "old")
	first, stopFirst := c.startMember(balancer, resetToEnd)
	c.await("the first member", func() bool { return first() != "" })
	c.produce(0, "new")
	c.awaitCommit(0, 2)
	assert.DeepEqual(c, c.sent(), []string{"new"})

	second, _ := c.startMember(balancer, resetToEnd)
	c.await("one owner", func() bool {
		return first() == owner && second() == "true map[]" || first() == "true map[]" && second() == owner
	})
	stopFirst()
	assert.Equal(c, first(), "false map[]")
	c.await("the second member to own the partition", func() bool { return second() == owner })
}

// A transaction holds partition 1 from its first offset on. Partition 0 has one short transaction after another.
func testOpenTransaction(c *cluster) {
	producer := func(name string) *kgo.Client {
		return c.newClient(kgo.TransactionalID(c.topic+name), kgo.TransactionTimeout(5*patience),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	begin := func(client *kgo.Client, partition int32) {
		assert.NilError(c, client.BeginTransaction())
		assert.NilError(c, client.ProduceSync(c.Context(), c.record(partition, "in a transaction")).FirstErr())
	}
	open, busy := producer("open"), producer("busy")
	begin(open, 1)
	c.produce(1, "a", "b")

	// This consumer starts first, so it would also warn first.
	other := c.config(atLeastOnce(newTable(c), c.send))
	other.Group += "-uncommitted"
	other.Logger = other.Logger.With("isolation", "uncommitted")
	c.start(other, kgo.FetchIsolationLevel(kgo.ReadUncommitted()))
	c.awaitSent(3)
	stop := c.start(c.config(atLeastOnce(newTable(c), c.send)))

	const warning = `find-hanging shows one that outlives that" `
	c.await("a warning", func() bool {
		begin(busy, 0)
		time.Sleep(200 * time.Millisecond)
		assert.NilError(c, busy.EndTransaction(c.Context(), kgo.TryCommit))
		return strings.Contains(c.logged(), warning+"topic="+c.topic+" partition=1 last_stable_offset=0 records=3")
	})
	assert.NilError(c, open.EndTransaction(c.Context(), kgo.TryAbort))
	c.awaitCommit(1, 4)
	stop()
	assert.Assert(c, !strings.Contains(c.logged(), warning+"topic="+c.topic+" partition=0"))
	assert.Assert(c, !strings.Contains(c.logged(), warning+"isolation"))
}
