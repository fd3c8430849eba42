// Package placement answers where the keys of some traffic land, without simulating time.
//
// Start with [Spread], which gives the [Balance] of a topic. [Churn] finds the keys that a change of the topic moves.
// For lag, latency and ordering, use package bench.
// Synthetic traffic counts with its expected shares of a billion records; see [traffic.Traffic.Counted].
//
// spread.go places the keys, or observed.go takes their measured partitions. balance.go computes the metrics, and
// verdict.go judges them. sweep.go is the short form for many partition counts. churn.go compares two topics, and
// effects.go says what the moved keys mean for order and state.
package placement

import (
	"cmp"
	"math"

	"github.com/keyspread/keyspread/partition"
)

// A Weight is a unit of load.
type Weight string

// The units of load.
const (
	Records Weight = "records"
	Bytes   Weight = "bytes"

	Partitions Weight = "partitions" // each partition counts as 1; only for the load of consumers
)

// Of returns bytes if w is Bytes, and otherwise records.
func (w Weight) Of(records, bytes int64) int64 {
	if w == Bytes {
		return bytes
	}
	return records
}

// MaxPartitions is the largest partition count for which per-partition loads are reported. It bounds the size of a
// result, which has one entry per partition.
const MaxPartitions = 1_000_000

// check returns an error unless the topic is valid.
func check(topic partition.Topic) error {
	return cmp.Or(partition.CheckCount(topic.Partitions), topic.Client.Allows(topic.Partitions))
}

// finite returns nil for NaN and infinity, which JSON cannot represent.
func finite(f float64) *float64 {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return nil
	}
	return &f
}

func orNaN(f *float64) float64 {
	if f == nil {
		return math.NaN()
	}
	return *f
}
