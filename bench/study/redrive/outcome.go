package redrive

import "fmt"

// An Outcome is what became of some of the records.
type Outcome struct {
	Name    string
	Records int64
}

// Outcomes returns what became of the records, as they stand in a table.
func (out *Run) Outcomes() []Outcome {
	return []Outcome{
		{"reprocessed", out.Reprocessed}, {"transformed", out.Transformed}, {"misread", out.Misread}, {"superseded", out.Superseded},
		{"done meanwhile", out.DoneMeanwhile}, {"bounced", out.Bounced}, {"in flight", out.InFlight},
		{"already done", out.AlreadyDone}, {"incompatible", out.Incompatible}, {"past retention", out.PastRetention}, {"waiting", out.Waiting},
	}
}

// Check returns an error if a record, or at the end of a tick a message, is not where
// exactly one count has it: the other numbers are worth nothing then.
func (out *Run) Check() error {
	sum := int64(0)
	for _, o := range out.Outcomes() {
		sum += o.Records
	}
	if sum != out.Letters {
		return fmt.Errorf("%d records came into the queue, and something became of %d", out.Letters, sum)
	}
	for tick, p := range out.Series {
		if sum := p.Lag + p.Retrying + p.Depth + p.Done + p.Archived; sum != p.Messages {
			return fmt.Errorf("tick %d: %d messages have arrived, and %d are somewhere", tick, p.Messages, sum)
		}
	}
	return nil
}
