package profile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/traffic"
)

// A Scan describes the part of a Kafka topic that a [Source] covers.
type Scan struct {
	Cluster    string  `json:"cluster,omitempty"` // cluster ID; empty if unknown
	Topic      string  `json:"topic"`
	TopicID    string  `json:"topicId,omitempty"` // changes when a topic is recreated; empty if unknown
	Partitions int     `json:"partitions"`        // of the whole topic
	Ranges     []Range `json:"ranges"`            // one per selected partition, ascending; a range can be empty
	Tombstones int64   `json:"tombstones"`        // records with a null value

	// Since and Until are the period that was selected. Until is not after the start of the scan. Zero means no limit.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`

	// Periods is set if the scan chose recent traffic by itself. The last period has the newest records. Any others
	// have busy minutes of the last day, and the times of each period are moved back to follow the one before
	// it. Idle is the age of the newest record. No saved profile has either.
	Periods []Period      `json:"-"`
	Idle    time.Duration `json:"-"`

	NullKeys  int64 `json:"nullKeys,omitempty"`  // records; 0 if not counted
	EmptyKeys int64 `json:"emptyKeys,omitempty"` // records; 0 if not counted

	// SampleWeight is about the number of records that each record of a sample stands for, or 0 without sampling.
	SampleWeight int64 `json:"sampleWeight,omitempty"`
	// EffectiveWeight is the SampleWeight at which independent records would give equally precise counts. It is higher
	// if the records of a key come in runs.
	EffectiveWeight int64 `json:"effectiveWeight,omitempty"`

	Partial bool `json:"partial,omitempty"` // the scan ended early; Ranges has what it read

	// CommonStart is set if retention has cut partitions at different times. All have their records from this time on.
	CommonStart time.Time `json:"commonStart,omitzero"`

	// KeyField names the field that replaced the keys. If it is empty, the keys are the bytes that the producer wrote.
	KeyField string `json:"keyField,omitempty"`
	// KeyEncoding names the serialisation of the keys, if it is known.
	KeyEncoding string `json:"keyEncoding,omitempty"`
	// Client is the preset that explains the original keys, if KeyField is set and one was detected.
	Client string `json:"client,omitempty"`

	Assignment *cluster.Assignment `json:"assignment,omitempty"` // nil if unknown
	Group      *Group              `json:"group,omitempty"`
	// Retention is nil if it could not be read. No saved profile has it, because it may have changed since.
	Retention *Retention `json:"-"`

	// Findings are what the scanner noticed, beyond what the other fields say.
	Findings SavedFindings `json:"findings,omitempty"`
}

// A Retention holds a topic's retention.ms and retention.bytes. As in Kafka, a negative value means no limit.
type Retention struct{ Milliseconds, Bytes int64 }

// A Period is the time from Since up to, but not including, Until.
type Period struct {
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
}

// A Range is the offsets of one partition from Start up to, but not including, End.
type Range struct {
	Partition int   `json:"partition"`
	Start     int64 `json:"start"`
	End       int64 `json:"end"`
}

// A Group is the state of a consumer group on one topic.
type Group struct {
	Name       string           `json:"name"`
	State      string           `json:"state"`
	Members    []string         `json:"members"`    // the members that subscribe to the topic, sorted
	Partitions []GroupPartition `json:"partitions"` // indexed by partition
}

// A GroupPartition is the assignment and lag of one partition.
type GroupPartition struct {
	Member string `json:"member"` // empty if unassigned
	Lag    *int64 `json:"lag"`    // offsets that the group has not finished; nil without a committed offset
}

// CombinedScan describes all sources as one scan, whose ranges can include gaps. It returns nil unless
// all sources are scans of the same topic.
func CombinedScan(sources []Source) *Scan {
	var all *Scan
	ranges := map[int]Range{}
	for _, source := range sources {
		switch s := source.Scan; {
		case s == nil || all != nil && !all.sameTopic(s):
			return nil
		case all == nil:
			all = new(*s)
		default:
			if s.Partitions > all.Partitions || s.Partitions == all.Partitions && all.Assignment == nil {
				all.Partitions = s.Partitions
				all.Assignment = s.Assignment
				all.Group = s.Group
			}
			if s.CommonStart.After(all.CommonStart) {
				all.CommonStart = s.CommonStart
			}
			if all.KeyEncoding != s.KeyEncoding {
				all.KeyEncoding = ""
			}
			all.Tombstones += s.Tombstones
			all.NullKeys += s.NullKeys
			all.EmptyKeys += s.EmptyKeys
			all.SampleWeight = max(all.SampleWeight, s.SampleWeight)
			all.EffectiveWeight = max(all.EffectiveWeight, s.EffectiveWeight)
			all.Partial = all.Partial || s.Partial
			all.Client = cmp.Or(all.Client, s.Client)
			all.Findings = finding.Merge(all.Findings, s.Findings)
		}
		for _, r := range source.Scan.Ranges {
			if known, ok := ranges[r.Partition]; ok {
				r.Start = min(r.Start, known.Start)
				r.End = max(r.End, known.End)
			}
			ranges[r.Partition] = r
		}
	}
	if all != nil {
		all.Ranges = slices.SortedFunc(maps.Values(ranges), func(a, b Range) int { return a.Partition - b.Partition })
	}
	return all
}

