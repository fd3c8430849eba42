package plan_test

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

func adviseForBytes(t *testing.T, input *traffic.Traffic, d plan.Demand) (_ *plan.Advice, shown []finding.Setting) {
	t.Helper()
	d.By, d.ConsumerRate, d.AssumeEvenLoad = placement.Bytes, 40e6, input == nil
	d.MaxSimulatedRecords, d.MaxKeySets = 2000, 5
	a, err := plan.Advise(t.Context(), input, partition.Topic{}, d)
	assert.NilError(t, err)
	for _, assumption := range a.Assumptions {
		if !assumption.Minor {
			shown = append(shown, assumption.Setting)
		}
	}
	return a, shown
}

// The way to change that assumption would be an error, because quotas cannot be planned for growth.
func TestQuotasAssumeNothingAboutGrowth(t *testing.T) {
	for choice, want := range map[plan.Choice]bool{plan.Quota: false, plan.Today: true} {
		d := plan.Demand{Choice: choice, PeakRate: 100, ConsumerRate: 100}
		a, err := adviseBriefly(t.Context(), described(t, "users=100,tenants=4"), java(t).Resized(6), d)
		assert.NilError(t, err)
		assumed := slices.ContainsFunc(a.Assumptions, func(as finding.Assumption) bool { return as.Setting == finding.NoGrowth })
		assert.Equal(t, assumed, want, choice)
	}
}

func TestAdviceRecordsOnlyTheDefaults(t *testing.T) {
	_, shown := adviseForBytes(t, nil, plan.Demand{PeakRate: 200e6})
	assert.DeepEqual(t, shown, []finding.Setting{finding.PartitionRate, finding.RoomToGrow, finding.Target, finding.EvenKeys})

	even := described(t, "keys=100k")
	_, shown = adviseForBytes(t, even, plan.Demand{PeakRate: 200e6, PartitionRate: plan.DefaultPartitionRate(), Utilisation: 0.8, To: 48})
	assert.DeepEqual(t, shown, []finding.Setting{finding.NoGrowth})

	// The whole topic fits one partition many times over.
	_, shown = adviseForBytes(t, even, plan.Demand{PeakRate: 1e6})
	assert.DeepEqual(t, shown, []finding.Setting{finding.RoomToGrow, finding.Target})
}

// The count for the consumers alone is the one that a plan has if the write limit is out of the way.
func TestCountForConsumersAlone(t *testing.T) {
	input := described(t, "keys=50k")
	limited, _ := adviseForBytes(t, input, plan.Demand{PeakRate: 200e6})
	free, _ := adviseForBytes(t, input, plan.Demand{PeakRate: 200e6, PartitionRate: units.Rate{PerSecond: 1e9, Bytes: true}})
	assert.Equal(t, limited.Plans[0].Partitions, 96)
	assert.Equal(t, limited.Count.ForConsumers, free.Plans[0].Partitions)
	assert.Equal(t, free.Count.ForConsumers, 0)
}
