package scan

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

// outage returns a switch that takes the leader from partition 0 of a topic. The cluster's topics must not change any more.
func (t testTopic) outage(fake *kfake.Cluster, topic string) *atomic.Bool {
	healthy, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), t.client)
	assert.NilError(t, err)
	down := new(atomic.Bool)
	fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		request, response := r.(*kmsg.MetadataRequest), *healthy
		response.Version, response.Topics = request.Version, nil
		for _, described := range healthy.Topics {
			asksForIt := func(asked kmsg.MetadataRequestTopic) bool {
				return asked.TopicID == described.TopicID || asked.Topic != nil && *asked.Topic == *described.Topic
			}
			if request.Topics != nil && !slices.ContainsFunc(request.Topics, asksForIt) {
				continue
			}
			described.Partitions = slices.Clone(described.Partitions)
			for i, p := range described.Partitions {
				if *described.Topic == topic && p.Partition == 0 {
					described.Partitions[i].Leader, described.Partitions[i].ErrorCode = -1, kerr.LeaderNotAvailable.Code
				}
			}
			response.Topics = append(response.Topics, described)
		}
		return &response, nil, down.Load()
	})
	return down
}

// caughtUp gives a topic 50 records in each of three partitions, and the group "done" their ends as its offsets.
func (t testTopic) caughtUp() {
	for p := range int32(3) {
		t.write(50, record(p, "a", 1))
	}
	t.commit("done", 50, 50, 50)
}

// withoutLeader checks each reader of offsets on a topic that was caughtUp, and of which one partition has no leader.
func (t testTopic) withoutLeader(partition int) {
	t.Helper()
	g := t.watch(WatchOptions{Topic: t.name, Group: "done"})[0].Diagnose()
	assert.Equal(t, g.Status, lag.Unknown)
	assert.Assert(t, g.LagIsPartial && len(g.Causes) == 1 && g.Causes[0].Kind == lag.NoLeader, "%+v", g)
	assert.Equal(t, len(g.Partitions), 3)
	for _, p := range g.Partitions {
		assert.Equal(t, p.Offset, int64(50))
		assert.Equal(t, p.LagIsUnknown, p.Partition == partition)
	}

	// Counts and replays need every partition.
	t.client.Timeout = 300 * time.Millisecond
	_, err := Read(t.Context(), t.client, t.name, Options{}, func(*formats.Record) error { return nil })
	assert.ErrorContains(t, err, "no leader")
	m, err := t.client.Topic(t.Context(), t.name)
	assert.NilError(t, err)
	_, err = NewLog(t.client, m, t.name).Readers(t.Context())
	assert.ErrorContains(t, err, "no leader")
}

func TestPartitionWithoutLeader(t *testing.T) {
	c, fake := startFake(t)
	topic, other := c.topic(t, 3), c.topic(t, 1)
	topic.caughtUp()
	other.write(5, record(0, "a", 1))
	other.commit("other", 5)
	topic.outage(fake, topic.name).Store(true)

	topic = c.open(t, topic.name) // without cached metadata
	groups := lag.Diagnose(topic.watch(WatchOptions{}))
	assert.Assert(t, len(groups) == 2 && groups[1].Name == "other" && groups[1].Status == lag.KeepsUp)
	ranking, err := Rank(t.Context(), topic.client, time.Time{}, time.Time{})
	assert.NilError(t, err)
	assert.Assert(t, len(ranking.Topics) == 1 && ranking.Findings[0].Subject == topic.name, "%+v", ranking)
	topic.withoutLeader(0)
}

func TestLeaderChangesDuringWatch(t *testing.T) {
	for downAtLast, want := range map[bool]lag.Status{true: lag.Unknown, false: lag.KeepsUp} {
		c, fake := startFake(t)
		topic := c.topic(t, 3)
		topic.caughtUp()
		down := topic.outage(fake, topic.name)
		down.Store(!downAtLast)
		const cache = 10 * time.Millisecond
		topic = c.open(t, topic.name, kgo.MetadataMinAge(cache))
		clock := &fastClock{now: time.Now(), tick: func() {
			down.Store(downAtLast)
			time.Sleep(2 * cache)
		}}
		g := topic.watch(WatchOptions{Group: "done", Period: 30 * time.Second, Clock: clock})[0].Diagnose()
		assert.Equal(t, g.Status, want)
		assert.Assert(t, g.WatchedSeconds >= 30 && g.ArrivalRate == 0, "%+v", g)
	}
}

func TestGroupsWithoutCoordinator(t *testing.T) {
	c, fake := startFake(t)
	topic := c.topic(t, 1)
	c.create(t, offsetsTopic, 2, 1)
	down := topic.outage(fake, offsetsTopic)
	assert.Assert(t, !LacksCoordinators(t.Context(), topic.client))
	down.Store(true)
	assert.Assert(t, LacksCoordinators(t.Context(), topic.client))
	m, err := topic.client.Topic(t.Context(), topic.name)
	assert.NilError(t, err)
	_, err = NewLog(topic.client, m, topic.name).Readers(t.Context())
	assert.ErrorContains(t, err, offsetsTopic)
}
