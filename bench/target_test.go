package bench

import (
	"math"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
)

// withTopKey has twelve consumers at 40% on average, and a key that alone needs 70% of one.
func withTopKey(target float64, strategies ...strategy.Strategy) *Experiment {
	e := healthy(strategies...)
	e.Traffic = &traffic.Traffic{Duration: 30 * time.Second, Rate: 480, Users: traffic.Population{Count: 2000, Top: 70.0 / 480}}
	e.Topic.Partitions, e.Target = 12, target
	return e
}

func quickly(t *testing.T, experiments ...*Experiment) []*Result {
	t.Helper()
	list, err := Runner{MaxTimings: 1, MaxKeySets: 11}.Run(t.Context(), experiments...)
	assert.NilError(t, err)
	return list
}

func TestTheTargetMustBeAShare(t *testing.T) {
	for _, target := range []float64{-0.5, 0.001, 1.01, math.NaN()} {
		assert.Check(t, is.ErrorContains(withTopKey(target).Validate(), "Target"), target)
		_, err := AtPeak(*withTopKey(target), PeakOptions{})
		assert.Check(t, is.ErrorContains(err, "Target"), target)
	}
	for _, target := range []float64{0, 0.01, 1} {
		assert.Check(t, withTopKey(target).Validate(), target)
	}
}

func TestStrategiesSizeThemselvesForTheTarget(t *testing.T) {
	for _, s := range []strategy.Strategy{&strategy.Salted{Chosen: true}, &strategy.Overflow{}} {
		usual, strict := quickly(t, withTopKey(0, s))[0], quickly(t, withTopKey(0.6, s))[0]
		assert.Check(t, usual.Utilisation > 0.6 && usual.Utilisation <= 0.8, usual)
		assert.Check(t, strict.Utilisation <= 0.6, strict)
	}
}

// The experiments share their records, and so whatever a run has worked out from those.
func TestTheBoundFollowsTheTarget(t *testing.T) {
	e := withTopKey(0)
	lower := *e
	lower.Target = 0.6
	list := quickly(t, e, &lower)
	usual, strict := list[0], list[1]
	assert.Check(t, usual.Target == 0.8 && strict.Target == 0.6)
	assert.Check(t, usual.Bound.SplitShare == 0 && len(usual.TooLarge) == 0)
	assert.Check(t, scalar.EqualWithinRel(strict.Bound.SplitShare, 70.0/480, 0.01), strict.Bound)
	assert.Check(t, is.Len(strict.TooLarge, 1))
}

func TestALowerTargetMakesAKeyHot(t *testing.T) {
	for target, want := range map[float64]bool{0: false, 0.15: true} {
		e := healthy()
		e.Traffic.Users.Top, e.Target = 0.1, target // The key needs 20% of a consumer.
		hot, err := HasHotKey(e)
		assert.NilError(t, err)
		assert.Check(t, is.Equal(hot, want), target)
	}
}

func TestProtectionsFollowTheTarget(t *testing.T) {
	protected := func(target float64) []*Result {
		e := healthy(&strategy.Quota{}, &strategy.Dedicated{})
		e.Traffic.Rate, e.Target = 400, target
		e.Traffic.Tenants = traffic.Population{Count: 10, Distribution: traffic.HotSet{Keys: 10, Records: 70}}
		return quickly(t, e)
	}
	usual, strict := protected(0), protected(0.6)
	assert.Check(t, usual[0].Utilisation > 0.6 && usual[0].Utilisation <= 0.8, usual[0])
	assert.Check(t, strict[0].Utilisation <= 0.6, strict[0])
	assert.Check(t, strict[1].ExtraConsumers > usual[1].ExtraConsumers)
}
