package sim

import "github.com/keyspread/keyspread/partition"

// A LagFeed tells how far consumers are behind while a run goes on, as monitoring
// would tell producers. It is an observer.
//
// It keeps 16 bytes for each record that is not done, or was not at the time of the
// last question.
type LagFeed struct {
	slots []fedSlot
	queue []int // scratch
}

// A fedSlot has the records of a slot, which are done in the order of their arrival.
type fedSlot struct {
	records []fedRecord
	arrived int // how many of them had arrived at the last time that was asked about
	later   int // the first that may have no time yet
}

type fedRecord struct{ time, done int64 }

// NewLagFeed returns one for so many slots.
func NewLagFeed(slots int) *LagFeed {
	return &LagFeed{slots: make([]fedSlot, slots), queue: make([]int, slots)}
}

// At writes how many records of each slot, up to the length of lag, had arrived by a
// time and were not done. Times never fall, and all records that arrive until then
// must have been pushed.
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
