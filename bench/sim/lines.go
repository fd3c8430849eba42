package sim

import (
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// serverQueues holds pending records when fair queuing or quotas are enabled. Completion times
// then depend on later arrivals, so each batch is buffered until all its records are scheduled.
// Observers receive the batches in arrival order.
type lines struct {
	of      []line
	sent    []*sentBatch
	free    []*sentBatch // batches available for reuse
	records int          // number of buffered records
	patient int          // value of records after the last catchUp

	arrived   int64 // number of records so far
	reordered bool
}

type line struct {
	*fairqueue.Queue[waitingRecord]
	fair   bool   // if false, all tenants share one FIFO queue
	since  int64  // when the queue last became non-empty
	last   int64  // arrival position of the most recently started record
	intake *inlet // nil without a quota
}

type waitingRecord struct {
	of     *sentBatch
	i      int32
	tenant int32
	work   int64
}

func (l *line) join(now int64, r waitingRecord) {
	if l.Len() == 0 {
		l.since = now
	}
	if l.fair {
		l.Push(r.tenant, r.work, r)
	} else {
		l.Push(nobody, 1, r)
	}
}

// A bufferedBatch is a copy of a batch, with the results for the observers.
type sentBatch struct {
	partition.Batch
	slots       []int32
	begun, done []int64
	first       int64 // arrival position of the first record
	open        int   // number of records not yet scheduled
}

// newServerQueues returns nil if neither fair queuing nor quotas are enabled.
func newLines(turns *fairqueue.Options, intake *ConsumerQuota, servers int) *lines {
	if turns == nil && intake == nil {
		return nil
	}
	f := &lines{of: make([]line, servers)}
	for i := range f.of {
		l := &f.of[i]
		if l.fair = turns != nil; l.fair {
			l.Queue = fairqueue.New[waitingRecord](*turns)
		} else {
			l.Queue = fairqueue.New[waitingRecord](fairqueue.Options{Quantum: 1})
		}
		if intake != nil {
			l.intake = &inlet{Admission: intake.New(), bytes: intake.Bytes, overtaking: l.fair}
			l.intake.held.Less = (*heldRecord).before
		}
	}
	return f
}

// Reordered reports whether fair queuing made a server take records out of arrival order.
func (s *Sim) Reordered() bool { return s.lines != nil && s.lines.reordered }

func (s *Sim) lineUp(b *partition.Batch, slots []int32, works []int64) {
	f := s.lines
	of := f.keep(b, slots)
	for i, now := range b.Time {
		server := s.server[slots[i]]
		s.workUntil(server, now)
		tenant := int32(nobody)
		if b.Tenant != nil {
			tenant = b.Tenant[i]
		}
		l, r := &f.of[server], waitingRecord{of, int32(i), tenant, works[i]}
		if l.intake != nil {
			l.intake.arrive(now, r)
		} else {
			l.join(now, r)
		}
	}
	if f.records > 2*f.patient+1<<14 {
		s.catchUp(b.Time[b.Len()-1])
	}
}

// catchUp runs all servers until now and passes fully scheduled batches to the observers.
func (s *Sim) catchUp(now int64) {
	f := s.lines
	for server := range f.of {
		s.workUntil(int32(server), now)
	}
	handed := 0
	for ; handed < len(f.sent) && f.sent[handed].open == 0; handed++ {
		of := f.sent[handed]
		for _, o := range s.observers {
			o.Arrive(&of.Batch, of.slots, of.begun, of.done)
		}
		f.records -= of.Len()
		f.free = append(f.free, of)
	}
	f.sent = append(f.sent[:0], f.sent[handed:]...)
	f.patient = f.records
}

// workUntil schedules the records that start strictly before now. A record arriving at now could
// still change later choices.
func (s *Sim) workUntil(server int32, now int64) {
	v, l := &s.servers[server], &s.lines.of[server]
	for l.Len() > 0 || l.takeIn(now) {
		start := s.awake(v, max(v.free, l.since))
		l.takeInUntil(min(start, now-1)) // Records admitted by start compete to be next.
		if start >= now {
			return
		}
		r, _ := l.Pop()
		number := r.of.first + int64(r.i)
		s.lines.reordered = s.lines.reordered || number < l.last
		l.last = number
		end := start + r.work
		if end > v.calm {
			start, end = s.serveSlowly(v, start, r.work)
		} else {
			v.free = end
			v.work += r.work
		}
		r.of.begun[r.i], r.of.done[r.i] = start, end
		r.of.open--
	}
}

// resumeTime returns the first time, no earlier than at, when v is not stopped.
func (s *Sim) awake(v *server, at int64) int64 {
	stretches := s.speeds[v.member]
	i := int(v.stretch)
	for stretches[i+1].from <= at {
		i++
	}
	if stretches[i].speed == 0 {
		return stretches[i+1].from
	}
	return at
}

func (f *lines) keep(b *partition.Batch, slots []int32) *sentBatch {
	of := new(sentBatch)
	if n := len(f.free); n > 0 {
		of, f.free = f.free[n-1], f.free[:n-1]
	}
	n := b.Len()
	of.Slice, of.First, of.open = b.Slice, b.First, n
	of.Time, of.slots = append(of.Time[:0], b.Time...), append(of.slots[:0], slots...)
	of.Sent = append(of.Sent[:0], b.Sent...)
	of.begun, of.done = resize(of.begun, n), resize(of.done, n)
	for _, column := range []struct {
		to   *[]int32
		from []int32
	}{{&of.Key, b.Key}, {&of.Entity, b.Entity}, {&of.Tenant, b.Tenant}, {&of.Bytes, b.Bytes}, {&of.Source, b.Source}} {
		if column.from != nil {
			*column.to = append((*column.to)[:0], column.from...)
		}
	}
	f.sent = append(f.sent, of)
	of.first = f.arrived
	f.arrived += int64(n)
	f.records += n
	return of
}
