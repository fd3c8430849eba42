package breaking

import (
	"errors"
	"math"
	"slices"
	"testing"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// evenGroup has 8 consumers at 50%. Its largest key, of 10/s, is on a consumer at 40%, and its largest tenant spreads evenly.
func evenGroup() Subject {
	return Subject{
		Rate: 800, Consumers: 8, Threads: 1, ThreadRate: 200, PerThread: true, Target: 0.8, RetentionSeconds: 3600,
		Key: Sender{Rate: 10}, Tenant: Sender{Rate: 200},
		Load: func(c Change, b metrics.Bottleneck) (float64, error) {
			scale := map[metrics.Bottleneck]float64{metrics.BusiestConsumer: 1, metrics.BusiestPartition: 0.5, metrics.UnluckyAssignment: 1.6}[b]
			switch c.What {
			case metrics.RateGrows, metrics.TimeGrows:
				return scale * 0.5 * c.Factor, nil
			case metrics.KeyGrows:
				return scale * max(0.5, 0.4+0.05*(c.Factor-1)), nil
			case metrics.TenantGrows:
				return scale * (0.5 + 0.125*(c.Factor-1)), nil
			}
			return scale * 4 / float64(8-c.Lost), nil
		},
	}
}

type row struct {
	Change           metrics.Change
	Bottleneck       metrics.Bottleneck
	Target, Overload float64 // -1 for nil
}

func rowsOf(t *testing.T, s Subject) (rows []row) {
	t.Helper()
	limits, err := s.Limits()
	assert.NilError(t, err)
	value := func(x *float64) float64 {
		if x == nil {
			return -1
		}
		return math.Round(*x*1e4) / 1e4
	}
	for _, l := range limits {
		rows = append(rows, row{l.Change, l.Bottleneck, value(l.Target), value(l.Overload)})
	}
	return rows
}

func TestLimitsOfAnEvenGroup(t *testing.T) {
	assert.DeepEqual(t, rowsOf(t, evenGroup()), []row{
		{metrics.RateGrows, metrics.BusiestConsumer, 1280, 1600},
		{metrics.TimeGrows, metrics.BusiestConsumer, 0.008, 0.01},
		{metrics.TenantGrows, metrics.BusiestConsumer, 680, 1000},
		{metrics.KeyGrows, metrics.BusiestConsumer, 90, 130},
		{metrics.ConsumersLost, metrics.BusiestConsumer, 4, 5}, // Five consumers are at exactly 80%, and four at 100%.
		{metrics.Outage, metrics.Retention, -1, 3600},
	})
}

func TestRowsThatApplyOnlySometimes(t *testing.T) {
	s := evenGroup()
	s.PerThread, s.FixedGroup, s.RetentionSeconds, s.Key = false, true, 0, Sender{}
	s.Open, s.WriteTarget, s.Tenant.Quota = true, 0.8, 300
	assert.DeepEqual(t, rowsOf(t, s), []row{
		{metrics.RateGrows, metrics.UnluckyAssignment, -1, 1000},
		{metrics.TenantGrows, metrics.TenantsQuota, -1, 300}, // The consumers are then at 56%, so they have no row.
		{metrics.RateGrows, metrics.BusiestConsumer, 1280, 1600},
		{metrics.SpeedFalls, metrics.BusiestConsumer, 125, 100},
		{metrics.RateGrows, metrics.BusiestPartition, 2560, 3200},
	})
}

// The consumers are at 0.5%, so they fall behind at 200 times the rate.
func TestDistantWriteLimitIsShownIfItComesFirst(t *testing.T) {
	withWrites := func(writes float64) []row {
		s := evenGroup()
		s.FixedGroup, s.RetentionSeconds, s.Key, s.Tenant, s.WriteTarget = true, 0, Sender{}, Sender{}, 0.8
		s.Load = func(c Change, b metrics.Bottleneck) (float64, error) {
			return map[metrics.Bottleneck]float64{metrics.BusiestConsumer: 0.005, metrics.BusiestPartition: writes}[b] * max(1, c.Factor), nil
		}
		return rowsOf(t, s)
	}
	assert.Equal(t, withWrites(0.01)[0], row{metrics.RateGrows, metrics.BusiestPartition, 64_000, 80_000})
	assert.Check(t, !slices.ContainsFunc(withWrites(0.001), func(r row) bool { return r.Bottleneck == metrics.BusiestPartition }))
}

func TestLevelThatIsPassedAlready(t *testing.T) {
	s := evenGroup()
	s.Target, s.Tenant, s.RetentionSeconds = 0.4, Sender{}, 0
	assert.DeepEqual(t, rowsOf(t, s), []row{
		{metrics.RateGrows, metrics.BusiestConsumer, 640, 1600},
		{metrics.TimeGrows, metrics.BusiestConsumer, 0.004, 0.01},
		{metrics.KeyGrows, metrics.BusiestConsumer, 0, 130},
		{metrics.ConsumersLost, metrics.BusiestConsumer, 0, 5},
	})
}

// With real keys, a smaller group can be less busy again, and steps that double would pass over the limit.
func TestErraticGroupIsTriedAtEverySize(t *testing.T) {
	s := evenGroup()
	s.Erratic = true
	s.Load = func(c Change, _ metrics.Bottleneck) (float64, error) {
		return map[bool]float64{true: 1.1, false: 0.5 * max(1, c.Factor)}[c.Lost == 2], nil
	}
	limits, err := s.Limits()
	assert.NilError(t, err)
	lost, _ := limits.Find(metrics.ConsumersLost)
	assert.Equal(t, *lost.Overload, 2.0)
}

func TestBoundSavesLoadsAndChangesNoLimit(t *testing.T) {
	s := evenGroup()
	s.Erratic = true
	want, load, asked := rowsOf(t, s), s.Load, []int(nil)
	s.LoadAtMost = func(lost int) float64 {
		exact, err := load(Change{What: metrics.ConsumersLost, Lost: lost}, metrics.BusiestConsumer)
		assert.NilError(t, err)
		return 1.1 * exact
	}
	s.Load = func(c Change, b metrics.Bottleneck) (float64, error) {
		asked = append(asked, c.Lost)
		return load(c, b)
	}
	assert.DeepEqual(t, rowsOf(t, s), want)
	assert.Check(t, !slices.Contains(asked, 1), asked)
}

func TestErrorEndsTheSearch(t *testing.T) {
	s, failure := evenGroup(), errors.New("failed")
	s.Load = func(Change, metrics.Bottleneck) (float64, error) { return 0, failure }
	_, err := s.Limits()
	assert.ErrorIs(t, err, failure)
}

// The overflow router keeps the busiest partition just above its budget, and the line of that plateau meets the budget at 0.
func TestCurveLeavesAPlateauDownwards(t *testing.T) {
	c := curve{whole: true, at: func(factor float64) float64 {
		assert.Check(t, factor > 0.01, factor)
		return min(2*factor, 0.8+0.0057*factor)
	}}
	factor, found := c.reach(0.8 + 1e-12)
	// The plateau begins at 0.4. The search ends after mostPoints, at the lowest point that it has found above the level.
	assert.Check(t, found && 0.4 <= factor && factor < 0.42, factor)
}

// The load of a growing key is the highest of some straight lines, one for each consumer and window.
func TestCurveReachesItsLevel(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		starts := rapid.SliceOfN(rapid.Float64Range(0.05, 0.79), 1, 5).Draw(t, "starts")
		slope := math.Pow(10, rapid.Float64Range(-5, 0).Draw(t, "slope"))
		shares := rapid.SliceOfN(rapid.Float64Range(0, 1), len(starts), len(starts)).Draw(t, "shares")
		shares[0] = max(shares[0], 0.05)
		c := curve{slope: slope, most: 1 + 100/slope, at: func(factor float64) (load float64) {
			for i, start := range starts {
				load = max(load, start+shares[i]*slope*(factor-1))
			}
			return load
		}}
		for _, level := range []float64{0.8, 1} {
			factor, found := c.reach(level)
			assert.Check(t, found && math.Abs(c.at(factor)-level) <= 0.01, "%v at %v", c.at(factor), factor)
		}
	})
}
