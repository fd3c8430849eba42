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
type throttleQueue struct {
	tenancy.Admission
	bytes      bool
	overtaking bool // other tenants may overtake a throttled record
	last       int64
	held       minheap.Heap[throttledRecord]
	count      int64 // number of arrivals
}

func (in *throttleQueue) arrive(now int64, r waitingRecord) {
	units := int64(1)
	if in.bytes {
		units = int64(r.batch.Bytes[r.i])
	}
	at, _ := in.Admit(r.tenant, now, units)
	if !in.overtaking {
		at = max(at, in.last)
		in.last = at
	}
	in.count++
	in.held.Push(throttledRecord{at, in.count, r})
}

// admitNext admits the earliest throttled records if they are due before the given time, and
// reports whether it did.
func (l *serverQueue) admitNext(before int64) bool {
	if l.throttle == nil || l.throttle.next() >= before {
		return false
	}
	l.admitUntil(l.throttle.next())
	return true
}

func (l *serverQueue) admitUntil(now int64) {
	if l.throttle == nil {
		return
	}
	for l.throttle.next() <= now {
		r := l.throttle.held.Pop()
		l.enqueue(r.at, r.waitingRecord)
	}
}

// next returns the earliest admission time.
func (in *throttleQueue) next() int64 {
	if in.held.Len() == 0 {
		return math.MaxInt64
	}
	return in.held.Items[0].at
}

type throttledRecord struct {
	at     int64
	number int64 // arrival position, used to break ties
	waitingRecord
}

func (r *throttledRecord) before(s *throttledRecord) bool {
	return r.at < s.at || r.at == s.at && r.number < s.number
}
