package plan_test

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
)

// The same traffic must get the same promise from a short trace as from a long one.
func TestOverflowLatencyOfAShortTrace(t *testing.T) {
	testmode.SkipUnlessLong(t)
	p99 := func(seconds float64) float64 {
		d := plan.Demand{ConsumerRate: 100, Partitions: 4, MaxPartitions: 4, Choice: plan.Overflow}
		a := adviseTrace(t, d, 0, stream{"u", 500, 0, seconds, 0.016, 1}, stream{"bot", 1, 0, seconds, 0.008, 1})
		return *a.Plans[0].LatencyP99Seconds
	}
	short, long := p99(90), p99(400)
	assert.Assert(t, scalar.EqualWithinRel(short, long, 0.15), "%g s and %g s", short, long)
}

// Rows with several records cannot go through the router, so their load is estimated. It must agree with the router.
func TestOverflowEstimateAgreesWithRouter(t *testing.T) {
	withKey := func(rate, from, to float64, perRow int64) *traffic.Traffic {
		n := float64(perRow)
		return trace(t, 0, stream{"u", 500, 0, 120, n / 200, perRow}, stream{"bot", 1, from, to, n / rate, perRow})
	}
	d := plan.Demand{ConsumerRate: 100, Partitions: 8, MaxPartitions: 8, Choice: plan.Overflow}
	a, err := adviseBriefly(t.Context(), withKey(200, 0, 120, 1), java(t), d)
	assert.NilError(t, err)
	assert.Assert(t, a.Plans[0].Feasible, summary(a))
	for name, c := range map[string]struct{ rate, from, to float64 }{
		"below the budget":   {20, 0, 120},
		"a steady hot key":   {200, 0, 120},
		"a burst":            {200, 60, 120},
		"above all budgets":  {450, 0, 120},
		"above the capacity": {800, 40, 120},
	} {
		records := withKey(c.rate, c.from, c.to, 1)
		want := busiestConsumer(t, a.Routing, 1, a.Plans[0].Consumers, records, placement.Records, time.Minute) / 60 / 100
		load, err := a.Apply(withKey(c.rate, c.from, c.to, 5), java(t))
		assert.NilError(t, err)
		assert.Check(t, scalar.EqualWithinRel(load.Utilisation, want, 0.05), "%s: estimated %.3f, routed %.3f", name, load.Utilisation, want)
	}
}

// The headroom of overflow is far above that of a single consumer.
func TestOverflowHeadroom(t *testing.T) {
	keys := withWhale(t, 5000, 0.4)
	a := advise(t, keys, plan.Demand{PeakRate: 4000, ConsumerRate: 1000, Partitions: 12, Choice: plan.Overflow})
	p := a.Plans[0]
	assert.Assert(t, p.Feasible && p.Headroom.NewKeyRate > 4000, "%+v: %s", p.Headroom, summary(a))
	withKey := steady(keys, 4000, 200_000)
	withKey.Hot = []traffic.HotKey{{Key: "new", Rate: p.Headroom.NewKeyRate}}
	grown := steady(keys, p.Headroom.Rate, 200_000)
	for name, sent := range map[string]*traffic.Traffic{"growth": grown, "a new key": withKey} {
		r := simulate(t, a, p, sent)
		assert.Check(t, r.KeepsUp(), "%s: %.3f", name, r.MeanUtilisation)
	}
}

// The bot sends 2,500/s outside the peak of the topic, so a consumer at 1,000/s needs 1,500 of 4,500/s diverted.
func TestOrderIsMeasuredWhereKeysAreHot(t *testing.T) {
	a := adviseTrace(t, plan.Demand{Partitions: 12, ConsumerRate: 1000, AllowReorder: true}, 0,
		stream{"user-", 600, 0, 240, 0.1, 700}, stream{"user-", 600, 240, 600, 0.1, 200}, stream{"bot-", 1, 360, 540, 1, 2500})
	best := a.Plans[0]
	assert.Equal(t, best.Choice, plan.Overflow)
	assert.Assert(t, *best.DivertedShare > 1500.0/4500, *best.DivertedShare)
	assert.Assert(t, *best.ReorderedShare > 0.1, *best.ReorderedShare)
}

