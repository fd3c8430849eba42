// Package placement analyses where keys land, without simulating time.
//
// [NewSpreader] measures balance across partitions, [NewChurner] finds the keys that a change
// moves, and [Assign] distributes partition loads over a consumer group:
//
//	java, err := partition.Lookup("java")
//	result := placement.NewSpreader(keys, java, partition.Raw).Spread(12)
//	fmt.Println(*result.Imbalance)
//
// For lag, latency and ordering, use package bench.
package placement

import "fmt"

// A Weight is a unit of load.
type Weight string

// The units of load.
const (
	Records Weight = "records"
	Bytes   Weight = "bytes"
	Lag     Weight = "lag" // measured consumer lag, stored in the Records fields

	Partitions Weight = "partitions" // each partition counts as 1; only for [Assign]
)

// ParseWeight parses "records", "bytes" or "lag".
func ParseWeight(name string) (Weight, error) {
	for _, w := range []Weight{Records, Bytes, Lag} {
		if name == string(w) {
			return w, nil
		}
	}
	return "", fmt.Errorf("unknown unit %q; use %s, %s or %s", name, Records, Bytes, Lag)
}

// Of returns bytes if w is Bytes, and otherwise records.
func (w Weight) Of(records, bytes int64) int64 {
	if w == Bytes {
		return bytes
	}
	return records
}

// MaxPartitions is the largest partition count for which per-partition loads are reported.
const MaxPartitions = 1_000_000
