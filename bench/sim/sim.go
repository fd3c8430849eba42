package sim

import (
	"math"
	"sort"

	"github.com/keyspread/keyspread/partition"
)

// A Sim works off a stream of records. It is for one goroutine.
type Sim struct {
	config    Config
	layout    partition.Layout // the last one
	clock     clock
	phases    []phase
	speeds    [][]stretch // of members
	observers []Observer

	now     int     // index of the phase
	change  int64   // when the next one begins
	server  []int32 // of each slot
	servers []server
	meters  []peakMeter // of each server
	handed  []int64     // when the last record of each slot that has a time is done; nil unless partitions change hands

	lines    *lines // nil if servers take records as they arrive
	aside    aside
	barriers []*barrier
	err      error

	begun, done []int64 // columns for observers
	slots       []int32
	part        partition.Batch
}

// A server works on one record at a time.
type server struct {
	free int64 // when what it has is done
	calm int64 // a record that it begins next and has done by now takes just its service time; -1 if none
	work int64 // of all that it was given, at normal speed

	held   int64 // when the partitions that it was handed are, see enter
	before int64 // what free would be without that

	excess  int64 // how much longer than that it was at it
	busy    int64 // how long it was at work within the run; known once closed
	closed  bool
	member  int32
	stretch int32 // of the member's speeds, not after the one at free
}

// New prepares a run. The error is a [*ConfigError].
func New(c Config, observers ...Observer) (*Sim, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	phases, err := c.phases()
	if err != nil {
		return nil, err
	}
	s := &Sim{
		config: c, layout: c.layoutAt(math.MaxInt64), clock: newClock(c.Service, c.Seed),
		phases: phases, speeds: c.speeds(), observers: observers, barriers: c.barriers(),
	}
	if err := s.checkEnd(); err != nil {
		return nil, err
	}
	slots := s.layout.Slots()
	s.server = make([]int32, slots)
	switch c.Threads {
	case PerMember:
		s.servers = make([]server, len(s.speeds)+1)
		for m := range s.servers {
			s.servers[m].member = int32(m)
		}
		s.servers[len(s.speeds)].member = nobody
		if len(phases) > 1 {
			s.handed = make([]int64, slots)
		}
	case PerPartition:
		s.servers = make([]server, slots)
		for slot := range s.server {
			s.server[slot] = int32(slot)
		}
	}
	if s.lines = newLines(c.Fair, c.Quota, len(s.servers)); s.lines != nil && len(phases) > 1 {
		field := "Fair"
		if c.Fair == nil {
			field = "Quota"
		}
		return nil, wrong(field, "fair queuing and consumer quotas cannot be combined with partition or membership changes; "+"remove one of them")
	}
	s.meters = make([]peakMeter, len(s.servers))
	s.enter(0)
	return s, nil
}

// checkEnd checks that whoever owns partitions in the end works.
func (s *Sim) checkEnd() error {
	for slot, m := range s.phases[len(s.phases)-1].owner {
		if stretches := s.speeds[m]; stretches[len(stretches)-2].speed == 0 {
			return wrong("Stops", "member %d never restarts but still owns slot %d", m, slot)
		}
	}
	return nil
}

// Layout returns what the slots of observers are: the last layout of the run.
func (s *Sim) Layout() partition.Layout { return s.layout }

// Push hands records in. Times never fall, from one batch to the next either. Each
// slot is one of the layout at the time of the record.
func (s *Sim) Push(b *partition.Batch, slots []int32) {
	n := b.Len()
	if s.err != nil {
		return
	}
	for from := 0; from < n; {
		if b.Time[n-1] < s.change {
			if from > 0 {
				s.part = b.Part(from, n)
				b = &s.part
			}
			s.arrive(b, slots[from:n])
			return
		}
		to := from + sort.Search(n-from, func(i int) bool { return b.Time[from+i] >= s.change })
		if to > from {
			s.part = b.Part(from, to)
			s.arrive(&s.part, slots[from:to])
		}
		s.enter(s.now + 1)
		from = to
	}
}

// Advance tells that no record before a time comes any more, so that changes up to
// then take place. It need not be called; no result depends on it.
func (s *Sim) Advance(now int64) {
	if s.lines != nil {
		s.catchUp(now)
	}
	for s.change <= now && s.err == nil {
		s.enter(s.now + 1)
	}
}

// Finish works off what is left and tells observers. The error says that the
// consumers are so slow that times are out of range.
func (s *Sim) Finish() error {
	if s.lines != nil {
		s.catchUp(math.MaxInt64)
	}
	for s.aside.len() > 0 && s.err == nil {
		s.enter(s.now + 1)
	}
	for i := range s.servers {
		s.closeMeter(i)
		if v := &s.servers[i]; !v.closed {
			v.close(v.work + v.excess)
		}
	}
	if s.err == nil {
		for _, o := range s.observers {
			o.Finish()
		}
	}
	return s.err
}

