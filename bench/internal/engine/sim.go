package engine

import (
	"math"
	"sort"

	"github.com/kamstrup/intmap"

	"github.com/keyspread/keyspread/partition/routers"
)

// This file has the entry points of both models, and the core of the FIFO model. That core is Lindley's recursion for a
// queue with one server: a record starts when it has arrived and the previous record is done.
//
//	start = max(arrival, freeAt)
//	freeAt = start + work
//
// Everything else handles the cases in which that is not enough: speed changes, stops and changes of owner.

// A Sim is one simulation run. It is not safe for concurrent use.
type Sim struct {
	config    Config
	layout    routers.Layout // final layout
	sampler   serviceSampler
	phases    []phase
	speeds    [][]speedInterval // each member's speed over time
	observers []Observer

	phase     int     // index of the current phase
	phaseEnd  int64   // start of the next phase
	server    []int32 // index of the server that reads each slot
	servers   []server
	meters    []serverMeter // one per server
	hotRanks  hotRanks
	laneIndex *intmap.Map[lane, int32] // scratch space for byLane
	laneRoom  int                      // the records for which that was made
	slotDone  []int64                  // latest known completion time by slot; nil if slots never change servers

	lastOverload Peak // see OverloadedUntil

	kafka *kafkaModel // nil in the FIFO model

	queues   *serverQueues // nil without fair queuing and quotas
	deferred deferredRecords
	barriers []*barrier
	err      error

	begun, done []int64 // buffers passed to the observers
	slots       []int32
	part        routers.Batch
}

// A server is a consumer thread. It processes one record at a time.
type server struct {
	freeAt    int64 // when the last scheduled record completes
	fastUntil int64 // until this time, speed is normal and serveGeneral is not needed; -1 forces its use
	work      int64 // total service time at normal speed

	afterHandover  int64 // value of freeAt after waiting for the previous owners of its partitions
	beforeHandover int64 // value of freeAt before that wait, so that enterPhase can undo it

	member   int32
	interval int32 // index at which to start searching the member's speed intervals
}

// New prepares a run. The error is a [*finding.FieldError] that names a field of c.
func New(c Config, observers ...Observer) (*Sim, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	phases, err := c.phases()
	if err != nil {
		return nil, err
	}
	s := &Sim{
		config: c, layout: c.layoutAt(math.MaxInt64), sampler: newServiceSampler(c.Service, c.Seed),
		phases: phases, speeds: c.speeds(), observers: observers, barriers: c.barriers(),
	}
	if err := s.checkEnd(); err != nil {
		return nil, err
	}
	slots := s.layout.Slots()
	s.server = make([]int32, slots)
	if c.ParallelPartitions {
		s.servers = make([]server, slots)
		for slot := range s.server {
			s.server[slot] = int32(slot)
		}
	} else {
		// The extra server belongs to no member and never runs. Partitions without an owner point to it, so the loops
		// over records need no test for them.
		s.servers = make([]server, len(s.speeds)+1)
		for m := range s.servers {
			s.servers[m].member = int32(m)
		}
		s.servers[len(s.speeds)].member = noMember
		if len(phases) > 1 {
			s.slotDone = make([]int64, slots)
		}
	}
	const noChanges = "%s cannot be combined with partition or membership changes; remove one of them"
	// Queues and share groups have no way to hand their waiting records to a new owner. An error is better than results
	// that ignore the change.
	switch changes := len(phases) > 1; {
	case changes && c.Fair != nil:
		return nil, configErrorf("Fair", noChanges, "fair queuing")
	case changes && c.Quota != nil:
		return nil, configErrorf("Quota", noChanges, "a consumer quota")
	case changes && c.Kafka != nil && c.Kafka.Share:
		return nil, configErrorf("Kafka.Share", noChanges, "a share group")
	case c.Kafka == nil:
		s.queues = newServerQueues(c.Fair, c.Quota, len(s.servers))
	default:
		if s.kafka, err = newKafkaModel(s); err != nil {
			return nil, err
		}
	}
	s.addMeters()
	s.enterPhase(0)
	return s, nil
}

