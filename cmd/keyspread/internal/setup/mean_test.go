package setup

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// withBusyHour has so many records in each step, and 7 times as many in the second hour. A day's factor is 7 × 24 / 30.
func withBusyHour(t *testing.T, length, step time.Duration, records int64) *traffic.Traffic {
	t.Helper()
	result := &traffic.Traffic{Keys: new(keytable.Table)}
	var total int64
	for at := time.Duration(0); at < length; at += step {
		row := traffic.Row{Time: int64(at), Records: records}
		if at.Truncate(time.Hour) == time.Hour {
			row.Records *= 7
		}
		total += row.Records
		result.Trace = append(result.Trace, row)
	}
	_, err := result.Keys.Add([]byte("a"), total, 0, 0)
	assert.NilError(t, err)
	return result
}

func TestRaiseToPeak(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		length, step time.Duration
		records      int64
		saved, want  float64
		failure      string
	}{
		"a day":               {length: day, step: time.Minute, records: 1000, want: 5.6},
		"a day and two hours": {length: day + 2*time.Hour, step: time.Minute, records: 1000, want: 5.6},
		"a sample":            {length: day, step: time.Minute, records: 10, want: 5.6},
		"lower saved factor":  {length: day, step: time.Minute, records: 1000, saved: 2, want: 5.6},
		"higher saved factor": {length: day, step: time.Minute, records: 1000, saved: 8, want: 8},
		"half a day":          {length: day / 2, step: time.Minute, records: 1000, want: 7.0 * 12 / 18},
		"a tiny sample":       {length: day, step: time.Minute, records: 1, failure: "too few"},
		"dates":               {length: 7 * day, step: day, records: 1000, failure: "too coarse"},
		"one time":            {length: day, step: day, records: 1000, failure: "no timestamps"},
	} {
		t.Run(name, func(t *testing.T) {
			d := plan.Demand{PeakRate: 100, PeakFactor: c.saved}
			trace := withBusyHour(t, c.length, c.step, c.records)
			err := Mean("8.64M/day").RaiseToPeak(&d, trace)
			if c.failure != "" {
				assert.ErrorContains(t, err, c.failure)
				return
			}
			assert.NilError(t, err)
			assert.Check(t, scalar.EqualWithinRel(d.PeakFactor, c.want, 1e-9), d.PeakFactor)
			assert.Equal(t, len(trace.Findings) == 1, c.length < day)
			assert.Equal(t, d.PeakRate, 100*d.PeakFactor)
		})
	}
}
