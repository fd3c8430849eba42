package scenario

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
)

// AssumedRates take the place of the consumers' speed, which the user has not stated. They hold for the first partition count and
// the first value of a sweep, before any growth.
type AssumedRates struct {
	PeakRate     units.Rate
	KnownPeak    bool // the topic's rate is stated or measured
	ConsumerRate units.Rate
	Consumers    int // that have a partition
}

// timedMetrics are the times and the backlogs. With an assumed speed, they would be arbitrary.
var timedMetrics = []string{
	"lagMax", "drainSeconds", "lagEpisodes", "lagLongestSeconds", "committedLagMax", "overtakenRecords", "pauseSeconds",
	"latencyP50Seconds", "latencyP99Seconds", "latencyMaxSeconds", "tenantP99MaxSeconds", "quotaDelayed", "quotaHeld",
	"resequencerMax", "resequencerMeanSeconds", "resequencerMaxSeconds", "evictions", "duplicateRecords",
}

// Assume records the assumed rates, and takes the times and the backlogs out of the rows, so that no format can show them.
func (o *Outcome) Assume(a *AssumedRates) {
	o.Assumed = a
	for _, r := range o.Results {
		r.Untimed = true
		r.BufferSeconds = 0
		r.Switch, r.Series, r.WorstKeys = nil, nil, nil
		r.TenantLoads, r.TenantDelays, r.IncompleteLatencies = nil, nil, nil
		r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool { return f.Code == finding.OverQuota })
		maps.DeleteFunc(r.Intervals, func(metric string, _ [2]float64) bool { return r.Value(metric) == nil })
	}
}

// Value is like [bench.Result.Value], and is nil for the times and the backlogs of an untimed row.
func (r *Row) Value(metric string) *float64 {
	if r.Untimed && slices.Contains(timedMetrics, metric) {
		return nil
	}
	return r.Result.Value(metric)
}

// MarshalJSON writes null for the times and the backlogs of an untimed row.
func (r *Row) MarshalJSON() ([]byte, error) {
	type plain Row // without this method
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // The caller's encoder decides that.
	if err := encoder.Encode((*plain)(r)); err != nil || !r.Untimed {
		return text.Bytes(), err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text.Bytes(), &fields); err != nil {
		return nil, err
	}
	for _, metric := range timedMetrics {
		fields[metric] = nil
	}
	return json.Marshal(fields)
}
