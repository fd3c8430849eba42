package plan

import (
	"math"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func TestKeyGetsOneOfTodaysThreads(t *testing.T) {
	d := Demand{Partitions: 12, Consumers: 4, PeakRate: 1400, ConsumerRate: 1 / 0.015, PerThread: true, Threads: 8}
	a := adviceOf(t, plannerOf(t, d, keysWith(t, append([]float64{7}, slices.Repeat([]float64{1}, 93)...)...)))
	assert.Equal(t, a.Plans[0].Obstacle, KeyTooLarge)
	assert.Check(t, math.Abs(a.Oversized.Utilisation-1.47) < 0.001)
	assert.Check(t, math.Abs(a.Today.Utilisation-1.47) < 0.001 && a.Today.Threads == 8)
}

func TestNoPlanHasFewerThreadsThanToday(t *testing.T) {
	tenants := &traffic.Traffic{Users: traffic.Population{Count: 300}, Tenants: traffic.Population{Count: 3}}
	hot := keysWith(t, append([]float64{30}, slices.Repeat([]float64{1}, 70)...)...)
	for name, c := range map[string]struct {
		input *traffic.Traffic
		d     Demand
	}{
		"new":             {hot, Demand{PeakRate: 200}},
		"new with growth": {hot, Demand{PeakRate: 100, GrowthPerYear: 1, HorizonYears: 1}},
		"overflow":        {hot, Demand{PeakRate: 600, Partitions: 6, Choice: Overflow}},
		"new overflow":    {hot, Demand{PeakRate: 600, Choice: Overflow}},
		"new isolation":   {hot, Demand{PeakRate: 400, Choice: Isolated}},
		"too few":         {hot, Demand{PeakRate: 9000, Partitions: 1, To: 2}},
		"quota":           {tenants, Demand{PeakRate: 600, Partitions: 3, Choice: Quota}},
		"pools":           {tenants, Demand{PeakRate: 600, Choice: PerTenant}},
	} {
		t.Run(name, func(t *testing.T) {
			c.d.PerThread, c.d.Threads, c.d.MaxThreads, c.d.MaxPartitions, c.d.MaxKeySets = true, 4, 8, 24, 5
			a := adviceOf(t, plannerOf(t, c.d, c.input))
			assert.Equal(t, a.Plans[0].Feasible, name != "too few")
			assert.Equal(t, a.Plans[0].AtStart().Threads, 4)
			for _, p := range slices.Concat(a.Plans, a.Unfit) {
				assert.Check(t, p.Consumers == 0 || p.Threads >= 4 || p.Choice == ShareGroup, "%s has %d threads", p.Choice, p.Threads)
			}
		})
	}
}

func TestNewTopicUsesTodaysThreads(t *testing.T) {
	// A partition handles 4 × 80/s, so twice the peak needs 12. With one thread, it would need 48.
	a := adviceOf(t, evenLoad(t, Demand{PeakRate: 1500, PerThread: true, Threads: 4}))
	best := a.Plans[0]
	assert.Check(t, best.Choice == Partitions && best.Partitions == 12 && best.Threads == 4, "%+v", best)
	assert.Check(t, a.Count.WithoutThreads == nil)
}

func TestThreadsThatNoPlanCouldUse(t *testing.T) {
	for given, want := range map[*Demand]string{
		{Threads: 8, PerThread: true, MaxThreads: 4}:                   "Demand.MaxThreads Demand.Threads",
		{Threads: 8, PerThread: true, MaxThreads: 8, Choice: Threads}:  "Demand.MaxThreads Demand.Choice",
		{Threads: 8, PerThread: true, ConsumerClient: "kafka-streams"}: "Demand.Threads",
		{Threads: 8}: "Demand.PerThread Demand.Threads",
		{Threads: 1, ConsumerClient: "kafka-streams"}:           "",
		{Threads: 8, PerThread: true, MaxThreads: 8}:            "",
		{Threads: 8, Partitions: 2, Base: deployedTable("", 2)}: "",
		{Threads: 64, PerThread: true}:                          "",
	} {
		d := *given
		d.PeakRate, d.ConsumerRate = 100, 100
		_, err := plannerFor(keysWith(t, 1, 1), partition.Topic{}, d)
		assert.Check(t, fieldOf(err) == want, "%+v: %v", d, err)
		for range 2 { // The defaults must not bring a conflict of their own.
			assert.Equal(t, fieldOf(d.Complete(partition.Topic{})), want)
		}
		_, err = newPlanner(keysWith(t, 1, 1), partition.Topic{}, d) // A saved plan can have any of these.
		assert.NilError(t, err)
	}
}
