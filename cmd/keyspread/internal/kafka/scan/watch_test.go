package scan

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/partition/assignor"
)

// A fastClock lets ten seconds pass in each call of Sleep, and then calls tick, if that is set.
type fastClock struct {
	now  time.Time
	tick func()
}

func (c *fastClock) Now() time.Time { return c.now }

func (c *fastClock) Sleep(ctx context.Context, _ time.Duration) error {
	c.now = c.now.Add(10 * time.Second)
	if c.tick != nil {
		c.tick()
	}
	return ctx.Err()
}

// commit sets the offsets of a group without members, from partition 0 on.
func (t testTopic) commit(group string, offsets ...int64) {
	var commits kadm.Offsets
	for p, offset := range offsets {
		commits.AddOffset(t.name, int32(p), offset, -1)
	}
	assert.NilError(t, kadm.NewClient(t.client.Client).CommitAllOffsets(t.Context(), group, commits))
}

func (t testTopic) watch(o WatchOptions) []*lag.History {
	t.Helper()
	histories, err := Watch(t.Context(), t.client, o)
	assert.NilError(t, err)
	return histories
}

func names(histories []*lag.History) (list []string) {
	for _, h := range histories {
		list = append(list, h.Name)
	}
	return list
}

// join adds a member that never commits to a group.
func (c testCluster) join(t *testing.T, group string, opts ...kgo.Opt) {
	c.connect(t, append(opts, kgo.ConsumerGroup(group), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(100*time.Millisecond))...)
}

func (c testCluster) wholeGroups(t *testing.T) {
	a, b, gone := c.topic(t, 2), c.topic(t, 1), c.topic(t, 1)
	a.write(10, record(0, "a", 1))
	b.write(7, record(0, "b", 1))
	a.commit("both", 4)
	b.commit("both", 5)
	gone.commit("both", 0)
	_, err := kadm.NewClient(a.client.Client).DeleteTopic(t.Context(), gone.name)
	assert.NilError(t, err)
	for range 2 {
		c.join(t, "pair", kgo.ConsumeTopics(b.name), kgo.Balancers(kgo.RangeBalancer()))
	}
	servertest.Eventually(t, func() error {
		found := a.watch(WatchOptions{Topic: b.name})
		if len(found) < 2 || len(found[0].Partitions) > 3 || found[1].Samples[0].Rebalancing ||
			len(found[1].Samples[0].Members) < 2 {
			return fmt.Errorf("the groups are not ready: %v", names(found))
		}
		return nil
	})

	onA := a.watch(WatchOptions{Topic: a.name})
	assert.DeepEqual(t, names(onA), []string{"both"})
	want := []lag.TopicPartition{{Topic: a.name}, {Topic: a.name, Partition: 1}, {Topic: b.name}}
	committed, ends := []int64{4, -1, 5}, []int64{10, 0, 7}
	if b.name < a.name { // The names are numbered, so -10 can precede -9.
		want = slices.Concat(want[2:], want[:2])
		committed, ends = []int64{5, 4, -1}, []int64{7, 10, 0}
	}
	s := onA[0].Samples[0]
	assert.DeepEqual(t, onA[0].Partitions, want)
	assert.DeepEqual(t, [][]int64{s.Committed, s.End, s.Stable}, [][]int64{committed, ends, ends})
	assert.Assert(t, s.Members == nil && !onA[0].NoMembers && !onA[0].Streams)

	pair := a.watch(WatchOptions{Group: "pair"})[0]
	members := pair.Samples[0].Members
	assert.Equal(t, pair.Assignor, assignor.Range)
	assert.DeepEqual(t, [][]int{members[0].Partitions, members[1].Partitions}, [][]int{{0}, {}})
	assert.DeepEqual(t, members[1].Topics, []string{b.name})
	all := names(a.watch(WatchOptions{}))
	assert.Assert(t, slices.Contains(all, "both") && slices.Contains(all, "pair"), all)

	_, err = Watch(t.Context(), a.client, WatchOptions{Topic: a.name, Group: "pair"})
	assert.ErrorContains(t, err, "does not consume topic "+a.name)
	_, err = Watch(t.Context(), a.client, WatchOptions{Group: "nobody"})
	assert.ErrorContains(t, err, `"nobody" does not exist`)

	// A history starts again when its group gains a topic, so that all samples have the same partitions.
	extra := c.topic(t, 1)
	clock := &fastClock{now: time.Now(), tick: func() { extra.commit("both", 0) }}
	grown := a.watch(WatchOptions{Group: "both", Period: time.Second, Clock: clock})[0]
	assert.Equal(t, len(grown.Partitions), 4)
	assert.Equal(t, len(grown.Samples[0].End), 4)

	ctx, cancel := context.WithCancel(t.Context())
	_, err = Watch(ctx, a.client, WatchOptions{Group: "both", Period: time.Hour, First: func([]*lag.History) { cancel() }})
	assert.ErrorIs(t, err, context.Canceled)
}

