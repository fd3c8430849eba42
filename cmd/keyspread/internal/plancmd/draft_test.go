package plancmd

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

func newDraft(stdin string) *Draft {
	d := new(Draft)
	d.Source = &input.Reader{Stdin: strings.NewReader(stdin), Console: ui.NewConsole(io.Discard, "")}
	return d
}

// The demo's group has two members that each process 70 records/s, on 12 partitions and 3 brokers.
func TestLiveTopic(t *testing.T) {
	d := newDraft("")
	d.Path = "kafka://demo/orders"
	d.Watch.Observe = 30 * time.Second // on the demo's own clock
	d.Source.Connection.Timeout = time.Minute
	d.Source.EnableTopics(t.Context())
	assert.NilError(t, d.watchGroups(t.Context()))
	assert.NilError(t, d.Read(t.Context()))
	assert.Equal(t, d.Name, "orders")
	assert.Equal(t, d.planned.Name, "billing")
	assert.Equal(t, d.Demand.ConsumerRate, 70.0)
	assert.Assert(t, d.Demand.MeasuredRate)
	assert.Equal(t, d.Demand.Consumers, 2)
	assert.Equal(t, d.Demand.Partitions, 12)
	assert.Equal(t, len(d.Demand.Cluster.Brokers), 3)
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
		d := newDraft("Topic: a PartitionCount: 1 Configs: cleanup.policy=compact\n" +
			"Topic: a Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2\n")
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
