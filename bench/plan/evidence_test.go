package plan_test

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

func review(t *testing.T, keys *keytable.Table, d plan.Demand) *plan.Advice {
	t.Helper()
	a, err := reviewBriefly(t.Context(), &traffic.Traffic{Keys: keys}, java(t), d)
	assert.NilError(t, err)
	return a
}

// Under modulo hashing, a key stays from n to m partitions with the probability gcd(n, m) / max(n, m).
func TestResizesFollowTheory(t *testing.T) {
	// There are so many keys and counts that most counts get only a sample.
	a := review(t, weighted(t, users(30_000)), plan.Demand{PeakRate: 60_000, ConsumerRate: 1000})
	e, n := a.Evidence, a.Plans[0].Partitions
	assert.Equal(t, e.ResizedFrom, n)
	assert.Equal(t, len(e.Resizes), 3*n)
	for i, r := range e.Resizes {
		assert.Equal(t, r.Partitions, n+1+i)
		gcd := n
		for rest := r.Partitions; rest != 0; {
			gcd, rest = rest, gcd%rest
		}
		want := 1 - float64(gcd)/float64(r.Partitions)
		assert.Check(t, scalar.EqualWithinAbs(r.KeysMovedShare, want, 0.015), "got %+v, want %.3f", r, want)
	}
	assert.Equal(t, e.Formula.Consumers, 75) // 60,000/s at 80% of 1,000/s each
	assert.Check(t, a.Unfit == nil, "no key is hot")
}

// The busiest of n partitions has the whale's 5%, and about 1/n of the rest.
func TestCapacityFollowsTheory(t *testing.T) {
	e := review(t, withWhale(t, 30_000, 0.05), plan.Demand{PeakRate: 300, ConsumerRate: 100}).Evidence
	assert.Check(t, e.Keys.Largest[0].Key.Reveal() == "whale" && scalar.EqualWithinRel(e.Keys.Largest[0].Rate, 15, 0.001), e.Keys)
	assert.Assert(t, len(e.Counts) > 3)
	for _, c := range e.Counts {
		share := 0.05 + 0.95/float64(c.Hashing.Partitions)
		assert.Check(t, scalar.EqualWithinRel(c.Hashing.CarriedRate, 80/share, 0.03), "%+v", c)
		assert.Check(t, scalar.EqualWithinRel(c.Hashing.Utilisation, 3*share, 0.03), "%+v", c)
	}
}

// The router holds the whale's partition at its budget of 72%, until even load is higher than that.
func TestLoadsBeforeTheGrowth(t *testing.T) {
	d := plan.Demand{PeakRate: 300, ConsumerRate: 100, Partitions: 12, To: 12, GrowthPerYear: 1, HorizonYears: 1, Choice: plan.Overflow}
	a := review(t, withWhale(t, 10_000, 1.0/3), d)
	e := a.Evidence
	assert.Equal(t, e.BeforeGrowth.Utilisation, a.Find(plan.Today).Headroom.TodayUtilisation)
	for i, l := range e.BeforeGrowth.Loads {
		assert.Check(t, scalar.EqualWithinRel(2*l.Utilisation, e.Hashing.Loads[i].Utilisation, 1e-9), i)
	}
	first, last := e.Course[0], e.Course[len(e.Course)-1]
	start := a.Plans[0].AtStart()
	assert.Check(t, first.Rate == 300 && scalar.EqualWithinRel(first.Utilisation, start.Utilisation, 1e-6), first)
	assert.Check(t, last.Rate == start.Headroom.Rate && last.Utilisation == 0.8, last)
}

func TestEvidenceHasTheFiguresOfThePlan(t *testing.T) {
	for _, choice := range []plan.Choice{plan.Partitions, plan.Salted, plan.Overflow, plan.ShareGroup} {
		d := plan.Demand{PeakRate: 300, ConsumerRate: 100, GrowthPerYear: 1, HorizonYears: 1, Choice: choice}
		if choice == plan.ShareGroup { // Its size changes by a member for each partition.
			d.To = 2
		}
		a := review(t, withWhale(t, 2000, 0.1), d)
		e, best := a.Evidence, a.Plans[0]
		first := best.AtStart()
		assert.Assert(t, best.Feasible && first.Consumers < best.Consumers, choice)
		assert.Check(t, len(e.Start.Loads) == first.Consumers, "%s has %d loads", choice, len(e.Start.Loads))
		for _, load := range []float64{e.Start.Utilisation, e.Start.Loads[0].Utilisation} {
			assert.Check(t, scalar.EqualWithinRel(load, first.Utilisation, 1e-6), "%s: %g, want %g", choice, load, first.Utilisation)
		}
		assert.Equal(t, e.OtherRates != nil, choice == plan.Overflow)
		if choice == plan.Overflow {
			own, last := e.OtherRates[len(e.OtherRates)/2], e.OtherRates[len(e.OtherRates)-1]
			assert.Check(t, own.Rate == 600 && scalar.EqualWithinRel(own.Utilisation, best.Utilisation, 1e-6), own)
			even := 2400.0 / 100 / float64(min(best.Consumers, best.Partitions))
			assert.Check(t, last.Rate == 2400 && last.Utilisation >= even*(1-1e-6), last)
		}
	}
}

// The whale needs 200% of a consumer, and the other keys need a third of each of the 12 consumers.
func TestRemediesForOneHotKey(t *testing.T) {
	const whale, others = 2.0, 1.0 / 3
	for name, keys := range map[string]int{"few keys": 10_000, "many keys": 100_000} {
		t.Run(name, func(t *testing.T) {
			if name == "many keys" {
				testmode.SkipUnlessLong(t)
			}
			a := review(t, withWhale(t, keys, 1.0/3), plan.Demand{PeakRate: 6000, ConsumerRate: 1000, Partitions: 12, MaxPartitions: 12})
			assert.Assert(t, !a.Plans[0].Feasible)
			loads := a.Find(plan.Today).Loads
			assert.Equal(t, loads[0].Utilisation, a.Today.Utilisation)
			assert.Equal(t, loads[0].Key.Reveal(), "whale")
			assert.Check(t, scalar.EqualWithinRel(loads[0].HotUtilisation, whale, 1e-6), "%+v", loads[0])
			assert.Equal(t, loads[1].HotUtilisation, 0.0)

			// The other keys are even, so chosen salts take all partitions. Only the whale loses its order.
			salted := a.Find(plan.Salted)
			assert.Check(t, scalar.EqualWithinRel(salted.Utilisation, others+whale/12, 0.05), salted.Utilisation)
			assert.Check(t, scalar.EqualWithinRel(*salted.SplitShare, 1.0/3, 1e-3), *salted.SplitShare)
			assert.Check(t, scalar.EqualWithinRel(*salted.SplitShare, salted.Simulation.SplitShare, 1e-3))

			assert.Equal(t, len(a.Unfit), 2)
			isolated := a.Unfit[1]
			assert.Check(t, isolated.Choice == plan.Isolated && !isolated.Feasible)
			// The other keys leave the whale's partition.
			assert.Check(t, scalar.EqualWithinRel(*isolated.RecordsMovedShare, 2.0/3/12, 0.1), *isolated.RecordsMovedShare)
			for p, want := range map[*plan.Proposal]float64{isolated: whale, a.Find(plan.Overflow): 0.72, a.Find(plan.NoKey): 0.5} {
				assert.Check(t, scalar.EqualWithinRel(p.Utilisation, want, 0.01), "%s: %g", p.Choice, p.Utilisation)
				assert.Equal(t, *p.SplitShare > 0, p.Choice.Reorders())
			}
		})
	}
}