func (c testCluster) ages(t *testing.T) {
	topic := c.topic(t, 6, "retention.ms=-1")
	now := time.Now().Truncate(time.Second)
	for p := range int32(6) {
		for _, age := range []time.Duration{900 * time.Hour, time.Hour, 20 * time.Second, 3 * time.Second} {
			r := record(p, "a", 1)
			r.Timestamp = now.Add(-age)
			topic.write(10, r) // Records with one timestamp leave the index no exact answer.
		}
	}
	topic.commit("aged", 0, 15, 20, 39, 40)
	var got []time.Duration
	first := func(h []*lag.History) { got = h[0].Ages }
	topic.watch(WatchOptions{Group: "aged", Clock: &fastClock{now: now}, First: first})
	for p, want := range []time.Duration{900 * time.Hour, time.Hour, 20 * time.Second, 3 * time.Second, 0, 0} {
		assert.Check(t, scalar.EqualWithinRel(float64(got[p]), float64(want), 0.03), "partition %d: %v, want %v", p, got[p], want)
	}
	early := topic.watch(WatchOptions{Group: "aged", Clock: &fastClock{now: now.Add(-time.Minute)}})
	assert.Equal(t, early[0].Ages[3], time.Duration(0))
}

// hold writes 30 records with the key a and 10 with b, aborts 5, and leaves a transaction open at offset 46.
func (c testCluster) hold(t *testing.T, topic testTopic) {
	topic.write(30, record(0, "a", 9))
	topic.write(10, record(0, "b", 9))
	producer := c.open(t, topic.name, kgo.TransactionalID("holder"), kgo.TransactionTimeout(10*time.Minute))
	assert.NilError(t, producer.client.BeginTransaction())
	producer.write(5, record(0, "aborted", 1))
	assert.NilError(t, producer.client.EndTransaction(t.Context(), kgo.TryAbort))
	assert.NilError(t, producer.client.BeginTransaction())
	producer.write(4, record(0, "open", 1))
}

func (c testCluster) heldPartition(t *testing.T) {
	topic := c.topic(t, 1)
	c.hold(t, topic)
	topic.commit("held", 46)
	h := topic.watch(WatchOptions{Group: "held", Period: time.Second, Clock: &fastClock{now: time.Now()}})[0]
	assert.DeepEqual(t, [][]int64{h.Samples[0].Stable, h.Samples[0].End}, [][]int64{{46}, {50}})
	assert.Equal(t, h.Transactions[0].ID, "holder")
	assert.Equal(t, h.Transactions[0].Offset, int64(46))

	w := &watcher{client: topic.client}
	records, err := w.summarise(t.Context(), h.Partitions[0], -500, 46)
	assert.NilError(t, err)
	assert.DeepEqual(t, records, lag.Records{Offsets: 46, Count: 40, Bytes: 10, Key: []byte("a"), KeyCount: 30})
}

func (c testCluster) stoppedStreams(t *testing.T) {
	topic := c.topic(t, 1)
	c.create(t, "app-v2-word-counts-changelog", 1, 1)
	topic.commit("app", 0)
	topic.commit("app-v2", 0)
	assert.Assert(t, !topic.watch(WatchOptions{Group: "app"})[0].Streams)
	assert.Assert(t, topic.watch(WatchOptions{Group: "app-v2"})[0].Streams)
}

func TestRecentRecordsAreBoundedInBytes(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 1)
	topic.write(maxRecent, record(0, "a", 10_000))
	w := &watcher{client: topic.client}
	records, err := w.summarise(t.Context(), lag.TopicPartition{Topic: topic.name}, 0, maxRecent)
	assert.NilError(t, err)
	assert.Equal(t, records.Count, records.Offsets)
	assert.Assert(t, records.Count > 100 && records.Count*10_000 < evidenceBytes+roundBytes, records.Count)
}

func TestWatchRebalance(t *testing.T) {
	c, fake := startFake(t)
	topic := c.topic(t, 1)
	topic.commit("g", 0)
	fake.ControlKey(int16(kmsg.DescribeGroups), func(request kmsg.Request) (kmsg.Response, error, bool) {
		response := request.ResponseKind().(*kmsg.DescribeGroupsResponse)
		response.Groups = []kmsg.DescribeGroupsResponseGroup{{
			Group: "g", State: "PreparingRebalance", ProtocolType: "consumer",
			Members: []kmsg.DescribeGroupsResponseGroupMember{{MemberID: "m", ClientHost: "/10.0.0.1"}},
		}}
		return response, nil, true
	})
	h := topic.watch(WatchOptions{Group: "g", Period: time.Second, Clock: &fastClock{now: time.Now()}})[0]
	assert.Assert(t, h.Samples[0].Rebalancing && !h.Samples[1].Rebalancing)
	assert.DeepEqual(t, h.Samples[0].Members, []lag.Assignment{{ID: "m", Host: "10.0.0.1", Partitions: []int{}}})
}

func TestWatchDemo(t *testing.T) {
	demo, err := StartDemo(t.Context())
	assert.NilError(t, err)
	defer demo.Close()
	client := testCluster{addr: strings.Join(demo.ListenAddrs(), ",")}.connect(t)
	histories, err := Watch(t.Context(), client, WatchOptions{Group: "billing", Period: 30 * time.Second, Clock: demo})
	assert.NilError(t, err)
	h := histories[0]
	assert.Assert(t, len(h.Recent) > 0 && len(h.Recent) == len(h.WorthReading()))
	for _, records := range h.Recent {
		assert.Assert(t, records.Offsets >= minRecent && records.Offsets <= maxRecent, records.Offsets)
	}
	assert.Assert(t, slices.Max(h.Ages) > 0)
}
