package plan_test

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
)

// Traffic that doubles twice needs the partitions for 20,000/s, but only the consumers for 5,000/s.
func TestGroupForToday(t *testing.T) {
	keys := weighted(t, users(20_000))
	d := plan.Demand{PeakRate: 5000, ConsumerRate: 1000, GrowthPerYear: 1, HorizonYears: 2}
	p := advise(t, keys, d).Plans[0]
	assert.Assert(t, p.Consumers >= 25 && 7 <= p.ConsumersToday && p.ConsumersToday <= 8, "%+v", p)

	// The same topic and group, planned without growth, are within the limit, and reach it at the stated rate.
	now := advise(t, keys, plan.Demand{PeakRate: 5000, ConsumerRate: 1000, Partitions: p.Partitions, Consumers: p.ConsumersToday})
	assert.Check(t, now.Plans[0].Choice == plan.Today && now.Today.Utilisation <= 0.8, summary(now))
	assert.Check(t, scalar.EqualWithinRel(now.Plans[0].Headroom.Rate, p.Headroom.TodayRate, 1e-9), p.Headroom)

	d.Partitions, d.Consumers = p.Partitions, 12
	assert.Equal(t, advise(t, keys, d).Plans[0].ConsumersToday, 12, "today's group does not shrink")
	d.GrowthPerYear = 0
	assert.Equal(t, advise(t, keys, d).Plans[0].ConsumersToday, 0)
}

// The estimate is compared with a simulation, which ends when the consumers have finished their backlog.
func TestDrain(t *testing.T) {
	keys := weighted(t, users(5000))
	a := advise(t, keys, plan.Demand{PeakRate: 8000, ConsumerRate: 1000, Partitions: 6, ConstantTimes: true, MaxSimulatedRecords: 150_000})
	r := a.Find(plan.Today).Simulation
	want := a.Drain.SecondsPerHour * r.DurationSeconds / 3600
	// The work of a consumer has a standard error of 0.6%, and its backlog of 2.3%.
	assert.Check(t, scalar.EqualWithinRel(*r.LatencyMaxSeconds, want, 0.1), "%v s, want %v", *r.LatencyMaxSeconds, want)

	// Three consumers leave more than half of the records, which six then take longer to clear than their own backlog.
	fewer := advise(t, keys, plan.Demand{PeakRate: 8000, ConsumerRate: 1000, Partitions: 6, Consumers: 3, To: 12})
	assert.Check(t, scalar.EqualWithinAbs(fewer.Drain.SecondsPerHour, (8000-3000)/6000.0*3600, 200), fewer.Drain)

	// Two consumers fall behind, but the six that can start before the pause do not.
	a = advise(t, keys, plan.Demand{PeakRate: 5000, ConsumerRate: 1000, Partitions: 6, Consumers: 2, To: 12})
	assert.Check(t, a.Today.Utilisation > 2 && a.Drain.SecondsPerHour == 0 && scalar.EqualWithinAbs(a.Drain.Seconds, 5, 0.1), a.Drain)

	a = advise(t, keys, plan.Demand{PeakRate: 3000, ConsumerRate: 1000, Partitions: 6, To: 12, ConsumerClient: "kafka-streams"})
	assert.Check(t, scalar.EqualWithinAbs(a.Drain.Seconds, 30, 0.1), "Kafka Streams commits every 30 s, but the drain is %v", a.Drain)
}

// The way out of a topic that cannot grow is the plan that a new topic would get.
func TestNewTopicReplacesOneThatCannotGrow(t *testing.T) {
	keys := weighted(t, users(5000))
	d := plan.Demand{PeakRate: 8000, ConsumerRate: 1000, Partitions: 6, Consumers: 6, Compacted: true}
	a := advise(t, keys, d)
	assert.Assert(t, !a.Plans[0].Feasible && a.Binding.Limit == plan.KeysLimit && a.Faster != nil, summary(a))
	d.Partitions = 0
	fresh := advise(t, keys, d).Plans[0]
	assert.Check(t, a.Binding.Plan.Partitions == fresh.Partitions && a.Binding.Plan.Consumers == fresh.Consumers)
}