// arrive serves records that belong to the present phase.
func (s *Sim) arrive(b *partition.Batch, slots []int32) {
	if s.lines != nil {
		s.lineUp(b, slots, s.clock.times(b))
		s.meter(b, slots)
		return
	}
	n := b.Len()
	if translation := s.phases[s.now].slot; translation != nil {
		s.slots = resize(s.slots, n)
		for i, slot := range slots {
			s.slots[i] = translation[slot]
		}
		slots = s.slots
	}
	s.begun, s.done = resize(s.begun, n), resize(s.done, n)
	if constant := s.clock.constant(); s.keptBack(b.Time[0]) {
		s.serveKeptBack(b, slots, s.clock.times(b))
	} else if constant > 0 && s.handed == nil {
		s.serveConstant(b, slots, constant)
	} else {
		s.serve(b, slots, s.clock.times(b))
	}
	s.meter(b, slots)
	s.waitedFor(b)
	for _, o := range s.observers {
		o.Arrive(b, slots, s.begun, s.done)
	}
}

// serve finds out when records are begun and done, given how long each takes.
func (s *Sim) serve(b *partition.Batch, slots []int32, works []int64) {
	n := len(b.Time)
	slots, works = slots[:n], works[:n]
	begun, done := s.begun[:n], s.done[:n]
	servers, of, handed := s.servers, s.server, s.handed
	for i, time := range b.Time {
		slot := slots[i]
		v := &servers[of[slot]]
		work := works[i]
		start := max(time, v.free)
		end := start + work
		if end > v.calm {
			if start, end = s.serveSlowly(v, start, work); end == Unknown {
				s.setAside(v, b, i, slot, work, start)
				begun[i], done[i] = Unknown, Unknown
				continue
			}
		} else {
			v.free = end
			v.work += work
		}
		begun[i], done[i] = start, end
		if handed != nil {
			handed[slot] = end
		}
	}
}

// serveConstant is serve for records that all take the same time and never change
// hands.
func (s *Sim) serveConstant(b *partition.Batch, slots []int32, work int64) {
	n := len(b.Time)
	slots = slots[:n]
	begun, done := s.begun[:n], s.done[:n]
	servers, of := s.servers, s.server
	for i, time := range b.Time {
		v := &servers[of[slots[i]]]
		start := max(time, v.free)
		end := start + work
		if end > v.calm {
			if start, end = s.serveSlowly(v, start, work); end == Unknown {
				s.setAside(v, b, i, slots[i], work, start)
				begun[i], done[i] = Unknown, Unknown
				continue
			}
		} else {
			v.free = end
			v.work += work
		}
		begun[i], done[i] = start, end
	}
}

// serveSlowly serves a record that the server would begin at start. If it must
// wait for a later phase, done is Later, and begun from when on somebody may begin
// it.
func (s *Sim) serveSlowly(v *server, start, work int64) (begun, done int64) {
	v.calm = -1
	if start >= s.change && s.change != math.MaxInt64 || v.member == nobody {
		return s.change, Unknown
	}
	stretches := s.speeds[v.member]
	for stretches[v.stretch+1].from <= start {
		v.stretch++
	}
	begun, done, busy, at, ok := finish(stretches, int(v.stretch), start, work)
	if begun >= s.change && s.change != math.MaxInt64 {
		return s.change, Unknown
	}
	if leave := s.leaves(v.member); leave != math.MaxInt64 && done > leave {
		return leave, Unknown
	}
	if !ok {
		s.err = errNever
		return 2 * maxTime, 2 * maxTime
	}
	if done > s.config.Duration && !v.closed {
		v.close(v.work + v.excess + atWork(stretches, begun, s.config.Duration))
	}
	v.free = done
	v.work += work
	v.excess += busy - work
	v.stretch = int32(at)
	if stretches[at].speed == speedUnit {
		v.calm = min(stretches[at+1].from, s.change)
		if !v.closed {
			v.calm = min(v.calm, s.config.Duration)
		}
	}
	return begun, done
}

// leaves returns when a member that is present leaves the group next.
func (s *Sim) leaves(member int32) int64 {
	for _, p := range s.phases[s.now+1:] {
		if !p.present[member] {
			return p.from
		}
	}
	return math.MaxInt64
}

// setAside keeps record i of a batch until the phase in which it may be begun.
// What comes to the server next waits behind it.
func (s *Sim) setAside(v *server, b *partition.Batch, i int, slot int32, work, from int64) {
	s.aside.add(b, i, slot, work, from)
	s.block(v, slot, from)
}

// block keeps a server from beginning anything before a time, and with it whoever
// is handed the slot.
func (s *Sim) block(v *server, slot int32, until int64) {
	v.free = max(v.free, until)
	if s.handed != nil {
		s.handed[slot] = max(s.handed[slot], until)
	}
}

// resize returns a column of n values, which are not set.
func resize[T any](column []T, n int) []T {
	if cap(column) < n {
		return make([]T, n)
	}
	return column[:n]
}
