package sim

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// An Observer receives the start and completion time of every record. Slots always refer to the
// final layout, so a partition's number never changes. Observers must not modify or retain the
// arguments.
type Observer interface {
	// Arrive reports records in arrival order. Both times are [Unknown] for records deferred until
	// after the next resize or rebalance.
	Arrive(b *partition.Batch, slots []int32, begun, done []int64)

	// Resolve reports all deferred records after a resize or rebalance, in arrival order. Records
	// deferred again still have Unknown times. b.Slice and b.First are not set.
	Resolve(b *partition.Batch, slots []int32, begun, done []int64)

	// Finish is called once, when all records are done.
	Finish()
}

// Unknown is the start and completion time of a deferred record.
const Unknown = math.MaxInt64
