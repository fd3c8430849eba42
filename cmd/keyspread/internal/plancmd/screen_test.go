package plancmd

import (
	"maps"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/reports/document"
)

// With slow records, the simulation contradicts some options by chance, and the screen must not offer those.
func TestOnlyScreenSimulatesSlowRecords(t *testing.T) {
	o := ask(t, hotKey, plan.Demand{Partitions: 6, Consumers: 3, PeakRate: 0.04, ConsumerRate: 0.025, AllowReorder: true})
	o.OnlyScreen = true
	plans := run(t, o).Plan.Plans
	assert.Assert(t, len(plans) > 1)
	for _, p := range plans {
		assert.Check(t, !p.Feasible || p.LatencyP99Seconds != nil, p.Choice)
	}
}

// The ordinary screen saves the simulations that it would not show, so it must read like that of the whole plan.
func TestOnlyScreenChangesNoWord(t *testing.T) {
	testmode.SkipUnlessLong(t)
	saved := 0
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		planned := func(onlyScreen bool) *File {
			o := askCase(t, name)
			o.OnlyScreen = onlyScreen
			return run(t, o).Plan
		}
		brief, whole := planned(true), planned(false)
		assert.Equal(t, cmdtest.Encode(t, document.Text, Screen(&PlanScreen{File: brief})),
			cmdtest.Encode(t, document.Text, Screen(&PlanScreen{File: whole})), name)
		assert.DeepEqual(t, brief.Plans[0].LatencyP99Seconds, whole.Plans[0].LatencyP99Seconds)
		for _, p := range brief.Plans {
			if p.Feasible && p.LatencyP99Seconds == nil {
				saved++
			}
		}
	}
	assert.Check(t, saved > 0, "every option was simulated")
}
