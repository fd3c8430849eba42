package plan

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

func TestDemandAfterAPlan(t *testing.T) {
	routing := &deploy.Plan{Partitions: 8}
	after := func(d Demand, plan Proposal) Demand {
		d, err := (&Advice{Demand: d, Plans: []*Proposal{&plan}, Routing: routing}).Deployed()
		assert.NilError(t, err)
		return d
	}
	got := after(Demand{To: 8, Choice: Salted}, Proposal{Choice: Salted, Consumers: 1, Threads: 3})
	assert.DeepEqual(t, got,
		Demand{Partitions: 8, Consumers: 1, Threads: 3, AllowSalting: true, Base: &Deployment{Remedy: Salted, Routing: routing}}, rounding)
	got = after(Demand{PeakRate: 10, GrowthPerYear: 0.5, HorizonYears: 1}, Proposal{Keeps: PerTenant, Consumers: 4, ConsumersToday: 2})
	assert.DeepEqual(t, got.Base, &Deployment{Remedy: PerTenant, Routing: routing, HorizonRate: 15, HorizonConsumers: 4}, rounding)
	assert.Check(t, got.Consumers == 2 && got.Choice == PerTenant && got.selects(Today) && !got.selects(Consumers) && !got.AllowReorder)
	assert.Check(t, after(Demand{}, Proposal{Choice: NoKey, Consumers: 1}).Unordered)
	for _, plans := range [][]*Proposal{nil, {{}}, {{Consumers: 1, Obstacle: TooSlow}}} {
		_, err := (&Advice{Plans: plans, Routing: routing}).Deployed()
		assert.Equal(t, fieldOf(err), "Plans")
	}
}

func TestForeseenGroup(t *testing.T) {
	foreseen := func(d Demand, consumers int) *candidate {
		d.Partitions, d.Consumers, d.Base = 6, 2, deployedTable("", 6)
		d.Base.HorizonRate, d.Base.HorizonConsumers = 270, consumers
		return evenLoad(t, d).foreseenGroup(Consumers)
	}
	assert.Equal(t, sizeOf(foreseen(Demand{PeakRate: 270, PerThread: true, Threads: 2}, 7)), "6 / 7 × 2")
	assert.Check(t, foreseen(Demand{PeakRate: 200, GrowthPerYear: 1, HorizonYears: 2}, 6).foreseen)
	assert.Check(t, foreseen(Demand{PeakRate: 200}, 6) == nil)
	assert.Check(t, foreseen(Demand{PeakRate: 270, MaxConsumers: 5}, 6) == nil)
	assert.Check(t, foreseen(Demand{PeakRate: 270}, 3) == nil)
	assert.Check(t, foreseen(Demand{PeakRate: 270, ConsumerRate: 500}, 2) == nil)
}

func TestBaseMustSuitTheTopic(t *testing.T) {
	overflow, pools := deployedTable(Overflow, 2), deployedTable(PerTenant, 4)
	overflow.Routing.Overflow = &deploy.Overflow{KeyRate: 1, PartitionRate: 10, DecaySeconds: 5}
	pools.Routing.Tenants = map[string]deploy.TenantPlan{"a": {Partitions: 1}}
	for want, d := range map[string]Demand{
		"":                              {Base: overflow},
		"Demand.Partitions Demand.Base": {Base: deployedTable(Pinned, 2, 1)},
		"Demand.Unordered Demand.Base":  {Base: deployedTable(NoKey, 4)},
		"Demand.Choice Demand.Base":     {Base: deployedTable(ShareGroup, 4), Unordered: true, Choice: Isolated},
		"Traffic.Tenants":               {Base: pools},
	} {
		d.PeakRate, d.ConsumerRate = 1, 1
		_, err := newPlanner(keysWith(t, 1), partition.Topic{Partitions: 4}, d)
		assert.Equal(t, fieldOf(err), want)
	}
}
