package finding

// The findings of package placement.
const (
	// KeysIgnored means that client Subject does not place records by key, and the Description says what the client
	// does instead. Count is the number of keys, if that applies only to some.
	KeysIgnored Code = "keys-ignored"
	// UnhashedRecords means that Count of Total records have no fixed partition. With the Variant [CountedEvenly], they
	// count as even load, and otherwise they are left out. Subject is the client, if it rejects their keys.
	UnhashedRecords Code = "unhashed-records"
	// WeakHash: the client's hash gives short numbered keys the imbalance Value on Partitions partitions. For a
	// caller's function, Value is that of the traffic's own keys.
	WeakHash Code = "weak-hash"
	// UnevenBytes: the imbalance is Value in bytes, but only Limit in records. Partition has the most bytes, out
	// of Partitions. If keys are known, the key Name has the most bytes, Count of Total. If the sizes are those of
	// an unused Column, With is as for [UnusedMeasure].
	UnevenBytes Code = "uneven-bytes"

	// AddsPartitions: a Kafka topic grows, so a consumer group can skip the first records of the new partitions.
	// Subject is the library of the consumers.
	AddsPartitions Code = "adds-partitions"
	// NeedsNewTopic: the system Subject cannot make a change in place. Other is the new system, if it differs.
	NeedsNewTopic Code = "needs-new-topic"
	// ClientCaveat: the preset Subject has caveats; see partition.Client.
	ClientCaveat Code = "client-caveat"
)

// CountedEvenly is the variant of [UnhashedRecords] in which the result spreads the records evenly.
const CountedEvenly Variant = "counted-evenly"
