package sim

import (
	"container/heap"
	"math"

	"github.com/keyspread/keyspread/tenancy"
)

// A ConsumerQuota limits each tenant's rate at each server. Throttled records stay in the topic.
// With fair queuing the server continues with other tenants; otherwise a throttled record blocks
// all later ones.
type ConsumerQuota struct {
	New   func() tenancy.Admission // creates the limiter for one server; it must not reject records
	Bytes bool                     // count bytes instead of records
}

// A throttleQueue holds a server's records until the quota admits them.
type inlet struct {
	tenancy.Admission
	bytes      bool
	overtaking bool // other tenants may overtake a throttled record
	last       int64
	held       heldRecords
	count      int64 // number of arrivals
}

func (in *inlet) arrive(now int64, r waitingRecord) {
	units := int64(1)
	if in.bytes {
		units = int64(r.of.Bytes[r.i])
	}
	at, _ := in.Admit(r.tenant, now, units)
	if !in.overtaking {
		at = max(at, in.last)
		in.last = at
	}
	in.count++
	heap.Push(&in.held, heldRecord{at, in.count, r})
}

// admitNext admits the earliest throttled records if they are due before the given time, and
// reports whether it did.
func (l *line) takeIn(before int64) bool {
	if l.intake == nil || l.intake.next() >= before {
		return false
	}
	l.takeInUntil(l.intake.next())
	return true
}

func (l *line) takeInUntil(now int64) {
	if l.intake == nil {
		return
	}
	for l.intake.next() <= now {
		r := heap.Pop(&l.intake.held).(heldRecord)
		l.join(r.at, r.waitingRecord)
	}
}

// next returns the earliest admission time.
func (in *inlet) next() int64 {
	if len(in.held) == 0 {
		return math.MaxInt64
	}
	return in.held[0].at
}

type heldRecord struct {
	at     int64
	number int64 // arrival position, used to break ties
	waitingRecord
}

// heldRecords are a heap, in the order in which they come in.
type heldRecords []heldRecord

func (h heldRecords) Len() int      { return len(h) }
func (h heldRecords) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h heldRecords) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].number < h[j].number
}
func (h *heldRecords) Push(x any) { *h = append(*h, x.(heldRecord)) }
func (h *heldRecords) Pop() any {
	n := len(*h) - 1
	last := (*h)[n]
	(*h)[n] = heldRecord{} // its memory is free
	*h = (*h)[:n]
	return last
}
