package plan_test

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
)

func described(t testing.TB, description string) *traffic.Traffic {
	t.Helper()
	space, err := traffic.ParseKeySpace(description)
	assert.NilError(t, err)
	drawn, err := space.Traffic(1, traffic.HeavyKeys)
	assert.NilError(t, err)
	return drawn
}

// The limit comes from the key sets of the planned traffic. Here it is checked with whole new traffic that has the larger key.
func TestLimitOfAGeneratedKey(t *testing.T) {
	for name, d := range map[string]plan.Demand{
		"threads":   {PeakRate: 20_000, ConsumerRate: 125, PerThread: true, MaxPartitions: 24},
		"consumers": {PeakRate: 20_000, ConsumerRate: 2000},
		"few":       {PeakRate: 6000, ConsumerRate: 2500, Partitions: 12, Consumers: 4},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "few" {
				testmode.SkipUnlessLong(t)
			}
			d.MaxKeySets = allKeySets
			a, err := adviseBriefly(t.Context(), described(t, "keys=10k,top-key=0.3%,others=equal"), java(t), d)
			assert.NilError(t, err)
			l, _ := a.Limits.Find(metrics.KeyGrows)
			assert.Assert(t, scalar.EqualWithinRel(l.Planned, 0.003*d.PeakRate, 0.01) && l.Planned < *l.Target && *l.Target < *l.Overload, "%+v", l)
			for rate, want := range map[float64]float64{*l.Target: 0.8, *l.Overload: 1} {
				total := d.PeakRate - l.Planned + rate
				later, err := traffic.KeySpace{KeyCount: 10_000, TopKey: rate / total, EqualOthers: true, Records: 1e9}.Traffic(2, traffic.EveryKey)
				assert.NilError(t, err)
				load, err := a.ApplyUnder(plan.Conditions{PeakRate: total}, later, java(t))
				assert.NilError(t, err)
				assert.Check(t, scalar.EqualWithinRel(load.Utilisation, want, 0.02), "a key of %g/s gives %g", rate, load.Utilisation)
			}
		})
	}
}

func TestPlanSeesEveryBurstOfAScenario(t *testing.T) {
	// The topic is busiest in the first burst, but the largest key comes later.
	shaped := traffic.Traffic{Duration: time.Minute, Rate: 3000, Users: traffic.Population{Count: 20}}
	for _, key := range []string{"a", "b", "c", "d"} {
		shaped.Hot = append(shaped.Hot, traffic.HotKey{Key: key, Rate: 500, From: 5 * time.Second, To: 10 * time.Second})
	}
	shaped.Hot = append(shaped.Hot, traffic.HotKey{Key: "late", Rate: 1500, From: 50 * time.Second, To: 53 * time.Second})
	expected, err := shaped.Expected(1, 0, traffic.HeavyKeys)
	assert.NilError(t, err)
	a, err := reviewBriefly(t.Context(), expected, java(t), plan.Demand{ConsumerRate: 1000, Partitions: 12, MaxPartitions: 12})
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinRel(a.Need.Rate, 5000, 0.001), a.Need.Rate)
	assert.Check(t, a.Oversized.Key.Reveal() == "late" && scalar.EqualWithinRel(a.Oversized.Utilisation, 1.5, 0.001), "%+v", a.Oversized)

	// Generated traffic has no dates, and is no evidence about itself.
	assert.Check(t, a.Window == nil)
	for _, p := range a.Plans {
		assert.Check(t, p.Backtest == nil, p.Choice)
	}
}

func TestTodayCanHaveThreads(t *testing.T) {
	input := described(t, "keys=20k,top-key=2%")
	d := plan.Demand{PeakRate: 4000, ConsumerRate: 200, PerThread: true, Partitions: 12, MaxPartitions: 12, Consumers: 4, Threads: 8}
	a, err := adviseBriefly(t.Context(), input, java(t), d)
	assert.NilError(t, err)
	today := a.Plans[0]
	assert.Check(t, today.Choice == plan.Today && today.Threads == 8 && today.Costs.Effort == 0, summary(a))
	simulated := rerun(t, a, input)
	assert.Check(t, scalar.EqualWithinRel(today.Utilisation, simulated.MeanUtilisation, 0.03) && today.Utilisation < 0.8)

	d.PeakRate *= 1.5
	a, err = adviseBriefly(t.Context(), input, java(t), d)
	assert.NilError(t, err)
	assert.Check(t, a.Faster.Threads == 11 && a.Plans[0].Threads >= 8, summary(a))
}

// The loads of merged keys are exact, so unlike those of a sample, they need no margin.
func TestMergedKeysGetThePlanOfSingleKeys(t *testing.T) {
	testmode.SkipUnlessLong(t)
	testmode.Sequential(t)
	space, err := traffic.ParseKeySpace("keys=400k,top-key=3%")
	assert.NilError(t, err)
	count := func(detail traffic.Detail) *plan.Count {
		drawn, err := space.Traffic(1, detail)
		assert.NilError(t, err)
		assert.Assert(t, (drawn.Keys.Sampling() != nil) == (detail == traffic.HeavyKeys))
		a, err := adviseBriefly(t.Context(), drawn, java(t), plan.Demand{PeakRate: 30_000, ConsumerRate: 1000, Choice: plan.NoKey})
		assert.NilError(t, err)
		return a.Count
	}
	want, got := count(traffic.EveryKey), count(traffic.HeavyKeys)
	assert.Check(t, want.SmallerRate > 0 && got.Smaller == want.Smaller)
	assert.Check(t, scalar.EqualWithinRel(got.SmallerRate, want.SmallerRate, 0.005), "got %g, want %g", got.SmallerRate, want.SmallerRate)
}
