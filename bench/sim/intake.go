package sim

import (
	"math"

	"github.com/keyspread/keyspread/bench/internal/minheap"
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
	held       minheap.Heap[heldRecord]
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
	in.held.Push(heldRecord{at, in.count, r})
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
		r := l.intake.held.Pop()
		l.join(r.at, r.waitingRecord)
	}
}

// next returns the earliest admission time.
func (in *inlet) next() int64 {
	if in.held.Len() == 0 {
		return math.MaxInt64
	}
	return in.held.Items[0].at
}

type heldRecord struct {
	at     int64
	number int64 // arrival position, used to break ties
	waitingRecord
}

func (r *heldRecord) before(s *heldRecord) bool {
	return r.at < s.at || r.at == s.at && r.number < s.number
}
