package partition

// NullKey stands in [Batch.Key] for a record without a key.
const NullKey = -1

// A Batch is a stretch of a stream of records on their way to a topic, one
// column for each property, in the order in which they are sent. All columns
// that are not nil have the same length. Whoever is handed a batch must not
// change it, nor keep it: its columns are used again for the next one.
//
// A stream is cut into time slices and each slice into batches; where the
// batches are cut changes no result. Slice and First+i name record i of a batch
// in a way that depends on nothing else, so that what is random about a record
// is [Draw] of its name.
type Batch struct {
	Slice  int64   // number of the time slice, from 0
	First  int     // index of the first record in the slice
	Time   []int64 // when each record is sent, in nanoseconds since the start of the run; never falls
	Sent   []int64 // when the application sent each record, if a quota may have delayed it until Time; nil: Time
	Key    []int32 // index in the stream's key table, or NullKey
	Entity []int32 // whose order matters, such as the user where the key is a session, -1 for nobody; nil: the key
	Tenant []int32 // index of the tenant; nil if there are none
	Bytes  []int32 // size of each record; nil if unknown
	Source []int32 // producer that sends it, from 0; nil: there is one
}

// Len returns the number of records.
func (b *Batch) Len() int { return len(b.Time) }

// Part returns records from up to, not including, to as a batch of their own,
// which shares the columns. A record keeps its name.
func (b *Batch) Part(from, to int) Batch {
	return Batch{
		Slice:  b.Slice,
		First:  b.First + from,
		Time:   b.Time[from:to],
		Sent:   cut(b.Sent, from, to),
		Key:    b.Key[from:to],
		Entity: cut(b.Entity, from, to),
		Tenant: cut(b.Tenant, from, to),
		Bytes:  cut(b.Bytes, from, to),
		Source: cut(b.Source, from, to),
	}
}

// cut returns a part of a column that may be missing.
func cut[T any](column []T, from, to int) []T {
	if column == nil {
		return nil
	}
	return column[from:to]
}

// Entities returns the column that says whose order matters.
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
