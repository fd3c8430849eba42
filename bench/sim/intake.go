package sim

import (
	"container/heap"
	"math"

	"github.com/keyspread/keyspread/tenancy"
)

// An ConsumerQuota is the quota of each tenant at each server: what is above it is in the topic
// and stays there. A server that takes turns between tenants goes on with the others. One
// that does not must wait, since it can take nothing that arrived later.
type ConsumerQuota struct {
	New   func() tenancy.Admission // of one server; it delays, and rejects nothing
	Bytes bool                     // what it counts, else records
}

// An inlet is what a server has not taken in yet.
type inlet struct {
	tenancy.Admission
	bytes      bool
	overtaking bool // of records that are held back, by those of other tenants
	last       int64
	held       heldRecords
	count      int64 // of all that arrived
}

// arrive decides when a record comes in.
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

// takeIn lets in what comes first, if that is before a time, and reports whether there
// is such a record.
func (l *line) takeIn(before int64) bool {
	if l.intake == nil || l.intake.next() >= before {
		return false
	}
	l.takeInUntil(l.intake.next())
	return true
}

// takeInUntil lets in what comes up to a time.
func (l *line) takeInUntil(now int64) {
	if l.intake == nil {
		return
	}
	for l.intake.next() <= now {
		r := heap.Pop(&l.intake.held).(heldRecord)
		l.join(r.at, r.waitingRecord)
	}
}

// next returns when the next record comes in.
func (in *inlet) next() int64 {
	if len(in.held) == 0 {
		return math.MaxInt64
	}
	return in.held[0].at
}

type heldRecord struct {
	at     int64
	number int64 // in the order of arrival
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
