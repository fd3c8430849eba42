package traffic

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A Trace lists recorded records in time order, without their values. [FromRecords] builds one. Each row takes 32 bytes of
// memory.
type Trace []Row

// A Row of a [Trace] is one record, or several that have the same key, tenant and time.
type Row struct {
	Time    int64 // Unix time in nanoseconds
	Key     int32 // the key's index in Traffic.Keys, in which the null key also has an index
	Tenant  int32 // the tenant's index in the [keytable.Table.TenantNames] of those keys, or 0 without tenants
	Records int64 // the number of records; a replay requires 1
	Bytes   int64 // their total size, or 0 if it is unknown
}

// Sort puts the rows in time order. The sort is stable, because Kafka's timestamps have only milliseconds, and the records of
// a key must keep their order within one millisecond.
func (t Trace) Sort() {
	if !t.isSorted() {
		slices.SortStableFunc(t, byTime)
	}
}

// isSorted is several times as fast as slices.IsSortedFunc, which copies every row.
func (t Trace) isSorted() bool {
	for i := 1; i < len(t); i++ {
		if t[i].Time < t[i-1].Time {
			return false
		}
	}
	return true
}

func byTime(a, b Row) int { return cmp.Compare(a.Time, b.Time) }

// A Record is one Kafka record, without its value, as [FromRecords] takes it. Only Key is needed.
type Record struct {
	Key    []byte    // the key as the producer serialises it; nil is the null key, which differs from an empty key
	Tenant string    // the tenant that sent the record, or "" for none
	Time   time.Time // when it was sent, between the years 1678 and 2262, or the zero value if that is unknown
	Bytes  int64     // its size, or 0 if that is unknown
}

// FromRecords returns the traffic of your own records, which may come in any order. For a slice, pass slices.Values(records).
// The keys are copied.
//
// If the records have times, the result has Keys and a Trace, and can be replayed as it is. If they have none, it has only
// Keys, so set its Rate and Duration before you simulate it. If you have counts instead of records, use a [Counter].
//
// The error is a [*finding.FieldError]. It reports a nil iterator, a negative size, or that only some of the records have a
// time.
//
// A Record has no offset and no partition. So results cannot warn you if compaction has removed the records of a hot key, or
// if the producers use another partitioner than you state. Pass all records of a period that has not been compacted yet, and
// set [Traffic.Observed] if you know their partitions.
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

// BucketFindings returns a warning if the keys contain a time bucket (see [Traffic.Bucket]) that is at least as long as the
// window over which load is averaged. Otherwise it returns nil. A window of 0 means one minute.
func (t *Traffic) BucketFindings(window time.Duration) []finding.Finding {
	if t.Bucket() < cmp.Or(window, time.Minute) {
		return nil
	}
	return []finding.Finding{{Code: finding.TimeBucket, Duration: t.Bucket()}}
}

// Bucket returns the length of the time bucket that is part of the keys, such as one hour for "{user}-{time/1h}". It comes
// from the template t.Key or else from t.KeyBucket, and is 0 if the keys have no time bucket.
func (t Traffic) Bucket() time.Duration { return cmp.Or(template(t.Key).Bucket(), t.KeyBucket) }
