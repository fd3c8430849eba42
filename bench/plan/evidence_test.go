package plan_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func review(t *testing.T, keys *partition.KeyTable, d plan.Demand) *plan.Advice {
	t.Helper()
	a, err := reviewBriefly(t.Context(), &traffic.Traffic{Keys: keys}, java(t), d)
	assert.NilError(t, err)
	return a
}

func tradeOf(o *plan.Ordering, c plan.Choice) plan.Trade {
	return o.Others[slices.IndexFunc(o.Others, func(t plan.Trade) bool { return t.Choice == c })]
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
	assert.Check(t, e.Ordering.Salting == nil, "no key is hot")
}

// The busiest of n partitions has the whale's 5%, and about 1/n of the rest.
func TestCapacityFollowsTheory(t *testing.T) {
	e := review(t, withWhale(t, 30_000, 0.05), plan.Demand{PeakRate: 300, ConsumerRate: 100}).Evidence
	assert.Check(t, scalar.EqualWithinRel(e.KeyCeiling, 80/0.05, 0.001), e.KeyCeiling)
	assert.Assert(t, len(e.Capacity) > 3)
	for _, c := range e.Capacity {
		n := float64(c.Partitions)
		assert.Check(t, scalar.EqualWithinRel(c.Formula, 80*n, 1e-9) && scalar.EqualWithinRel(c.Hashing, 80/(0.05+0.95/n), 0.03), "%+v", c)
	}
}

// The whale needs 200% of a consumer, and the other keys need a third of each of the 12 consumers.
func TestOrderingOfOneHotKey(t *testing.T) {
	const whale, others = 2.0, 1.0 / 3
	for name, keys := range map[string]int{"few keys": 10_000, "many keys": 100_000} {
		t.Run(name, func(t *testing.T) {
			if name == "many keys" {
				testmode.SkipUnlessLong(t)
			}
			a := review(t, withWhale(t, keys, 1.0/3), plan.Demand{PeakRate: 6000, ConsumerRate: 1000, Partitions: 12, MaxPartitions: 12})
			assert.Assert(t, !a.Plans[0].Feasible)
			o, loads := a.Evidence.Ordering, a.Find(plan.Today).Loads
			assert.Equal(t, o.Hashing, plan.Trade{Choice: plan.Partitions, Utilisation: a.Today.Utilisation})
			assert.Check(t, scalar.EqualWithinRel(o.Bound.Utilisation, whale, 1e-6), "%+v", o.Bound)
			assert.Check(t, scalar.EqualWithinRel(o.Bound.SplitShare, 1.0/3, 1e-3), "%+v", o.Bound)
			assert.Equal(t, loads[0].Utilisation, a.Today.Utilisation)
			assert.Equal(t, loads[0].Key.Reveal(), "whale")
			assert.Check(t, scalar.EqualWithinRel(loads[0].KeyUtilisation, whale, 1e-6), "%+v", loads[0])
			assert.Equal(t, loads[1].KeyUtilisation, 0.0)

			var salts []int
			for _, s := range append(o.Salting, tradeOf(o, plan.Salted)) {
				salts = append(salts, s.Salts)
				onPartition := make([]float64, 12)
				parts := cmp.Or(s.Salts, 12) // The other keys are even, so chosen salts take all partitions.
				for salt := range parts {
					at := salt
					if s.Salts > 0 {
						at, _ = java(t).Client.Place(fmt.Append(nil, "whale#", salt), 12).Partition()
					}
					onPartition[at]++
				}
				assert.Check(t, scalar.EqualWithinRel(s.Utilisation, others+whale*slices.Max(onPartition)/float64(parts), 0.05), "%+v", s)
				// Only the whale loses its order.
				assert.Check(t, scalar.EqualWithinRel(s.SplitShare, 1.0/3, 1e-3), "%+v", s)
			}
			assert.DeepEqual(t, salts, []int{4, 8, 0})
			// The plan salts the whale over all partitions too. Its simulation splits the same traffic.
			salted, last := a.Find(plan.Salted), tradeOf(o, plan.Salted)
			assert.Equal(t, last.Utilisation, salted.Utilisation)
			assert.Check(t, scalar.EqualWithinRel(last.SplitShare, salted.Simulation.SplitShare, 1e-3), "%+v", last)

			wants := map[plan.Choice]float64{plan.Isolated: whale, plan.Overflow: 0.72, plan.NoKey: 0.5}
			for choice, want := range wants {
				got := tradeOf(o, choice)
				assert.Check(t, scalar.EqualWithinRel(got.Utilisation, want, 0.01), "%+v", got)
				assert.Equal(t, got.SplitShare > 0, choice.Reorders())
			}
		})
	}
}
