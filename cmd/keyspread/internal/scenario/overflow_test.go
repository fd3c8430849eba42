package scenario_test

import (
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
		"consumers: 2":      "add topic: hot",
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
