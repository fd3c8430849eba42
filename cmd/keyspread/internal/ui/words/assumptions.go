package words

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// Assumptions words the assumptions in the lists, each with the way to change it.
func Assumptions(lists ...[]finding.Assumption) []document.Assumption {
	worded := reports.Assumptions(lists...)
	lacksRate := slices.ContainsFunc(slices.Concat(lists...), func(a finding.Assumption) bool { return a.Setting == finding.PeakRate })
	for i, a := range worded {
		worded[i].Change = cmp.Or(otherDescription(a.Assumption), wayToChange(a.Assumption))
		if a.Setting == finding.ConsumerRate && lacksRate { // A speed alone says nothing about the load.
			worded[i].Change = "--rate and --consumer-rate"
		}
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

	// An input
	case finding.OtherKeys, finding.OtherTenants:
		return "workload.others in the scenario"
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
	case finding.Threads, finding.ThreadsToday:
		return "--threads"
	case finding.Seed:
		return "--seed"

	// A plan
	case finding.Target:
		return "--utilisation"
	case finding.RoomToGrow:
		return "--growth and --horizon, or --to"
	case finding.NoGrowth:
		return "--growth and --horizon"
	case finding.SmallRecords:
		return "--record-size"
	case finding.MaxPartitions:
		return "--max-partitions"
	case finding.Replication:
		return "--replication"
	case finding.MaxThreads:
		return "--max-threads"
	case finding.WaitingHandler:
		if a.Name != "" { // The user has asked for threads.
			return "another --choice"
		}
		return fmt.Sprintf("--max-threads %.0f", max(1, a.Value))
	case finding.ConsumerClient:
		return "--consumer-client"
	}
	return ""
}

// otherDescription returns a description that replaces one of its defaults, or "" if the assumption is not of a description.
// If the keys may be too coarse to give the tenants other shares, it only names the way to try.
func otherDescription(a finding.Assumption) string {
	space, err := traffic.ParseKeySpace(a.Name)
	if err != nil {
		return ""
	}
	with := func(option string, share float64) string {
		return fmt.Sprintf("%s,%s=%.10g%%", a.Name, option, 100*share)
	}
	const enoughKeys = 20 // for each tenant
	_, even := space.Distribution.(traffic.Uniform)
	skewed := space.Distribution != nil && !even
	coarse := space.Tenants.Count > 0 && (skewed || space.Key != traffic.ByTenant && space.KeyCount < enoughKeys*space.Tenants.Count)
	switch a.Setting {
	case finding.EvenKeys:
		if coarse && space.Tenants.Top > 0 {
			return "top-key in the description"
		}
		return with("top-key", min(largeShare(a.Value), cmp.Or(space.Tenants.Top, 1)))
	case finding.EvenTenants:
		if coarse {
			return "top-tenant in the description"
		}
		return with("top-tenant", max(largeShare(a.Value), space.TopKey))
	case finding.OtherKeys, finding.OtherTenants:
		if coarse && space.Tenants.Top > 0 {
			return "workload.tenants in a scenario"
		}
		return a.Name + ",others=equal"
	case finding.KeyCount:
		const fewer = 50_000
		if space.Tenants.Count*enoughKeys > fewer || space.TopKey > 0 && space.TopKey < 1.0/fewer {
			return a.Name + ",keys=5M"
		}
		return a.Name + ",keys=50k"
	case finding.DrawnRecords:
		return a.Name + ",records=10M"
	}
	return ""
}

// largeShare returns a share that makes one of n keys or tenants stand out. A description refuses one below 1/n.
func largeShare(n float64) float64 {
	switch {
	case n >= 1000:
		return 0.01
	case n >= 10:
		return 0.2
	}
	return 0.6
}
