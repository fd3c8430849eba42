package input

import (
	"github.com/keyspread/keyspread/bench/finding"
)

// MissingOffsets means that the offsets of an export give the imbalance Value, and its records only Limit.
// It has Count records from a range of Total offsets of Partition.
const MissingOffsets finding.Code = "missing-offsets"

const offsetColumn = "offset"

// An offsetRange covers the records of one partition in an export.
type offsetRange struct{ first, last, records int64 }

// offsetRanges is indexed by partition.
type offsetRanges []offsetRange

// setOffset sets the offset of a row, unless the text is not one.
func (r *row) setOffset(text []byte) {
	if n, ok := parseUint(text); ok {
		r.offset = n + 1
	}
}

// add notes the offset of a row, if the row is one record from a known place.
func (o *offsetRanges) add(r *row) {
	const maxPartitions = 100_000
	if r.offset <= 0 || r.records != 1 || r.observed == 0 || r.observed > maxPartitions {
		return
	}
	for len(*o) < r.observed {
		*o = append(*o, offsetRange{})
	}
	p := &(*o)[r.observed-1]
	if p.records == 0 || r.offset < p.first {
		p.first = r.offset
	}
	p.last = max(p.last, r.offset)
	p.records++
}

// disagreement reports whether the offsets are more uneven than the records, as they are if compaction has
// hidden a hot key. Gaps alone prove nothing, because an export lacks transaction markers and may be a sample.
func (o offsetRanges) disagreement() (_ finding.Finding, found bool) {
	f := finding.Finding{Code: MissingOffsets}
	var offsets, records, mostRecords float64
	for p, r := range o {
		if r.records == 0 {
			continue
		}
		length := r.last - r.first + 1
		offsets += float64(length)
		records += float64(r.records)
		mostRecords = max(mostRecords, float64(r.records))
		if length > f.Total {
			f.Partition = p
			f.Count, f.Total = r.records, length
		}
	}
	f.Value = float64(f.Total) * float64(len(o)) / offsets
	f.Limit = mostRecords * float64(len(o)) / records
	const (
		tolerance  = 1.1
		minRecords = 10 // per partition; with fewer, the first and last offsets are a matter of chance
	)
	if records <= minRecords*float64(len(o)) || f.Value <= tolerance*f.Limit {
		return finding.Finding{}, false
	}
	if f.Total > 2*f.Count { // Markers cannot explain this, because each one follows a record.
		f.Severity = finding.Blocker
	}
	return f, true
}
