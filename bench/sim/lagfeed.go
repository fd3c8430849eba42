package sim

import "github.com/keyspread/keyspread/partition"

// A LagFeed is an [Observer] that provides consumer lag during the run, for lag-aware routers. It
// stores 16 bytes for each record until a call to At finds it completed.
type LagFeed struct {
	slots []fedSlot
	queue []int // scratch space for Resolve
}

// A feedSlot holds the records of one slot, which complete in FIFO order.
type fedSlot struct {
	records []fedRecord
	arrived int // number of records that had arrived at the last query time
	later   int // index of the first record whose completion time may be Unknown
}

type fedRecord struct{ time, done int64 }

// NewLagFeed returns a feed for the given number of slots.
func NewLagFeed(slots int) *LagFeed {
	return &LagFeed{slots: make([]fedSlot, slots), queue: make([]int, slots)}
}

// At fills lag with the number of pending records per slot at time t. t must not decrease between
// calls, and all records up to t must have been pushed.
func (f *LagFeed) At(t int64, lag []int64) {
	for i := range lag {
		lag[i] = f.slots[i].at(t)
	}
}

func (s *fedSlot) at(t int64) int64 {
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
		s.later = max(0, s.later-done)
	}
	return int64(s.arrived)
}

// Arrive implements [Observer].
func (f *LagFeed) Arrive(b *partition.Batch, slots []int32, _, done []int64) {
	for i, slot := range slots {
		s := &f.slots[slot]
		if s.later == len(s.records) && done[i] != Unknown {
			s.later++
		}
		s.records = append(s.records, fedRecord{b.Time[i], done[i]})
	}
}

// Resolve implements [Observer].
func (f *LagFeed) Resolve(_ *partition.Batch, slots []int32, _, done []int64) {
	for i := range f.slots {
		f.queue[i] = f.slots[i].later
	}
	for i, slot := range slots {
		s := &f.slots[slot]
		at := f.queue[slot]
		for s.records[at].done != Unknown {
			at++
		}
		s.records[at].done = done[i]
		f.queue[slot] = at + 1
	}
	for i := range f.slots {
		s := &f.slots[i]
		for s.later < len(s.records) && s.records[s.later].done != Unknown {
			s.later++
		}
	}
}

// Finish implements [Observer].
func (f *LagFeed) Finish() {}
