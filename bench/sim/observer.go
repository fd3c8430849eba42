package sim

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// An Observer receives the start and completion time of every record. Slots always refer to the
// final layout, so a partition's number never changes. Observers must not modify or retain the
// arguments, or use the Slice, First and Source of a batch.
type Observer interface {
	// Arrive reports records in arrival order. Both times are [Unknown] for deferred records, whose
	// schedule depends on later events. A deferred record is resolved before any record arrives that
	// was sent after its completion.
	Arrive(b *partition.Batch, slots []int32, begun, done []int64)

	// Resolve reports all deferred records again, in arrival order. Some may still have Unknown times.
	Resolve(b *partition.Batch, slots []int32, begun, done []int64)

	// Finish is called once, when all records are done.
	Finish()
}

// Unknown is the start and completion time of a deferred record.
const Unknown = math.MaxInt64

// Lost is the start time of a record that is never delivered. Arrive reports such a record without an
// entity, and with its arrival time as its completion time.
const Lost = -1

// A LagFeed is an [Observer] that provides consumer lag during the run, for lag-aware routers. It
// stores 16 bytes for each record until a call to At finds it completed.
type LagFeed struct {
	slots   []feedSlot
	cursors []int // scratch space for Resolve
}

// A feedSlot holds the records of one slot, which complete in FIFO order.
type feedSlot struct {
	records    []feedRecord
	arrived    int // number of records that had arrived at the last query time
	unresolved int // index of the first record whose completion time may be Unknown
}

type feedRecord struct{ time, done int64 }

// NewLagFeed returns a feed for the given number of slots.
func NewLagFeed(slots int) *LagFeed {
	return &LagFeed{slots: make([]feedSlot, slots), cursors: make([]int, slots)}
}

// At fills lag with the number of pending records per slot at time t. t must not decrease between
// calls, and all records up to t must have been pushed.
func (f *LagFeed) At(t int64, lag []int64) {
	for i := range lag {
		lag[i] = f.slots[i].at(t)
	}
}

func (s *feedSlot) at(t int64) int64 {
	for s.arrived < len(s.records) && s.records[s.arrived].time <= t {
		s.arrived++
	}
	done := 0
	for done < s.arrived && s.records[done].done <= t {
		done++
	}
	if done > 0 {
		s.records = s.records[done:]
		s.arrived -= done
		s.unresolved = max(0, s.unresolved-done)
	}
	return int64(s.arrived)
}

// Arrive implements [Observer].
func (f *LagFeed) Arrive(b *partition.Batch, slots []int32, _, done []int64) {
	for i, slot := range slots {
		s := &f.slots[slot]
		if s.unresolved == len(s.records) && done[i] != Unknown {
			s.unresolved++
		}
		s.records = append(s.records, feedRecord{b.Time[i], done[i]})
	}
}

// Resolve implements [Observer].
func (f *LagFeed) Resolve(_ *partition.Batch, slots []int32, _, done []int64) {
	for i := range f.slots {
		f.cursors[i] = f.slots[i].unresolved
	}
	for i, slot := range slots {
		s := &f.slots[slot]
		at := f.cursors[slot]
		for s.records[at].done != Unknown {
			at++
		}
		s.records[at].done = done[i]
		f.cursors[slot] = at + 1
	}
	for i := range f.slots {
		s := &f.slots[i]
		for s.unresolved < len(s.records) && s.records[s.unresolved].done != Unknown {
			s.unresolved++
		}
	}
}

// Finish implements [Observer].
func (f *LagFeed) Finish() {}
