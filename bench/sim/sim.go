package sim

import (
	"math"
	"sort"

	"github.com/keyspread/keyspread/partition"
)

// A Sim is one simulation run. It is not safe for concurrent use.
type Sim struct {
	config    Config
	layout    partition.Layout // final layout
	clock     clock
	phases    []phase
	speeds    [][]stretch // by member
	observers []Observer

	now     int     // index of the current phase
	change  int64   // start of the next phase
	server  []int32 // server index by slot
	servers []server
	meters  []peakMeter // by server
	handed  []int64     // latest known completion time by slot; nil if slots never change servers

	lines    *lines // nil without fair queuing and quotas
	aside    aside
	barriers []*barrier
	err      error

	begun, done []int64 // buffers passed to the observers
	slots       []int32
	part        partition.Batch
}

// A server is a consumer thread. It processes one record at a time.
type server struct {
	free int64 // when the last scheduled record completes
	calm int64 // records completing by this time can skip serveGeneral; -1 if none can
	work int64 // total service time at normal speed

	held   int64 // value of free after waiting for the previous owners; see enterPhase
	before int64 // value of free without that wait

	excess  int64 // actual processing time minus work
	busy    int64 // processing time within Config.Duration; valid once closed
	closed  bool
	member  int32
	stretch int32 // index at which to start searching the member's speed intervals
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

// checkEnd checks that no partition ends up assigned to a stopped member.
func (s *Sim) checkEnd() error {
	for slot, m := range s.phases[len(s.phases)-1].owner {
		if stretches := s.speeds[m]; stretches[len(stretches)-2].speed == 0 {
			return wrong("Stops", "member %d never restarts but still owns slot %d", m, slot)
		}
	}
	return nil
}

// Layout returns the final layout, which defines the slot numbers passed to observers.
func (s *Sim) Layout() partition.Layout { return s.layout }

// Push adds records. Times must not decrease within or between batches. slots[i] refers to the
// layout in effect when record i arrives.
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

// Advance applies all changes up to now. No record may arrive before now afterwards. Calling it
// brings observers up to date but does not change any result.
func (s *Sim) Advance(now int64) {
	if s.lines != nil {
		s.catchUp(now)
	}
	for s.change <= now && s.err == nil {
		s.enter(s.now + 1)
	}
}

// Finish processes the remaining records and finishes the observers. It fails if the consumers are
// so slow that completion times overflow.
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

// arrive schedules records that all arrive in the current phase.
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

// serve computes start and completion times from the service times in works.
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

// serveConstant is a faster serve for a constant service time and slots that never change servers.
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

// serveGeneral schedules one record, allowing for speed changes and phase boundaries. If the
// record must be deferred, done is Unknown and begun is its earliest possible start.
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

// nextDeparture returns when a current member next leaves the group.
func (s *Sim) leaves(member int32) int64 {
	for _, p := range s.phases[s.now+1:] {
		if !p.present[member] {
			return p.from
		}
	}
	return math.MaxInt64
}

// deferRecord postpones record i to a later phase. The server's subsequent records wait behind it.
func (s *Sim) setAside(v *server, b *partition.Batch, i int, slot int32, work, from int64) {
	s.aside.add(b, i, slot, work, from)
	s.block(v, slot, from)
}

// block prevents v and any later owner of slot from starting a record before until.
func (s *Sim) block(v *server, slot int32, until int64) {
	v.free = max(v.free, until)
	if s.handed != nil {
		s.handed[slot] = max(s.handed[slot], until)
	}
}

// withLength returns a slice of length n with arbitrary contents, reusing column if possible.
func resize[T any](column []T, n int) []T {
	if cap(column) < n {
		return make([]T, n)
	}
	return column[:n]
}
