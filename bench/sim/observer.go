package sim

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// An Observer is told what happens to all records. Slots are those of the last
// layout of the run all along, so that a partition has one number. Columns are
// used again after the call and must not be changed.
//
// The collectors of package metrics are Observers.
type Observer interface {
	// Arrive is told of records in the order in which they arrive: when work on
	// each begins and when it is done. Records that wait beyond the next change
	// of partitions or members have [Later] in both columns.
	Arrive(b *partition.Batch, slots []int32, begun, done []int64)

	// Resolve is told after such a change of all records that had Later, in the
	// order in which they arrived. Those that wait even longer have it again.
	// The batch has no names of records.
	Resolve(b *partition.Batch, slots []int32, begun, done []int64)

	// Finish is called once, when all records are done.
	Finish()
}

// Unknown stands for a time that is not known yet.
const Unknown = math.MaxInt64
