package sim

import (
	"math"

	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// serverQueues holds pending records when fair queuing or quotas are enabled. Completion times
// then depend on later arrivals, so each batch is buffered until all its records are scheduled.
// Observers receive the batches in arrival order.
type serverQueues struct {
	byServer     []bufferedQueue
	batches      []*bufferedBatch
	free         []*bufferedBatch // batches available for reuse
	records      int              // number of buffered records
	afterCatchUp int              // number of records still buffered after the last catchUp

	arrived   int64 // number of records so far
	reordered bool
}

type bufferedQueue struct {
	serverQueue[bufferedRecord]
	last int64 // index in the stream of the most recently started record
}

type bufferedRecord struct {
	batch *bufferedBatch
	i     int32
}

// A serverQueue holds the records that wait for one server. T identifies a record.
type serverQueue[T any] struct {
	*fairqueue.Queue[waitingRecord[T]]
	fair     bool              // if false, all tenants share one FIFO queue
	since    int64             // when the queue last became non-empty
	throttle *throttleQueue[T] // nil without a quota
}

type waitingRecord[T any] struct {
	ref    T
	tenant int32
	bytes  int32
	work   int64
}

func newServerQueue[T any](fair *fairqueue.Options, quota *ConsumerQuota) serverQueue[T] {
	l := serverQueue[T]{fair: fair != nil}
	if fair == nil {
		fair = &fairqueue.Options{Quantum: 1}
	}
	l.Queue = fairqueue.New[waitingRecord[T]](*fair)
	if quota != nil {
		l.throttle = &throttleQueue[T]{Admission: quota.New(), bytes: quota.Bytes, overtaking: l.fair}
		l.throttle.held.Less = (*throttledRecord[T]).before
	}
	return l
}

func (l *serverQueue[T]) arrive(now int64, r waitingRecord[T]) {
	if l.throttle != nil {
		l.throttle.arrive(now, r)
	} else {
		l.enqueue(now, r)
	}
}

func (l *serverQueue[T]) enqueue(now int64, r waitingRecord[T]) {
	if l.Len() == 0 {
		l.since = now
	}
	if l.fair {
		l.Push(r.tenant, r.work, r)
	} else {
		l.Push(noMember, 1, r)
	}
}

// A bufferedBatch is a copy of a batch, with the results for the observers.
type bufferedBatch struct {
	partition.Batch
	slots       []int32
	begun, done []int64
	first       int64 // index in the stream of the batch's first record
	unscheduled int   // number of records not yet scheduled
}

// newServerQueues returns nil if neither fair queuing nor quotas are enabled.
func newServerQueues(fair *fairqueue.Options, quota *ConsumerQuota, servers int) *serverQueues {
	if fair == nil && quota == nil {
		return nil
	}
	queues := &serverQueues{byServer: make([]bufferedQueue, servers)}
	for i := range queues.byServer {
		queues.byServer[i].serverQueue = newServerQueue[bufferedRecord](fair, quota)
	}
	return queues
}

// Reordered reports whether fair queuing made a server take records out of arrival order.
func (s *Sim) Reordered() bool {
	return s.queues != nil && s.queues.reordered || s.kafka != nil && s.kafka.reordered
}

func (s *Sim) enqueue(b *partition.Batch, slots []int32, works []int64) {
	queues := s.queues
	batch := queues.buffer(b, slots)
	for i, now := range b.Time {
		server := s.server[slots[i]]
		s.workUntil(server, now)
		queues.byServer[server].arrive(now, waitingRecord[bufferedRecord]{
			bufferedRecord{batch, int32(i)}, valueOr(b.Tenant, i, noMember), valueOr(b.Bytes, i, 0), works[i],
		})
	}
	if queues.records > 2*queues.afterCatchUp+1<<14 {
		s.catchUp(b.Time[b.Len()-1])
	}
}

// catchUp runs all servers until now and passes fully scheduled batches to the observers.
func (s *Sim) catchUp(now int64) {
	queues := s.queues
	for server := range queues.byServer {
		s.workUntil(int32(server), now)
	}
	handed := 0
	for ; handed < len(queues.batches) && queues.batches[handed].unscheduled == 0; handed++ {
		batch := queues.batches[handed]
		for _, o := range s.observers {
			o.Arrive(&batch.Batch, batch.slots, batch.begun, batch.done)
		}
		queues.records -= batch.Len()
		queues.free = append(queues.free, batch)
	}
	queues.batches = append(queues.batches[:0], queues.batches[handed:]...)
	queues.afterCatchUp = queues.records
}

// workUntil schedules the records that a server starts strictly before now. It stops there because
// a record that arrives at now could change which one the server picks next.
func (s *Sim) workUntil(server int32, now int64) {
	v, l := &s.servers[server], &s.queues.byServer[server]
	for l.Len() > 0 || l.admitNext(now) {
		start := s.resumeTime(v, max(v.freeAt, l.since))
		l.admitUntil(min(start, now-1)) // The server may pick any record that the quota has admitted by then.
		if start >= now {
			return
		}
		r, _ := l.Pop()
		position := r.ref.batch.first + int64(r.ref.i)
		s.queues.reordered = s.queues.reordered || position < l.last
		l.last = position
		end := start + r.work
		if end > v.fastUntil {
			start, end = s.serveGeneral(v, start, r.work)
		} else {
			v.freeAt = end
			v.work += r.work
		}
		r.ref.batch.begun[r.ref.i], r.ref.batch.done[r.ref.i] = start, end
		r.ref.batch.unscheduled--
	}
}

// resumeTime returns the first time, no earlier than at, when v is not stopped.
func (s *Sim) resumeTime(v *server, at int64) int64 {
	intervals := s.speeds[v.member]
	i := int(v.interval)
	for intervals[i+1].from <= at {
		i++
	}
	if intervals[i].speed == 0 {
		return intervals[i+1].from
	}
	return at
}

func (queues *serverQueues) buffer(b *partition.Batch, slots []int32) *bufferedBatch {
	batch := new(bufferedBatch)
	if n := len(queues.free); n > 0 {
		batch, queues.free = queues.free[n-1], queues.free[:n-1]
	}
	n := b.Len()
	batch.Slice = b.Slice
	batch.First = b.First
	batch.unscheduled = n
	batch.Time = append(batch.Time[:0], b.Time...)
	batch.slots = append(batch.slots[:0], slots...)
	batch.Sent = append(batch.Sent[:0], b.Sent...)
	batch.begun = withLength(batch.begun, n)
	batch.done = withLength(batch.done, n)
	for _, column := range []struct {
		to   *[]int32
		from []int32
	}{
		{&batch.Key, b.Key}, {&batch.Entity, b.Entity}, {&batch.Tenant, b.Tenant},
		{&batch.Bytes, b.Bytes},
	} {
		if column.from != nil {
			*column.to = append((*column.to)[:0], column.from...)
		}
	}
	queues.batches = append(queues.batches, batch)
	batch.first = queues.arrived
	queues.arrived += int64(n)
	queues.records += n
	return batch
}

// A ConsumerQuota limits each tenant's rate at each server. Throttled records stay in the topic.
// With fair queuing the server continues with other tenants; otherwise a throttled record blocks
// all later ones.
type ConsumerQuota struct {
	New   func() tenancy.Admission // creates the limiter for one server; it must not reject records
	Bytes bool                     // count bytes instead of records
}

// A throttleQueue holds a server's records until the quota admits them.
type throttleQueue[T any] struct {
	tenancy.Admission
	bytes      bool
	overtaking bool // other tenants may overtake a throttled record
	last       int64
	held       minheap.Heap[throttledRecord[T]]
	count      int64 // number of arrivals
}

func (in *throttleQueue[T]) arrive(now int64, r waitingRecord[T]) {
	units := int64(1)
	if in.bytes {
		units = int64(r.bytes)
	}
	at, _ := in.Admit(r.tenant, now, units)
	if !in.overtaking {
		at = max(at, in.last)
		in.last = at
	}
	in.count++
	in.held.Push(throttledRecord[T]{at, in.count, r})
}

// admitNext admits the earliest throttled records if they are due before the given time, and
// reports whether it did.
func (l *serverQueue[T]) admitNext(before int64) bool {
	if l.nextAdmission() >= before {
		return false
	}
	l.admitUntil(l.nextAdmission())
	return true
}

func (l *serverQueue[T]) admitUntil(now int64) {
	for l.throttle != nil && l.nextAdmission() <= now {
		r := l.throttle.held.Pop()
		l.enqueue(r.at, r.waitingRecord)
	}
}

// nextAdmission returns when the quota admits the next record, or math.MaxInt64.
func (l *serverQueue[T]) nextAdmission() int64 {
	if l.throttle == nil || l.throttle.held.Len() == 0 {
		return math.MaxInt64
	}
	return l.throttle.held.Items[0].at
}

type throttledRecord[T any] struct {
	at     int64
	number int64 // arrival position, used to break ties
	waitingRecord[T]
}

func (r *throttledRecord[T]) before(s *throttledRecord[T]) bool {
	return r.at < s.at || r.at == s.at && r.number < s.number
}
