package engine

import (
	"math"

	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/partition/routers"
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
	reordered bool  // see [Sim.Reordered]
}

// A bufferedQueue is the queue of one server in the FIFO model.
type bufferedQueue struct {
	serverQueue[bufferedRecord]
	last int64 // index in the stream of the most recently started record
	busy bool  // that record still takes room in the buffer
}

// A bufferedRecord says where a waiting record's times must be written once they are known.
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

	// These fields matter only with fair queuing. A FIFO server gains nothing by reading ahead.
	room   int                // free places in the buffer
	unread []waitingRecord[T] // records that wait for room, oldest first
	fullAt int64              // see [ServerLoad.BufferFullAt]
}

type waitingRecord[T any] struct {
	ref    T
	tenant int32
	bytes  int32
	work   int64
}

// newServerQueue returns a queue with an optional quota in front of it. Either argument may be nil.
func newServerQueue[T any](fair *FairQueue, quota *ConsumerQuota) serverQueue[T] {
	l := serverQueue[T]{fair: fair != nil}
	if fair == nil {
		// A fair queue with a single tenant is a FIFO queue, so one implementation serves both cases. enqueue then
		// gives each record the same tenant and a cost of one quantum.
		fair = &FairQueue{Quantum: 1, Buffer: math.MaxInt}
	}
	l.Queue = fairqueue.New[waitingRecord[T]](fairqueue.Options{Quantum: fair.Quantum})
	l.room = fair.Buffer
	if quota != nil {
		l.throttle = &throttleQueue[T]{Admission: quota.New(), bytes: quota.Bytes, overtaking: l.fair}
		l.throttle.held.Less = (*throttledRecord[T]).before
	}
	return l
}

// arrive adds a record. If the buffer is full, neither the quota nor the fair queue sees the record yet, because a
// consumer learns the tenant of a record only by reading it.
func (l *serverQueue[T]) arrive(now int64, r waitingRecord[T]) {
	if l.room == 0 {
		l.unread = append(l.unread, r)
		return
	}
	l.room--
	if l.room == 0 && l.fullAt == 0 {
		l.fullAt = max(1, now) // 0 means never.
	}
	// With a quota, even a record that is admitted at once goes through the throttle, so that it cannot overtake earlier
	// records that are due but not yet moved to the queue.
	if l.throttle != nil {
		l.throttle.arrive(now, r)
	} else {
		l.enqueue(now, r)
	}
}

// release gives the place of a record that has just completed to the oldest unread record.
func (l *serverQueue[T]) release(now int64) {
	l.room++
	if len(l.unread) > 0 {
		l.arrive(now, l.unread[0])
		l.unread = l.unread[1:]
	}
}

// enqueue makes a record available to the server from now on.
func (l *serverQueue[T]) enqueue(now int64, r waitingRecord[T]) {
	// An idle server has been free for a while, but cannot start before it has a record.
	if l.Len() == 0 {
		l.since = now
	}
	// The cost is the processing time, so tenants get equal time and not equal numbers of records.
	if l.fair {
		l.Push(r.tenant, r.work, r)
	} else {
		l.Push(noMember, 1, r)
	}
}

// A bufferedBatch is a copy of a batch, with the results for the observers.
type bufferedBatch struct {
	routers.Batch
	slots       []int32
	begun, done []int64
	first       int64 // index in the stream of the batch's first record
	unscheduled int   // number of records not yet scheduled
}

