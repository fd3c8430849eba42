package bench_test

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// threadedExperiment has a key with 200 records/s, and threads that process 100 records/s each. Every figure below
// rests on at least 3,000 records, so 5% are about three standard errors.
func threadedExperiment(consumers int, strategies ...strategy.Strategy) *bench.Experiment {
	return &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: time.Minute, Rate: 200, Users: traffic.Population{Count: 1000},
			Hot: []traffic.HotKey{{Key: "hot", Rate: 200}},
		},
		Topic:      partition.Topic{Partitions: 8},
		Group:      bench.Group{Consumers: consumers, Threads: 16, Service: sim.Service{Rate: 100, Distribution: sim.Constant}},
		Strategies: strategies,
	}
}

func runOnce(t *testing.T, e *bench.Experiment) []*bench.Result {
	t.Helper()
	results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), e)
	assert.NilError(t, err)
	return results
}

func TestSaltedKeyHasAThreadOnEachPartition(t *testing.T) {
	testmode.RaceNightly(t)
	for _, consumers := range []int{1, 2, 8} {
		salted := &strategy.Salted{Salts: 4, Chosen: true, Choose: "random"}
		results := runOnce(t, threadedExperiment(consumers, &strategy.KeyHash{}, salted))

		r := results[0]
		assert.Check(t, scalar.EqualWithinRel(r.MeanUtilisation, 2, 0.05), r.MeanUtilisation)
		assert.Assert(t, finding.Has(r.Findings, finding.KeyExceedsThread))
		assert.Check(t, scalar.EqualWithinRel(*r.LatencyMaxSeconds, 60, 0.05), *r.LatencyMaxSeconds) // Two minutes of work arrive in one.
		assert.Equal(t, r.ReorderedRecords, int64(0))

		r = results[1]
		assert.Check(t, scalar.EqualWithinRel(r.MeanUtilisation, 0.5, 0.05), r.MeanUtilisation)
		assert.Check(t, scalar.EqualWithinRel(r.Utilisation, 0.5, 0.05), r.Utilisation)
		assert.Assert(t, len(r.Findings) == 0, "%v", r.Findings)
		assert.Assert(t, *r.LatencyP99Seconds < 0.1, *r.LatencyP99Seconds)
		assert.Assert(t, r.ReorderedRecords > 0 && r.KeysReordered == 1)
	}
}

func TestBurstOfAKeyExceedsItsThread(t *testing.T) {
	e := threadedExperiment(2)
	e.Traffic.Hot[0].From = 16 * time.Second
	e.Traffic.Hot[0].To = 32 * time.Second
	e.Peak = 16 * time.Second
	r := runOnce(t, e)[0]
	assert.Check(t, scalar.EqualWithinRel(r.MeanUtilisation, 2*16.0/60, 0.05), r.MeanUtilisation)
	assert.Check(t, scalar.EqualWithinRel(r.Utilisation, 2, 0.05), r.Utilisation)
	assert.Assert(t, finding.Has(r.Findings, finding.KeyExceedsThread))
}

func TestStrategiesOverrideThreads(t *testing.T) {
	testmode.RaceNightly(t)
	e := threadedExperiment(1, &strategy.KeyHash{}, &strategy.Threads{Count: 4}, &strategy.ShareGroup{})
	e.Traffic.Hot = nil
	for i, r := range runOnce(t, e) {
		threads := []float64{16, 4, 1}[i]
		assert.Check(t, scalar.EqualWithinRel(r.MeanUtilisation, 2/threads, 0.05), r.MeanUtilisation)
	}
}

func TestThreadsRefuseFairQueuing(t *testing.T) {
	e := smallExperiment()
	e.Group.Threads = 4
	e.Strategies = []strategy.Strategy{&strategy.FairQueue{}}
	_, err := bench.Run(t.Context(), e)
	assert.ErrorContains(t, err, "threads cannot be combined with fair queuing")
}
