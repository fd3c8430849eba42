package plancmd

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

func newDraft(stdin string) *Draft {
	d := new(Draft)
	d.Source = input.NewReader(context.Background(), strings.NewReader(stdin), ui.NewConsole(io.Discard, ""), input.Options{})
	return d
}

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

func TestSlowestRunningGroupComesFirst(t *testing.T) {
	running := []*lag.Member{{}}
	ordered := []*lag.Group{
		{Name: "slow", Members: running, ConsumerTopic: "orders", ConsumerRate: 10},
		{Name: "fast", Members: running, ConsumerTopic: "orders", ConsumerRate: 90},
		{Name: "unmeasured", Members: running, Partitions: []*lag.Partition{{}}},
		{Name: "without offsets", Members: running},
		{Name: "stopped", ConsumerTopic: "orders", ConsumerRate: 1},
	}
	d := Draft{liveTopic: "orders"}
	for i, a := range ordered {
		for _, b := range ordered[i+1:] {
			assert.Check(t, d.slowestFirst(a, b) < 0 && d.slowestFirst(b, a) > 0, "%s, %s", a.Name, b.Name)
		}
	}
}

func TestDescribedTopic(t *testing.T) {
	read := func(partitions int, stated bool) (plan.Demand, error) {
		d := newDraft(describedTopic)
		d.Brokers = "-"
		d.Demand = plan.Demand{AssumeEvenLoad: true, ConsumerRate: 1, Partitions: partitions}
		d.Stated.Partitions = stated
		err := d.Read(t.Context())
		return d.Demand, err
	}
	for isNew, want := range map[bool]int{false: 1, true: 0} {
		got, err := read(0, isNew)
		assert.NilError(t, err)
		assert.Equal(t, got.Partitions, want)
		assert.Equal(t, got.Replication, 2)
		assert.Assert(t, got.Compacted)
	}
	_, err := read(6, true)
	assert.Equal(t, exit.Code(err), exit.Usage)
}

func TestScenarioSuppliesWhatIsNotStated(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.yaml")
	assert.NilError(t, os.WriteFile(path, []byte("{name: s, workload: {duration: 1s, rate: 9/s, users: {count: 3}}, "+
		"topic: {partitions: [6]}, consumers: {count: 4, service: {rate: 50/s}}}"), 0o644))
	for _, c := range []struct {
		stated    plan.Demand
		rate      float64
		consumers int
	}{
		{plan.Demand{}, 50, 4},
		{plan.Demand{ConsumerRate: 7, Consumers: 2}, 7, 2},
		{plan.Demand{MaxConsumers: 3}, 50, 0},
	} {
		d := newDraft("")
		d.Path = path
		d.Demand = c.stated
		assert.NilError(t, d.useScenario(t.Context()))
		assert.Equal(t, d.Demand.ConsumerRate, c.rate)
		assert.Equal(t, d.Demand.Consumers, c.consumers)
	}
}

const describedTopic = "Topic: a PartitionCount: 1 Configs: cleanup.policy=compact\n" +
	"Topic: a Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2\n"

