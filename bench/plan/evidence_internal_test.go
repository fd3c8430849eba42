package plan

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestCountsOfAReview(t *testing.T) {
	for _, c := range []struct {
		d       Demand
		planned int
		want    []int
	}{
		{Demand{PeakRate: 100}, 20, []int{6, 12, 20, 24, 48}},
		{Demand{PeakRate: 100}, 144, []int{6, 12, 24, 48, 96, 144, 192, 240}},
		{Demand{PeakRate: 960}, 144, []int{12, 24, 48, 96, 144, 192, 240}},
		{Demand{PeakRate: 8000}, 144, []int{24, 48, 96, 144, 192, 240}},
		{Demand{PeakRate: 8000, Partitions: 1}, 16, []int{1, 2, 3, 4, 6, 8, 12, 16, 24, 32}},
	} {
		p, e := evenLoad(t, c.d), new(Evidence)
		reviewer{p}.addCounts(t.Context(), e, remedyWith(p, Threads, setup(c.planned, 2, 2)))
		var counts []int
		for _, at := range e.Counts {
			counts = append(counts, at.Hashing.Partitions)
			formula := 80 * float64(at.Hashing.Partitions)
			assert.Check(t, scalar.EqualWithinRel(at.Hashing.CarriedRate, formula, 1e-4), at.Hashing)
			assert.Check(t, scalar.EqualWithinRel(at.Hashing.Utilisation, 0.8*c.d.PeakRate/formula, 1e-4), at.Hashing)
			assert.Check(t, scalar.EqualWithinRel(at.Planned.CarriedRate, 2*formula, 1e-4), at.Planned)
			assert.Check(t, scalar.EqualWithinRel(at.Planned.Utilisation, at.Hashing.Utilisation/2, 1e-4), at.Planned)
		}
		assert.DeepEqual(t, counts, c.want)
	}
}

func TestResizesOfFourKeys(t *testing.T) {
	var e Evidence
	reviewer{withRates(t, Demand{Partitions: 1}, 1, 1, 1, 1)}.addResizes(&e, 1)
	assert.DeepEqual(t, e.Resizes, []metrics.Resize{
		{Partitions: 2, KeysMovedShare: 0.5}, {Partitions: 3, KeysMovedShare: 0.5}, {Partitions: 4, KeysMovedShare: 0.75},
	}, rounding)
}

func TestRunsBeforeAndAfter(t *testing.T) {
	input := singly(withBurst(t))
	input.Trace[0].Time = -1e14
	p, e := plannerOf(t, Demand{Partitions: 2}, input), new(Evidence)
	assert.NilError(t, reviewer{p}.addRuns(t.Context(), e, keyHash(2), new(keyHash(4))))
	assert.Check(t, p.traffic.Replayable() && !e.Replayed, "a stray time would squeeze the chart")
	assert.Check(t, e.Before.Records == e.After.Records && e.Before.Partitions == 2 && e.After.Partitions == 4)

	// Today's consumers have the default poll, which takes them 1,000 s. Those of the plan have a smaller one.
	p = withRates(t, Demand{Partitions: 1, ConsumerRate: 0.5}, 2)
	assert.NilError(t, reviewer{p}.addRuns(t.Context(), e, keyHash(1), new(keyHash(1))))
	assert.Check(t, *e.Before.Evictions > 0 && *e.After.Evictions == 0)
}

func reviewOf(t *testing.T, d Demand, input *traffic.Traffic) *Evidence {
	t.Helper()
	d.MaxSimulatedRecords = 1000
	a, err := plannerOf(t, d, input).advise(t.Context(), true)
	assert.NilError(t, err)
	return a.Evidence
}

func TestTopicThatTheSurgeHits(t *testing.T) {
	for given, want := range map[*Demand][]int{
		{PeakRate: 100, Partitions: 1, PerThread: true}:                {1, 1, 2},
		{PeakRate: 100, Partitions: 2, To: 5, Choice: NoKey}:           {5, 3, 1},
		{PeakRate: 300, Partitions: 2, MaxPartitions: 8}:               {2, 2, 1}, // A key is too large.
		{PeakRate: 300, To: 7, Consumers: 7}:                           {7, 7, 1}, // the way out that reorders
		{PeakRate: 100, Consumers: 3, To: 3, LatencyP99Seconds: 0.001}: {3, 3, 1}, // the size of plain hashing
	} {
		d := *given
		s := reviewOf(t, d, withTenants(t)).Tenants.Surge
		assert.DeepEqual(t, []int{s.Partitions, s.Consumers, s.Threads}, want)
	}
}

func TestRunsAreShownUnlessTheTopicIsHealthy(t *testing.T) {
	for given, shown := range map[*Demand]bool{{PeakRate: 79}: false, {PeakRate: 81}: true, {PeakRate: 0.5, ConsumerRate: 1}: true} { // The last needs a smaller poll.
		d := *given
		d.Partitions, d.MaxPartitions = 1, 1
		e := reviewOf(t, d, keysWith(t, 1))
		assert.Check(t, (e.After != nil) == shown, d.PeakRate)
	}
}
