package setup

import (
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// A Mean is a value of --rate, such as 50M/day, that cannot be a peak and has no --peak-factor. It is empty for any
// other rate. A command must refuse a Mean, or raise it to the peak of a trace.
type Mean string

// giveFactor has an example that suits traffic which follows the waking hours of one region.
const giveFactor = "say how many times higher the peak is, as in --peak-factor 3, or --peak-factor 1 for a flat load"

// Refuse is for a command that has no trace. It returns a usage error unless m is empty.
func (m Mean) Refuse() error {
	if m == "" {
		return nil
	}
	return exit.Usagef("--rate: %s is a mean, but consumers must keep up with the peak; %s", m, giveFactor)
}

// RaiseToPeak multiplies d.PeakRate by the peak factor of the traffic, and sets d.PeakFactor. A factor that d already has
// from a saved plan is never lowered, because the traffic may be from a quiet day. Without either factor, the result is
// a usage error. Any doubt about the factor is added to t as a blocker. An empty Mean changes nothing.
func (m Mean) RaiseToPeak(d *plan.Demand, t *traffic.Traffic) error {
	if m == "" {
		return nil
	}
	factor, doubts, err := placement.PeakFactor(t, windowsOf(*d))
	if err != nil && d.PeakFactor == 0 {
		return exit.Usagef("--rate: %s is a mean, and %v; %s", m, err, giveFactor)
	}
	if d.PeakFactor == 0 {
		for i := range doubts { // A part of a day can lack the peak, and so understate every load by any factor.
			doubts[i].Severity = finding.Blocker
		}
		t.Findings = finding.Merge(t.Findings, doubts)
	}
	d.PeakFactor = max(d.PeakFactor, factor)
	d.PeakRate *= d.PeakFactor
	return nil
}