func TestConsumersOfAScenario(t *testing.T) {
	const noThreads = "have no threads; to allow them, add --processing-time "
	for _, c := range []struct {
		consumers string
		stated    Stated
		want      plan.Demand
		note      string
	}{
		{"service: {rate: 1000/s}, assignor: round-robin", Stated{},
			plan.Demand{ConsumerRate: 1000, Consumers: 4, Assignor: "round-robin"}, noThreads + "1ms"},
		{"service: {rate: 1001/s, distribution: constant}", Stated{Partitions: true},
			plan.Demand{ConsumerRate: 1001, ConstantTimes: true}, ""},
		{"service: {rate: 50/s}, threads: 8", Stated{},
			plan.Demand{ConsumerRate: 50, Consumers: 4, PerThread: true, Threads: 8}, ""},
		{"service: {rate: 50/s}, threads: 40", Stated{},
			plan.Demand{ConsumerRate: 50, Consumers: 4, PerThread: true, Threads: 40, MaxThreads: 40}, ""},
		{"service: {rate: 50/s}, threads: 8", Stated{MaxThreads: true},
			plan.Demand{ConsumerRate: 50, Consumers: 4, PerThread: true, Threads: 8}, ""},
		{"service: {rate: 500B/s}", Stated{}, plan.Demand{By: placement.Bytes, ConsumerRate: 500, Consumers: 4}, ""},
		{"service: {rate: 2000/s}, model: fifo, parallelPartitions: true", Stated{},
			plan.Demand{ConsumerRate: 2000}, "each partition counts as a consumer"},
	} {
		d := Draft{Stated: c.stated}
		var notes *strings.Builder
		d.Source, notes = cmdtest.Reader(t, "")
		d.Path = cmdtest.File(t, "s.yaml", "{name: s, workload: {duration: 9s, peak: 2s, rate: 9/s, users: {count: 3}}, "+
			"topic: {partitions: [6]}, consumers: {count: 4, "+c.consumers+"}}")
		assert.NilError(t, d.useScenario(t.Context()))
		c.want.By = cmp.Or(c.want.By, placement.Records)
		c.want.WindowSeconds = 2
		assert.Check(t, is.Equal(cmdtest.Dump(d.Demand), cmdtest.Dump(c.want)), c.consumers)
		note := strings.Join(strings.Fields(notes.String()), " ")
		assert.Check(t, strings.Contains(note, c.note) && (note == "") == (c.note == ""), note)

		d.Demand = plan.Demand{By: "other"}
		assert.Check(t, is.ErrorContains(d.useScenario(t.Context()), "needed in "+string(c.want.By)))
	}
}

func TestBrokersOfAScan(t *testing.T) {
	text := "Topic: a PartitionCount: 1\nTopic: a Partition: 0 Leader: 7 Replicas: 7,8 Isr: 7,8\n"
	scanned, err := newDraft(text).Source.ReadAssignment(t.Context(), "-", "", 0, false)
	assert.NilError(t, err)
	for _, c := range []struct {
		partitions, replication int
		same                    bool
	}{{1, 0, true}, {1, 1, false}, {0, 0, false}} {
		o := ask(t, liveTopic, plan.Demand{Partitions: c.partitions})
		o.Stated.Replication = c.replication > 0
		o.Demand.Replication = c.replication
		o.input = &input.Result{Input: &formats.Input{Scan: &profile.Scan{Partitions: 1, Assignment: scanned}}}
		assert.NilError(t, o.useScan(t.Context(), o.input.Input))
		assert.Check(t, (o.Demand.Cluster == scanned) == c.same && o.Demand.Replication == cmp.Or(c.replication, 2), c)
		assert.DeepEqual(t, o.Demand.Cluster.Brokers, scanned.Brokers)
		assert.Check(t, !o.compacted())
		o.input.Scan.Assignment = &cluster.Assignment{Compacted: true}
		assert.Check(t, o.compacted())
	}
}

func TestInputSuppliesTheTopic(t *testing.T) {
	o := ask(t, partitionedOrders(t), plan.Demand{ConsumerRate: 1})
	assert.NilError(t, o.Read(t.Context()))
	assert.Check(t, o.Demand.Partitions == 6 && o.topic.Partitions == 0 && o.Name == "orders")
	assert.Check(t, !o.Demand.Joined && !o.Settings.WhatIf)

	o = ask(t, partitionedOrders(t), plan.Demand{ConsumerRate: 1})
	o.Stated.Partitions = true
	assert.NilError(t, o.Read(t.Context()))
	assert.Check(t, o.Demand.Partitions == 0 && o.Settings.WhatIf)

	o = ask(t, evenKeys, plan.Demand{ConsumerRate: 1})
	o.Brokers = cmdtest.File(t, "topic.txt", describedTopic)
	assert.NilError(t, o.Read(t.Context()))
	assert.Equal(t, o.Name, "a")
	assert.DeepEqual(t, o.Settings.Partitions, []int{1})
}
