package routers

// NullKey marks a record without a key in [Batch.Key].
const NullKey = -1

// A Batch holds consecutive records of a stream in columns, in send order. All non-nil columns
// have the same length. The columns are reused, so a receiver must not modify or retain them.
//
// A stream is divided into time slices, and each slice into batches. The pair (Slice, First+i)
// identifies record i. Routers pass this pair to [Draw], so results do not depend on batch
// boundaries. First must therefore advance within a slice, or later records repeat the random choices of earlier ones.
type Batch struct {
	Slice  int64   // index of the time slice
	First  int     // index of the first record within the time slice
	Time   []int64 // produce time in nanoseconds since the start of the run, ascending
	Sent   []int64 // send time before any quota delay; nil means the same as Time
	Key    []int32 // index in the stream's key table, or NullKey
	Entity []int32 // unit of ordering, such as a session's user, or -1 for none; nil means the key
	Tenant []int32 // tenant index; nil if the stream has no tenants
	Bytes  []int32 // record size; nil if unknown
	Source []int32 // producer index; nil means a single producer
}

// Len returns the number of records.
func (b *Batch) Len() int { return len(b.Time) }

// Part returns the records in [from, to) as a batch that shares memory with b.
func (b *Batch) Part(from, to int) Batch {
	return Batch{
		Slice:  b.Slice,
		First:  b.First + from,
		Time:   b.Time[from:to],
		Sent:   sliceColumn(b.Sent, from, to),
		Key:    b.Key[from:to],
		Entity: sliceColumn(b.Entity, from, to),
		Tenant: sliceColumn(b.Tenant, from, to),
		Bytes:  sliceColumn(b.Bytes, from, to),
		Source: sliceColumn(b.Source, from, to),
	}
}

func sliceColumn[T any](column []T, from, to int) []T {
	if column == nil {
		return nil
	}
	return column[from:to]
}

// Entities returns the Entity column, or the Key column if Entity is nil.
func (b *Batch) Entities() []int32 {
	if b.Entity == nil {
		return b.Key
	}
	return b.Entity
}

// SendTimes returns when the application sent each record, in nanoseconds since the start
// of the run. Unlike Time, the column need not be sorted.
func (b *Batch) SendTimes() []int64 {
	if b.Sent == nil {
		return b.Time
	}
	return b.Sent
}
