package sim

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// noMember is the owner of unassigned partitions. Their records wait.
const noMember = -1

// deferredRecords holds, in arrival order, the records that cannot be scheduled until a later
// phase.
type deferredRecords struct {
	batch partition.Batch
	slots []int32
	works []int64
	from  []int64 // earliest start times; an interrupted record waits until its consumer leaves the group
}

func (a *deferredRecords) len() int { return len(a.slots) }

func (a *deferredRecords) add(b *partition.Batch, i int, slot int32, work, from int64) {
	to := &a.batch
	to.Time = append(to.Time, b.Time[i])
	to.Sent = appendOptional(to.Sent, b.Sent, i)
	to.Key = append(to.Key, b.Key[i])
	to.Entity = appendOptional(to.Entity, b.Entity, i)
	to.Tenant = appendOptional(to.Tenant, b.Tenant, i)
	to.Bytes = appendOptional(to.Bytes, b.Bytes, i)
	to.Source = appendOptional(to.Source, b.Source, i)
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
func (a *deferredRecords) keep(done []int64) {
	b := &a.batch
	b.Time = keepUnresolved(b.Time, done)
	b.Sent = keepUnresolved(b.Sent, done)
	b.Key = keepUnresolved(b.Key, done)
	b.Entity = keepUnresolved(b.Entity, done)
	b.Tenant = keepUnresolved(b.Tenant, done)
	b.Bytes = keepUnresolved(b.Bytes, done)
	b.Source = keepUnresolved(b.Source, done)
	a.slots = keepUnresolved(a.slots, done)
	a.works = keepUnresolved(a.works, done)
	a.from = keepUnresolved(a.from, done)
	if len(a.slots) == 0 {
		*a = deferredRecords{} // Free the buffers, which may be large.
	}
}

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
		v.fastUntil = -1
		if v.free == v.afterHandover { // No record has started since the last handover, so cancel that wait.
			v.free = v.beforeHandover
		}
		v.afterHandover, v.beforeHandover = 0, v.free
	}
	for slot, owner := range p.owner {
		switch s.config.Threads {
		case PerMember:
			if owner == noMember {
				s.server[slot] = int32(len(s.servers) - 1)
				continue
			}
			s.server[slot] = owner
			if s.slotDone != nil {
				v := &s.servers[owner]
				v.free = max(v.free, s.slotDone[slot])
				v.afterHandover = v.free
			}
		case PerPartition:
			if v := &s.servers[slot]; v.member != owner {
				v.member, v.interval = owner, 0
			}
		}
	}
	if s.deferred.len() > 0 {
		s.resolve(p.from)
	}
}

// resolve schedules the deferred records and reports them to the observers.
func (s *Sim) resolve(now int64) {
	a := &s.deferred
	n, entities := a.len(), a.batch.Entities()
	begun, done := make([]int64, n), make([]int64, n)
	for i, slot := range a.slots {
		v := &s.servers[s.server[slot]]
		if a.from[i] > now { // A stopped consumer still holds the record.
			begun[i], done[i] = Unknown, Unknown
			continue
		}
		start, end := s.serveGeneral(v, max(now, v.free, s.earliestStart(entities[i], a.batch.Time[i])), a.works[i])
		if end == Unknown {
			s.block(v, slot, start)
			a.from[i], start = start, Unknown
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
