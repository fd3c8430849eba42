package collect

import (
	"slices"

	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// An unorderedLag tracks every pending record of a slot that is not processed in FIFO order.
type unorderedLag struct {
	waiting int64                   // includes completed records until advance has removed them
	pending minheap.Keyed[struct{}] // the known completion times up to the last arrival

	// late has the further completion times. In an overload, those are most of the records, and no arrival needs them in order.
	late []int64
}

// Unordered allows records to complete out of arrival order, as under fair queuing, and returns l.
func (l *Lag) Unordered() *Lag {
	l.unordered = make([]unorderedLag, len(l.slots))
	return l
}

// schedule stores the completion time of a record that has arrived. No record arrives after the horizon.
func (u *unorderedLag) schedule(done, horizon int64) {
	if done > horizon {
		u.late = append(u.late, done)
	} else {
		u.pending.Push(done, struct{}{})
	}
}

// advance drops the records that are complete by now, and returns the lag. It leaves the late records.
func (u *unorderedLag) advance(now int64) int64 {
	for ; u.pending.Len() > 0 && u.pending.Min() <= now; u.waiting-- {
		u.pending.Pop()
	}
	return u.waiting
}

// lagAt is like advance for any time. Beyond the horizon, the late records must be sorted.
func (u *unorderedLag) lagAt(now int64) int64 {
	complete, _ := slices.BinarySearch(u.late, now+1)
	return u.advance(now) - int64(complete)
}
