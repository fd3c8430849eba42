package plancmd

import (
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// The plan is for the group billing, but the stopped Streams application counts reads the topic too.
func TestStreamsInAnotherGroup(t *testing.T) {
	look := func(listing *kerr.Error) (bool, error) {
		cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "counts-store-changelog"))
		defer cluster.Close()
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
		assert.NilError(t, err)
		defer client.Close()
		var start kadm.Offsets
		start.AddOffset("orders", 0, 0, -1)
		for _, group := range []string{"billing", "counts"} {
			assert.NilError(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), group, start))
		}
		if listing != nil {
			cluster.ControlKey(int16(kmsg.ListGroups), func(request kmsg.Request) (kmsg.Response, error, bool) {
				cluster.KeepControl()
				return &kmsg.ListGroupsResponse{Version: request.GetVersion(), ErrorCode: listing.Code}, nil, true
			})
		}
		var options input.Options
		options.Topics.Connection.Timeout = time.Minute
		r := input.NewReader(t.Context(), nil, ui.NewConsole(io.Discard, ""), options)
		d := Draft{Question: demand.Question{Source: r}, Watch: input.Groups{Group: "billing"}}
		_, streams, err := d.diagnoseGroups(t.Context(), cluster.ListenAddrs()[0], "orders", true)
		return streams, err
	}
	streams, err := look(nil)
	assert.Check(t, streams && err == nil, err)
	streams, err = look(kerr.ClusterAuthorizationFailed)
	assert.Check(t, !streams && err == nil, err)
	_, err = look(kerr.UnknownServerError)
	assert.ErrorContains(t, err, "Kafka Streams")
}

func TestGroupOfALiveTopic(t *testing.T) {
	d := pageOf(t, "live").Demand
	assert.Check(t, d.Lag != nil && d.Assignor != "" && !d.Joined)

	o := ask(t, liveTopic, plan.Demand{ConsumerRate: 5})
	o.Stated.Partitions = true // A new topic has neither today's group nor its lag.
	assert.NilError(t, o.watchGroups(t.Context()))
	d = o.Demand
	assert.Check(t, d.ConsumerRate == 5 && !d.MeasuredRate && d.Consumers == 0 && d.Lag == nil)
	assert.Check(t, d.Assignor == o.planned.Assignor)

	o = ask(t, liveTopic, plan.Demand{ConsumerRate: 5, ConsumerClient: "sarama"})
	o.Stated.ConsumerClient = true // The remedy for an uneven assignment is then in the terms of that library.
	assert.NilError(t, o.watchGroups(t.Context()))
	assert.DeepEqual(t, o.planned.Clients, []string{"sarama"})
}

func TestLagOnATopic(t *testing.T) {
	g := group("billing", lag.Behind)
	g.Partitions = append(g.Partitions, &lag.Partition{TopicPartition: lag.TopicPartition{Topic: "refunds", Partition: 1}})
	assert.DeepEqual(t, lagOn(g, "orders"), &plan.Lag{Records: map[int]int64{0: 500}})
	g.LagIsPartial = true
	assert.Check(t, lagOn(g, "orders") == nil)
	assert.Check(t, lagOn(new(lag.Group), "orders") == nil)
}

func TestHotKeysAreDecoded(t *testing.T) {
	const raw = "\x00\x00\x00\x07"
	for field, want := range map[string]string{"": "7", "id": raw} {
		g := &lag.Group{Causes: []lag.Cause{{Key: partition.KeyName(raw)}, {}}}
		d := Draft{groups: []*lag.Group{g}, input: &input.Result{Input: &formats.Input{Scan: &profile.Scan{KeyField: field}}}}
		d.topic.Encoding, _ = partition.ParseKeyEncoding("int32")
		assert.NilError(t, d.useScan(t.Context(), d.input.Input))
		assert.Check(t, g.Causes[0].Key.Reveal() == want && g.Causes[1].Key.IsZero())
	}
}

// The topic has no keys, and no group until the stopped Streams application counts appears.
func TestTopicThatGivesNoPlan(t *testing.T) {
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "counts-store-changelog"))
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	assert.NilError(t, err)
	defer client.Close()
	assert.NilError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr())
	request := func(consumerRate float64) *Request {
		o := ask(t, "kafka://"+cluster.ListenAddrs()[0]+"/orders", plan.Demand{PeakRate: 1, ConsumerRate: consumerRate})
		o.Watch.Observe = time.Millisecond
		return o
	}
	assert.ErrorContains(t, request(0).watchGroups(t.Context()), "found no consumer group")
	assert.NilError(t, request(5).watchGroups(t.Context()))

	var end kadm.Offsets
	end.AddOffset("orders", 0, 1, -1)
	assert.NilError(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), "counts", end))
	o := request(5)
	assert.Check(t, run(t, o).Unplanned.Unkeyed == &o.Demand)
	assert.Check(t, o.Demand.Joined && o.Demand.ConsumerClient == clientlib.KafkaStreams.Name)
	o = request(0)
	o.Stated = Stated{Joined: true, ConsumerClient: true}
	assert.Check(t, run(t, o).Unplanned.Unkeyed == nil)
	assert.Check(t, !o.Demand.Joined && o.Demand.ConsumerClient == "")
}
