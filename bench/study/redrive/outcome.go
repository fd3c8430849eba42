package redrive

import "fmt"

// An Outcome is a labelled record count.
type Outcome struct {
	Name    string
	Records int64
}

// Outcomes returns the record count of every outcome, in display order.
func (out *Run) Outcomes() []Outcome {
	return []Outcome{
		{"reprocessed", out.Reprocessed}, {"transformed", out.Transformed}, {"misread", out.Misread}, {"superseded", out.Superseded},
		{"done by a retry", out.DoneMeanwhile}, {"bounced", out.Bounced}, {"in flight", out.InFlight},
		{"already done", out.AlreadyDone}, {"incompatible", out.Incompatible}, {"past retention", out.PastRetention}, {"waiting", out.Waiting},
	}
}

// Check verifies that every record and message is counted exactly once.
func (out *Run) Check() error {
	sum := int64(0)
	for _, o := range out.Outcomes() {
		sum += o.Records
	}
	if sum != out.Letters {
		return fmt.Errorf("%d records were quarantined, but the outcomes add up to %d", out.Letters, sum)
	}
	for tick, p := range out.Series {
		if sum := p.Lag + p.Retrying + p.Depth + p.Done + p.Archived; sum != p.Messages {
			return fmt.Errorf("tick %d: %d messages arrived, but %d are accounted for", tick, p.Messages, sum)
		}
	}
	return nil
}
