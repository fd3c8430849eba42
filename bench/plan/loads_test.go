package plan_test

import (
	"cmp"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// A review and a comparison draw the same charts for today's topic.
func TestChartsOfAPlanAndOfARunAgree(t *testing.T) {
	testmode.SkipUnlessLong(t)
	bots := trace(t, 0, stream{"user", 200, 0, 600, 0.05, 1}, stream{"early", 1, 120, 180, 0.04, 1}, stream{"late", 1, 400, 460, 0.05, 1})
	for name, c := range map[string]struct {
		*traffic.Traffic
		plan.Demand
	}{
		"description":   {described(t, "keys=500,top-key=25%"), plan.Demand{PeakRate: 600, ConsumerRate: 100}},
		"counts":        {&traffic.Traffic{Keys: bots.Keys}, plan.Demand{PeakRate: 600, ConsumerRate: 100}},
		"replay":        {bots, plan.Demand{ConsumerRate: 20}},
		"sample":        {bots, plan.Demand{PeakRate: 600, ConsumerRate: 300}},
		"few consumers": {bots, plan.Demand{PeakRate: 600, ConsumerRate: 300, Consumers: 2}},
		"threads":       {bots, plan.Demand{PeakRate: 600, ConsumerRate: 300, Threads: 4, PerThread: true}},
	} {
		t.Run(name, func(t *testing.T) {
			c.Partitions, c.MaxPartitions = 6, 6
			a, err := reviewBriefly(t.Context(), c.Traffic, java(t), c.Demand)
			assert.NilError(t, err)
			e, err := bench.AtPeak(bench.Experiment{
				Traffic: c.Traffic, Topic: java(t).Resized(6),
				Group: bench.Group{Consumers: c.Consumers, Threads: c.Threads, Service: sim.Service{Rate: c.ConsumerRate}},
			}, bench.PeakOptions{PeakRate: c.Demand.PeakRate, MaxRecords: plan.BriefRun})
			assert.NilError(t, err)
			o := bench.Runner{MaxTimings: 1, MaxKeySets: briefKeySets}
			results, err := o.Run(t.Context(), e)
			assert.NilError(t, err)

			sameName := gocmp.Comparer(func(a, b partition.Name) bool { return a.Rank() == b.Rank() && (a.Rank() > 0 || a.Equal(b)) })
			near := gocmp.Options{cmpopts.EquateApprox(0.002, 1e-9), cmpopts.EquateNaNs(), sameName} // A description is drawn for a plan.
			busiestFirst := slices.SortedStableFunc(slices.Values(results[0].ConsumerLoads), func(a, b metrics.ConsumerLoad) int {
				return cmp.Compare(b.Utilisation, a.Utilisation)
			})
			assert.DeepEqual(t, a.Evidence.Hashing.Loads, busiestFirst, near)

			timeline, _ := o.Timeline(t.Context(), e)
			assert.Equal(t, timeline == nil, c.Trace == nil)
			assert.DeepEqual(t, a.Evidence.Loads, timeline, near)
			resizes, err := o.Resizes(t.Context(), e, 24)
			assert.NilError(t, err)
			assert.DeepEqual(t, a.Evidence.Resizes, resizes, near)
		})
	}
}
