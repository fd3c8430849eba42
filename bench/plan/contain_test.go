package plan_test

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
)

// withBots returns 200 equal users with so many records per second in all, and some further keys with their rates.
func withBots(t *testing.T, total int64, bots map[string]int64) *traffic.Traffic {
	records := users(200)
	for user := range records {
		records[user] = total * 1000
	}
	for bot, rate := range bots {
		records[bot] = rate * 200_000
	}
	return &traffic.Traffic{Keys: weighted(t, records)}
}

// adviseFlood plans for a bot that needs ten consumers, among users that need two.
func adviseFlood(t *testing.T, d plan.Demand) *plan.Advice {
	d.PeakRate, d.ConsumerRate, d.MaxPartitions = 1200, 100, 24
	return advise(t, withBots(t, 200, map[string]int64{"bot": 1000}).Keys, d)
}

func TestIsolationIsOfferedOnlyIfItGivesAPlan(t *testing.T) {
	for name, c := range map[string]struct {
		d                   plan.Demand
		want                plan.Prospect
		partitions, threads int
	}{
		"existing":        {plan.Demand{Partitions: 6}, plan.Contains, 6, 1},
		"fewer consumers": {plan.Demand{Partitions: 6, Consumers: 2}, plan.Contains, 6, 1},
		"threads":         {plan.Demand{Partitions: 3, PerThread: true}, plan.Contains, 3, 2},
		"new":             {plan.Demand{}, plan.Contains, 12, 1}, // Five partitions carry under twice the users.
		"latency":         {plan.Demand{Partitions: 6, LatencyP99Seconds: 1}, plan.Contains, 6, 1},
		"low latency":     {d: plan.Demand{Partitions: 6, LatencyP99Seconds: 0.06}, want: plan.OthersTooSlow},
		"small topic":     {d: plan.Demand{Partitions: 3}, want: plan.OthersTooBusy},
		"one partition":   {d: plan.Demand{Partitions: 1}, want: plan.TooManyKeys},
		"compacted":       {d: plan.Demand{Partitions: 6, Compacted: true}, want: plan.MovesKeys},
		"joined":          {d: plan.Demand{Partitions: 6, Joined: true}, want: plan.MovesKeys},
		"grows":           {d: plan.Demand{Partitions: 6, To: 12}, want: plan.NeedsSameCount},
		"both limits":     {d: plan.Demand{Partitions: 6, To: 12, MaxConsumers: 5}, want: plan.NeedsSameCountAndConsumers},
		// To lift these limits would only lead to another refusal.
		"small topic grows":     {d: plan.Demand{Partitions: 3, To: 12}, want: plan.OthersTooBusy},
		"small topic and group": {d: plan.Demand{Partitions: 3, MaxConsumers: 2}, want: plan.OthersTooBusy},
		"small group":           {d: plan.Demand{Partitions: 6, MaxConsumers: 5}, want: plan.NeedsConsumers},
		"large records":         {d: plan.Demand{Partitions: 6, RecordBytes: 20_000}, want: plan.AboveWriteLimit},
	} {
		t.Run(name, func(t *testing.T) {
			refusal := adviseFlood(t, c.d)
			assert.Check(t, !refusal.Plans[0].Feasible)
			assert.Equal(t, refusal.Oversized.Isolation, c.want)

			c.d.Choice = plan.Isolated
			p := adviseFlood(t, c.d).Plans[0]
			assert.Equal(t, p.Feasible, c.want == plan.Contains)
			if p.Feasible {
				assert.DeepEqual(t, []int{p.Partitions, p.Consumers, p.Threads}, []int{c.partitions, c.partitions, c.threads})
				assert.Check(t, scalar.EqualWithinRel(p.Utilisation, 10, 1e-6) && *p.OtherUtilisation <= 0.8 && *p.DelayedKeyShare == 0)
				assert.Check(t, scalar.EqualWithinRel(p.Headroom.Rate, 200*0.8 / *p.OtherUtilisation, 1e-6) && p.Risk == 0)
				assert.Equal(t, p.KeepsOrder, c.d.Partitions == 0)
			}
		})
	}
}

func TestApplyJudgesTheOtherKeys(t *testing.T) {
	a := adviseFlood(t, plan.Demand{Partitions: 6, Choice: plan.Isolated})
	for name, c := range map[string]struct {
		later *traffic.Traffic
		rate  float64
		fits  bool
	}{
		"the same":             {withBots(t, 200, map[string]int64{"bot": 1000}), 200, true},
		"the flood has ended":  {withBots(t, 200, nil), 200, true},
		"the flood has grown":  {withBots(t, 200, map[string]int64{"bot": 9000}), 200, true},
		"the flood has slowed": {withBots(t, 200, map[string]int64{"bot": 200}), 200, true},
		"a second bot":         {withBots(t, 200, map[string]int64{"bot": 900, "next": 100}), 200, false},
		"another bot":          {withBots(t, 200, map[string]int64{"next": 1000}), 1200, false},
		"a busier trace":       {trace(t, 0, stream{"u", 200, 0, 61, 0.002, 1}), 500, false},
	} {
		load, err := a.Apply(c.later, java(t))
		assert.NilError(t, err)
		assert.Check(t, load.Fits == c.fits && scalar.EqualWithinRel(load.Rate, c.rate, 0.01), "%s: %+v", name, load)
	}

	assert.Equal(t, a.LaterRate(withBots(t, 200, nil), java(t)), 200.0)
	assert.Equal(t, a.LaterRate(withBots(t, 200, map[string]int64{"next": 1000}), java(t)), 1200.0)
	calm, err := a.Experiment(withBots(t, 200, nil), java(t))
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinRel(calm.Traffic.Rate, 200, 1e-4), calm.Traffic.Rate)
}

func TestOnlyAnAcceptedOverloadStays(t *testing.T) {
	d, err := adviseFlood(t, plan.Demand{Partitions: 6, Choice: plan.Isolated}).Deployed()
	assert.NilError(t, err)
	same := adviseFlood(t, d).Plans[0]
	assert.Check(t, same.Feasible && same.Choice == plan.Today && same.Containment != nil)

	second := advise(t, withBots(t, 200, map[string]int64{"bot": 800, "next": 200}).Keys, d)
	assert.Check(t, !second.Plans[0].Feasible && second.Oversized.Isolation == plan.Contains, summary(second))
}
