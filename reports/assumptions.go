package reports

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// Assumptions turns assumptions into phrases for [document.Document.Assumptions]. An assumption is a default that was applied
// because the caller gave no value, and its phrase continues the word "assuming", as in "steady traffic, without bursts". A
// setting that occurs in several of the lists appears once.
func Assumptions(lists ...[]finding.Assumption) []document.Assumption {
	var worded []document.Assumption
	for _, a := range finding.MergeAssumptions(lists...) {
		worded = append(worded, document.Assumption{Assumption: a, Text: assumptionText(a)})
	}
	return worded
}

// assumptionText returns a phrase that continues "assuming".
func assumptionText(a finding.Assumption) string {
	value := quantity(a.Value, a.Unit)
	switch a.Setting {
	// The traffic
	case finding.PeakRate:
		return fmt.Sprintf("the topic gets %s at its peak", value)
	case finding.EvenKeys:
		return fmt.Sprintf("no hot %s: %s equally busy %[1]ss", member(a), value)
	case finding.RecordSize:
		return fmt.Sprintf("records of %s", value)
	case finding.PeakWindow:
		return fmt.Sprintf("the peak is the busiest window of %s", value)

	// An input
	case finding.KeyCount:
		return fmt.Sprintf("%s distinct keys", value)
	case finding.OtherKeys:
		if a.Values == nil {
			return "the next largest keys fall off by Zipf's law"
		}
		return fmt.Sprintf("the next largest %ss send %s", member(a), quantities(a.Values, a.Unit))
	case finding.OtherTenants:
		if a.Values == nil {
			return "the next largest tenants fall off by Zipf's law"
		}
		return fmt.Sprintf("the next largest tenants send %s", quantities(a.Values, a.Unit))
	case finding.EvenTenants:
		return fmt.Sprintf("no large tenant: %s tenants of equal size", value)
	case finding.DrawnRecords:
		return fmt.Sprintf("a sample of %s generated records", value)
	case finding.SteadyTraffic:
		return "steady traffic, without bursts"
	case finding.KeyEncoding:
		return "the producers serialise the keys as strings"

	// The topic and its producers
	case finding.Partitions:
		return units.Plural(int(a.Value), "partition")
	case finding.Client:
		return Partitioner(a.Name)
	case finding.PartitionRate:
		return fmt.Sprintf("a partition accepts %s of writes", value)

	// A change that moves keys
	case finding.MetadataRefresh:
		return fmt.Sprintf("the clients refresh their metadata within %s", value)
	case finding.ProportionalLag:
		return "each partition lags in proportion to its load"
	case finding.StateSize:
		return fmt.Sprintf("the state is as large as the records (%s)", value)
	case finding.RestoreRate:
		return fmt.Sprintf("state is restored at %s", value)

	// The consumers
	case finding.Consumers:
		return "one consumer for each partition today"
	case finding.ConsumerRate:
		return fmt.Sprintf("a consumer processes %s", value)
	case finding.Assignor:
		return fmt.Sprintf("the %s assignor", a.Name)

	// A simulation
	case finding.Threads:
		return fmt.Sprintf("%s in each consumer", units.Plural(int(a.Value), "thread"))
	case finding.Producers:
		return fmt.Sprintf("%s for each key, unless a strategy needs more", units.Plural(int(a.Value), "producer"))
	case finding.ProcessingTimes:
		return fmt.Sprintf("%s processing times", a.Name)
	case finding.KafkaProperties:
		return "Kafka's defaults for other client properties"
	case finding.Duration:
		return fmt.Sprintf("%s of simulated traffic", value)
	case finding.Seed:
		return fmt.Sprintf("the random seed %.0f", a.Value)

	// A plan
	case finding.Target:
		return fmt.Sprintf("a target of %s of capacity", units.FormatLimit(a.Value))
	case finding.RoomToGrow:
		if a.Value == 2 {
			return "room for twice the peak"
		}
		return fmt.Sprintf("room for %.3g times the peak", a.Value)
	case finding.NoGrowth:
		return "the traffic does not grow"
	case finding.SmallRecords:
		return fmt.Sprintf("records so small that no partition gets %s", value)
	case finding.MaxPartitions:
		return fmt.Sprintf("at most %s partitions", value)
	case finding.Replication:
		return fmt.Sprintf("a replication factor of %s", value)
	case finding.ThreadsToday:
		return "each of today's consumers has one thread"
	case finding.MaxThreads:
		return fmt.Sprintf("at most %s threads in a consumer", value)
	case finding.WaitingHandler:
		return "the handler mostly waits for I/O, so threads help"
	case finding.ConsumerClient:
		return fmt.Sprintf("the consumers use %s, with its default settings", a.Name)
	}
	return a.String()
}

// member is what the keys of a description are called. If it has tenants, those can be the keys as well.
func member(a finding.Assumption) string {
	if space, err := traffic.ParseKeySpace(a.Name); err == nil && space.Tenants.Count > 0 {
		return traffic.ByUser
	}
	return "key"
}

// quantity returns a number with its unit, as in "6,000 records/s".
func quantity(x float64, unit finding.Unit) string {
	switch unit {
	case finding.RecordsPerSecond:
		return units.Rate{PerSecond: x}.InWords()
	case finding.BytesPerSecond:
		return units.Rate{PerSecond: x, Bytes: true}.InWords()
	case finding.Bytes:
		return units.FormatBytes(x)
	case finding.Seconds:
		return units.FormatSeconds(x)
	case finding.Share:
		return units.FormatPercent(x)
	}
	return units.KindCount.Format(x)
}

// quantities returns a list such as "10%, 6.2% and 4.4%".
func quantities(values []float64, unit finding.Unit) string {
	var texts []string
	for _, x := range values {
		texts = append(texts, quantity(x, unit))
	}
	return wording.Series(texts, "and")
}

// Partitioner returns a phrase for the partitioner of the client with the given name. For "sarama" it is "the partitioner of
// sarama", and for "java" it is "the Java client's partitioner (murmur2)".
func Partitioner(client string) string {
	if client == "java" {
		return "the Java client's partitioner (murmur2)"
	}
	return fmt.Sprintf("the partitioner of %s", client)
}
