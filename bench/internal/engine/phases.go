package engine

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// The FIFO model knows all resizes and stops in advance, so it computes every assignment before the first record. A
// record that its owner cannot start within a phase is deferred, and scheduled when the next phase begins.

// A phase is a period with a constant layout, membership and assignment.
type phase struct {
	from    int64
	present []bool  // whether each member is in its group
	owner   []int32 // member that reads each slot of the final layout; -1 if unassigned or not yet created
	slot    []int32 // maps slot numbers of this phase to those of the final layout; nil if they are equal
}

// phases divides the run at every resize and rebalance. The Kafka model uses them
// only for validation, because its rebalances take time.
func (c *Config) phases() ([]phase, error) {
	if c.Kafka != nil { // Leave the state of the assignor untouched.
		plain := *c
		plain.Kafka, plain.Assignor = nil, nil
		return plain.phases()
	}
	count := totalMembers(c.Layout, c.Members)
	last := c.layoutAt(math.MaxInt64)
	var all []phase
	for _, t := range c.phaseStarts() {
		p := phase{from: t, present: make([]bool, count)}
		for m := range p.present {
			p.present[m] = c.presentAt(m, t)
		}
		if err := c.assign(&p, c.layoutAt(t), last); err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	// Records wait for a later phase while their partition has no owner, so the last phase must assign them all.
	for slot, m := range all[len(all)-1].owner {
		if m < 0 {
			topic, partition := last.At(slot)
			return nil, configErrorf("Stops", "no consumer is left to read partition %d of topic %d", partition, topic)
		}
	}
	return all, nil
}

// phaseStarts returns 0 and the times of all resizes and rebalances, in ascending order.
func (c *Config) phaseStarts() []int64 {
	times := []int64{0}
	for _, g := range c.Resizes {
		times = append(times, g.At)
	}
	for _, s := range c.Stops {
		if leave, back, away := absence(s); away {
			times = append(times, leave)
			if back != math.MaxInt64 {
				times = append(times, back)
			}
		}
	}
	slices.Sort(times)
	// Changes at the same time make one rebalance. A phase of length 0 would give a sticky assignor an extra step.
	return slices.Compact(times)
}

// absence returns the period in which a stopped member is out of the group.
//
// The coordinator cannot tell a stopped member from a slow network, so it keeps the member until the session timeout. A
// member that is back by then never leaves, and away is false. back is math.MaxInt64 if it never returns.
func absence(s sim.Stop) (leave, back int64, away bool) {
	leave = s.From + s.SessionTimeout
	back = s.To
	if back == 0 {
		back = math.MaxInt64
	} else if s.Restart { // A restarted process is a new member, even within the session timeout.
		// One ns of absence is enough to make the old member leave before the new one joins.
		back = max(back, leave+1)
	}
	return leave, back, s.LeavesGroup()
}

// presentAt reports whether a member is in its group at time t.
//
// That is the coordinator's view: a crashed member is present, and keeps its partitions, until its session expires.
func (c *Config) presentAt(member int, t int64) bool {
	return !slices.ContainsFunc(c.Stops, func(s sim.Stop) bool {
		leave, back, away := absence(s)
		return s.Member == member && away && leave <= t && t < back
	})
}

// nextKill returns the first time, no earlier than t, at which a member crashes, or Unknown.
//
// Only a crash loses the work in progress. A pause resumes it, and a clean shutdown, which has no session timeout,
// finishes it first.
func (c *Config) nextKill(member int, t int64) int64 {
	next := int64(Unknown)
	for _, s := range c.Stops {
		if s.Member == member && s.LeavesGroup() && s.SessionTimeout > 0 && s.From >= t {
			next = min(next, s.From)
		}
	}
	return next
}

// Layouts returns the initial layout, followed by the one after each resize.
func (c *Config) Layouts() []routers.Layout {
	layouts := []routers.Layout{c.Layout}
	for _, r := range c.Resizes {
		layouts = append(layouts, r.Layout)
	}
	return layouts
}

// layoutAt returns the partitions that exist at time t, whether or not the clients know of them yet.
func (c *Config) layoutAt(t int64) routers.Layout {
	l := c.Layout
	for _, g := range c.Resizes {
		if g.At <= t {
			l = g.Layout
		}
	}
	return l
}

// assign records which consumer reads each partition during p. It also maps the slot numbers of
// the phase's layout l to those of the final layout.
func (c *Config) assign(p *phase, l, last routers.Layout) error {
	owners := c.Assignor
	if owners == nil {
		owners = RoundRobin
	}
	owned := owners(l, c.Members, p.present)
	if len(owned) != l.Slots() {
		return configErrorf("Assignor", "the assignor returned %d owners for %d slots", len(owned), l.Slots())
	}
	// Owners are stored by the final layout, so that a partition keeps its index for the whole run.
	p.owner = slices.Repeat([]int32{noMember}, last.Slots())
	p.slot = renumbering(l, last)
	from := 0               // slot in l
	start := 0              // first slot of the topic in last
	nextMember := c.Members // first member of the next topic with its own group
	for i, t := range l {
		low, high := 0, c.Members // range of members eligible for this topic
		if i > 0 && t.Consumers > 0 {
			low, high = nextMember, nextMember+t.Consumers
			nextMember = high
		}
		for n := range t.Partitions {
			m := owned[from]
			// The assignor is the caller's code. An absent or foreign owner would give wrong results without any error.
			if m >= 0 && (int(m) < low || int(m) >= high || !p.present[m]) {
				return configErrorf("Assignor", "slot %d is assigned to consumer %d, which is not in its group", from, m)
			}
			p.owner[start+n] = m
			from++
		}
		start += last[i].Partitions
	}
	return nil
}

// renumbering returns the number in the layout last of each slot of l, or nil if no number changes.
//
// For example, if the first of two topics grows from 4 to 6 partitions, the second topic's first slot changes from 4 to
// 6.
func renumbering(l, last routers.Layout) []int32 {
	slots := l.SlotsIn(last)
	// Slots only move up, and a shift moves all later ones too. If the last slot keeps its number, all do.
	if int(slots[len(slots)-1]) == len(slots)-1 {
		return nil
	}
	return slots
}

// SlotStartTimes returns when the first producer starts to use each slot of the final layout.
//
// Times are in ns. A measure of balance needs them, or it would count a partition as idle before anyone could use it.
func (c *Config) SlotStartTimes() []int64 {
	last := c.layoutAt(math.MaxInt64)
	since := make([]int64, last.Slots())
	starts := append([]int64{0}, c.firstUses()...)
	// Going backwards leaves each slot with the first layout that has it.
	for i, layout := range slices.Backward(c.Layouts()) {
		for _, slot := range layout.SlotsIn(last) {
			since[slot] = starts[i]
		}
	}
	return since
}

// totalMembers returns the size of all groups together, given the size of the main group.
func totalMembers(l routers.Layout, first int) int {
	// The main group always reads the first topic, so that topic's Consumers is ignored.
	for i, t := range l {
		if i > 0 {
			first += t.Consumers
		}
	}
	return first
}

// RoundRobin is an [Assignor] that matches Kafka's round-robin assignor when all members of a
// group have the same subscription.
//
// Like RoundRobinAssignor, it deals the partitions of all topics to the members in one sequence. Starting again for
// each topic would give the first members an extra partition of every topic that does not divide evenly.
func RoundRobin(l routers.Layout, group int, present []bool) []int32 {
	owners := make([]int32, 0, l.Slots())
	var main []int32
	for m := range group {
		if present[m] {
			main = append(main, int32(m))
		}
	}
	assigned := 0 // partitions assigned in the main group so far
	nextMember := group
	for i, t := range l {
		eligible := main
		next := &assigned // The turn carries over between the topics of the main group.
		if i > 0 && t.Consumers > 0 {
			eligible = nil
			next = new(int)
			for m := nextMember; m < nextMember+t.Consumers; m++ {
				if present[m] {
					eligible = append(eligible, int32(m))
				}
			}
			nextMember += t.Consumers
		}
		for range t.Partitions {
			owner := int32(-1)
			if len(eligible) > 0 {
				owner = eligible[*next%len(eligible)]
			}
			owners = append(owners, owner)
			*next++
		}
	}
	return owners
}

// noMember is the owner of unassigned partitions. Their records wait.
const noMember = -1

// deferredRecords holds the records that must wait for a later phase, in arrival order.
type deferredRecords struct {
	batch routers.Batch
	slots []int32
	works []int64
	from  []int64 // earliest start times; an interrupted record waits until its consumer leaves the group
}

func (a *deferredRecords) len() int { return len(a.slots) }

// add copies record i of b, because the caller reuses the batch. The record keeps its processing time, which is drawn
// from its position in the stream and could not be drawn again later.
func (a *deferredRecords) add(b *routers.Batch, i int, slot int32, work, from int64) {
	to := &a.batch
	to.Time = append(to.Time, b.Time[i])
	to.Sent = appendOptional(to.Sent, b.Sent, i)
	to.Key = append(to.Key, b.Key[i])
	to.Entity = appendOptional(to.Entity, b.Entity, i)
	to.Tenant = appendOptional(to.Tenant, b.Tenant, i)
	to.Bytes = appendOptional(to.Bytes, b.Bytes, i)
	a.slots = append(a.slots, slot)
	a.works = append(a.works, work)
	a.from = append(a.from, from)
}

// appendOptional appends column[i] unless the column is nil.
func appendOptional[T any](to, column []T, i int) []T {
	if column == nil {
		return to
	}
	return append(to, column[i])
}

// keep retains only the records whose completion time is still Unknown.
//
// Their order must not change, because observers match them by position in the next call of Resolve.
func (a *deferredRecords) keep(done []int64) {
	b := &a.batch
	b.Time = keepUnresolved(b.Time, done)
	b.Sent = keepUnresolved(b.Sent, done)
	b.Key = keepUnresolved(b.Key, done)
	b.Entity = keepUnresolved(b.Entity, done)
	b.Tenant = keepUnresolved(b.Tenant, done)
	b.Bytes = keepUnresolved(b.Bytes, done)
	a.slots = keepUnresolved(a.slots, done)
	a.works = keepUnresolved(a.works, done)
	a.from = keepUnresolved(a.from, done)
	if len(a.slots) == 0 {
		*a = deferredRecords{} // Free the buffers, which may be large.
	}
}

// keepUnresolved filters one column in place. An optional column that the stream lacks stays nil.
func keepUnresolved[T any](column []T, done []int64) []T {
	if len(column) == 0 {
		return nil
	}
	kept := column[:0]
	for i, d := range done {
		if d == Unknown {
			kept = append(kept, column[i])
		}
	}
	return kept
}

// enterPhase reassigns the slots and schedules the deferred records in arrival order. To preserve
// partition order, a new owner waits until the previous owner has finished its current record.
func (s *Sim) enterPhase(next int) {
	s.phase = next
	p := &s.phases[next]
	s.phaseEnd = math.MaxInt64
	if next+1 < len(s.phases) {
		s.phaseEnd = s.phases[next+1].from
	}
	for i := range s.servers {
		v := &s.servers[i]
		// The limit of the fast path was computed for the previous phase.
		v.fastUntil = -1
		// If the server has started nothing since the last reassignment, it is only waiting for previous owners. It may
		// now lose those partitions again, so undo the wait. The loop below restores what still applies.
		if v.freeAt == v.afterHandover {
			v.freeAt = v.beforeHandover
		}
		v.afterHandover = 0
		v.beforeHandover = v.freeAt
	}
	for slot, owner := range p.owner {
		switch {
		case s.config.ParallelPartitions: // The partition keeps its server, which takes on the new owner's speeds.
			if v := &s.servers[slot]; v.member != owner {
				v.member = owner
				v.interval = 0
			}
		case owner == noMember: // The last server never runs, so the records are deferred.
			s.server[slot] = int32(len(s.servers) - 1)
		default:
			s.server[slot] = owner
			if s.slotDone != nil {
				v := &s.servers[owner]
				v.freeAt = max(v.freeAt, s.slotDone[slot])
				v.afterHandover = v.freeAt
			}
		}
	}
	if s.deferred.len() > 0 {
		s.resolve(p.from)
	}
}

// resolve schedules the deferred records and reports them to the observers.
//
// It runs at the start of a phase, before any new record arrives, so each partition stays in order. A record can be
// deferred again if its new owner does not reach it within this phase either.
func (s *Sim) resolve(now int64) {
	a := &s.deferred
	n := a.len()
	entities := a.batch.Entities()
	begun, done := make([]int64, n), make([]int64, n)
	for i, slot := range a.slots {
		v := &s.servers[s.server[slot]]
		if a.from[i] > now { // A stopped consumer still holds the record.
			begun[i], done[i] = Unknown, Unknown
			continue
		}
		ready := max(now, v.freeAt, s.earliestStart(entities[i], a.batch.Time[i]))
		start, end := s.serveGeneral(v, ready, a.works[i])
		if end == Unknown { // It is deferred again, and later records must not overtake it.
			s.block(v, slot, start)
			a.from[i] = start
			start = Unknown
		} else {
			s.resolveInBarriers(entities[i], a.batch.Time[i], end)
			if s.slotDone != nil {
				s.slotDone[slot] = end
			}
		}
		begun[i], done[i] = start, end
	}
	for _, o := range s.observers {
		o.Resolve(&a.batch, a.slots, begun, done)
	}
	a.keep(done)
}
