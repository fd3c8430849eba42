package scan

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

func wantBlocker(t *testing.T, s *profile.Scan, code finding.Code) finding.Finding {
	t.Helper()
	f, _ := finding.Find(s.Findings, code)
	assert.Equal(t, f.Severity, finding.Blocker, "findings: %+v", s.Findings)
	return f
}

// Aborted records are no blocker, unless their gaps could as well be those of compaction.
func TestAbortedRecords(t *testing.T) {
	c, fake := startFake(t)
	// kfake forgets to list the aborted transactions of a response that reaches its size limit.
	fake.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		r.(*kmsg.FetchRequest).MaxBytes = math.MaxInt32
		return nil, nil, false
	})
	for policy, want := range map[string]finding.Severity{"delete": finding.Warning, "compact": finding.Blocker} {
		topic := c.topic(t, 1, "cleanup.policy="+policy)
		producer := c.open(t, topic.name, kgo.TransactionalID(topic.name))
		for i := range 10 {
			assert.NilError(t, producer.client.BeginTransaction())
			producer.write(10, record(0, "a", 1))
			assert.NilError(t, producer.client.EndTransaction(t.Context(), i%3 != 0))
		}
		_, s := topic.read(Options{})
		f := wantFinding(t, s, Aborted)
		assert.Equal(t, fmt.Sprint(f.Count, f.Total, f.Severity), fmt.Sprint(40, 100, want))
	}
}

// rankedImbalance returns the imbalance of the topic in the ranking of its cluster.
func (t testTopic) rankedImbalance() float64 {
	ranking, err := Rank(t.Context(), t.client, time.Time{}, time.Time{})
	assert.NilError(t, err)
	return ranking.Topics[slices.IndexFunc(ranking.Topics, func(l TopicLoad) bool { return l.Topic == t.name })].Imbalance
}

// Compaction leaves both partitions nearly the same number of records, although one has received six times as many.
func (c testCluster) compactedHotKey(t *testing.T) {
	topic := c.topic(t, 2, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0")
	start := time.Now().Add(-3 * time.Hour).Truncate(time.Second)
	write := func(hour int, p int32, n int, key string) {
		r := record(p, key, 1)
		r.Timestamp = start.Add(time.Duration(hour) * time.Hour) // Each hour starts a segment.
		topic.write(n, r)
	}
	write(0, 0, 100, "hot")
	for i := range 20 {
		write(1+i/10, 0, 1, fmt.Sprint("a", i))
		write(1+i/10, 1, 1, fmt.Sprint("b", i))
	}
	c.compact()
	servertest.Eventually(t, func() error {
		if got, _ := topic.read(Options{}); got["hot"] != 1 {
			return fmt.Errorf("read %v", got)
		}
		return nil
	})
	for _, since := range []time.Time{{}, start.Add(-time.Hour)} {
		_, s := topic.read(Options{Since: since})
		f := wantBlocker(t, s, profile.Compacted)
		assert.Equal(t, fmt.Sprintf("%d of %d, %.2f against %.2f", f.Count, f.Total, f.Value, f.Limit),
			"99 of 140, 1.71 against 1.02")

		got, s := topic.read(Options{Since: f.Time})
		assert.Equal(t, len(got), 40)
		assert.Equal(t, len(s.AllFindings()), 0)
	}
	assert.Equal(t, topic.rankedImbalance(), 2*120.0/140)
}

// One open record hides all later records of the hot partition.
func (c testCluster) openTransaction(t *testing.T) {
	topic := c.topic(t, 3)
	for p := range int32(3) {
		topic.write(100, record(p, fmt.Sprint(p), 1))
	}
	hanging := c.open(t, topic.name, kgo.TransactionalID(topic.name), kgo.TransactionTimeout(time.Minute))
	assert.NilError(t, hanging.client.BeginTransaction())
	hanging.write(1, record(1, "1", 1))
	_, s := topic.read(Options{})
	assert.Equal(t, len(s.AllFindings()), 0)

	topic.write(499, record(1, "1", 1))
	_, s = topic.read(Options{})
	f := wantBlocker(t, s, OpenTransaction)
	assert.Equal(t, fmt.Sprint(f.Partition, f.Count, f.Value, f.Limit), "1 500 2.25 1")
	assert.Equal(t, topic.rankedImbalance(), 2.25)

	got, s := topic.read(Options{Uncommitted: true})
	assert.Equal(t, got["1"], int64(600))
	assert.Equal(t, len(s.AllFindings()), 0)
}

// Half of the offsets of partition 0 are markers, and the latest transaction is open on both partitions.
func (c testCluster) healthyTransactions(t *testing.T) {
	topic := c.topic(t, 2)
	producer := c.open(t, topic.name, kgo.TransactionalID(topic.name), kgo.TransactionTimeout(time.Minute))
	for range 10 {
		assert.NilError(t, producer.client.BeginTransaction())
		producer.write(1, record(0, "a", 1))
		producer.write(3, record(1, "b", 1))
		assert.NilError(t, producer.client.EndTransaction(t.Context(), kgo.TryCommit))
	}
	servertest.Eventually(t, func() error { // Brokers write markers asynchronously.
		if got, _ := topic.read(Options{}); got["a"]+got["b"] != 40 {
			return fmt.Errorf("read %v", got)
		}
		return nil
	})
	_, s := topic.read(Options{})
	assert.Equal(t, len(s.AllFindings()), 0)

	assert.NilError(t, producer.client.BeginTransaction())
	producer.write(5, record(0, "a", 1))
	producer.write(15, record(1, "b", 1))
	_, s = topic.read(Options{})
	assert.Assert(t, finding.Has(s.Findings, OpenTransaction) && !finding.Blocked(s.AllFindings()))
}
