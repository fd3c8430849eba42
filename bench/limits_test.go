package bench

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
)

// oneConsumer gets 50 of the 100 records/s that it can process. The largest user sends 10/s, and the largest tenant 20/s.
func oneConsumer() *Experiment {
	e := &Experiment{Traffic: &traffic.Traffic{
		Users: traffic.Population{Count: 100, Top: 0.2, EqualOthers: true}, Tenants: traffic.Population{Count: 20, Top: 0.4},
		Rate: 50, Duration: 20 * time.Second,
	}}
	e.Topic.Partitions, e.Group.Consumers, e.Group.Service.Rate = 2, 1, 100
	return e
}

func TestLimitsOfAnExperiment(t *testing.T) {
	limits, err := oneConsumer().Limits(t.Context())
	assert.NilError(t, err)
	for change, want := range map[metrics.Change][3]float64{
		metrics.RateGrows: {50, 80, 100}, metrics.TimeGrows: {0.01, 0.016, 0.02},
		metrics.KeyGrows: {10, 40, 60}, metrics.TenantGrows: {20, 50, 70}, metrics.ConsumersLost: {0, 1, 1},
	} {
		l, found := limits.Find(change)
		assert.Assert(t, found, change)
		for i, got := range []float64{l.Planned, *l.Target, *l.Overload} {
			assert.Check(t, scalar.EqualWithinRel(got, want[i], 0.02), "%s: got %v, want %v", change, got, want[i])
		}
	}
	assert.Check(t, limits[0].Change == metrics.RateGrows && scalar.EqualWithinRel(limits[0].Margin(), 1.6, 0.01))
}

// Two keys are on a partition each. The larger sends 30/s in the first of two minutes, and the other 10/s all the time.
func TestLimitsOfAReplay(t *testing.T) {
	var records []traffic.Record
	for i := range 1200 {
		at := time.Unix(1e9, 0).Add(time.Duration(i) * 100 * time.Millisecond)
		records = append(records, traffic.Record{Key: fmt.Append(nil, "quiet"), Time: at})
		for range 3 * (1 - i/600) {
			records = append(records, traffic.Record{Key: fmt.Append(nil, "loud"), Time: at})
		}
	}
	trace, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		for _, r := range records {
			yield(r)
		}
	})
	assert.NilError(t, err)
	e := &Experiment{Traffic: trace}
	e.Topic.Partitions, e.Group.Service.Rate = 1, 80
	limits, err := e.Limits(t.Context())
	assert.NilError(t, err)
	rate, _ := limits.Find(metrics.RateGrows)
	key, _ := limits.Find(metrics.KeyGrows)
	assert.Check(t, scalar.EqualWithinRel(*rate.Target, 64, 0.02), *rate.Target)
	assert.Check(t, key.Name.Reveal() == "loud" && scalar.EqualWithinRel(*key.Overload, 70, 0.02), *key.Overload)
}

func TestLimitsThatDoNotApply(t *testing.T) {
	e := oneConsumer()
	e.Strategies = []strategy.Strategy{&strategy.ShareGroup{Consumers: 4}}
	limits, err := e.Limits(t.Context())
	assert.NilError(t, err)
	_, found := limits.Find(metrics.ConsumersLost)
	assert.Check(t, !found, "the strategy brings its own consumers")

	e = oneConsumer()
	e.Changes = []Change{{At: time.Second, Partitions: 4}}
	_, err = e.Limits(t.Context())
	invalid, _ := errors.AsType[*finding.FieldError](err)
	assert.Assert(t, invalid != nil && invalid.Field == "Changes", err)
}

func TestOtherKeysKeepTheirRates(t *testing.T) {
	e, err := oneConsumer().WithLargestKeyRate(30)
	assert.NilError(t, err)
	r := result(t, e)
	assert.Check(t, scalar.EqualWithinRel(r.PeakRate.PerSecond, 70, 0.01), r.PeakRate)
	assert.Check(t, scalar.EqualWithinRel(r.LargestKeys[0].Utilisation, 0.3, 0.01), r.LargestKeys[0])

	_, err = oneConsumer().WithLargestKeyRate(0)
	assert.ErrorIs(t, err, ErrImpossibleShare)
	e = oneConsumer()
	e.Traffic.Tenants = traffic.Population{}
	_, err = e.WithLargestTenantRate(30)
	assert.ErrorIs(t, err, ErrCannotScale)
}
