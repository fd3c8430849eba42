package profile

import (
	"fmt"
	"slices"

	"cmp"
	"maps"

	"github.com/keyspread/keyspread/partition"
)

// A Profile is what a key source is reduced to: its keys with their weights, which
// client puts them where at any partition count can be replayed, and what records
// alone tell, the partitions they were read from and the times they were written
// at. It is measured, not modelled.
//
// [ReadProfile] makes one from any input, [Merger] one from several, and
// [Profile.File] is its form in a file, which [Read] takes for keys.
type Profile struct {
	Keys     *partition.KeyTable
	Encoding partition.KeyEncoding // how the texts of the keys became their bytes

	// Errors says of each key how many records too high its count may be at most; nil
	// if all counts are exact.
	Errors []int64

	// Partitions are what was read from each partition, in rising order, as far as
	// the input says where its records were read; and Timeline is when they were
	// written, nil if it does not say of any.
	Partitions []PartitionTotal
	Timeline   *Timeline

	Producer *Producer // detected from the partitions; nil if unknown

	Sources []Source // what it was made from

	// Secret tells the secrets apart with which names were redacted, empty if none
	// were: see [Redaction].
	Secret string
}

// A PartitionTotal is what was read from one partition.
type PartitionTotal struct {
	Partition int   `json:"partition"`
	Records   int64 `json:"records"`
	Bytes     int64 `json:"bytes"`
}

// A Source is an input that a profile was made from.
type Source struct {
	Name    string `json:"name"` // valid UTF-8
	Records int64  `json:"records"`
}

func byPartition(a, b PartitionTotal) int { return cmp.Compare(a.Partition, b.Partition) }

// A Producer is the detected configuration of the producer that wrote a topic.
type Producer struct {
	Client      string `json:"client"` // name of a preset
	KeyEncoding string `json:"keyEncoding"`
	Partitions  int    `json:"partitions"`
	Exact       bool   `json:"exact"` // it explains at least 99% of the sampled keys
}

func (p *Producer) Side() (s partition.Side, err error) {
	s.Partitions = p.Partitions
	if s.Client, err = partition.Lookup(p.Client); err != nil {
		return s, err
	}
	if p.Partitions < 1 || p.Partitions > MaxPartitions {
		return s, fmt.Errorf("%d is not a partition count", p.Partitions)
	}
	s.Encoding, err = partition.ParseKeyEncoding(p.KeyEncoding)
	return s, err
}

// Totals sums records and bytes by partition.
type Totals map[int]PartitionTotal

func (p Totals) Add(t PartitionTotal) error {
	sum, ok := p[t.Partition]
	if !ok && len(p) == MaxPartitions {
		return fmt.Errorf("more than %d partitions", MaxPartitions)
	}
	p[t.Partition] = PartitionTotal{t.Partition, sum.Records + t.Records, sum.Bytes + t.Bytes}
	return nil
}

func (p Totals) Sorted() []PartitionTotal {
	return slices.SortedFunc(maps.Values(p), byPartition)
}

// ErrorOf returns how many records too high the count of key i may be.
func (p *Profile) ErrorOf(i int) int64 {
	if p.Errors == nil {
		return 0
	}
	return p.Errors[i]
}

// Limits on the contents of a profile.
const (
	MaxPartitions = 1_000_000 // about five times the size of a large cluster
	MaxKeySize    = 16 << 20  // bytes
)
