package comparison

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/partition"
)

func TestTrafficFlagsOverrideAScenario(t *testing.T) {
	o := &Request{Question: demand.Question{Source: new(input.Reader)}}
	assert.Check(t, o.trafficOverrides() == nil)
	o.Demand = plan.Demand{ConsumerRate: 1, By: placement.Bytes, Consumers: 1}
	o.Flags.Peak = "5s"
	o.Source = o.Source.With(func(options *input.Options) { options.Generated.RecordSize = "1kB" })
	client, err := partition.Lookup("sarama")
	assert.NilError(t, err)
	encoding, err := partition.ParseKeyEncoding("int64")
	assert.NilError(t, err)
	o.Settings = formats.Settings{Clients: []*partition.Client{client}, Encoding: &encoding}
	assert.DeepEqual(t, o.trafficOverrides(), []string{
		"consumers.service.rate=1B/s", "consumers.count=1", "workload.peak=5s", "workload.sizes={fixed: 1kB}",
		`topic.client="sarama"`, `topic.keyEncoding="int64"`,
	})
}
