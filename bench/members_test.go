package bench_test

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
)

// The group is overloaded, so that even the records of small keys wait long enough to be reordered.
func TestMergedKeysHaveTheFiguresOfSingleKeys(t *testing.T) {
	testmode.SkipUnlessLong(t)
	testmode.Sequential(t)
	space, err := traffic.ParseKeySpace("keys=600k,top-key=1%")
	assert.NilError(t, err)
	run := func(detail traffic.Detail) []*bench.Result {
		drawn, err := space.Traffic(1, detail)
		assert.NilError(t, err)
		assert.Assert(t, (drawn.Keys.Len() < space.KeyCount/2) == (detail == traffic.HeavyKeys), drawn.Keys.Len())
		e := description{partitions: 12, consumers: 12, threads: 1}.experiment(&strategy.NoKey{}, &strategy.KeyHash{}, &strategy.TwoChoices{})
		e.Traffic = &traffic.Traffic{Keys: drawn.Keys, Rate: 50_000, Duration: 4 * time.Second}
		e.Group.Service = sim.Service{Rate: 3000}
		results, err := bench.Runner{MaxTimings: 1, KeepNames: true}.Run(t.Context(), e)
		assert.NilError(t, err)
		return results
	}
	single, merged := run(traffic.EveryKey), run(traffic.HeavyKeys)
	want, got := single[0], merged[0]
	assert.Check(t, want.ReorderedShare > 0.01 && want.OrderedKeyShare < 0.9)
	for name, pair := range map[string][2]float64{
		"keys":                  {float64(got.Keys), float64(want.Keys)},
		"mean fan-out":          {got.FanOutMean, want.FanOutMean},
		"keys on one partition": {got.OrderedKeyShare, want.OrderedKeyShare},
		"reordered":             {got.ReorderedShare, want.ReorderedShare},
		"keys moved":            {*merged[2].KeysMovedShare, *single[2].KeysMovedShare},
		"churn":                 {*merged[2].RecordsMovedShare, *single[2].RecordsMovedShare},
		"reordered keys":        {float64(got.KeysReordered), float64(want.KeysReordered)},
	} {
		assert.Check(t, scalar.EqualWithinRel(pair[0], pair[1], 0.05), "%s: got %g, want %g", name, pair[0], pair[1])
	}
	assert.Equal(t, merged[1].Keys, got.Keys, "all strategies send the same keys")
}
