package traffic

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A Trace lists recorded traffic in time order. It needs 32 bytes per row.
type Trace []Row

// A Row is one or more records with the same key, tenant and time.
type Row struct {
	Time    int64 // Unix time in nanoseconds
	Key     int32 // index in Traffic.Keys, which also lists the null key
	Tenant  int32 // index in [keytable.Table.TenantNames]
	Records int64 // must be 1 for a replay
	Bytes   int64 // total size; 0 if unknown
}

// Sort puts the rows in time order. Rows with equal times keep their order, because Kafka's timestamps have only
// milliseconds, and the order of a key's records within one millisecond must survive.
func (t Trace) Sort() { slices.SortStableFunc(t, byTime) }

func byTime(a, b Row) int { return cmp.Compare(a.Time, b.Time) }

// A Record is one record of a topic, without its value.
type Record struct {
	Key    []byte    // as the producer serialises it; nil for the null key
	Tenant string    // optional
	Time   time.Time // optional; between the years 1678 and 2262
	Bytes  int64     // optional size
}

// FromRecords returns traffic with the Keys of the records, and with their Trace if they have times. The records may
// come in any order. It returns a [*finding.FieldError] if records is nil, if a size is negative, or if only some
// records have a time.
//
// Records have no offsets or partitions, so the traffic has no Findings and no Observed. Results cannot tell that
// compaction has removed the records of a hot key, or that producers use another partitioner. Pass all records of a
// period that is not compacted yet, and set Traffic.Observed if you know their partitions.
//
// If you have counts instead of records, fill a [Counter] and set Traffic.Keys to its table.
func FromRecords(records iter.Seq[Record]) (*Traffic, error) {
	if records == nil {
		return nil, finding.Invalid("records", "", "is missing")
	}
	counter := NewCounter()
	var trace Trace
	for r := range records {
		key, err := counter.Put(r.Key, 1, r.Bytes, []byte(r.Tenant), keytable.Extra{})
		if err != nil {
			return nil, &finding.FieldError{Field: "records", Problem: err.Error(), Err: err}
		}
		if !r.Time.IsZero() {
			tenant := counter.TenantIndex([]byte(r.Tenant))
			trace = append(trace, Row{Time: r.Time.UnixNano(), Key: int32(key), Tenant: tenant, Records: 1, Bytes: r.Bytes})
		}
	}
	keys := counter.Table()
	// A replay would send only the records that have a time, and so understate the load without saying so.
	if total, _ := keys.Total(); trace != nil && int64(len(trace)) < total {
		return nil, finding.Invalid("records", "give all of them a time, or none", "only %d of %d have a time",
			len(trace), total)
	}
	trace.Sort()
	return &Traffic{Keys: keys, Trace: trace, Findings: KeyFindings(keys)}, nil
}

// BucketFindings returns a warning if the keys have a time bucket that is at least as long as the window over which
// load is averaged. A window of 0 means a minute.
func (t *Traffic) BucketFindings(window time.Duration) []finding.Finding {
	if t.Bucket() < cmp.Or(window, time.Minute) {
		return nil
	}
	return []finding.Finding{{Code: finding.TimeBucket, Duration: t.Bucket()}}
}

// Bucket returns the length of the time bucket that the keys have, or that Key gives them. It is 0 without one.
func (t Traffic) Bucket() time.Duration { return cmp.Or(template(t.Key).Bucket(), t.KeyBucket) }
