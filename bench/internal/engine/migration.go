package engine

import (
	"slices"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// Adding partitions moves keys. A key's new records can then be processed on an idle new partition, while its older
// records still wait in the backlog of the old one. A migration prevents that by holding the new records back. The FIFO
// model does so with a barrier, and the Kafka model with a logGate.

// allEntities is the map key under which a DrainFirst barrier tracks all pending records together.
const allEntities = 0

// A barrier blocks records sent after a resize until older records have completed.
//
// The FIFO model computes completion times on arrival, so a barrier need not watch the old records complete. It keeps
// their latest completion time, and counts the deferred ones, for which that time is still open.
type barrier struct {
	at         int64
	perEntity  bool              // a record waits only for older records of the same entity
	backlogs   map[int32]backlog // records pending at the resize, by entity
	unresolved int               // backlog records with an Unknown completion time
	last       int64             // latest known completion time
}

// A backlog sums up the old records that the new records of one entity wait for.
type backlog struct {
	unresolved int   // records with an Unknown completion time
	done       int64 // latest known completion time
}

// barriers returns a barrier for each resize that holds records back. A drain holds back all new records until the old
// ones are done. With a new topic, a record waits only for the old records of its own entity. AtOnce has no barrier,
// which is why it reorders.
func (c *Config) barriers() (list []*barrier) {
	for _, g := range c.Resizes {
		if g.Migration != sim.AtOnce {
			list = append(list, &barrier{at: g.At, perEntity: g.Migration == sim.NewTopic, backlogs: map[int32]backlog{}})
		}
	}
	return list
}

// backlogKey returns the entity's key in w.backlogs. ok is false if the barrier does not apply.
//
// The two migrations differ only here. With DrainFirst, all records share one backlog. With NewTopic, each entity has
// its own, and a record without an entity has no order to protect.
func (w *barrier) backlogKey(entity int32) (key int32, ok bool) {
	if w.perEntity {
		return entity, entity >= 0
	}
	return allEntities, true
}

// arrive adds the records that are still pending at the resize to the backlog.
func (w *barrier) arrive(entities []int32, done []int64) {
	for i, end := range done {
		// Most records complete before the resize. Leaving them out keeps the map as small as the backlog.
		if end <= w.at {
			continue
		}
		if key, ok := w.backlogKey(entities[i]); ok {
			o := w.backlogs[key]
			if end == Unknown {
				o.unresolved++
				w.unresolved++
			} else {
				o.done = max(o.done, end)
				w.last = max(w.last, end)
			}
			w.backlogs[key] = o
		}
	}
}

// resolve records the completion time of a deferred backlog record.
//
// Once an entity has no deferred records left, earliestStart can give its new records a time.
func (w *barrier) resolve(entity int32, done int64) {
	if key, ok := w.backlogKey(entity); ok {
		o := w.backlogs[key]
		o.unresolved--
		w.unresolved--
		o.done = max(o.done, done)
		w.last = max(w.last, done)
		w.backlogs[key] = o
	}
}

// earliestStart returns when an entity's new records may start, or Unknown if that is not yet
// known.
func (w *barrier) earliestStart(entity int32) int64 {
	key, ok := w.backlogKey(entity)
	if !ok {
		return 0
	}
	// An entity without a backlog gets the zero value, and so may start at once.
	if o := w.backlogs[key]; o.unresolved == 0 {
		return o.done
	}
	return Unknown
}

// closed reports whether the barrier may block a record sent at time t.
func (w *barrier) closed(t int64) bool { return w.at <= t && (w.unresolved > 0 || w.last > t) }

// anyBarrierClosed reports whether a batch that starts at time t needs serveBehindBarrier, which costs a map lookup per
// record. The first record decides: a resize starts a phase, so no barrier closes in the middle of a batch.
func (s *Sim) anyBarrierClosed(t int64) bool {
	for _, w := range s.barriers {
		if w.closed(t) {
			return true
		}
	}
	return false
}

// earliestStart returns the first time at which no barrier blocks a record.
func (s *Sim) earliestStart(entity int32, sent int64) (at int64) {
	for _, w := range s.barriers {
		// A record from before a resize is part of that backlog, and must not wait for itself.
		if w.at <= sent {
			at = max(at, w.earliestStart(entity))
		}
	}
	return at
}

// serveBehindBarrier is like serve, but makes records wait for the barriers.
func (s *Sim) serveBehindBarrier(b *routers.Batch, slots []int32, works []int64) {
	entities := b.Entities()
	for i, time := range b.Time {
		slot := slots[i]
		v := &s.servers[s.server[slot]]
		// A held record also holds up its server, because a FIFO queue cannot skip it. If the barrier's time is
		// Unknown, serveGeneral defers the record.
		ready := max(time, v.freeAt, s.earliestStart(entities[i], time))
		start, end := s.serveGeneral(v, ready, works[i])
		if end == Unknown { // A later phase decides when the record completes.
			s.deferRecord(v, b, i, slot, works[i], start)
			start = Unknown
		} else if s.slotDone != nil {
			s.slotDone[slot] = end
		}
		s.begun[i], s.done[i] = start, end
	}
}

// addToBarriers adds records to the backlog of each future resize that happens before they
// complete.
func (s *Sim) addToBarriers(b *routers.Batch) {
	for _, w := range s.barriers {
		// Batches are split at resizes, so the first record speaks for all.
		if b.Time[0] < w.at {
			w.arrive(b.Entities(), s.done)
		}
	}
}

// resolveInBarriers passes a deferred record's completion time to the barriers of all later resizes. Each of them
// counted the record as unresolved when it arrived, and would otherwise stay closed for ever.
func (s *Sim) resolveInBarriers(entity int32, sent, done int64) {
	for _, w := range s.barriers {
		if sent < w.at {
			w.resolve(entity, done)
		}
	}
}

// A logGate is the Kafka model's barrier. It keeps a partition's records from being fetched,
// starting at the first one that has to wait for a record from before the resize.
//
// Completion times are not known in advance in this model, so a gate counts the unfinished old records and is checked
// at ticks. It borrows only at and backlogKey from barrier.
type logGate struct {
	barrier
	pending  map[int32]int // unfinished old records by backlogKey
	from, to []int64       // by slot, the offsets of the old records that pending may count
}

// newLogGate returns the gate for a resize. It must be called before any newer record is written, because it takes
// everything in the logs as old.
func newLogGate(logs []partitionLog, r sim.Resize, now int64) *logGate {
	g := &logGate{barrier: barrier{at: r.At, perEntity: r.Migration == sim.NewTopic}, pending: map[int32]int{}}
	for i := range logs {
		p := &logs[i]
		// Records before p.reported are known to be complete. Count all others, and let update remove the finished
		// ones.
		g.from = append(g.from, p.reported)
		g.to = append(g.to, p.next)
		for offset := p.reported; offset < p.next; offset++ {
			if key, ok := g.backlogKey(p.label(offset).entity); ok {
				g.pending[key]++
			}
		}
		g.update(p, now)
	}
	return g
}

// update removes a partition's old records from pending once they are done.
//
// It stops at the first unfinished record, so each record is visited once. If threads finish records out of order, the
// gate opens somewhat late, but never early.
func (g *logGate) update(p *partitionLog, now int64) {
	offset := g.from[p.slot]
	for ; offset < g.to[p.slot] && p.at(offset).done < now; offset++ {
		key, ok := g.backlogKey(p.label(offset).entity)
		if !ok {
			continue
		}
		g.pending[key]--
		if g.pending[key] == 0 { // The gate is removed once the map is empty.
			delete(g.pending, key)
		}
	}
	g.from[p.slot] = offset
}

// blocks reports whether a record was sent after the resize and must still wait for an older one.
func (g *logGate) blocks(p *partitionLog, offset int64) bool {
	key, ok := g.backlogKey(p.label(offset).entity)
	return ok && offset >= g.to[p.slot] && g.pending[key] > 0
}

// openGates releases the records that no longer have to wait.
func (k *kafkaModel) openGates() {
	if len(k.gates) == 0 {
		return
	}
	// All partitions are updated before any is released, because a record waits for old records on other partitions.
	for _, g := range k.gates {
		for i := range k.logs {
			g.update(&k.logs[i], k.now)
		}
	}
	k.gates = slices.DeleteFunc(k.gates, func(g *logGate) bool { return len(g.pending) == 0 })
	for i := range k.logs {
		k.releaseRecords(&k.logs[i])
	}
}

// releaseRecords lets members fetch a partition up to its first blocked record.
//
// A log is read in order, so the records behind a blocked one wait too, even those of other entities. After the last
// gate has gone, this releases everything.
func (k *kafkaModel) releaseRecords(p *partitionLog) {
	blocksNext := func(g *logGate) bool { return g.blocks(p, p.end) }
	for ; p.end < p.next; p.end++ {
		e := p.at(p.end)
		if len(k.gates) > 0 && e.written >= k.now { // A later tick judges a record that has not arrived yet.
			return
		}
		if slices.ContainsFunc(k.gates, blocksNext) {
			return
		}
		e.written = max(e.written, k.now) // To a fetch, a held record appears when it is released.
	}
}
