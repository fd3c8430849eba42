package plan

import (
	"math"
	"testing"

	"gotest.tools/v3/assert"
)

func TestStatedGroup(t *testing.T) {
	advise := func(d Demand) *Advice {
		d.ConsumerRate = 500
		return adviceOf(t, evenLoad(t, d))
	}
	// 12 of the 20 consumers have two partitions of 281.25/s, and so has some consumer in any group below 32.
	a := advise(Demand{PeakRate: 9000, To: 32, Consumers: 20})
	assert.DeepEqual(t, a.Stated, &StatedGroup{
		Consumers: 20, Threads: 1, Partitions: 32, Utilisation: 1.125, UtilisationOneDown: new(1.125),
		FewestToKeepUp: &Size{Partitions: 32, Consumers: 32, Utilisation: 0.5625, UtilisationOneDown: new(1.125)},
	}, rounding)
	assert.Equal(t, a.Plans[0].Consumers, 33)

	for name, c := range map[string]struct {
		d           Demand
		utilisation float64
		planned     bool
	}{
		"without a count":          {Demand{PeakRate: 9000, Consumers: 20}, 1.125, false},
		"above the target":         {Demand{PeakRate: 9900, To: 44, Consumers: 22}, 0.9, false},
		"at today's rate":          {Demand{PeakRate: 9000, To: 48, Consumers: 12, GrowthPerYear: 1, HorizonYears: 1}, 1.5, false},
		"with its threads":         {Demand{PeakRate: 9000, To: 32, Consumers: 4, PerThread: true, Threads: 4, MaxThreads: 4}, 1.125, false},
		"without any plan":         {Demand{PeakRate: 9000, To: 6, Consumers: 3}, 6, false},
		"without a spare":          {Demand{PeakRate: 9000, To: 48, Consumers: 24}, 0.75, true},
		"before growth":            {Demand{PeakRate: 9000, To: 48, Consumers: 24, GrowthPerYear: 1, HorizonYears: 1}, 0.75, true},
		"before a pool of threads": {Demand{PeakRate: 90_000, Consumers: 240, PerThread: true}, 0.75, true},
	} {
		t.Run(name, func(t *testing.T) {
			a := advise(c.d)
			assert.Check(t, math.Abs(a.Stated.Utilisation-c.utilisation) < 0.001, "%+v", a.Stated)
			assert.Equal(t, a.Stated.Planned, c.planned)
			assert.Equal(t, a.Plans[0].Feasible && a.Plans[0].AtStart().Consumers == c.d.Consumers, c.planned)
		})
	}
	assert.Check(t, advise(Demand{PeakRate: 900}).Stated == nil)
	assert.Check(t, advise(Demand{PeakRate: 900, Partitions: 6, Consumers: 1}).Stated == nil)
}
