package traffic

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// A Row is one or more records with the same key and time.
type Row struct {
	Time    int64 // Unix time in nanoseconds
	Key     int   // index in Traffic.Keys
	Records int64
	Bytes   int64 // total size; 0 if unknown
}

// A Trace holds recorded traffic in time order. It needs 12 to 20 bytes per record, plus the
// distinct keys.
type Trace struct {
	keys    *partition.KeyTable // without counts, and without the null key
	tenants []string

	time   []int64 // ns since the first record, ascending
	key    []int32 // index in keys, or partition.NullKey
	tenant []int32 // index in tenants; nil if unknown
	bytes  []int32 // nil if unknown
}

// Len returns the number of records.
func (t *Trace) Len() int { return len(t.time) }

// HasSizes reports whether the records have sizes.
func (t *Trace) HasSizes() bool { return t.bytes != nil }

// HasNull reports whether any record has the null key.
func (t *Trace) HasNull() bool { return slices.Contains(t.key, partition.NullKey) }

// Keys returns the distinct non-null keys, without counts.
func (t *Trace) Keys() *partition.KeyTable { return t.keys }

// Encode replaces the key table with the result of encode, which must keep the keys in order.
func (t *Trace) Encode(encode func(*partition.KeyTable) (*partition.KeyTable, error)) (err error) {
	t.keys, err = encode(t.keys)
	return err
}

// A TraceBuilder collects the records of a [Trace] in any order.
type TraceBuilder struct {
	Late int // number of records that were added after one with a later time

	trace   Trace
	keys    *Counter
	tenants map[string]int32
	latest  int64
}

// NewTraceBuilder returns an empty builder.
func NewTraceBuilder() *TraceBuilder {
	return &TraceBuilder{keys: NewCounter(), tenants: map[string]int32{}, latest: math.MinInt64}
}

// Add adds a record with a time in nanoseconds. It returns the index of the key, or [partition.NullKey] for a nil
// key. It fails if the record exceeds [MaxSize] or the trace is full.
func (b *TraceBuilder) Add(at int64, key []byte, tenant string, bytes int64) (int, error) {
	t := &b.trace
	if bytes > MaxSize {
		return 0, fmt.Errorf("%d bytes exceed the maximum record size", bytes)
	}
	if t.Len() == math.MaxInt32 {
		return 0, fmt.Errorf("more than %d records; replay a part of the trace", math.MaxInt32)
	}
	index := int(partition.NullKey)
	if key != nil {
		if err := b.keys.Add(key, 0, 0, ""); err != nil {
			return 0, err
		}
		index = b.keys.Index(key)
	}
	if _, known := b.tenants[tenant]; !known {
		b.tenants[tenant] = int32(len(t.tenants))
		t.tenants = append(t.tenants, tenant)
	}
	if at < b.latest {
		b.Late++
	}
	b.latest = max(b.latest, at)
	t.time, t.key = append(t.time, at), append(t.key, int32(index))
	t.tenant, t.bytes = append(t.tenant, b.tenants[tenant]), append(t.bytes, int32(bytes))
	return index, nil
}

// Build returns the trace, stably sorted by time. It keeps tenants and sizes only if requested,
// and fails if the trace is longer than [MaxDuration]. The builder must not be used afterwards.
func (b *TraceBuilder) Build(hasTenant, hasBytes bool) (*Trace, error) {
	t := b.trace
	t.keys = b.keys.Table()
	if !hasTenant {
		t.tenant, t.tenants = nil, nil
	}
	if !hasBytes {
		t.bytes = nil
	}
	if b.Late > 0 {
		order := make([]int32, len(t.time))
		for i := range order {
			order[i] = int32(i)
		}
		slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(t.time[a], t.time[b]) })
		t.time = permuted(t.time, order)
		t.key, t.tenant, t.bytes = permuted(t.key, order), permuted(t.tenant, order), permuted(t.bytes, order)
	}
	if n := len(t.time); n > 0 {
		first, last := t.time[0], t.time[n-1]
		if last-first < 0 || last-first > int64(MaxDuration) {
			return nil, fmt.Errorf("the trace is longer than 100 years")
		}
		for i := range t.time {
			t.time[i] -= first
		}
	}
	return &t, nil
}

// permuted returns a reordered copy of a column. A nil column stays nil.
func permuted[T any](column []T, order []int32) []T {
	if column == nil {
		return nil
	}
	sorted := make([]T, len(column))
	for i, from := range order {
		sorted[i] = column[from]
	}
	return sorted
}
