// Package profile saves the counts of recorded traffic in a mergeable file.
//
// [Profile.File] and [Decode] convert a [Profile] to and from JSON, and a [Merger] sums profiles.
// Package input builds profiles from files and tool output.
package profile

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A Profile summarises recorded traffic: records and bytes per key, per partition and over time.
type Profile struct {
	Keys     *keytable.Table
	Encoding partition.KeyEncoding // the encoding that was applied to Keys

	// Partitions is sorted by partition. It and Timeline cover only records whose partition or
	// time is known, and may be nil.
	Partitions []traffic.Load
	Timeline   *traffic.Timeline

	Producer *Producer // detected from the partitions; nil if unknown

	Sources []Source
}

// A Source is an input that a profile was made from.
type Source struct {
	Name    string `json:"name"` // valid UTF-8
	Records int64  `json:"records"`
	Scan    *Scan  `json:"scan,omitempty"` // nil unless the input was a topic

	// KeyedBy names the key of a file, if that had a choice of keys.
	KeyedBy string `json:"keyedBy,omitempty"`
	// Template has built the keys. It is empty for the input's own key, or for one field.
	Template string `json:"template,omitempty"`
	// KeyBucketMillis is the length of a time bucket in the keys, or 0; see [traffic.Traffic.KeyBucket].
	KeyBucketMillis int64 `json:"keyBucketMillis,omitempty"`

	// Findings are those of reading the input, which cannot be derived from its counts.
	Findings SavedFindings `json:"findings,omitempty"`
}

// Findings returns the findings of all sources and their scans.
func Findings(sources []Source) (list []finding.Finding) {
	scans := slices.DeleteFunc(slices.Clone(sources), func(s Source) bool { return s.Scan == nil })
	if all := CombinedScan(scans); all != nil { // Together, the scans can cover all partitions.
		scans = []Source{{Scan: all}}
	}
	for _, s := range scans {
		list = finding.Merge(list, s.Scan.AllFindings())
	}
	for _, s := range sources {
		list = finding.Merge(list, s.Findings)
	}
	return list
}

// A Producer is the known configuration that comes closest to the partitions of a topic.
type Producer struct {
	Client      string `json:"client"` // name of a preset
	KeyEncoding string `json:"keyEncoding"`
	Partitions  int    `json:"partitions"`
	Exact       bool   `json:"exact"` // reproduces the partitions of nearly all records

	Misplaced int64 `json:"misplaced,omitempty"` // see traffic.Observed
	GrownFrom int   `json:"grownFrom,omitempty"` // likewise
}

// Topic resolves the client and key encoding. It fails if a name is unknown or the partition count is invalid.
func (p *Producer) Topic() (s partition.Topic, err error) {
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
type Totals map[int]*traffic.Load

// Add adds t to its partition's total. It fails beyond [MaxPartitions] partitions.
func (p Totals) Add(t traffic.Load) error {
	sum := p[t.Partition]
	if sum == nil {
		if len(p) == MaxPartitions {
			return fmt.Errorf("more than %d partitions", MaxPartitions)
		}
		sum = &traffic.Load{Partition: t.Partition}
		p[t.Partition] = sum
	}
	sum.Records += t.Records
	sum.Bytes += t.Bytes
	return nil
}

// Sorted returns the totals in partition order.
func (p Totals) Sorted() (loads []traffic.Load) {
	for _, number := range slices.Sorted(maps.Keys(p)) {
		loads = append(loads, *p[number])
	}
	return loads
}

// counted returns the records by which key i is ranked.
func (p *Profile) counted(i int) int64 {
	records, _ := p.Keys.Counted(i)
	return records
}

// Limits on the contents of a profile.
const (
	MaxPartitions = limits.Partitions
	MaxKeySize    = limits.Line // bytes
)
