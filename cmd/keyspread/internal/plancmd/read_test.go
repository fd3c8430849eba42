package plancmd

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// The demo's group has two members that each process 70 records/s, on 12 partitions and 3 brokers.
func TestLiveTopic(t *testing.T) {
	f := pageOf(t, "live")
	assert.Equal(t, f.Topic, "orders")
	assert.Equal(t, f.Planned().Name, "billing")
	assert.Equal(t, f.Demand.ConsumerRate, 70.0)
	assert.Assert(t, f.Demand.MeasuredRate)
	assert.Equal(t, f.Demand.Consumers, 2)
	assert.Equal(t, f.Demand.Partitions, 12)
	assert.Equal(t, len(f.Demand.Cluster.Brokers), 3)
}

func TestDescribedTopic(t *testing.T) {
	read := func(partitions ...int) (plan.Demand, error) {
		o := ask(t, "", plan.Demand{ConsumerRate: 1})
		o.Reader, _ = cmdtest.Reader(t, describedTopic)
		o.Brokers = "-"
		if partitions != nil {
			o.Partitions.Offer(partitions, setup.FromFlag)
		}
		err := o.read(t.Context())
		return o.demand, err
	}
	for want, stated := range [][]int{{0}, nil} {
		got, err := read(stated...)
		assert.NilError(t, err)
		assert.Equal(t, got.Partitions, want)
		assert.Equal(t, got.Replication, 2)
		assert.Assert(t, got.Compacted)
	}
	_, err := read(6)
	assert.Equal(t, exit.Code(err), exit.Usage)
}

const describedTopic = "Topic: a PartitionCount: 1 Configs: cleanup.policy=compact\n" +
	"Topic: a Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2\n"

func TestBrokersOfAScan(t *testing.T) {
	reader, _ := cmdtest.Reader(t, "Topic: a PartitionCount: 1\nTopic: a Partition: 0 Leader: 7 Replicas: 7,8 Isr: 7,8\n")
	scanned, err := reader.ReadAssignment(t.Context(), "-", "", 0, false)
	assert.NilError(t, err)
	for _, c := range []struct {
		partitions, replication int
		same                    bool
	}{{1, 0, true}, {1, 1, false}, {0, 0, false}} {
		o := ask(t, liveTopic, plan.Demand{Partitions: c.partitions, Replication: c.replication})
		assert.NilError(t, o.useScan(t.Context(), &profile.Scan{Partitions: 1, Assignment: scanned}))
		assert.Check(t, (o.cluster == scanned) == c.same && o.Replication.V == cmp.Or(c.replication, 2), c)
		assert.DeepEqual(t, o.cluster.Brokers, scanned.Brokers)
	}
}

func TestInputSuppliesTheTopic(t *testing.T) {
	o := readFor(t, ask(t, partitionedOrders(t), plan.Demand{ConsumerRate: 1}))
	assert.Check(t, o.demand.Partitions == 6 && o.topic.Partitions == 0 && o.Name.V == "orders")
	assert.Check(t, !o.demand.Joined && !o.traffic.Observed.WhatIf)

	o = ask(t, partitionedOrders(t), plan.Demand{ConsumerRate: 1})
	o.Partitions.Offer([]int{0}, setup.FromFlag)
	readFor(t, o)
	assert.Check(t, o.demand.Partitions == 0 && o.traffic.Observed.WhatIf)

	o = ask(t, evenKeys, plan.Demand{ConsumerRate: 1})
	o.Brokers = cmdtest.File(t, "topic.txt", describedTopic)
	readFor(t, o)
	assert.Equal(t, o.Name.V, "a")
	assert.DeepEqual(t, o.Partitions.V, []int{1})
}

func TestHintAtThreadsForAScenario(t *testing.T) {
	const noThreads = "have no threads; to allow them, add --processing-time 1ms"
	for consumers, want := range map[string]bool{
		"service: {rate: 1000/s}": true, "service: {rate: 1001/s}": false, "service: {rate: 50/s}, threads: 8": false,
		"service: {rate: 500B/s}": false,
	} {
		o := ask(t, cmdtest.File(t, "s.yaml", "{name: s, workload: {duration: 9s, rate: 9/s, keys: 3}, consumers: {"+consumers+"}}"), plan.Demand{})
		var notes *strings.Builder
		o.Reader, notes = cmdtest.Reader(t, "")
		assert.NilError(t, o.Build(t.Context(), o.Args...))
		o.offerThreads()
		assert.Equal(t, strings.Contains(strings.Join(strings.Fields(notes.String()), " "), noThreads), want, consumers)
	}
}

func TestHotKeysAreDecoded(t *testing.T) {
	const raw = "\x00\x00\x00\x07"
	for field, want := range map[string]string{"": "7", "id": raw} {
		g := &lag.Group{Causes: []lag.Cause{{Key: partition.KeyName(raw)}, {}}}
		var d Request
		d.Live.All, d.Input = []*lag.Group{g}, &input.Result{Input: &formats.Input{Scan: &profile.Scan{KeyField: field}}}
		d.topic.Encoding, _ = partition.ParseKeyEncoding("int32")
		assert.NilError(t, d.useScan(t.Context(), d.Input.Scan))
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
		o.Observe.Offer(time.Millisecond, setup.FromFlag)
		return o
	}
	build := func(o *Request) error { return o.Build(t.Context(), o.Args...) }
	assert.ErrorContains(t, build(request(0)), "found no consumer group")
	assert.NilError(t, build(request(5)))

	var end kadm.Offsets
	end.AddOffset("orders", 0, 1, -1)
	assert.NilError(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), "counts", end))
	o := request(5)
	assert.Check(t, run(t, o).Unplanned.Unkeyed == &o.demand)
	assert.Check(t, o.demand.Joined && o.demand.ConsumerClient == clientlib.KafkaStreams.Name)
	o = request(0)
	o.Joined.Offer(false, setup.FromFlag)
	o.StateLibrary("sarama", setup.FromFlag)
	assert.Check(t, run(t, o).Unplanned.Unkeyed == nil)
	assert.Check(t, !o.Demand().Joined && o.Demand().ConsumerClient == "sarama")
}
