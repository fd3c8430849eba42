package plan_test

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
)

// plainP99 returns the p99 latency of single records in one queue, in seconds.
func plainP99(records *traffic.Traffic, rate float64) float64 {
	records.Trace.Sort()
	var latencies []float64
	free := math.Inf(-1)
	for _, row := range records.Trace {
		sent := float64(row.Time) / 1e9
		free = max(free, sent) + 1/rate
		latencies = append(latencies, free-sent)
	}
	slices.Sort(latencies)
	return latencies[len(latencies)*99/100]
}

// onOnePartition plans for a topic that cannot grow.
func onOnePartition(t *testing.T, d plan.Demand, input *traffic.Traffic) *plan.Advice {
	t.Helper()
	d.Partitions, d.MaxPartitions = 1, 1
	a, err := adviseBriefly(t.Context(), input, java(t), d)
	assert.NilError(t, err)
	return a
}

func TestBurstsKeepTheirLengthAtAnyRate(t *testing.T) {
	// The busiest minute has 60 records per second, most of them within two seconds.
	records := trace(t, 0, stream{"u", 500, 0, 180, 0.1, 1}, stream{"v", 500, 60, 62, 1.0 / 1500, 1})
	counts := trace(t, 0, stream{"u", 1, 0, 180, 1, 10}, stream{"v", 2, 60, 62, 1, 1500})
	want := plainP99(records, 100)
	for name, c := range map[string]struct {
		input *traffic.Traffic
		d     plan.Demand
	}{
		"as recorded": {records, plan.Demand{ConsumerRate: 100}},
		"a third":     {records, plan.Demand{ConsumerRate: 100.0 / 3, PeakRate: 20}},
		"tenfold":     {records, plan.Demand{ConsumerRate: 1000, PeakRate: 600}},
		"growth":      {records, plan.Demand{ConsumerRate: 300, GrowthPerYear: 2, HorizonYears: 1}},
		"counts":      {counts, plan.Demand{ConsumerRate: 100}},
	} {
		c.d.LatencyP99Seconds = 20
		a := onOnePartition(t, c.d, c.input)
		today := a.Find(plan.Today)
		assert.Check(t, today.Obstacle == plan.TooSlow && !a.LatencyUnconfirmed, name)
		assert.Check(t, scalar.EqualWithinRel(*today.LatencyP99Seconds, want, 0.1), "%s: %g s, want %g s", name, *today.LatencyP99Seconds, want)
	}
}

func TestLongTargetLetsABurstWait(t *testing.T) {
	withBurst := func(from, to, end float64) *traffic.Traffic {
		return trace(t, 0, stream{"u", 500, 0, end, 1, 1}, stream{"v", 500, from, to, 0.02, 1})
	}
	d := plan.Demand{ConsumerRate: 10, LatencyP99Seconds: 300}
	planned := withBurst(60, 120, 1800)
	a := onOnePartition(t, d, planned)
	assert.Assert(t, a.Plans[0].LetsBurstsWait())
	assert.Check(t, scalar.EqualWithinRel(a.Plans[0].Wait.P99Seconds, plainP99(planned, 10), 0.05))

	for name, input := range map[string]*traffic.Traffic{
		"the planned trace":      planned,
		"a longer burst":         withBurst(60, 180, 1800),
		"a burst at the end":     withBurst(1740, 1800, 1800),
		"a mean above the limit": withBurst(10, 70, 380),
		"a lasting rise to 101%": trace(t, 0, stream{"u", 500, 0, 1800, 1, 1}, stream{"v", 500, 1200, 1800, 1 / 9.1, 1}),
	} {
		load, err := a.Apply(input, java(t))
		assert.NilError(t, err)
		assert.Check(t, load.Fits == (input == planned), name)
		assert.Check(t, onOnePartition(t, d, input).Plans[0].Feasible == load.Fits, name)
	}
}

// At 10,000 times its rate, this trace has far too many records for a replay. The waits depend only on the utilisation.
func TestLongTargetNeedsNoReplay(t *testing.T) {
	const factor = 10_000
	records := trace(t, 0, stream{"u", 500, 0, 1800, 1, 1}, stream{"v", 500, 60, 120, 0.02, 1})
	counts := trace(t, 0, stream{"u", 1, 0, 1800, 60, 60 * factor}, stream{"v", 1, 60, 120, 60, 3000 * factor})
	oneKey := trace(t, 0, stream{"u", 500, 0, 1800, 1, 1}, stream{"v", 1, 60, 120, 0.02, 1})
	want := plainP99(records, 10)
	for name, c := range map[string]struct {
		input *traffic.Traffic
		d     plan.Demand
	}{
		"a stated rate":     {records, plan.Demand{PeakRate: 51 * factor}},
		"counts per minute": {counts, plan.Demand{}},
		"one key's thread":  {oneKey, plan.Demand{PeakRate: 51 * factor, PerThread: true, Threads: 8, MaxThreads: 8}},
	} {
		c.d.ConsumerRate = 10 * factor
		for target, keeps := range map[float64]bool{0: false, 200: false, 300: true} {
			c.d.LatencyP99Seconds = target
			today := onOnePartition(t, c.d, c.input).Find(plan.Today)
			assert.Check(t, today.LetsBurstsWait() == keeps, "%s, target of %g s", name, target)
			assert.Check(t, scalar.EqualWithinRel(*today.LatencyP99Seconds, want, 0.05), "%s: %g s, want %g s", name, *today.LatencyP99Seconds, want)
		}
	}
}

