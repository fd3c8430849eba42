package plan

import (
	"testing"

	"gotest.tools/v3/assert"
)

// Even load needs 10 consumers, so a certain overload costs 40.
func TestTermsOfTheCost(t *testing.T) {
	c := &candidate{choice: Salted, allocation: setup(20, 8, 4), utilisation: 0.85, written: 0.9, risk: 0.1, reordered: 0.3}
	costs := func(d Demand) Costs { return withRates(t, d, 800).costs(c) }
	assert.DeepEqual(t, costs(Demand{Partitions: 10}),
		Costs{Running: 8 + 2 + 1, Effort: 1 + 10 + 3 + 10, Risk: 4, Excess: 20, Reordering: 12}, rounding)
	assert.DeepEqual(t, costs(Demand{Partitions: 10}).total(), 71.0, rounding)
	assert.DeepEqual(t, costs(Demand{Unordered: true}), Costs{Running: 11, Effort: 3 + 10, Risk: 4, Excess: 20 + 10}, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true, MaxThreads: 5}).Risk, 0.8, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true}).Risk, 0.4, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true, MaxThreads: 100, ConsumerRate: 1}).Risk, 12.5, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true, Choice: ShareGroup}).Risk, 4.0, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true, Choice: Consumers, Partitions: 1}).Risk, 4.0, rounding)
	c.threads = 1
	assert.DeepEqual(t, []float64{costs(Demand{PerThread: true}).Risk, costs(Demand{PerThread: true, Partitions: 1}).Risk},
		[]float64{4, 0.4}, rounding)
	c.utilisation = 1.2
	assert.DeepEqual(t, costs(Demand{Utilisation: 1}).Excess, 0.0, rounding)
}

func TestEffortOfAChange(t *testing.T) {
	shared := Demand{Partitions: 4, Consumers: 8, Base: &Deployment{Remedy: ShareGroup}}
	pinned := Demand{Partitions: 4, Consumers: 2, Base: &Deployment{Remedy: Pinned}}
	for _, c := range []struct {
		d      Demand
		choice Choice
		a      allocation
		want   float64
	}{
		{Demand{Partitions: 4}, Today, keyHash(4), 0},
		{Demand{Partitions: 1}, Partitions, keyHash(4), 11},
		{Demand{Partitions: 4}, NoKey, withoutKeys(4), 3},
		{Demand{Partitions: 4}, ShareGroup, shareGroup(4, 2), 4},
		{shared, Today, shareGroup(4, 2), 0},
		{shared, ShareGroup, shareGroup(4, 3), 1},
		{pinned, Consumers, keyHash(4), 1},
		{pinned, Partitions, withGroup(8, 2), 20},
	} {
		assert.DeepEqual(t, ranker{demand: &c.d}.effort(&candidate{choice: c.choice, allocation: c.a}), c.want, rounding)
	}
}
