package plancmd

import (
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
)

// checkScan blocks a plan that could be overturned by what the scan of a topic has not seen: a busy minute, or the topic's
// cleanup policy.
func (o *Request) checkScan(a *plan.Advice) {
	best := a.Plans[0]
	i := slices.IndexFunc(a.Findings, func(f finding.Finding) bool {
		switch f.Code {
		case scan.UnreadPeak:
			return f.Variant == scan.RegularPeak && !o.Rate.Stated() && best.Utilisation*f.Value > f.Limit
		case scan.UnknownPolicy: // A compacted topic would keep the old value of a moved key for good.
			return !o.Compacted.Stated() && best.KeysMovedShare != nil && (*best.KeysMovedShare > 0 || best.Choice.Routes())
		case scan.UnreadHotKey:
			return couldOverload(f, &a.Demand, best)
		}
		return false
	})
	if i < 0 || !best.Feasible { // More load cannot reverse a refusal.
		return
	}
	f := a.Findings[i]
	f.Severity = finding.Blocker
	a.Findings = slices.Delete(a.Findings, i, i+1)
	a.AddFindings(f)
}

// couldOverload reports whether the key of a [scan.UnreadHotKey] would be too much for its thread or its consumer.
func couldOverload(f finding.Finding, d *plan.Demand, p *plan.Proposal) bool {
	switch remedy := p.Remedy(); {
	case remedy.IgnoresOrder() || remedy == plan.Overflow: // No key is bound to one consumer.
		return false
	case f.Value <= f.Limit && !remedy.Routes(): // The plan holds in hotter minutes, without knowing their keys.
		return false
	}
	// The plan's peak is that of the busiest minute that was read, in the unit of the consumers and at any stated rate.
	threadsPerOffset := d.PeakRate / d.ConsumerRate / float64(max(1, f.Total))
	key := f.Value * time.Minute.Seconds() * threadsPerOffset
	others := max(0, float64(f.Count)*threadsPerOffset-key) / float64(max(1, min(p.Consumers, p.Partitions)))
	return key > 1 && !d.Unordered || key+others > float64(max(1, p.Threads))
}
