package plan_test

import (
	"math"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
)

// withRoom gives the request a topic that has twice the partitions for even load, and a group that is too small.
func (r request) withRoom() request {
	d := &r.demand
	even := int(math.Ceil(d.PeakRate / d.ConsumerRate / d.Utilisation))
	d.Partitions, d.Consumers = 2*even, max(1, even/2)
	d.MaxConsumers, d.Choice = 0, ""
	return r
}

func sameSize(a, b *plan.Proposal) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Choice == b.Choice && a.Partitions == b.Partitions && a.Consumers == b.Consumers && a.Threads == b.Threads
}

// A processing time only adds the possibility of threads, and must not change a plan that does without them.
func TestProcessingTimeGivesThePlanOfTheSameRate(t *testing.T) {
	forRandomRequests(t, 6, 100, func(r request) {
		for _, r := range []request{r.existing(), r.withRoom()} {
			timed := r.planner(func(d *plan.Demand) { d.PerThread = true }).Cheapest(r.Context())
			rated := r.planner(func(d *plan.Demand) { d.PerThread = false }).Cheapest(r.Context())
			hasThreads := timed != nil && timed.Threads > 1
			assert.Check(r, hasThreads || sameSize(timed, rated), "%+v, but with a rate %+v", timed, rated)
		}
	})
}

// Each group is judged here as if it were today's, so the test does not depend on the search.
func TestNoOtherChangeIfSomeGroupIsEnough(t *testing.T) {
	forRandomRequests(t, 6, 100, func(r request) {
		r = r.withRoom()
		r.demand.AllowReorder = false
		d := r.demand
		best := r.planner(unchanged).Cheapest(r.Context())
		for size := d.Consumers; size <= min(4*d.Consumers, d.Partitions); size++ {
			group := r.planner(func(d *plan.Demand) { d.Consumers, d.Choice = size, plan.Today }).Cheapest(r.Context())
			if group == nil || group.Utilisation > d.Utilisation || group.Risk > 0.1 {
				continue
			}
			assert.Assert(r, best != nil, "%d consumers are enough", size)
			kept := best.Choice == plan.Today && best.Utilisation <= d.Utilisation+0.05
			grown := best.Choice == plan.Consumers && best.Utilisation <= d.Utilisation && best.Risk <= 0.1
			assert.Check(r, kept || grown, "%d consumers are enough, but the plan is %+v", size, best)
			return
		}
	})
}
