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
		Costs{Running: 8 + 2 + 1, Effort: 1 + 10 + 3 + 10, Risk: 4, Excess: 20 + 10, Reordering: 12}, rounding)
	assert.DeepEqual(t, costs(Demand{Partitions: 10}).total(), 81.0, rounding)
	assert.DeepEqual(t, costs(Demand{Unordered: true}), Costs{Running: 11, Effort: 3 + 10, Risk: 4, Excess: 20 + 10}, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true, MaxThreads: 5}).Risk, 0.8, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true}).Risk, 0.4, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true, MaxThreads: 100, ConsumerRate: 1}).Risk, 12.5, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true, Partitions: 1}).Risk, 4.0, rounding)
	assert.DeepEqual(t, costs(Demand{PerThread: true, Partitions: 1, Threads: 2}).Risk, 2.0, rounding)
	c.shared = true
	assert.DeepEqual(t, costs(Demand{PerThread: true}).Risk, 4.0, rounding)
	c.shared = false
	c.threads = 1
	assert.DeepEqual(t, []float64{costs(Demand{PerThread: true}).Risk, costs(Demand{PerThread: true, Partitions: 1}).Risk},
		[]float64{4, 4}, rounding)
	c.utilisation = 1.2
	assert.DeepEqual(t, costs(Demand{Utilisation: 1}).Excess, 0.0, rounding)
}

// Even load needs 2 consumers, so a consumer at 90% costs 4, and the step 2 more.
func TestWhoPaysTheStepAboveTheLimit(t *testing.T) {
	for _, c := range []struct {
		choice        Choice
		partitions    int
		largest, want float64
	}{
		{Today, 4, 80, 4}, {Threads, 4, 80, 4}, {Overflow, 4, 80, 4},
		{Pinned, 4, 80, 6}, {Isolated, 4, 81, 4},
		{Partitions, 8, 80, 6}, {Isolated, 8, 81, 6},
	} {
		p := withRates(t, Demand{Partitions: 4}, c.largest, 160-c.largest)
		costs := p.costs(&candidate{choice: c.choice, allocation: keyHash(c.partitions), utilisation: 0.9})
		assert.DeepEqual(t, costs.Excess, c.want, rounding)
	}
}

func TestMovedTrafficIsAnEffort(t *testing.T) {
	p := withRates(t, Demand{Partitions: 2}, 50, 30, 20) // The first key and the last share a partition.
	effort := func(choice Choice, a allocation) float64 { return p.judge(choice, a).terms.Effort }
	assert.DeepEqual(t, effort(Pinned, setup(2, 2, 1, route{0, []int{0}})), 10.0, rounding)
	assert.DeepEqual(t, effort(Pinned, setup(2, 2, 1, route{0, []int{1}}, route{1, []int{0}})), 10+3*0.8, rounding)
	assert.DeepEqual(t, effort(Isolated, p.isolate(keyHash(2), p.traffic.Top[:1])), 10+3*0.2, rounding)
	assert.DeepEqual(t, effort(Pinned, setup(4, 2, 1, route{0, []int{1}})), 10+10.0, rounding)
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
