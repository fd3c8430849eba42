package plan_test

import (
	"fmt"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// Whatever a plan has put in place, it is today afterwards: with the same figures, the same routing and no churn.
func TestDeployedPlanIsToday(t *testing.T) {
	keys := &traffic.Traffic{Keys: withWhale(t, 200, 0.18)}
	for _, choice := range []plan.Choice{
		plan.Partitions, plan.Pinned, plan.Isolated, plan.Salted, plan.Overflow, plan.NoKey, plan.ShareGroup,
	} {
		t.Run(string(choice), func(t *testing.T) {
			t.Parallel()
			first := advise(t, keys.Keys, plan.Demand{PeakRate: 4000, ConsumerRate: 1000, Partitions: 4, MaxPartitions: 24, Choice: choice})
			before := first.Plans[0]
			d, err := first.Deployed()
			assert.NilError(t, err)
			d.Choice = plan.Today
			again, err := reviewBriefly(t.Context(), keys, java(t), d)
			assert.NilError(t, err)
			today := again.Plans[0]
			assert.Assert(t, today.Feasible, summary(again))
			assert.Equal(t, today.Remedy(), before.Remedy())
			assert.Equal(t, today.Consumers, before.Consumers)
			assert.Equal(t, today.KeepsOrder, before.KeepsOrder)
			assert.Check(t, scalar.EqualWithinRel(today.Utilisation, before.Utilisation, 1e-6), summary(again))
			assert.Check(t, today.Costs.Effort == 0 && today.Risk == before.Risk, "%+v %+v", today, before)
			assert.Equal(t, *today.KeysMovedShare, 0.0)
			was, is := before.Simulation, today.Simulation // The count of today has changed.
			was.KeysMovedShare, was.RecordsMovedShare, was.OvertakenRecords = is.KeysMovedShare, is.RecordsMovedShare, is.OvertakenRecords
			assert.DeepEqual(t, today.Simulation.Summary, before.Simulation.Summary)
			assert.DeepEqual(t, again.Routing, first.Routing)

			load, err := again.Apply(keys, java(t))
			assert.NilError(t, err)
			assert.Check(t, load.Fits && scalar.EqualWithinRel(load.Utilisation, before.Utilisation, 1e-6), "%+v", load)
		})
	}
}

// A second, larger key is hashed to the partition of the first, and has moved away as its neighbour. Both keys stay
// where they are, and only the keys beside the second one move.
func TestSecondHotKeyMovesOnlyItsNeighbours(t *testing.T) {
	const n, own = 16, 3
	first, second := keyOn(t, "first", own, n), keyOn(t, "second", own, n)
	today := func(key string) int {
		p := java(t).Client.Place([]byte(key), n)
		for i := 0; p == own; i++ {
			p = java(t).Client.Place(fmt.Appendf(nil, "%s#%d", key, i), n)
		}
		return int(p)
	}
	records, neighbours := users(8000), 0.0
	for key := range records {
		if today(key) == today(second) {
			neighbours++
		}
	}
	records[first] = 6000
	records[second] = 6500
	isolated := deploy.IsolatedKeys{{KeyText: partition.TextOf(first), Partitions: []int{own}}}
	routing := &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: n, Isolated: isolated}
	a := advise(t, weighted(t, records), plan.Demand{
		PeakRate: 12_500, ConsumerRate: 1000, Partitions: n, MaxPartitions: n, Choice: plan.Isolated,
		Base: &plan.Deployment{Remedy: plan.Isolated, Routing: routing},
	})
	p := a.Plans[0]
	assert.Assert(t, p.Feasible && a.Today.Utilisation > 1, summary(a))
	want := deploy.IsolatedKeys{{KeyText: partition.TextOf(second), Partitions: []int{today(second)}}, isolated[0]}
	assert.DeepEqual(t, a.Routing.Isolated, want)
	assert.Check(t, scalar.EqualWithinRel(*p.KeysMovedShare, neighbours/8002, 1e-9), *p.KeysMovedShare)
	assert.Check(t, scalar.EqualWithinRel(*p.RecordsMovedShare, 10*neighbours/92_500, 1e-9), *p.RecordsMovedShare)
}

