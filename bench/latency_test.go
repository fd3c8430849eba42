package bench

import (
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
)

// Record i of 200 is done after i/10 s.
func TestLatencyAndLagOfABurst(t *testing.T) {
	e := scripted(t, 2, burst{0, "a1", "", 1, 0}, burst{2.5, "a0", "", 200, 0})
	e.Warmup = time.Second
	r := result(t, e)
	assert.Check(t, scalar.EqualWithinRel(*r.LatencyP50Seconds, 10, 0.01), *r.LatencyP50Seconds) // A bucket of the histogram is up to 0.8% wide.
	assert.Check(t, scalar.EqualWithinRel(*r.LatencyP99Seconds, 19.8, 0.005), *r.LatencyP99Seconds)
	assert.DeepEqual(t, []float64{*r.LatencyMaxSeconds, r.DrainSeconds, r.MeanUtilisation}, []float64{20, 12.5, 2}, rounding)
	assert.Check(t, r.LagMax == 200 && r.LagEpisodes == 1 && !r.KeepsUp())
	assert.Check(t, scalar.EqualWithinAbs(r.LagLongestSeconds, 15, 1), r.LagLongestSeconds) // The lag is sampled each second, and the episode ends at 50.
	assert.DeepEqual(t, r.Series[1:4], []SeriesPoint{{2, 0, 0}, {3, 200, 195}, {4, 195, 185}}, rounding)
}

func TestEpisodeBeginsAtOneSecondOfWork(t *testing.T) {
	r := new(Result)
	r.Records, r.Bytes = 2, 100
	for want, service := range map[int64]sim.Service{100: {Rate: 5}, 500: {Rate: 500.4}, 501: {Rate: 500.6}, 200: {Rate: 10_000, PerByte: true}} {
		assert.Equal(t, (&latencyCollector{config: &engine.Config{Service: service}}).lagThreshold(r), want)
	}
}

func TestSeriesKeepsPeaks(t *testing.T) {
	var samples []collect.LagSample
	for i, lag := range []int64{1, 9, 2, 3, 5, 4, 0} {
		samples = append(samples, collect.LagSample{Time: int64(i+1) * 1e9, Peak: lag, Total: 2 * lag})
	}
	assert.DeepEqual(t, downsample(samples, 3), []SeriesPoint{{3, 9, 18}, {6, 5, 10}, {7, 0, 0}}, rounding)
	assert.DeepEqual(t, downsample(samples, 2), []SeriesPoint{{6, 9, 18}, {7, 0, 0}}, rounding)
	assert.DeepEqual(t, []int{len(downsample(samples, 1)), len(downsample(samples, 5)), len(downsample(samples, 7))},
		[]int{1, 4, 7})
}

// The series covers both the run and a drain that takes far longer.
func TestSeriesCoversDrain(t *testing.T) {
	for seconds, within := range map[float64]int{20: 20, 400: 400, 598: 300} {
		e := clockwork()
		e.Traffic.Duration, e.Traffic.Rate, e.Group.Service.Rate = time.Duration(seconds*1e9), 1, 0.001
		r := result(t, e)
		last := r.Series[len(r.Series)-1]
		assert.Check(t, last.Seconds >= 250*seconds && last.LagTotal == 0 && len(r.Series) <= 600, last)
		assert.Equal(t, slices.IndexFunc(r.Series, func(p SeriesPoint) bool { return p.Seconds > seconds }), within)
	}
}
