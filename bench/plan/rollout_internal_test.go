package plan

import (
	"cmp"
	"math"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
)

func TestTimeToDrain(t *testing.T) {
	p := evenLoad(t, Demand{PeakRate: 300, Partitions: 6, Consumers: 1})
	p99 := math.Log(100) / 100
	assert.DeepEqual(t, p.rollout.drain(keyHash(6)), &metrics.Drain{Seconds: 5 + p99/0.5}, rounding)
	// One consumer leaves 200/s, which two clear in the same time.
	assert.DeepEqual(t, p.rollout.drain(withGroup(6, 2)), &metrics.Drain{Seconds: 5 + 20*p99, SecondsPerHour: 3600}, rounding)
}

func TestGroupToStartWith(t *testing.T) {
	for _, c := range []struct {
		d    Demand
		a    allocation
		want int
	}{
		{Demand{Partitions: 12, Consumers: 1}, keyHash(12), 3}, // Two could not lose a consumer.
		{Demand{Partitions: 12, Consumers: 2}, keyHash(12), 2},
		{Demand{Partitions: 12, Consumers: 5, GrowthPerYear: 1.5}, keyHash(12), 5},
		{Demand{Partitions: 12, Consumers: 5}, keyHash(12), 0},                       // Five would last to the horizon, where the plan has chosen twelve.
		{Demand{Partitions: 12, Consumers: 1, LatencyP99Seconds: 2}, keyHash(12), 6}, // No busier than the plan's 25%.
		{Demand{Partitions: 12, Consumers: 1, PerThread: true, GrowthPerYear: 1.5}, setup(12, 12, 2), 2},
		{Demand{Partitions: 1}, shareGroup(1, 4), 3},
		{Demand{}, setup(12, 13, 1), 3},
		{Demand{Consumers: 1}, withGroup(12, 4), 3},
		{Demand{Consumers: 2}, withGroup(12, 4), 2}, // A stated group within the target stays, even without a spare.
		{Demand{Partitions: 12}, keyHash(12), 0},
	} {
		c.d.PeakRate, c.d.GrowthPerYear, c.d.HorizonYears = 150, cmp.Or(c.d.GrowthPerYear, 1), 1
		p, plan := evenLoad(t, c.d), &Proposal{Consumers: c.a.members(), Headroom: new(Headroom)}
		a := &Advice{Plans: []*Proposal{plan}}
		p.addRollout(t.Context(), a, remedyWith(p, Consumers, c.a))
		assert.Equal(t, plan.ConsumersToday, c.want)
		assert.Equal(t, a.Drain == nil, p.isNew)
		if c.want == 3 {
			assert.DeepEqual(t, plan.Headroom, &Headroom{TodayRate: 240, TodayUtilisation: 0.5, TodayUtilisationOneDown: new(0.75)}, rounding)
		}
		if c.d.PerThread {
			assert.DeepEqual(t, a.Drain, &metrics.Drain{Seconds: 5 + math.Log(100)/100/0.625}, rounding)
		}
	}
}
