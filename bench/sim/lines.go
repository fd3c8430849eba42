package sim

import (
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// lines are what servers have that choose among the records that wait. Which one is next
// depends on what arrives until then, so that records have no times on arrival: batches
// are kept and handed to observers, in the order in which they arrived, when all of their
// records have.
type lines struct {
	of      []line // each server
	sent    []*sentBatch
	free    []*sentBatch // to be used again
	records int          // in sent
	patient int          // how many there were after the last look at all servers

	arrived   int64 // number of records so far
	reordered bool
}

// A line is what waits for a server.
type line struct {
	*fairqueue.Queue[waitingRecord]
	fair   bool   // between tenants; else the queue knows only one
	since  int64  // when the first record came since there was none
	last   int64  // number of the record that was begun last
	intake *inlet // nil if all records come in when they arrive
}

type waitingRecord struct {
	of     *sentBatch
	i      int32
	tenant int32
	work   int64
}

// join puts a record at the end of the line.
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

// A sentBatch is a copy of a batch, with the columns for observers.
type sentBatch struct {
	partition.Batch
	slots       []int32
	begun, done []int64
	first       int64 // number of its first record, in arrival order
	open        int   // records without a time
}

// newLines returns those of servers, nil if they take records as they arrive.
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
		}
	}
	return f
}

// Reordered reports whether fair queuing made a server take records out of arrival order.
func (s *Sim) Reordered() bool { return s.lines != nil && s.lines.reordered }

// lineUp lets records wait.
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

// catchUp lets all servers work until a time, and hands on what has times.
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

// workUntil lets a server begin all that it begins before a time: what arrives at that
// time may still be next.
func (s *Sim) workUntil(server int32, now int64) {
	v, l := &s.servers[server], &s.lines.of[server]
	for l.Len() > 0 || l.takeIn(now) {
		start := s.awake(v, max(v.free, l.since))
		l.takeInUntil(min(start, now-1)) // who comes later may still be before the others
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

// awake returns when a server that is free from a time on is not stopped.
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

// keep copies a batch.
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