// checkEnd checks that no partition ends up assigned to a stopped member.
//
// Its records would never complete, so the run could not finish.
func (s *Sim) checkEnd() error {
	for slot, m := range s.phases[len(s.phases)-1].owner {
		// The last interval is a sentinel, so the one before it has the member's final speed.
		if intervals := s.speeds[m]; intervals[len(intervals)-2].speed == 0 {
			return configErrorf("Stops", "consumer %d never restarts but still owns slot %d", m, slot)
		}
	}
	return nil
}

// Layout returns the final layout, which defines the slot numbers passed to observers.
func (s *Sim) Layout() routers.Layout { return s.layout }

// Push adds records. Times must not decrease within or between batches. slots[i] refers to the
// newest layout that any producer uses when record i arrives.
func (s *Sim) Push(b *routers.Batch, slots []int32) {
	n := b.Len()
	if s.err != nil || n == 0 {
		return
	}
	if s.kafka != nil {
		s.kafka.push(b, slots)
		return
	}
	// Owners and slot numbers change between phases, so a batch is split at each boundary. Most batches have none.
	for from := 0; from < n; {
		if b.Time[n-1] < s.phaseEnd {
			if from > 0 {
				s.part = b.Part(from, n)
				b = &s.part
			}
			s.arrive(b, slots[from:n])
			return
		}
		to := from + sort.Search(n-from, func(i int) bool { return b.Time[from+i] >= s.phaseEnd })
		if to > from {
			s.part = b.Part(from, to)
			s.arrive(&s.part, slots[from:to])
		}
		s.enterPhase(s.phase + 1)
		from = to
	}
}

// Finish processes the remaining records and finishes the observers. It fails if the consumers are
// so slow that completion times overflow.
func (s *Sim) Finish() error {
	if s.kafka != nil {
		s.kafka.finish()
	}
	if s.queues != nil {
		s.catchUp(math.MaxInt64)
	}
	// A rebalance can come after the last record, such as when a session expires. New has checked that every partition
	// has a running owner in the last phase, so this loop ends.
	for s.deferred.len() > 0 && s.err == nil {
		s.enterPhase(s.phase + 1)
	}
	for i := range s.servers {
		s.closeMeter(i)
	}
	if s.err == nil {
		for _, o := range s.observers {
			o.Finish()
		}
	}
	return s.err
}

// arrive schedules records that all arrive in the current phase.
func (s *Sim) arrive(b *routers.Batch, slots []int32) {
	if s.queues != nil {
		// With fair queuing or a quota, later arrivals can go first, so the times cannot be computed yet.
		s.enqueue(b, slots, s.sampler.times(b))
		s.meter(b, slots)
		return
	}
	n := b.Len()
	// The router numbers slots by the current layout. If an earlier topic grows later, those numbers shift.
	if translation := s.phases[s.phase].slot; translation != nil {
		s.slots = withLength(s.slots, n)
		for i, slot := range slots {
			s.slots[i] = translation[slot]
		}
		slots = s.slots
	}
	s.begun = withLength(s.begun, n)
	s.done = withLength(s.done, n)
	// The three loops compute the same recursion. Choosing once per batch keeps tests that are seldom needed out of the
	// loop over records.
	if constant := s.sampler.constantTime(); s.anyBarrierClosed(b.Time[0]) {
		s.serveBehindBarrier(b, slots, s.sampler.times(b))
	} else if constant > 0 && s.slotDone == nil {
		s.serveConstant(b, slots, constant)
	} else {
		s.serve(b, slots, s.sampler.times(b))
	}
	s.meter(b, slots)
	s.addToBarriers(b)
	for _, o := range s.observers {
		o.Arrive(b, slots, s.begun, s.done)
	}
}

// serve computes start and completion times from the service times in works.
func (s *Sim) serve(b *routers.Batch, slots []int32, works []int64) {
	n := len(b.Time)
	// Local slices of one length let the compiler drop bounds checks and loads from the loop.
	slots, works = slots[:n], works[:n]
	begun, done := s.begun[:n], s.done[:n]
	servers, serverOf, slotDone := s.servers, s.server, s.slotDone
	for i, time := range b.Time {
		slot := slots[i]
		v := &servers[serverOf[slot]]
		work := works[i]
		start := max(time, v.freeAt)
		end := start + work
		// One comparison covers every special case, because fastUntil is the earliest time at which any can apply.
		if end > v.fastUntil {
			if start, end = s.serveGeneral(v, start, work); end == Unknown {
				s.deferRecord(v, b, i, slot, work, start)
				begun[i], done[i] = Unknown, Unknown
				continue
			}
		} else {
			v.freeAt = end
			v.work += work
		}
		begun[i], done[i] = start, end
		// If the partition moves, its next owner must wait for this record; see enterPhase.
		if slotDone != nil {
			slotDone[slot] = end
		}
	}
}

