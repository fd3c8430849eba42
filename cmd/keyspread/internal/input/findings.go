package input

import "github.com/keyspread/keyspread/bench/finding"

// Findings of reading. Subject is the name of the input, unless a comment says otherwise.
const (
	// SkippedLines means that Count bad lines were skipped. It is a blocker if one can have a large count.
	SkippedLines finding.Code = "skipped-lines"
	// BlankLines means that Count blank lines were skipped, which could be empty keys.
	BlankLines finding.Code = "blank-lines"
	// MissingValues means that Count rows lack the value Other: key, count, size, partition, end offset or lag.
	MissingValues finding.Code = "missing-values"
	// MaybeNull means that Count rows have a key that may stand for the null key. Other is that marker, quoted.
	MaybeNull finding.Code = "maybe-null"
	// EmptyAsNull means that Count records with the empty key count as null keys, because of their partitions.
	EmptyAsNull finding.Code = "empty-as-null"
	// QuotedNull means that Count rows have a quoted null marker, which is an ordinary key.
	QuotedNull finding.Code = "quoted-null"
	// DecoratedKeys means that every key includes Other, which is "double quotes" or "spaces".
	DecoratedKeys finding.Code = "decorated-keys"
	// WholeLines means that each line is one key, but seems to have parts. Other holds the flags that select one.
	WholeLines finding.Code = "whole-lines"
	// RoundedKeys means that Count of Total records have a key such as 4.00002E+15. It is a blocker unless they are few.
	RoundedKeys finding.Code = "rounded-keys"
	// NoRepeats means that nearly every row has its own key, and counts as one record.
	NoRepeats finding.Code = "no-repeated-keys"
	// UntestedOrder means that the key Other may break the order of a field, whose values never repeat. Subject is the
	// name of that field.
	UntestedOrder finding.Code = "untested-order"
	// MultiLineValues means that Count lines were taken for the rest of a value.
	MultiLineValues finding.Code = "multi-line-values"
	// SeveralTopics means that the records of several topics are counted together.
	SeveralTopics finding.Code = "several-topics"
	// KeysArePartitions means that the keys are the numbers 0 to Partition.
	KeysArePartitions finding.Code = "keys-like-partitions"
	// EndOffsets means that the loads are end offsets, without start offsets.
	EndOffsets finding.Code = "end-offsets"
	// MissingPartitions means that Count of the Partitions do not occur. Other is the topic, if the input names it.
	// It is a blocker if those partitions cannot be empty.
	MissingPartitions finding.Code = "missing-partitions"
)

// Findings about the topic that the records come from.
const (
	// NotPartitions means that the partition column was ignored, because it holds the number Count.
	NotPartitions finding.Code = "not-partitions"
	// OnePartition means that every record of a file is on partition 0.
	OnePartition finding.Code = "one-partition"
	// OtherCount means that the topic has Partitions, and not the stated Count.
	OtherCount finding.Code = "other-partition-count"
	// AssumedClient means that the input does not identify the client, which is assumed to be Subject.
	AssumedClient finding.Code = "assumed-client"
	// TopicGrew means that some records were written for Count partitions, before the topic had its Partitions.
	TopicGrew finding.Code = "topic-grew"
	// StrayRecords means that only Count of Total records are not where client Subject puts them.
	StrayRecords finding.Code = "stray-records"
	// SplitKeys means that Count keys are on several partitions. The largest is Name, on Partitions of them, with the
	// share Value of all records.
	SplitKeys finding.Code = "split-keys"
	// WindowedKeys means that the keys are counted without their last Count bytes, which Kafka Streams does not hash.
	WindowedKeys finding.Code = "windowed-keys"
	// MaybeWindowed means that the keys end in the start of a time window, but are counted whole. It is a blocker
	// if that would hide a hot key.
	MaybeWindowed finding.Code = "maybe-windowed"
	// OffsetGaps means that Count of Total offsets in a Spark summary have no record. It is a blocker if they are too
	// many for transaction markers.
	OffsetGaps finding.Code = "offset-gaps"
	// IntegerKeys means that keys of an integer type are hashed as decimal text.
	IntegerKeys finding.Code = "integer-keys"
	// SeveralSchemas means that the keys have Count different schema IDs.
	SeveralSchemas finding.Code = "several-schemas"
)
