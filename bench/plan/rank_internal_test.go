package plan

import (
	"math"
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

func TestCheapestSizeForEvenLoad(t *testing.T) {
	for _, c := range []struct {
		d      Demand
		choice Choice
		want   string
	}{
		{Demand{Partitions: 12, Consumers: 2}, Today, "none"},
		{Demand{Partitions: 12, Consumers: 2}, Consumers, "12 / 6 × 1"},
		{Demand{Partitions: 12, Consumers: 2, OutageSeconds: 1, DrainSeconds: 1}, Consumers, "12 / 12 × 1"},
		{Demand{Partitions: 12, Consumers: 2, PerThread: true}, Threads, "12 / 2 × 3"},
		{Demand{Partitions: 3}, Partitions, "12 / 6 × 1"}, // Six partitions would leave no room.
		{Demand{Partitions: 3, HorizonYears: 1}, Partitions, "6 / 6 × 1"},
		{Demand{Partitions: 3}, ShareGroup, "3 / 6 × 1"},
		{Demand{Partitions: 6, PartitionRate: perSecond(74)}, Today, "none"},
		{Demand{Partitions: 6, PartitionRate: perSecond(75)}, Today, "6 / 6 × 1"},
	} {
		c.d.Rate = 450
		p := evenLoad(t, c.d)
		assert.Equal(t, sizeOf(p.cheapest(t.Context(), c.choice, math.Inf(1))), c.want)
		assert.Check(t, p.cheapest(t.Context(), c.choice, 5) == nil)
	}
}

func TestLargerTopicLeavesRoom(t *testing.T) {
	fewest := func(p *planner, shape func(n int) allocation) int {
		return 2 + slices.IndexFunc(partitionNumbers[2:99], func(n int) bool {
			return p.leavesRoom(shape(n), p.figures(Partitions, shape(n)))
		})
	}
	d := Demand{Rate: 1000, Partitions: 1}
	p := evenLoad(t, d)
	assert.Equal(t, fewest(p, keyHash), 15)
	assert.Equal(t, fewest(p, func(n int) allocation { return setup(n, 1, 3) }), 5)
	assert.Equal(t, fewest(p, func(n int) allocation { return p.withOverflow(setup(n, n, 3)) }), 19) // 1.5 × 1.25 × 10
	assert.Equal(t, fewest(oneKey(t, d, 56), keyHash), 40)                                           // 1.25 × (56 + 944/n) ≤ 100
	assert.Equal(t, fewest(oneKey(t, d, 80), keyHash), 46)                                           // 80 + 920/n ≤ 100
	d.PartitionRate = perSecond(50)
	assert.Equal(t, fewest(evenLoad(t, d), keyHash), 30)
	p = evenLoad(t, Demand{Rate: 1000})
	assert.Equal(t, fewest(p, func(n int) allocation { return p.withOverflow(withGroup(2*n, n)) }), 13)
}

func TestHashingComesBeforeWhatATeamMayNotHave(t *testing.T) {
	p := inventedKeys(t, Demand{Rate: 100, Partitions: 12}, 4)
	listed, threaded := setup(12, 2, 1, route{0, []int{1}}), setup(12, 2, 4)
	for i, c := range []struct {
		a     allocation
		rival candidate
		want  bool
	}{
		{listed, candidate{allocation: withGroup(12, 6), utilisation: 0.8}, true},
		{listed, candidate{allocation: withGroup(12, 6), utilisation: 0.81}, false},
		{listed, candidate{allocation: withGroup(12, 7)}, false},
		{listed, candidate{allocation: withGroup(24, 6)}, false},
		{setup(24, 2, 1, listed.table...), candidate{allocation: withGroup(24, 6)}, true},
		{listed, candidate{choice: NoKey}, false},
		{listed, candidate{choice: Overflow}, false},
		{threaded, candidate{}, false},
		{threaded, candidate{needsNoThreads: true}, true},
		{keyHash(12), candidate{needsNoThreads: true}, false},
		{keyHash(12), candidate{foreseen: true}, true},
	} {
		assert.Check(t, p.givesWay(&candidate{allocation: c.a}, []*candidate{&c.rival}) == c.want, "case %d", i)
	}
}

func TestHalfOfASaltedKeyCountsAsReordered(t *testing.T) {
	p := withRates(t, Demand{Partitions: 2, Base: deployedTable(Salted, 2, 0, 1)}, 60, 40)
	assert.DeepEqual(t, p.reorderedShare(p.today()), 0.3, rounding)
	assert.DeepEqual(t, p.reorderedShare(setup(2, 2, 1, route{0, []int{1}}, route{1, []int{0, 1}})), 0.2, rounding)
}
