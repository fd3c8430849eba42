package plan_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/assignor"
)

// beside returns the plan of a second group on the topic that the group of a demand decides.
func beside(t *testing.T, input *traffic.Traffic, d plan.Demand, other plan.Group) (*plan.Advice, *plan.Proposal) {
	t.Helper()
	other.Name = "other"
	d.Groups = []plan.Group{d.AsGroup("first"), other}
	a, err := adviseBriefly(t.Context(), input, java(t), d)
	assert.NilError(t, err)
	own := a.ForGroup("other")
	if own == nil {
		return a, nil
	}
	return a, own.Plans[0]
}

// The topic has 1,000/s, evenly on 12 partitions.
func TestOtherGroupGetsItsOwnSize(t *testing.T) {
	even := &traffic.Traffic{Keys: weighted(t, users(12_000))}
	for _, c := range []struct {
		rate                    float64
		today, want, partitions int
	}{
		{rate: 2000, today: 1, want: 1, partitions: 12},
		{rate: 500, today: 3, want: 3, partitions: 12},
		{rate: 500, today: 1, want: 4, partitions: 12}, // A group that changes anyway can lose a consumer.
		{rate: 500, today: 12, want: 12, partitions: 12},
		{rate: 280, today: 1, want: 6, partitions: 12}, // Five would suffice for the total, but two of them get three partitions.
		{rate: 60, today: 1, want: 25, partitions: 72},
	} {
		a, other := beside(t, even, plan.Demand{PeakRate: 1000, Partitions: 12, ConsumerRate: 120}, plan.Group{ConsumerRate: c.rate, Consumers: c.today})
		assert.Check(t, other.Consumers == c.want && other.Partitions == c.partitions, "got %d on %d for %+v", other.Consumers, other.Partitions, c)
		assert.Check(t, c.partitions == 12 || a.Demand.Group == "other")
	}
}

func TestEveryGroupMeetsItsTargetOnTheLargestCount(t *testing.T) {
	for seed := range testmode.BySize(2, 4, 100) {
		random := rand.New(rand.NewPCG(testmode.Seed(t), uint64(seed)))
		input := &traffic.Traffic{Keys: withWhale(t, 500+random.IntN(2000), 0.002+0.01*random.Float64())}
		d := plan.Demand{PeakRate: 1000, Partitions: []int{0, 6}[seed%2], GrowthPerYear: []float64{0, 0, 0.4}[seed%3], HorizonYears: 1}
		var most int
		for _, name := range []string{"a", "b", "c"} {
			alone := d
			alone.Groups, alone.ConsumerRate, alone.PerThread = nil, 40+500*random.Float64()*random.Float64(), random.IntN(3) == 0
			alone.Consumers = d.Partitions / (1 + random.IntN(3))
			alone.Assignor = []assignor.Assignor{assignor.Range, assignor.Range, assignor.RoundRobin, assignor.CooperativeSticky}[random.IntN(4)]
			a, err := adviseBriefly(t.Context(), input, java(t), alone)
			assert.NilError(t, err)
			most = max(most, a.Plans[0].Partitions)
			d.Groups = append(d.Groups, alone.AsGroup(name))
		}
		a, err := adviseBriefly(t.Context(), input, java(t), d)
		assert.NilError(t, err)
		assert.Assert(t, a.Plans[0].Feasible && a.Plans[0].Partitions == most, "seed %d: %d partitions, and %d alone", seed, a.Plans[0].Partitions, most)
		for _, g := range a.ConsumerGroups {
			own := a.ForGroup(g.Name)
			load, err := own.ApplyUnder(plan.Conditions{AtHorizon: true}, input, java(t))
			assert.NilError(t, err)
			assert.Check(t, load.Fits && load.Partitions == most && scalar.EqualWithinAbs(load.Utilisation, g.Plan.Utilisation, 0.01), "seed %d: %s", seed, g.Name)
			// A group may stay a little above the target only where it would alone.
			assert.Check(t, g.Plan.Utilisation <= 0.8 || g.Alone == nil || g.Plan.Utilisation <= g.Alone.Utilisation+0.01, "seed %d: %s", seed, g.Name)
			_, hasLimit := own.Limits.Find(metrics.RateGrows)
			assert.Check(t, hasLimit)
		}
	}
}

