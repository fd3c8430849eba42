package plan

import (
	"math"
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
		{Demand{Partitions: 12, Consumers: 2}, Consumers, "12 / 7 × 1"}, // Six could not lose a consumer.
		{Demand{Partitions: 12, Consumers: 2, OutageSeconds: 1, DrainSeconds: 1}, Consumers, "12 / 12 × 1"},
		{Demand{Partitions: 12, Consumers: 2, PerThread: true}, Threads, "12 / 2 × 5"},
		{Demand{Partitions: 3}, Partitions, "12 / 7 × 1"}, // Nine partitions would not carry twice the peak.
		{Demand{Partitions: 3, HorizonYears: 1}, Partitions, "12 / 7 × 1"},
		{Demand{Partitions: 3}, ShareGroup, "3 / 9 × 1"},
		{Demand{Partitions: 6, PartitionRate: perSecond(74)}, Today, "none"},
		{Demand{Partitions: 6, PartitionRate: perSecond(75)}, Today, "6 / 6 × 1"},
	} {
		c.d.PeakRate = 450
		p := evenLoad(t, c.d)
		assert.Equal(t, sizeOf(p.cheapest(t.Context(), c.choice, math.Inf(1))), c.want)
		assert.Check(t, p.cheapest(t.Context(), c.choice, 5) == nil)
	}
}

func TestGrownTopicCarriesTwiceThePeak(t *testing.T) {
	count := func(p *planner) int { return p.cheapest(t.Context(), Partitions, math.Inf(1)).partitions }
	d := Demand{PeakRate: 1000, Partitions: 5}
	assert.Equal(t, count(evenLoad(t, d)), 30)   // 2,000/n ≤ 80
	assert.Equal(t, count(oneKey(t, d, 36)), 60) // The key needs 48 at 1,333/s, and 48 + 1,285/n ≤ 80.
	d.PartitionRate = perSecond(50)
	assert.Equal(t, count(evenLoad(t, d)), 60) // 2,000/n ≤ 40
	d.MaxPartitions = 58
	assert.Equal(t, count(evenLoad(t, d)), 55)
}

func TestOverflowRouterHasRoom(t *testing.T) {
	p := evenLoad(t, Demand{PeakRate: 1000})
	assert.Check(t, !p.routerHasRoom(p.withOverflow(withGroup(24, 12))))
	assert.Check(t, p.routerHasRoom(p.withOverflow(withGroup(26, 13)))) // 1.25 × 10 consumers
}

func TestHalfOfASaltedKeyCountsAsReordered(t *testing.T) {
	p := withRates(t, Demand{Partitions: 2, Base: deployedTable(Salted, 2, 0, 1)}, 60, 40)
	assert.DeepEqual(t, p.reorderedShare(p.today()), 0.3, rounding)
	assert.DeepEqual(t, p.reorderedShare(setup(2, 2, 1, route{0, []int{1}}, route{1, []int{0, 1}})), 0.2, rounding)
}

func TestSearchForSaltsKnowsWhatNoSizeAvoids(t *testing.T) {
	p := oneKey(t, Demand{PeakRate: 1000, Partitions: 24}, 300) // The key needs three consumers.
	least := p.newSearch(Salted, math.Inf(1)).atBest(p.today())
	best := p.cheapest(t.Context(), Salted, math.Inf(1))
	for _, c := range []*candidate{least, best} {
		assert.Equal(t, c.risk, 0.5) // Without times, a key gets a new name in every other trial.
		assert.DeepEqual(t, c.reordered, 0.15, rounding)
	}
}
