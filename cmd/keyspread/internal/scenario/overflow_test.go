package scenario_test

import (
	"math"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// The only busy key has 1,000 records/s of 100 bytes, and a consumer manages half of that.
const oneBusyKey = `
name: overflow
workload: {duration: 10s, rate: 1/s, users: {count: 10}, hot: [{key: bot, rate: 1000/s}], sizes: {fixed: 100B}}
topic: {partitions: [6]}
consumers: {service: {rate: 500/s}}
strategies: [overflow]
`

func TestOverflowParameters(t *testing.T) {
	const inBytes = "consumers.service.rate=50kB/s"
	for _, row := range []struct {
		set  []string
		stay float64 // records/s
	}{
		{nil, 360},
		{[]string{inBytes}, 360},
		{[]string{"strategies=[overflow: {partitionRate: 200/s, decay: 500ms}]"}, 200},
		{[]string{"strategies=[overflow: {keyRate: 10, partitionRate: 100, topic: excess, consumers: 3}]"}, 100},
		{[]string{"strategies=[overflow: {keyRate: 1k/s, partitionRate: 30k/s, byBytes: true}]"}, 300},
	} {
		r := run(t, read(t, oneBusyKey, row.set...), bench.Runner{})[0]
		assert.Assert(t, math.Abs(*r.DivertedShare-(1-row.stay/1000)) < 0.03, "%v: %v", row.set, *r.DivertedShare)
	}
}

func TestOverflowLabel(t *testing.T) {
	s := read(t, oneBusyKey, "strategies=[overflow: {keyRate: 1k/s, partitionRate: 0, decay: 1m}]")
	assert.Equal(t, s.Strategies[0].Label(), "overflow(keyRate=1000, partitionRate=0, decay=1m)")
}

func TestOverflowErrors(t *testing.T) {
	for parameters, want := range map[string]string{
		"keyRate: 0/s":      "must be greater than 0",
		"keyRate: fast":     "is not a record rate",
		"partitionRate: -1": "must be at least 0",
		"decay: 20":         "decay",
		"consumers: 2":      "add topic: NAME",
		"byBytes: true":     "set both keyRate and partitionRate",
	} {
		o := scenario.Options{Set: []string{"strategies=[overflow: {" + parameters + "}]"}}
		s, err := scenario.Read(strings.NewReader(oneBusyKey), "t.yaml", o)
		if err == nil {
			_, err = scenario.RunCases(t.Context(), bench.Runner{}, s.Cases())
		}
		assert.ErrorContains(t, err, want, parameters)
	}
}

// With a thread for each of its three partitions, a consumer gives each the budget of a consumer of its own.
func TestOverflowBudgetCountsThreads(t *testing.T) {
	threaded := run(t, read(t, oneBusyKey, "consumers.count=2", "consumers.threads=3"), bench.Runner{})[0]
	assert.Check(t, threaded.KeepsUp())
	assert.Check(t, math.Abs(*threaded.DivertedShare-(1-360.0/1000)) < 0.03, *threaded.DivertedShare)
}