// Findings about scans and profiles.
const (
	// Compacted means that Count of Total offsets have no record, as after compaction. Value, if set, is the imbalance
	// by offsets, and Limit that of the counts. Time, if set, starts an intact period. For an export, Subject is its
	// name, and the offsets are those of Partition. Only a scan by this command can tell transaction markers from
	// removed records, so for other inputs it is a blocker only if markers cannot explain the gaps.
	Compacted finding.Code = "compacted-records"
	// UnevenRetention means that retention has cut partitions at different times. All have their records since Time.
	UnevenRetention finding.Code = "uneven-retention"
	// DifferentTopics means that scans of several topics were merged, and their partitions dropped.
	DifferentTopics finding.Code = "different-topics"
)

// AllFindings returns s.Findings and those that follow from the other fields. A blocker means that the scan's balance
// can differ widely from that of the topic's traffic.
func (s *Scan) AllFindings() (list []finding.Finding) {
	block := func(f finding.Finding) {
		f.Severity = finding.Blocker
		list = append(list, f)
	}
	if s.Partial {
		block(finding.Finding{Code: finding.PartialScan})
	}
	if len(s.Ranges) < s.Partitions {
		block(finding.Finding{Code: finding.PartialScan, Count: int64(len(s.Ranges)), Partitions: s.Partitions})
	}
	if !s.CommonStart.IsZero() {
		block(finding.Finding{Code: UnevenRetention, Time: s.CommonStart})
	}
	if s.SampleWeight > 0 {
		list = append(list, finding.Finding{
			Code: finding.SampledRecords, Count: s.SampleWeight, Total: s.EffectiveWeight, Limit: float64(s.ReliableCount()),
		})
	}
	return append(list, s.Findings...)
}

// ReliableCount returns the smallest count whose standard error is below a third of it. It is 0 without sampling.
//
// A count c that is estimated from one record in w has a relative standard error of about √(w/c). For c = 10·w, that is
// 32%.
func (s *Scan) ReliableCount() int64 { return 10 * s.EffectiveWeight }

// sameTopic treats an unknown ID as a match, so that an overlap is never missed.
func (s *Scan) sameTopic(other *Scan) bool {
	same := func(a, b string) bool { return a == b || a == "" || b == "" }
	return s.Topic == other.Topic && same(s.Cluster, other.Cluster) && same(s.TopicID, other.TopicID)
}

// checkDisjoint returns an error if an added source has records in common with an earlier one, or other kinds of keys.
func checkDisjoint(earlier, added []Source) error {
	for _, a := range added {
		for _, b := range earlier {
			if a.Scan == nil || b.Scan == nil || !a.Scan.sameTopic(b.Scan) {
				continue
			}
			if a.Scan.KeyField != b.Scan.KeyField {
				return errors.New("an earlier input was scanned with another --key; use the same one for all scans")
			}
			if r, ok := overlap(a.Scan.Ranges, b.Scan.Ranges); ok {
				return fmt.Errorf("offsets %d to %d of partition %d of topic %s are also in an earlier input; "+
					"scan separate partitions with keyspread scan --only-partitions, or separate times with --since and --until",
					r.Start, r.End-1, r.Partition, a.Scan.Topic)
			}
		}
	}
	return nil
}

// checkPeriods returns an error if the scans cover different periods for different partitions. The loads of those
// partitions could not be compared. The timeline limits the periods to those with records, and may be empty.
func checkPeriods(sources []Source, t *traffic.Timeline) error {
	// Scans that run one after another never end at the same second. If the periods differ by this share, steady
	// traffic gives loads that are off by the same share. A higher share would pass a larger error on to a plan.
	const tolerance = 0.02
	since, until, now := map[int]int64{}, map[int]int64{}, time.Now().Unix()
	for _, source := range sources {
		from, to := max(0, source.Scan.Since.Unix()), cmp.Or(max(0, source.Scan.Until.Unix()), now)
		if len(t.Records) > 0 {
			first, end := t.Start(0).Unix(), t.Start(len(t.Records)).Unix()
			from = min(max(from, first), end)
			to = min(max(to, first), end)
		}
		for _, r := range source.Scan.Ranges {
			if known, ok := since[r.Partition]; !ok || from < known {
				since[r.Partition] = from
			}
			until[r.Partition] = max(until[r.Partition], to)
		}
	}
	starts, ends := slices.Sorted(maps.Values(since)), slices.Sorted(maps.Values(until))
	if len(starts) == 0 {
		return nil
	}
	last := len(starts) - 1
	if common, whole := ends[0]-starts[last], ends[last]-starts[0]; float64(common) >= (1-tolerance)*float64(whole) {
		return nil
	}
	from, to := starts[last], ends[0]
	if from >= to {
		from = starts[0]
	}
	return fmt.Errorf("the scans cover different periods, so their partitions cannot be compared; "+
		"scan all partitions with --since %s --until %s", timeText(from), timeText(to))
}

// missingOffsets returns the number of offsets between the scans of each partition, which must not overlap.
func missingOffsets(sources []Source, all *Scan) (n int64) {
	for _, r := range all.Ranges {
		n += r.End - r.Start
	}
	for _, source := range sources {
		for _, r := range source.Scan.Ranges {
			n -= r.End - r.Start
		}
	}
	return n
}

func overlap(a, b []Range) (Range, bool) {
	for _, r := range a {
		if i, ok := slices.BinarySearchFunc(b, r.Partition, func(r Range, p int) int { return r.Partition - p }); ok {
			r.Start = max(r.Start, b[i].Start)
			r.End = min(r.End, b[i].End)
			if r.Start < r.End {
				return r, true
			}
		}
	}
	return Range{}, false
}
