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
		if a.Name != "" {
			return a.Name + ",top-key=" + largeShare(a.Value)
		}
		return "an input such as keys=1M,top-key=1%"
	case finding.RecordSize:
		return "--record-size"
	case finding.PeakWindow:
		return "--peak-window"

	// An input
	case finding.KeyCount:
		return a.Name + ",keys=50k"
	case finding.OtherKeys, finding.OtherTenants:
		if a.Name != "" {
			return a.Name + ",others=equal"
		}
		return "workload.others in the scenario"
	case finding.EvenTenants:
		return a.Name + ",top-tenant=" + largeShare(a.Value)
	case finding.DrawnRecords:
		return a.Name + ",records=10M"
	case finding.SteadyTraffic:
		return "an input with timestamps"
	case finding.KeyEncoding:
		return "--key-encoding"

	// The topic and its producers
	case finding.Partitions:
		return "-p"
	case finding.Client:
		return "--client"
	case finding.PartitionRate:
		return "--partition-rate"

	// A change that moves keys
	case finding.MetadataRefresh:
		return "--client, --consumer-client"
	case finding.StateSize:
		return "--state-bytes"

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
	case finding.RoomToGrow:
		return "--growth, or --to for an exact count"
	case finding.NoGrowth:
		return "--growth and --horizon"
	case finding.SmallRecords:
		return "--record-size"
	case finding.MaxPartitions:
		return "--max-partitions"
	case finding.Replication:
		return "--replication"
	case finding.ThreadsToday:
		return "--consumer-rate of a whole consumer"
	case finding.MaxThreads:
		return "--max-threads"
	case finding.WaitingHandler:
		return "--max-threads 1"
	case finding.ConsumerClient:
		return "--consumer-client"
	}
	return ""
}

// largeShare returns a share that makes one of n keys or tenants stand out. A description refuses one below 1/n.
func largeShare(n float64) string {
	switch {
	case n >= 1000:
		return "1%"
	case n >= 10:
		return "20%"
	}
	return "60%"
}
