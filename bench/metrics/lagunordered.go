package metrics

import "container/heap"

// unordered is what [Lag] knows of slots that do not do their records in the order in
// which they arrive: each record that is not done.
type unordered struct {
	waiting []int64     // records of each slot
	pending completions // of them, by slot instead of entity
	oldest  []head      // of all slots in the order of arrival, those that are done in between included
	taken   int         // of oldest
}

// Unordered makes the collector take records in any order, as consumers do that take turns
// between tenants, and returns it. All must have times when they arrive.
func (l *Lag) Unordered() *Lag {
	l.unordered = &unordered{waiting: make([]int64, len(l.slots))}
	return l
}

// arrive adds a record and returns the lag of its slot.
func (u *unordered) arrive(slot int32, time, done int64) int64 {
	u.advance(time)
	u.waiting[slot]++
	heap.Push(&u.pending, completion{done: done, entity: slot})
	if u.taken > 64 && u.taken > len(u.oldest)/2 {
		u.oldest = u.oldest[:copy(u.oldest, u.oldest[u.taken:])]
		u.taken = 0
	}
	u.oldest = append(u.oldest, head{until: done, time: time})
	return u.waiting[slot]
}

// advance forgets what is done by a time, and returns when the oldest record arrived that
// is left.
func (u *unordered) advance(now int64) (since int64) {
	for len(u.pending) > 0 && u.pending[0].done <= now {
		u.waiting[heap.Pop(&u.pending).(completion).entity]--
	}
	for u.taken < len(u.oldest) && u.oldest[u.taken].until <= now {
		u.taken++
	}
	if u.taken < len(u.oldest) {
		return u.oldest[u.taken].time
	}
	return now
}
