package workload

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// A Trace is records with their times, in order. It takes 12 to 20 bytes a record
// besides its keys.
type Trace struct {
	keys    *partition.KeyTable // without counts, and without the null key
	tenants []string

	time   []int64 // ns since the first record; never falls
	key    []int32 // index in keys, or partition.NullKey
	tenant []int32 // index in tenants; nil if there are none
	bytes  []int32 // nil if unknown
}

// Len returns the number of records.
func (t *Trace) Len() int { return len(t.time) }

// Keys returns the number of distinct keys.
func (t *Trace) Keys() int { return t.keys.Len() }

// Encode converts the keys of the trace to the topic's encoding. See [Topic.Encode].
func (t *Trace) Encode(topic *Topic) (err error) {
	t.keys, err = topic.Encode(t.keys)
	return err
}

// ReadTrace reads r to its end and returns its records in the order of their times.
// Each row is a record and needs a time, in a column or member named time,
// timestamp or ts, beside key and, if they are there, tenant and bytes; formats are
// those of [Read], and what kcat, rpk and
// kafka-console-consumer print with times. Times are written as in [ReadProfile].
//
// Rows may come in any order; those of equal times stay in theirs, and how many are
// late is in the Summary's warnings. An input that cannot be read, and one without
// times, gives a [*ReadError].
func ReadTrace(r io.Reader, name string, o Options) (*Trace, Summary, error) {
	timeline, err := NewTimeline(o.Bucket)
	if err != nil {
		return nil, Summary{}, err
	}
	src := newSource(r, name, bufferSize)
	in, f, err := begin(src, name, o, nil)
	if err != nil {
		return nil, Summary{}, err
	}
	if f.loadsOnly {
		return nil, in.summary(), noKeys(src.name, in.summary())
	}
	in.collect, in.trace = &collector{timeline: timeline}, newTracer()
	if err := in.run(src, f); err != nil {
		return nil, in.summary(), err
	}
	t := in.trace
	if len(t.time) == 0 {
		return nil, in.summary(), &ReadError{Name: src.name, Problem: "no records with a time", Fix: traceFix}
	}
	if t.late > 0 {
		in.warn("rows that came after one of a later time, and were sorted: %d", t.late)
	}
	trace, err := t.finish(in.sum.HasTenant, in.sum.HasBytes)
	if err != nil {
		return nil, in.summary(), &ReadError{Name: src.name, Problem: err.Error(), Fix: "replay a part of it"}
	}
	in.sum.Keys, in.sum.HasNull = trace.keys.Len(), t.nulls
	in.sum.Observed = in.observed(trace.keys, int64(trace.Len()))
	in.doubts()
	return trace, in.summary(), nil
}

const traceFix = "a trace has the columns time,key[,tenant][,bytes], named by a header or by --columns unless each time is a date with a time of day"

// A tracer takes the records of a trace in any order.
type tracer struct {
	Trace
	number  map[string]int32 // of each key
	tenants map[string]int32 // number of each
	late    int              // records after one of a later time
	latest  int64
	nulls   bool
}

func newTracer() *tracer {
	return &tracer{Trace: Trace{keys: new(partition.KeyTable)}, number: map[string]int32{}, tenants: map[string]int32{}, latest: math.MinInt64}
}

// take takes in a row with the bytes of its key, nil if it is null. The error says
// what is wrong with it but not where.
func (t *tracer) take(key []byte, r *row) *ReadError {
	const lastSecond = math.MaxInt64/int64(time.Second) - 1 // the year 2262
	at := r.at.second*int64(time.Second) + int64(r.at.nano)
	switch {
	case !r.at.known:
		return &ReadError{Problem: "no time", Fix: traceFix}
	case r.at.second > lastSecond || r.at.second < -lastSecond:
		return &ReadError{Problem: "the time is not between 1678 and 2262"}
	case r.records != 1:
		return &ReadError{Problem: fmt.Sprintf("%d records in one row", r.records), Fix: "a trace has one row for each record: leave the column count out, or repeat the row"}
	case r.bytes > MaxSize:
		return &ReadError{Problem: fmt.Sprintf("%d bytes are more than a record can have", r.bytes)}
	case len(t.time) == math.MaxInt32:
		return &ReadError{Problem: fmt.Sprintf("more than %d records", math.MaxInt32), Fix: "replay a part of the trace"}
	}
	number := int32(partition.NullKey)
	if key == nil {
		t.nulls = true
	} else {
		var known bool
		if number, known = t.number[string(key)]; !known {
			i, err := t.keys.Add(key, 0, 0, 0)
			if err != nil {
				return &ReadError{Problem: err.Error(), Err: err}
			}
			number = int32(i)
			t.number[string(key)] = number
		}
	}
	tenant, known := t.tenants[string(r.tenant)]
	if !known {
		tenant = int32(len(t.Trace.tenants))
		name := string(r.tenant)
		t.Trace.tenants = append(t.Trace.tenants, name)
		t.tenants[name] = tenant
	}
	if at < t.latest {
		t.late++
	}
	t.latest = max(t.latest, at)
	t.time, t.key = append(t.time, at), append(t.key, number)
	t.tenant, t.bytes = append(t.tenant, tenant), append(t.bytes, int32(r.bytes))
	return nil
}

// finish returns the records in the order of their times; those of equal times
// stay in the order in which they came.
func (t *tracer) finish(hasTenant, hasBytes bool) (*Trace, error) {
	if !hasTenant {
		t.Trace.tenant, t.Trace.tenants = nil, nil
	}
	if !hasBytes {
		t.bytes = nil
	}
	if t.late > 0 {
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
			return nil, fmt.Errorf("the trace takes longer than 100 years from its first record to its last")
		}
		for i := range t.time {
			t.time[i] -= first
		}
	}
	return &t.Trace, nil
}

// permuted returns the elements of a column in an order, nil if it is nil.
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