// serveConstant is a faster serve for a constant service time and slots that never change servers.
//
// It saves filling and reading a slice of equal times. Its results must be the same as those of serve.
func (s *Sim) serveConstant(b *routers.Batch, slots []int32, work int64) {
	n := len(b.Time)
	slots = slots[:n]
	begun, done := s.begun[:n], s.done[:n]
	servers, serverOf := s.servers, s.server
	for i, time := range b.Time {
		v := &servers[serverOf[slots[i]]]
		start := max(time, v.freeAt)
		end := start + work
		if end > v.fastUntil {
			if start, end = s.serveGeneral(v, start, work); end == Unknown {
				s.deferRecord(v, b, i, slots[i], work, start)
				begun[i], done[i] = Unknown, Unknown
				continue
			}
		} else {
			v.freeAt = end
			v.work += work
		}
		begun[i], done[i] = start, end
	}
}

// serveGeneral schedules one record, allowing for speed changes and phase boundaries. If the
// record must be deferred, done is Unknown and begun is its earliest possible start.
func (s *Sim) serveGeneral(v *server, start, work int64) (begun, done int64) {
	v.fastUntil = -1
	// A record that starts in a later phase may have another owner by then.
	if start >= s.phaseEnd && s.phaseEnd != math.MaxInt64 || v.member == noMember {
		return s.phaseEnd, Unknown
	}
	intervals := s.speeds[v.member]
	// A server's start times ascend, so the search continues where the last one ended.
	for intervals[v.interval+1].from <= start {
		v.interval++
	}
	begun, done, at, ok := schedule(intervals, int(v.interval), start, work)
	if begun >= s.phaseEnd && s.phaseEnd != math.MaxInt64 {
		// A pause has pushed the start into a later phase.
		return s.phaseEnd, Unknown
	}
	if leave := s.nextDeparture(v.member); leave != math.MaxInt64 && done > leave {
		// The member leaves before it finishes, so the next owner processes the record again from its beginning. If the
		// member stays, a record in progress may run on into the next phase.
		return leave, Unknown
	}
	if !ok {
		s.err = errTimeOverflow
		return 2 * maxTime, 2 * maxTime
	}
	v.freeAt = done
	v.work += work
	v.interval = int32(at)
	if intervals[at].speed == speedUnit {
		// At normal speed, the callers can do without this function until the speed or the phase changes.
		v.fastUntil = min(intervals[at+1].from, s.phaseEnd, 2*maxTime)
	}
	return begun, done
}

// nextDeparture returns when a current member next leaves the group.
//
// It returns math.MaxInt64 if the member stays. The FIFO model knows all phases in advance, so it can tell at the start
// of a record whether the member will finish it.
func (s *Sim) nextDeparture(member int32) int64 {
	for _, p := range s.phases[s.phase+1:] {
		if !p.present[member] {
			return p.from
		}
	}
	return math.MaxInt64
}

// deferRecord postpones record i to a later phase. The server's subsequent records wait behind it.
func (s *Sim) deferRecord(v *server, b *routers.Batch, i int, slot int32, work, from int64) {
	s.deferred.add(b, i, slot, work, from)
	s.block(v, slot, from)
}

// block prevents v and any later owner of slot from starting a record before until.
//
// A deferred record has no completion time that would hold up later records, so they could otherwise overtake it.
func (s *Sim) block(v *server, slot int32, until int64) {
	v.freeAt = max(v.freeAt, until)
	if s.slotDone != nil {
		s.slotDone[slot] = max(s.slotDone[slot], until)
	}
}

// withLength returns a slice of length n with arbitrary contents, reusing column if possible.
func withLength[T any](column []T, n int) []T {
	if cap(column) < n {
		return make([]T, n)
	}
	return column[:n]
}
