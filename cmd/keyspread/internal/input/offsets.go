package input

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
)

// CappedPartitions means that Partitions of an export have exactly Count records each, although their traffic differs.
const CappedPartitions finding.Code = "capped-partitions"

const offsetColumn = "offset"

// An offsetRange covers the records of one partition in an export.
type offsetRange struct {
	first, last, records int64

	jumps     int64 // gaps that are longer than one transaction marker
	restarted bool  // the first offset has occurred again
	repeats   int64 // records since then that did not extend the range

	earliest, latest float64 // Unix times in seconds; 0 if unknown
}

func (r offsetRange) length() int64 { return r.last - r.first + 1 }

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
	p.restarted = p.restarted || r.offset == p.first
	if p.restarted && r.offset <= p.last {
		p.repeats++
	}
	if p.records > 0 && (r.offset > p.last+2 || r.offset < p.last) {
		p.jumps++
	}
	if p.records == 0 || r.offset < p.first {
		p.first = r.offset
	}
	p.last = max(p.last, r.offset)
	p.records++
	if r.at.known {
		at := float64(r.at.second) + float64(r.at.nano)/1e9
		p.earliest = min(cmp.Or(p.earliest, at), at)
		p.latest = max(p.latest, at)
	}
}

// used returns the ranges that have records.
func (o offsetRanges) used() offsetRanges {
	return slices.DeleteFunc(slices.Clone(o), func(r offsetRange) bool { return r.records == 0 })
}

// findings lists the signs that the records are not the traffic of one period.
func (o offsetRanges) findings() (list []finding.Finding) {
	used := o.used()
	if len(used) == 0 {
		return nil
	}
	var offsets, records, repeats, jumps int64
	for _, r := range used {
		offsets += r.length()
		records += r.records
		repeats += max(r.repeats, r.records-r.length())
		jumps += r.jumps
	}
	const few = 10
	if repeats > max(few, records/100) {
		return []finding.Finding{{Code: MixedExports, Severity: finding.Blocker, Count: repeats, Total: records}}
	}
	if f, found := o.disagreement(); found {
		list = append(list, f)
	}
	if f, found := used.capped(); found {
		list = append(list, f)
	}
	// Markers at most double the offsets, and aborts add a few. A few long gaps only separate complete periods.
	if 2*offsets > 5*records && jumps > int64(few+2*len(used)) {
		list = append(list, finding.Finding{Code: finding.SparseRecords, Severity: finding.Note, Count: records, Total: offsets})
	}
	return list
}

// capped reports whether the export has the first or last N records of each partition, which hides all skew. A
// round-robin producer gives equal counts too, but over equal periods.
func (o offsetRanges) capped() (_ finding.Finding, found bool) {
	const minRecords, tolerance = 10, 1.25
	most := slices.MaxFunc(o, func(a, b offsetRange) int { return cmp.Compare(a.records, b.records) }).records
	var periods, ends []float64
	for _, r := range o {
		if r.records == most {
			periods = append(periods, r.latest-r.earliest)
			ends = append(ends, float64(r.last))
		}
	}
	extents := periods
	if slices.Max(periods) == 0 {
		extents = ends
	}
	f := finding.Finding{Code: CappedPartitions, Severity: finding.Blocker, Count: most, Partitions: len(extents)}
	return f, most >= minRecords && 2*len(extents) > len(o) && slices.Max(extents) > tolerance*slices.Min(extents)
}

// disagreement reports whether the offsets are more uneven than the records, as they are if compaction has
// hidden a hot key. Gaps alone prove nothing, because an export lacks transaction markers and may be a sample.
func (o offsetRanges) disagreement() (_ finding.Finding, found bool) {
	f := finding.Finding{Code: profile.Compacted}
	var offsets, records, mostRecords float64
	for p, r := range o {
		if r.records == 0 {
			continue
		}
		length := r.length()
		offsets += float64(length)
		records += float64(r.records)
		mostRecords = max(mostRecords, float64(r.records))
		if length > f.Total {
			f.Partition = p
			f.Count, f.Total = length-r.records, length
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
	if float64(f.Total) > o.used().explicable(float64(o[f.Partition].records)) {
		f.Severity = finding.Blocker
	}
	return f, true
}

// explicable returns the most offsets that a partition with the given records can have if none are hidden. Samples and
// transactions leave gaps in all partitions alike. A transactional producer that favours one partition adds at most
// one marker for each record that it adds.
func (o offsetRanges) explicable(records float64) float64 {
	var steps, counts []float64
	for _, r := range o {
		steps = append(steps, max(1, float64(r.length())/float64(r.records)))
		counts = append(counts, float64(r.records))
	}
	slices.Sort(steps)
	slices.Sort(counts)
	median := (len(o) - 1) / 2
	step := steps[median]
	noise := 3 * math.Sqrt(records*step*(step-1)) // three standard errors of a random sample
	const abortedShare, abortedRecords = 0.2, 20
	return (1+abortedShare)*(records*step+max(0, records-counts[median])) + abortedRecords + noise
}
