package finding

import (
	"fmt"
	"slices"
	"strings"
)

// An Assumption is a value that the caller did not give, and that a result rests on. For example, a plan without a write
// limit assumes {Setting: PartitionRate, Value: 10e6, Unit: BytesPerSecond}.
//
// The code that applies a default records the assumption, and the result carries the list. Package reports words it.
type Assumption struct {
	Setting Setting // what was assumed

	// The comment of each Setting says which of these it has.
	Value  float64   // in Unit
	Values []float64 // in Unit
	Unit   Unit      // empty for a count or a factor
	Name   string    // a choice, such as the name of an assignor; never a key or a tenant

	// Minor is set for a setting of the model, and for a default that has no influence on this answer, such as a maximum
	// that was not reached. Only detailed output shows a minor assumption.
	Minor bool
}

// A Setting identifies an input that has a default. Settings are stable, and appear in JSON output.
type Setting string

// The settings of the traffic.
const (
	PeakRate   Setting = "rate"        // Value: the topic's rate at its peak
	EvenKeys   Setting = "even-keys"   // Value: the number of equally busy keys that stand in for an input
	RecordSize Setting = "record-size" // Value: the mean size of a record
	PeakWindow Setting = "peak-window" // Value: the length of the busiest period, over which rates are averaged
)

// The settings of an input. If that is a description, Name has its text, also for [EvenKeys].
const (
	KeyCount      Setting = "keys"           // Value: the number of generated keys
	OtherKeys     Setting = "other-keys"     // Values: the shares of the records that the keys after the largest have, or nil if those vary
	OtherTenants  Setting = "other-tenants"  // Values: the same for the tenants
	EvenTenants   Setting = "even-tenants"   // Value: the number of equally large tenants
	DrawnRecords  Setting = "drawn-records"  // Value: the number of records from which generated keys get their counts
	SteadyTraffic Setting = "steady-traffic" // no value: every key keeps its rate
	KeyEncoding   Setting = "key-encoding"   // no value: the producers hash the text of a key
)

// The settings of the topic and its producers.
const (
	Partitions    Setting = "partitions"     // Value: today's partition count
	Client        Setting = "client"         // Name: the producers' client, which decides the hash
	PartitionRate Setting = "partition-rate" // Value: the writes that one partition accepts
)

// The settings of a change that moves keys.
const (
	MetadataRefresh Setting = "metadata-refresh" // Value: the longest time until a client sees added partitions
	ProportionalLag Setting = "proportional-lag" // no value: each partition lags in proportion to its load
	StateSize       Setting = "state-size"       // Value: the size of the records, which stands in for that of the state
	RestoreRate     Setting = "restore-rate"     // Value: how fast consumers restore their state
)

// The settings of the consumers.
const (
	Consumers    Setting = "consumers"     // Value: the size of today's group, which has one consumer for each partition
	ConsumerRate Setting = "consumer-rate" // Value: what one consumer processes
	Assignor     Setting = "assignor"      // Name: the group's assignor
)

// The settings of a simulation.
const (
	Threads         Setting = "threads"          // Value: the threads of each consumer
	Producers       Setting = "producers"        // Value: the producers that send each key
	ProcessingTimes Setting = "processing-times" // Name: their distribution
	KafkaProperties Setting = "kafka-properties" // no value: the properties of the clients that are not stated have their defaults
	Duration        Setting = "duration"         // Value: the length of the simulated traffic
	Seed            Setting = "seed"             // Value: the seed of all random choices
)

// The settings of a plan.
const (
	Target Setting = "utilisation" // Value: the highest load that a consumer should have, against its capacity

	RoomToGrow     Setting = "room-to-grow"    // Value: the multiple of today's peak that a new partition count must handle
	NoGrowth       Setting = "no-growth"       // no value: the peak stays as it is
	SmallRecords   Setting = "small-records"   // Value: the write limit that was not applied, because the size of a record is unknown
	MaxPartitions  Setting = "max-partitions"  // Value: the highest count that was considered
	Replication    Setting = "replication"     // Value: the replication factor
	ThreadsToday   Setting = "threads-today"   // Value: the threads in each of today's consumers
	MaxThreads     Setting = "max-threads"     // Value: the most threads that a consumer may get
	WaitingHandler Setting = "waiting-handler" // threads multiply the throughput; Value is any that run today, and Name any choice that needs them
	ConsumerClient Setting = "consumer-client" // Name: the title of the consumers' library
)

// A Unit is that of the numbers in an [Assumption].
type Unit string

// The units.
const (
	RecordsPerSecond Unit = "records/s"
	BytesPerSecond   Unit = "bytes/s"
	Bytes            Unit = "bytes"
	Seconds          Unit = "seconds"
	Share            Unit = "share" // a fraction, in which 0.8 means 80%
)

// String returns the setting and its value, as in "partition-rate=1e+07 bytes/s".
func (a Assumption) String() string {
	var value any = a.Value
	switch {
	case a.Values != nil:
		value = a.Values
	case a.Name != "":
		value = a.Name
	}
	return strings.TrimSpace(fmt.Sprintf("%s=%v %s", a.Setting, value, a.Unit))
}

// MergeAssumptions joins lists, and keeps the first assumption of each setting. That one is minor only if all are.
func MergeAssumptions(lists ...[]Assumption) []Assumption {
	var merged []Assumption
	for _, a := range slices.Concat(lists...) {
		i := slices.IndexFunc(merged, func(other Assumption) bool { return other.Setting == a.Setting })
		if i < 0 {
			merged = append(merged, a)
		} else if !a.Minor {
			merged[i].Minor = false
		}
	}
	return merged
}