// The run is too short for the decay time, but must still show the steady state.
func TestOverflowOfHeavyTraffic(t *testing.T) {
	d := plan.Demand{PeakRate: 2e6, ConsumerRate: 1e5, Choice: plan.Overflow, MaxSimulatedRecords: 20_000}
	best := advise(t, withWhale(t, 10_000, 0.3), d).Plans[0]
	assert.Assert(t, best.Feasible, best.Obstacle)
	// The whale exceeds a consumer by a quarter of all records.
	assert.Assert(t, *best.DivertedShare > 0.2, *best.DivertedShare)
}

func TestOverflowRateHeadroom(t *testing.T) {
	keys := withWhale(t, 10_000, 0.3)
	a := advise(t, keys, plan.Demand{Partitions: 12, PeakRate: 6000, ConsumerRate: 1000, Choice: plan.Overflow})
	best := a.Plans[0]
	for factor, above := range map[float64]bool{0.9: false, 1.1: true} {
		r := simulate(t, a, best, steady(keys, factor*best.Headroom.Rate, 3e5))
		assert.Equal(t, r.Utilisation > 0.8, above, "%v times the headroom: %v", factor, r.Utilisation)
	}
}

// All 24 partitions are above the budget of one thread, so the router levels them, and four threads share the keys of each.
func TestOverflowStaysOnTodaysPartitions(t *testing.T) {
	for _, to := range []int{0, 24} {
		d := plan.Demand{
			Partitions: 24, To: to, MaxPartitions: 72, PeakRate: 9000, ConsumerRate: 250, PerThread: true, MaxThreads: 8,
			Choice: plan.Overflow,
		}
		a, err := adviseBriefly(t.Context(), described(t, "keys=3000,top-key=18%"), java(t), d)
		assert.NilError(t, err)
		best := a.Plans[0]
		assert.Check(t, best.Feasible && best.Partitions == 24 && best.Utilisation <= 0.8 && best.CarriedRate > 9000, summary(a))
	}
}

// Under a router that levels the partitions, the thread of the largest key decides. Its estimate must agree with the router.
func TestKeyOfLevelledPartitionsAgreesWithRouter(t *testing.T) {
	keys := withWhale(t, 5000, 0.4)
	d := plan.Demand{Partitions: 12, To: 12, PeakRate: 1800, ConsumerRate: 100, PerThread: true, Choice: plan.Overflow}
	a := advise(t, keys, d)
	best := a.Plans[0]
	assert.Assert(t, best.Feasible, summary(a))
	for _, rate := range []float64{2400, 3000} {
		load, err := a.Apply(&traffic.Traffic{Keys: keys, Rate: rate}, java(t))
		assert.NilError(t, err)
		want := simulate(t, a, best, steady(keys, rate, 100_000)).Utilisation
		assert.Check(t, scalar.EqualWithinRel(load.Utilisation, want, 0.1), "estimated %.3f, simulated %.3f", load.Utilisation, want)
	}
}

func TestOverflowRecoversInTime(t *testing.T) {
	testmode.SkipUnlessLong(t)
	d := plan.Demand{ConsumerRate: 10, MaxPartitions: 48, AllowReorder: true, OutageSeconds: 3600, DrainSeconds: 3600}
	a := adviseTrace(t, d, 0, stream{"user-", 500, 0, 240, 0.025, 1}, stream{"bot-", 1, 130, 230, 0.02, 1})
	best := a.Plans[0]
	assert.Assert(t, best.Choice == plan.Overflow && best.Feasible, summary(a))
	assert.Assert(t, *best.Headroom.CatchUpSeconds <= d.DrainSeconds, *best.Headroom.CatchUpSeconds)
}
