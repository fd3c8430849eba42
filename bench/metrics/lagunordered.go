package metrics

import "github.com/keyspread/keyspread/bench/internal/minheap"

// unorderedLag tracks every pending record, for slots that are not processed in FIFO order.
type unorderedLag struct {
	waiting []int64                  // lag by slot
	pending minheap.Heap[completion] // the entity field holds the slot
	oldest  []queueHead              // records in arrival order; some may have completed
	front   int                      // index of the first pending record in oldest
}

// Unordered allows records to complete out of arrival order, as under fair queuing, and returns l.
// All completion times passed to Arrive must be known.
func (l *Lag) Unordered() *Lag {
	l.unordered = &unorderedLag{waiting: make([]int64, len(l.slots))}
	l.unordered.pending.Less = (*completion).before
	return l
}

// arrive adds a record and returns the lag of its slot.
func (u *unorderedLag) arrive(slot int32, time, done int64) int64 {
	u.advance(time)
	u.waiting[slot]++
	u.pending.Push(completion{done: done, entity: slot})
	if u.front > 64 && u.front > len(u.oldest)/2 {
		u.oldest = u.oldest[:copy(u.oldest, u.oldest[u.front:])]
		u.front = 0
	}
	u.oldest = append(u.oldest, queueHead{done: done, time: time})
	return u.waiting[slot]
}

// advance drops the records completed by now and returns the arrival time of the oldest remaining
// one.
func (u *unorderedLag) advance(now int64) (since int64) {
	for u.pending.Len() > 0 && u.pending.Items[0].done <= now {
		u.waiting[u.pending.Pop().entity]--
	}
	for u.front < len(u.oldest) && u.oldest[u.front].done <= now {
		u.front++
	}
	if u.front < len(u.oldest) {
		return u.oldest[u.front].time
	}
	return now
}
