package words

import (
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// Assumptions words the assumptions in the lists, each with the way to change it.
func Assumptions(lists ...[]finding.Assumption) []document.Assumption {
	worded := reports.Assumptions(lists...)
	for i, a := range worded {
		worded[i].Change = wayToChange(a.Assumption)
	}
	return worded
}

// wayToChange returns the flag or the input that replaces a default. It is empty for a fixed setting of the model.
func wayToChange(a finding.Assumption) string {
	switch a.Setting {
	// The traffic
	case finding.PeakRate:
		return "--rate"
	case finding.EvenKeys:
		return "an input such as keys=1M,top-key=1%"
	case finding.RecordSize:
		return "--record-size"
	case finding.PeakWindow:
		return "--peak-window"

	// The topic and its producers
	case finding.Partitions:
		return "-p"
	case finding.Client:
		return "--client"
	case finding.PartitionRate:
		return "--partition-rate"

	// The consumers
	case finding.Consumers:
		return "--consumers"
	case finding.ConsumerRate:
		return "--consumer-rate"
	case finding.Assignor:
		return "--assignor"

	// A plan
	case finding.Target:
		return "--utilisation"
	}
	return ""
}