// The stated rate is that of the burst, so a later sample without a burst must not be scaled up to that rate.
func TestQuietTrafficFitsAPlanThatLetsBurstsWait(t *testing.T) {
	planned := trace(t, 0, stream{"u", 500, 0, 1800, 1, 1}, stream{"v", 500, 60, 120, 0.02, 1})
	a := onOnePartition(t, plan.Demand{PeakRate: 51, ConsumerRate: 10, LatencyP99Seconds: 300}, planned)
	assert.Assert(t, a.Plans[0].LetsBurstsWait())
	for name, c := range map[string]struct {
		input *traffic.Traffic
		rate  float64
		fits  bool
	}{
		"the planned trace": {planned, 51, true},
		"a quiet hour":      {trace(t, 0, stream{"u", 500, 0, 3600, 1, 1}), 4800.0 / 1800, true},
		"a busy hour":       {trace(t, 0, stream{"u", 500, 0, 3600, 0.05, 1}), 20, false},
	} {
		load, err := a.Apply(c.input, java(t))
		assert.NilError(t, err)
		assert.Check(t, load.Fits == c.fits && scalar.EqualWithinRel(load.Rate, c.rate, 0.01), "%s: %+v", name, load)
		assert.Check(t, scalar.EqualWithinRel(a.LaterRate(c.input, java(t)), c.rate, 0.01), name)
	}
}

func TestUnconfirmedLatency(t *testing.T) {
	records, minutes := trace(t, 0, stream{"u", 500, 0, 120, 0.05, 1}), trace(t, 0, stream{"u", 1, 0, 300, 60, 1200})
	for name, c := range map[string]struct {
		input        *traffic.Traffic
		rate, target float64
		want         bool
	}{
		"a whole trace":                   {records, 20, 0.5, false},
		"a sparse sample":                 {records, 1000, 0.1, true},
		"counts per minute":               {minutes, 20, 0.5, true},
		"those counts, and a long target": {minutes, 20, 60, false},
		"no times":                        {&traffic.Traffic{Keys: records.Keys}, 20, 60, true},
	} {
		a := onOnePartition(t, plan.Demand{PeakRate: c.rate, ConsumerRate: 4 * c.rate, LatencyP99Seconds: c.target}, c.input)
		assert.Check(t, a.Plans[0].Feasible && a.LatencyUnconfirmed == c.want, name)
	}
}

// Records that are repeated to reach a rate arrive in pairs, which must not be what misses a target.
func TestRateInventsNoBursts(t *testing.T) {
	smooth := trace(t, 0, stream{"u", 500, 0, 600, 0.05, 1})
	p99 := func(target float64) float64 {
		a := onOnePartition(t, plan.Demand{PeakRate: 38, ConsumerRate: 80, LatencyP99Seconds: target}, smooth)
		return *a.Find(plan.Today).LatencyP99Seconds
	}
	assert.Equal(t, p99(0.15), p99(0))
}

// Whoever makes the consumers as fast as advised must meet the target, and a fifth less must not be enough.
func TestFasterConsumersMeetTheTarget(t *testing.T) {
	short := trace(t, 0, stream{"u", 500, 0, 180, 0.1, 1}, stream{"v", 500, 60, 62, 1.0 / 1500, 1})
	long := trace(t, 0, stream{"u", 500, 0, 1800, 1, 1}, stream{"v", 500, 60, 120, 0.02, 1})
	for name, c := range map[string]struct {
		input        *traffic.Traffic
		rate, target float64
	}{
		"above the limit, with a short target":  {short, 55, 5},
		"within the limit, with a short target": {short, 100, 5},
		"a burst that may wait":                 {long, 10, 120},
	} {
		d := plan.Demand{Partitions: 1, ConsumerRate: c.rate, LatencyP99Seconds: c.target}
		a, err := adviseBriefly(t.Context(), c.input, java(t), d)
		assert.NilError(t, err)
		assert.Assert(t, a.Faster != nil, name)
		d.ConsumerRate *= a.Faster.Factor
		assert.Check(t, plainP99(c.input, d.ConsumerRate) <= c.target, name)
		assert.Check(t, plainP99(c.input, 0.8*d.ConsumerRate) > c.target, name)
		assert.Check(t, onOnePartition(t, d, c.input).Plans[0].Feasible, name)
	}
}

// Pins for keys that never return would fit the trace, and leave the next bursts as they are.
func TestPastBurstsAreNotWorthPins(t *testing.T) {
	streams := []stream{{"steady", 2000, 0, 600, 0.05, 1}, {"hot", 1, 0, 600, 0.5, 1}}
	for i := range 50 {
		from := 11 * float64(i)
		streams = append(streams, stream{fmt.Sprint("burst", i, "-"), 1, from, from + 30, 0.25, 1})
	}
	a, err := adviseBriefly(t.Context(), trace(t, 0, streams...), java(t), plan.Demand{Partitions: 6, ConsumerRate: 10.9})
	assert.NilError(t, err)
	pins := a.Find(plan.Pinned)
	assert.Assert(t, a.Today.Utilisation > 0.85 && pins.Feasible && pins.Utilisation < 0.8, summary(a))
	assert.Check(t, a.Plans[0].Choice != plan.Pinned, summary(a))
}
