package engine

import (
	"math"

	"github.com/keyspread/keyspread/partition/routers"
)

// An Observer receives the start and completion time of every record. Slots always refer to the
// final layout, so a partition's number never changes. Observers must not modify or retain the
// arguments, or use the Slice, First and Source of a batch.
type Observer interface {
	// Arrive reports records in arrival order. Both times are [Unknown] for deferred records, whose
	// schedule depends on later events. A deferred record is resolved before any record arrives that
	// was sent after its completion.
	Arrive(b *routers.Batch, slots []int32, begun, done []int64)

	// Resolve reports all deferred records again, in arrival order. Some may still have Unknown times.
	Resolve(b *routers.Batch, slots []int32, begun, done []int64)

	// Finish is called once, when all records are done.
	Finish()
}

// Unknown is the start and completion time of a deferred record.
//
// It is later than any real time, so min ignores it, and a test such as done > now treats the record as pending.
const Unknown = math.MaxInt64

// Lost is the start time of a record that is never delivered. Arrive reports such a record without an
// entity, and with its arrival time as its completion time.
const Lost = -1
