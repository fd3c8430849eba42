package plan

import (
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
)

func limitsOf(t *testing.T, p *planner, a allocation) metrics.Limits {
	t.Helper()
	limits, err := (&situation{model: p.model, alloc: p.typical(a), consumers: a.members()}).limits(new(Proposal))
	assert.NilError(t, err)
	return limits
}

func assertLimit(t *testing.T, limits metrics.Limits, c metrics.Change, b metrics.Bottleneck, planned, target, overload float64) {
	t.Helper()
	for _, l := range limits {
		if l.Change == c && l.Bottleneck == b {
			got, want := []float64{l.Planned, *l.Target, *l.Overload}, []float64{planned, target, overload}
			for i := range got {
				assert.Check(t, scalar.EqualWithinRel(got[i], want[i], 0.005), "%s on a %s: got %v, want %v", c, b, got, want)
			}
			return
		}
	}
	t.Errorf("no limit for %s on a %s", c, b)
}

// With a consumer for each of 48 partitions, two keys rarely meet, so the largest key decides alone.
func TestLimitsOfTwoKeys(t *testing.T) {
	limits := limitsOf(t, generatedKeys(t, Demand{PeakRate: 120}, 2), keyHash(48))
	assertLimit(t, limits, metrics.KeyGrows, metrics.BusiestConsumer, 60, 80, 100)
	assertLimit(t, limits, metrics.RateGrows, metrics.BusiestConsumer, 120, 160, 200)
	assertLimit(t, limits, metrics.SpeedFalls, metrics.BusiestConsumer, 100, 75, 60)

	_, found := limitsOf(t, generatedKeys(t, Demand{PeakRate: 120}, 2), withoutKeys(4)).Find(metrics.KeyGrows)
	assert.Check(t, !found, "records without a key have no largest key")
}

// A user may not state such a rate, but a limit may lie there.
func TestLimitBeyondTheHighestRate(t *testing.T) {
	const partitions = 1000
	even := slices.Repeat([]float64{1}, partitions)
	p := plannerOf(t, Demand{ConsumerRate: 1e7}, byMinute(t, even, even))
	limit, _ := limitsOf(t, p, keyHash(partitions)).Find(metrics.RateGrows)
	want := partitions / p.utilisation(keyHash(partitions))
	assert.Check(t, want > traffic.MaxRate && scalar.EqualWithinRel(*limit.Overload, want, 0.005), "got %g, want %g", *limit.Overload, want)
}

func TestOnlyTheLargestKeyGrows(t *testing.T) {
	p := withRates(t, Demand{}, 40, 36, 34)
	salted := setup(2, 2, 1, route{0, []int{0, 1}}, route{1, []int{0}}, route{2, []int{1}})
	assertLimit(t, limitsOf(t, p, salted), metrics.KeyGrows, metrics.BusiestConsumer, 40, 2*(80-36), 2*(100-36))

	// The key is not on the busiest consumer, so its first 30/s change nothing.
	apart := setup(2, 2, 1, route{0, []int{0}}, route{1, []int{1}}, route{2, []int{1}})
	limits := limitsOf(t, p, apart)
	assertLimit(t, limits, metrics.KeyGrows, metrics.BusiestConsumer, 40, 80, 100)
	assertLimit(t, limits, metrics.ConsumersLost, metrics.BusiestConsumer, 0, 1, 1)
}

func TestKeyMeetsItsThreadOrItsPartitionFirst(t *testing.T) {
	p := withRates(t, Demand{PerThread: true, PartitionRate: perSecond(1000)}, 40, 36, 34)
	limits := limitsOf(t, p, setup(1, 1, 10))
	assertLimit(t, limits, metrics.KeyGrows, metrics.BusiestConsumer, 40, 80, 100)
	assertLimit(t, limits, metrics.RateGrows, metrics.BusiestPartition, 110, 800, 1000)

	p = withRates(t, Demand{PerThread: true, PartitionRate: perSecond(150)}, 40, 36, 34)
	assertLimit(t, limitsOf(t, p, setup(1, 1, 10)), metrics.KeyGrows, metrics.BusiestPartition, 40, 120-70, 150-70)
}

// A tenant of five keys is lumpy once it is large, although it has only 1% of the traffic now.
func TestSmallTenantDoesNotSpreadEvenly(t *testing.T) {
	p := plannerOf(t, Demand{PeakRate: 1200}, &traffic.Traffic{Users: traffic.Population{Count: 2000}, Tenants: traffic.Population{Count: 400}})
	l, found := limitsOf(t, p, keyHash(24)).Find(metrics.TenantGrows)
	assert.Assert(t, found)
	const evenRoom = 24*100 - 1200
	assert.Check(t, *l.Overload < evenRoom/2, *l.Overload)
}

func TestRetentionLimitsAnOutage(t *testing.T) {
	l, found := limitsOf(t, withRates(t, Demand{RetentionSeconds: 600}, 40), keyHash(1)).Find(metrics.Outage)
	assert.Check(t, found && *l.Overload == 600 && l.Target == nil)
	_, found = limitsOf(t, withRates(t, Demand{RetentionSeconds: 600, Compacted: true}, 40), keyHash(1)).Find(metrics.Outage)
	assert.Check(t, !found, "a compacted topic keeps the latest record of every key")
}
