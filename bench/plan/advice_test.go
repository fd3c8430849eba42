package plan_test

import (
	"encoding/json"
	"math"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

func TestPlanWithoutASizeIsWithinNoLimit(t *testing.T) {
	keys := new(keytable.Table)
	_, err := keys.Add([]byte("too large"), 1e6, 0, 0)
	assert.NilError(t, err)
	demand := plan.Demand{PeakRate: 200, ConsumerRate: 100, MaxPartitions: 6, MaxSimulatedRecords: 1000}
	advice, err := plan.Advise(t.Context(), &traffic.Traffic{Keys: keys}, partition.Topic{}, demand)
	assert.NilError(t, err)
	text, err := json.Marshal(advice.Plans[0])
	assert.NilError(t, err)

	var fields map[string]json.RawMessage
	assert.NilError(t, json.Unmarshal(text, &fields))
	for _, name := range []string{"utilisation", "imbalance", "risk", "cost"} {
		assert.Equal(t, string(fields[name]), "null", name)
	}
	saved := new(plan.Proposal)
	assert.NilError(t, json.Unmarshal(text, saved))
	for _, p := range []*plan.Proposal{advice.Plans[0], saved, advice.Find(plan.PerTenant)} {
		assert.Check(t, !p.Feasible && math.IsInf(p.Utilisation, 1), "%+v", p)
	}
}
