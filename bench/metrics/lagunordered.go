package metrics

import "github.com/keyspread/keyspread/bench/internal/minheap"

// unorderedLag tracks every pending record, for slots that are not processed in FIFO order.
type unordered struct {
	waiting []int64                  // lag by slot
	pending minheap.Heap[completion] // the entity field holds the slot
	oldest  []head                   // records in arrival order; some may have completed
	taken   int                      // index of the first pending record in oldest
}

// Unordered allows records to complete out of arrival order, as under fair queuing, and returns l.
// All completion times passed to Arrive must be known.
func (l *Lag) Unordered() *Lag {
	l.unordered = &unordered{waiting: make([]int64, len(l.slots))}
	l.unordered.pending.Less = (*completion).before
	return l
}

// arrive adds a record and returns the lag of its slot.
func (u *unordered) arrive(slot int32, time, done int64) int64 {
	u.advance(time)
	u.waiting[slot]++
	u.pending.Push(completion{done: done, entity: slot})
	if u.taken > 64 && u.taken > len(u.oldest)/2 {
		u.oldest = u.oldest[:copy(u.oldest, u.oldest[u.taken:])]
		u.taken = 0
	}
	u.oldest = append(u.oldest, head{until: done, time: time})
	return u.waiting[slot]
}

// advance drops the records completed by now and returns the arrival time of the oldest remaining
// one.
func (u *unordered) advance(now int64) (since int64) {
	for u.pending.Len() > 0 && u.pending.Items[0].done <= now {
		u.waiting[u.pending.Pop().entity]--
	}
	for u.taken < len(u.oldest) && u.oldest[u.taken].until <= now {
		u.taken++
	}
	if u.taken < len(u.oldest) {
		return u.oldest[u.taken].time
	}
	return now
}