func TestOrderIsGivenUpOnlyByAllGroups(t *testing.T) {
	input := &traffic.Traffic{Keys: withWhale(t, 1000, 0.3)}
	d := plan.Demand{PeakRate: 1000, ConsumerRate: 200, Partitions: 12, AllowReorder: true}
	a, _ := beside(t, input, d, plan.Group{ConsumerRate: 2000})
	assert.Check(t, !a.Plans[0].Feasible && a.Demand.Group == "first" && a.ReorderingWayOut() != nil)

	a, other := beside(t, input, d, plan.Group{ConsumerRate: 2000, Unordered: true, Consumers: 1})
	assert.Check(t, a.Plans[0].Feasible && a.Plans[0].Choice.Reorders() && other.Remedy() == a.Plans[0].Remedy())
	assertFitsOwnInput(t, a.ForGroup("other"), input)

	// A share group leaves the routing alone, so it needs only its own permission.
	d.AllowReorder, d.Unordered = false, true
	a, other = beside(t, input, d, plan.Group{ConsumerRate: 2000, Consumers: 1})
	assert.Equal(t, a.Plans[0].Choice, plan.ShareGroup)
	assert.Check(t, other.Remedy() == "" && other.KeepsOrder && other.Consumers == 1)
	again, err := a.Deployed()
	assert.NilError(t, err)
	next, err := adviseBriefly(t.Context(), input, java(t), again)
	assert.NilError(t, err)
	assert.Check(t, !slices.ContainsFunc(next.ConsumerGroups, func(g *plan.GroupPlan) bool { return g.Plan.Choice != plan.Today }))
}

// A group needs a consumer for each partition too, unless it keeps up with the bot.
func TestOtherGroupBesideAnAcceptedOverload(t *testing.T) {
	input := withBots(t, 200, map[string]int64{"bot": 1000})
	d := plan.Demand{PeakRate: 1200, ConsumerRate: 100, MaxPartitions: 24, Partitions: 6, Choice: plan.Isolated}
	for rate, want := range map[float64]int{200: 6, 2000: 1} {
		a, other := beside(t, input, d, plan.Group{ConsumerRate: rate, Consumers: 1})
		assert.Check(t, other.Consumers == want && (other.Containment != nil) == (want > 1), "%v/s: %d consumers", rate, other.Consumers)
		load, err := a.ForGroup("other").Apply(input, java(t))
		assert.Check(t, err == nil && load.Fits, err)
	}
}

func TestBrokersSendToEveryGroup(t *testing.T) {
	brokers, err := cluster.New(1, 1)
	assert.NilError(t, err)
	d := plan.Demand{PeakRate: 1000, ConsumerRate: 400, Cluster: brokers}
	a, _ := beside(t, &traffic.Traffic{Keys: weighted(t, users(1000))}, d, plan.Group{ConsumerRate: 500})
	assert.Check(t, a.Brokers.Groups == 2 && scalar.EqualWithinRel(a.Brokers.Brokers[0].NetworkOut, 2000, 1e-6), a.Brokers.Brokers[0])
}

func TestInvalidGroups(t *testing.T) {
	for field, groups := range map[string][]plan.Group{
		"Demand.Groups[0].Name": {{ConsumerRate: 1}},
		"Demand.Groups[1].Name": {{Name: "a", ConsumerRate: 1}, {Name: "a", ConsumerRate: 2}},
		"Demand.ConsumerRate":   {{Name: "a", ConsumerRate: 1}, {Name: "b"}},
	} {
		_, err := plan.Advise(t.Context(), &traffic.Traffic{Keys: weighted(t, users(10))}, java(t), plan.Demand{PeakRate: 1, Groups: groups})
		invalid, _ := errors.AsType[*finding.FieldError](err)
		assert.Assert(t, invalid != nil && invalid.Field == field, err)
		if ofGroup, named := errors.AsType[*plan.GroupError](err); field == "Demand.ConsumerRate" {
			assert.Check(t, named && ofGroup.Name == "b")
		}
	}
}