// newServerQueues returns nil if neither fair queuing nor quotas are enabled. A plain FIFO server needs no queue,
// because a record's completion time is known on arrival.
func newServerQueues(fair *FairQueue, quota *ConsumerQuota, servers int) *serverQueues {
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

// bufferFullAt returns [ServerLoad.BufferFullAt] of a server with a fair queue.
func (s *Sim) bufferFullAt(server int) int64 {
	if s.kafka == nil {
		return s.queues.byServer[server].fullAt
	}
	return s.kafka.poolOf(server).queue.(*tenantQueue).fullAt
}

// enqueue puts a batch in the servers' queues. It takes the place of serve when records can overtake each other.
func (s *Sim) enqueue(b *routers.Batch, slots []int32, works []int64) {
	queues := s.queues
	batch := queues.buffer(b, slots)
	for i, now := range b.Time {
		server := s.server[slots[i]]
		// The server first makes all its earlier choices, which must not see this record.
		s.workUntil(server, now)
		queues.byServer[server].arrive(now, waitingRecord[bufferedRecord]{
			bufferedRecord{batch, int32(i)}, valueOr(b.Tenant, i, noMember), valueOr(b.Bytes, i, 0), works[i],
		})
	}
	// catchUp visits every server and moves the list of batches. Waiting until the buffer has doubled keeps that cost
	// constant per record, even if one throttled record holds all batches back. The timing does not change results.
	if queues.records > 2*queues.afterCatchUp+minReport {
		s.catchUp(b.Time[b.Len()-1])
	}
}

// catchUp runs all servers until now and passes fully scheduled batches to the observers.
func (s *Sim) catchUp(now int64) {
	queues := s.queues
	// A server otherwise runs only when it receives a record, so a quiet one would hold its batches back.
	for server := range queues.byServer {
		s.workUntil(int32(server), now)
	}
	// Observers need arrival order, so a complete batch has to wait behind an incomplete one.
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
	for {
		if l.busy && v.freeAt > now {
			return
		}
		if l.busy {
			l.busy = false
			l.release(v.freeAt)
		}
		if l.Len() == 0 && !l.admitNext(now) {
			return
		}
		// A paused server picks its record when it resumes, because more tenants may be waiting by then.
		start := s.resumeTime(v, max(v.freeAt, l.since))
		l.admitUntil(min(start, now-1)) // The server may pick any record that the quota has admitted by then.
		if start >= now {
			return
		}
		s.startNext(v, l, start)
	}
}

// startNext schedules the record whose turn it is at the time start.
func (s *Sim) startNext(v *server, l *bufferedQueue, start int64) {
	r, _ := l.Pop()
	l.busy = true
	position := r.ref.batch.first + int64(r.ref.i)
	s.queues.reordered = s.queues.reordered || position < l.last
	l.last = position
	// This is the step of serve. Queues exclude rebalances, so serveGeneral never defers the record.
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

// resumeTime returns the first time, no earlier than at, when v is not stopped.
func (s *Sim) resumeTime(v *server, at int64) int64 {
	intervals := s.speeds[v.member]
	i := int(v.interval)
	for intervals[i+1].from <= at {
		i++
	}
	// Neighbouring intervals differ in speed, so the next one is not a stop.
	if intervals[i].speed == 0 {
		return intervals[i+1].from
	}
	return at
}

// buffer copies a batch, because the caller reuses its memory before the records are scheduled. It recycles the copies
// that the observers are done with, so a long run without a backlog stops allocating.
func (queues *serverQueues) buffer(b *routers.Batch, slots []int32) *bufferedBatch {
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
		// A column that the stream lacks must stay nil, which is how observers tell.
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

// A ConsumerQuota limits each tenant's rate at each server. With fair queuing, the server continues with other tenants
// until throttled records fill its buffer. Otherwise a throttled record blocks all later ones.
type ConsumerQuota struct {
	New   func() tenancy.Admission // creates the limiter for one server; it must not reject records
	Bytes bool                     // count bytes instead of records
}

// A throttleQueue holds a server's records until the quota admits them.
type throttleQueue[T any] struct {
	tenancy.Admission
	bytes      bool  // the quota counts bytes instead of records
	overtaking bool  // other tenants may overtake a throttled record
	last       int64 // admission time of the previous record, in ns; only without overtaking
	held       minheap.Heap[throttledRecord[T]]
	count      int64 // number of arrivals
}

// arrive asks the quota when it admits a record, and holds the record until then.
func (in *throttleQueue[T]) arrive(now int64, r waitingRecord[T]) {
	units := int64(1)
	if in.bytes {
		units = int64(r.bytes)
	}
	// A consumer cannot reject a record that is already in the topic, so the quota only delays.
	at, _ := in.Admit(r.tenant, now, units)
	if !in.overtaking {
		// A consumer that reads in order sleeps on a throttled record, and so delays all other tenants as well.
		at = max(at, in.last)
		in.last = at
	}
	in.count++
	in.held.Push(throttledRecord[T]{at, in.count, r})
}

// admitNext admits the earliest throttled records if they are due before the given time, and
// reports whether it did.
//
// A server with an empty queue uses it to skip ahead to its next record.
func (l *serverQueue[T]) admitNext(before int64) bool {
	if l.nextAdmission() >= before {
		return false
	}
	l.admitUntil(l.nextAdmission())
	return true
}

// admitUntil moves the records that are due by now from the throttle to the queue. Each enters with its own admission
// time and not with now, because an idle server would have started it then.
func (l *serverQueue[T]) admitUntil(now int64) {
	for l.throttle != nil && l.nextAdmission() <= now {
		r := l.throttle.held.Pop()
		l.enqueue(r.at, r.waitingRecord)
	}
}

// nextAdmission returns when the quota admits the next record, or math.MaxInt64. That value lets callers compare times
// without a special case for an empty throttle.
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

// before orders records by admission time. A heap is not stable, so without the tie-break, records of one key that are
// admitted together could swap places.
func (r *throttledRecord[T]) before(s *throttledRecord[T]) bool {
	return r.at < s.at || r.at == s.at && r.number < s.number
}
