package layout

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
)

func TestLagTrendIgnoresTheLengthOfTheRun(t *testing.T) {
	for want, lag := range map[string]func(second int64) int64{
		"grows by 300/s":       func(s int64) int64 { return 300 * s },
		"grows by 50/s":        func(s int64) int64 { return 50 * max(0, s-9) },
		"peaks at 500 records": func(s int64) int64 { return 100 * max(0, min(s, 10-s)) },
	} {
		for _, seconds := range []int64{13, 60} {
			r := new(bench.Result)
			r.Utilisation, r.DurationSeconds = 1.3, float64(seconds)
			for s := range seconds + 1 {
				r.Series = append(r.Series, bench.SeriesPoint{Seconds: float64(s), LagMax: lag(s)})
				r.LagMax = max(r.LagMax, lag(s))
			}
			assert.Equal(t, LagTrend(r), want)
		}
	}
}
