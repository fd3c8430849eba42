package bench

import (
	"fmt"
	"math"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
)

func runsWith(latencies ...float64) (runs []*Result) {
	for _, p99 := range latencies {
		r := &Result{Label: fmt.Sprint(p99)}
		r.LatencyP99Seconds = finite(p99)
		runs = append(runs, r)
	}
	return runs
}

func TestMedianOfRuns(t *testing.T) {
	const p99 = "latencyP99Seconds"
	for _, c := range []struct {
		runs    []*Result
		timings int
		want    []any // the run with the details, seeds, timings, median, range
	}{
		{runsWith(50, 10), 1, []any{"50", 2, 0, 30.0, [2]float64{11, 49}}},
		{runsWith(50, 10, 20), 1, []any{"50", 3, 0, 20.0, [2]float64{10.5, 48.5}}},
		{runsWith(5, 1, 2, 9, 8, 7), 3, []any{"2", 2, 3, 6.0, [2]float64{1, 9}}},
		{runsWith(math.Inf(1), 1, 2), 3, []any{"2", 1, 3, 1.5, [2]float64{1, 2}}},
	} {
		r := median(c.runs, c.timings)
		assert.DeepEqual(t, []any{r.Label, r.Runs, r.Timings, *r.LatencyP99Seconds, r.Intervals[p99]}, c.want, rounding)
		assert.DeepEqual(t, []float64{r.Highest(p99), r.Highest("delayedTenants")}, []float64{r.Intervals[p99][1], 0}, rounding)
		assert.Check(t, r.Findings == nil)
	}
}

func TestTroubleOfAnyRunIsReported(t *testing.T) {
	runs := runsWith(1, 2, 3)
	runs[2].Evictions, runs[2].LostRecords = new(1), new(1)
	runs[0].IncompleteLatencies, runs[2].IncompleteLatencies = []string{"latencyMaxSeconds"}, []string{"latencyMaxSeconds"}
	r := median(runs, 3)
	assert.DeepEqual(t, r.Findings, []finding.Finding{{Code: finding.Evictions}, {Code: finding.RecordsLost}}, rounding)
	assert.DeepEqual(t, r.IncompleteLatencies, []string{"latencyMaxSeconds"})
	runs[0].Livelock = true
	assert.Equal(t, median(runs, 3).Findings[0].Variant, finding.Livelock)
}
