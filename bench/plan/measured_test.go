package plan_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
)

// The topic receives 240/s on 6 partitions, and a slow database has brought each of its 3 consumers down to 5/s.
func TestMeasuredRateAddsNoPartitions(t *testing.T) {
	keys := weighted(t, users(5000))
	const anyCount = plan.MaxPartitions
	for name, c := range map[string]struct {
		change   func(*plan.Demand)
		most     int // partitions in any plan
		feasible bool
		doubt    bool
		withheld int
	}{
		"too slow":     {func(*plan.Demand) {}, 6, false, true, 6},
		"compacted":    {func(d *plan.Demand) { d.Compacted = true }, 6, false, true, 6},
		"share group":  {func(d *plan.Demand) { d.Unordered = true }, 6, true, false, 0},
		"user's limit": {func(d *plan.Demand) { d.MaxPartitions = 12 }, 6, false, true, 6},
		"nearly full":  {func(d *plan.Demand) { d.ConsumerRate = 43 }, 6, true, true, 6},
		"enough":       {func(d *plan.Demand) { d.ConsumerRate = 60 }, 6, true, false, 0},
		"growth":       {func(d *plan.Demand) { d.ConsumerRate, d.GrowthPerYear, d.HorizonYears = 60, 1, 2 }, 6, false, true, 6},

		// A partition takes 34/s, so that twice the peak needs 24 whatever the consumers do.
		"write limit":          {func(d *plan.Demand) { d.ConsumerRate, d.PartitionRate.PerSecond = 200, 34 }, 24, true, false, 0},
		"write limit and slow": {func(d *plan.Demand) { d.PartitionRate.PerSecond = 34 }, 24, false, true, 24},

		"proposed count": {func(d *plan.Demand) { d.To = 96 }, 96, true, true, 0},
		"too small":      {func(d *plan.Demand) { d.To = 12 }, 12, false, true, 12},
		"selected":       {func(d *plan.Demand) { d.Choice = plan.Partitions }, anyCount, true, true, 0},
		"new topic":      {func(d *plan.Demand) { d.Partitions = 0 }, anyCount, true, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			d := plan.Demand{PeakRate: 240, ConsumerRate: 5, MeasuredRate: true, Partitions: 6, Consumers: 3}
			c.change(&d)
			a := advise(t, keys, d)
			for _, p := range a.Plans {
				assert.Check(t, p.Partitions <= c.most, summary(a))
			}
			assert.Check(t, a.Binding == nil || a.Binding.Plan.Partitions <= c.most, "%+v", a.Binding)
			assert.Check(t, a.Plans[0].Feasible == c.feasible, summary(a))
			f, doubt := finding.Find(a.Findings, finding.SharedLimit)
			assert.Check(t, doubt == c.doubt && f.Partitions == c.withheld, "%+v: %s", f, summary(a))
			assert.Check(t, a.Demand.MaxPartitions >= 12, "the saved demand must not keep the limit")
		})
	}
}
