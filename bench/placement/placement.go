package placement

import "fmt"

// A Weight is what a [Spread] weighs keys by, so what loads are made of.
type Weight string

// The weights. A source may know no bytes.
const (
	Records Weight = "records"
	Bytes   Weight = "bytes"
	Lag     Weight = "lag" // only for observed loads, whose record counts are then the consumer lag

	Partitions Weight = "partitions" // of [Assignments] only, where nothing else is known
)

// ParseWeight returns the weight with the given name.
func ParseWeight(name string) (Weight, error) {
	for _, w := range []Weight{Records, Bytes, Lag} {
		if name == string(w) {
			return w, nil
		}
	}
	return "", fmt.Errorf("unknown weight %q: want %s, %s or %s", name, Records, Bytes, Lag)
}

// Of returns the one of two amounts that counts.
func (w Weight) Of(records, bytes int64) int64 {
	if w == Bytes {
		return bytes
	}
	return records
}

// MaxPartitions is the largest partition count for which per-partition loads are reported.
const MaxPartitions = 1_000_000
