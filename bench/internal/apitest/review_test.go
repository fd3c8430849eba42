package apitest

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// A review runs three kinds of experiments in the background, on traffic that they share. This test is here because
// make race-nightly leaves out package plan.
func TestReviewRunsExperimentsSideBySide(t *testing.T) {
	load := withBot()
	load.Tenants = traffic.Population{Count: 4}
	demand := plan.Demand{ConsumerRate: 140, MaxPartitions: 12, MaxSimulatedRecords: 2000, MaxKeySets: 3}
	advice, err := plan.Review(t.Context(), load, partition.Topic{Partitions: 4}, demand)
	assert.NilError(t, err)
	evidence := advice.Evidence
	assert.Check(t, advice.Find(plan.Today).Simulation != nil)
	assert.Check(t, evidence.Before != nil && evidence.After != nil)
	assert.Check(t, len(evidence.Tenants.Surge.Results) > 1)
}