// More consumers need no change to the producers, but more partitions make the routing invalid.
func TestGroupGrowsUnderADeployedRouting(t *testing.T) {
	keys := withWhale(t, 2000, 0.5)
	first := advise(t, keys, plan.Demand{PeakRate: 2000, ConsumerRate: 1000, Partitions: 12, Consumers: 4, Choice: plan.Salted})
	d, err := first.Deployed()
	assert.NilError(t, err)
	d.PeakRate *= 2
	again := advise(t, keys, d)
	p := again.Plans[0]
	assert.Assert(t, p.Choice == plan.Consumers && p.Keeps == plan.Salted && !p.KeepsOrder, summary(again))
	assert.Equal(t, p.Costs.Effort, 1.0)
	assert.DeepEqual(t, again.Routing, first.Routing)
	assert.Equal(t, again.Find(plan.Partitions).Keeps, plan.Choice(""))

	d.AllowSalting = false
	assert.Equal(t, advise(t, keys, d).Find(plan.Consumers).Obstacle, plan.BreaksOrder)
}

// The usual reason to plan again is that another key has taken the place of the routed one.
func TestRoutedKeyHasGone(t *testing.T) {
	later := &traffic.Traffic{Keys: weighted(t, users(2000))}
	for _, choice := range []plan.Choice{plan.Isolated, plan.Salted} {
		first := advise(t, withWhale(t, 2000, 0.18), plan.Demand{PeakRate: 4000, ConsumerRate: 1000, Partitions: 8, Choice: choice})
		d, err := first.Deployed()
		assert.NilError(t, err)
		again, err := reviewBriefly(t.Context(), later, java(t), d)
		assert.NilError(t, err)
		today := again.Find(plan.Today)
		simulated := rerun(t, again, later)
		assert.Check(t, scalar.EqualWithinRel(simulated.MeanUtilisation, today.Utilisation, 0.03), summary(again))
		assert.Equal(t, today.Utilisation > 0.57, choice == plan.Isolated, "the reserved partition takes no other key")
	}
}

// The keys of the table come in the order a, b, c, but the plan places the largest first. With several partitions for
// each consumer, that order decides the load.
func TestIsolatedKeysAreSimulatedInPlace(t *testing.T) {
	records := users(2000)
	records["a"], records["b"], records["c"] = 1500, 1600, 1700
	d := plan.Demand{PeakRate: 6000, ConsumerRate: 1000, Partitions: 12, To: 12, Choice: plan.Isolated}
	keys := weighted(t, records)
	a := advise(t, keys, d)
	p := a.Plans[0]
	assert.Equal(t, len(p.HotKeys), 3)
	simulated := rerun(t, a, &traffic.Traffic{Keys: keys})
	assert.Check(t, scalar.EqualWithinRel(simulated.MeanUtilisation, p.Utilisation, 0.02), simulated.MeanUtilisation)
}

func TestDedicatedTenantHasGone(t *testing.T) {
	first := advise(t, tenantKeys(t, 3000, 100, 100), plan.Demand{PeakRate: 3000, ConsumerRate: 1000, Choice: plan.PerTenant})
	first.Routing.Partitions++
	first.Routing.Tenants["gone"] = deploy.TenantPlan{Partitions: 1, Rate: 900, Burst: 90}
	d, err := first.Deployed()
	assert.NilError(t, err)
	assert.Check(t, advise(t, tenantKeys(t, 3000, 100, 100), d).Find(plan.Today).Simulation != nil)
}

// A year into a plan for two, the topic is on course. The horizon must not start again, and ask for more partitions.
func TestHorizonStays(t *testing.T) {
	keys := weighted(t, users(5000))
	first := advise(t, keys, plan.Demand{PeakRate: 2000, ConsumerRate: 1000, GrowthPerYear: 1, HorizonYears: 2})
	d, err := first.Deployed()
	assert.NilError(t, err)
	for rate, want := range map[float64]float64{1000: 4000, 4000: 8000, 9000: 9000} {
		d.PeakRate = rate
		again := advise(t, keys, d)
		assert.Check(t, scalar.EqualWithinRel(again.Need.Rate, want, 1e-6), "at %v: %v", rate, again.Need.Rate)
		assert.Equal(t, again.Plans[0].Partitions, first.Plans[0].Partitions)
	}
}
