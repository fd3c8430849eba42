package sim

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// A Migration is how a topic comes by more partitions: what the records that are
// sent after a [Growth] wait for. Their partitions are those of its layout in any
// case, and whoever reads a partition takes its records in the order of their
// times.
type Migration int

const (
	// AtOnce: for nothing. Partitions are added and producers go on. A key that moves
	// may have records in two partitions, and the later ones may be done first.
	AtOnce Migration = iota

	// DrainFirst: until all records are done that were sent before. Producers pause for
	// so long and then send what they hold, so that no order is lost. Records that they
	// hold count as lag of the partition that they are for.
	DrainFirst

	// NewTopic: until those of the same entity are done that were sent before, of the key
	// unless the stream says otherwise. Producers go on at once, with another topic that
	// has the new partitions, and the group reads both until the old one is done.
	// Partition n of both has one reader, who takes the old records first and stands
	// still at a new one whose key has old ones elsewhere. It can know that, since
	// nothing is added to the old topic any more.
	NewTopic
)

// String returns the word of a scenario.
func (m Migration) String() string {
	switch m {
	case AtOnce:
		return "at-once"
	case DrainFirst:
		return "drain-first"
	case NewTopic:
		return "new-topic"
	}
	return fmt.Sprintf("Migration(%d)", int(m))
}

// everybody stands for all entities where they wait together.
const everybody = 0

// A barrier keeps records back that are sent from a time on until older ones are
// done.
type barrier struct {
	at     int64
	single bool            // entities wait for their own records
	older  map[int32]older // what was not done at that time, by entity
	open   int             // records of them that have no time yet
	last   int64           // when the last of the others is done
}

// older are records that are waited for.
type older struct {
	open int   // that have no time yet
	done int64 // when the last of the others is done
}

// barriers returns those of the growths.
func (c *Config) barriers() (list []*barrier) {
	for _, g := range c.Resizes {
		if g.Migration != AtOnce {
			list = append(list, &barrier{at: g.At, single: g.Migration == NewTopic, older: map[int32]older{}})
		}
	}
	return list
}

// who returns for whom a record of an entity is waited; ok is false if for nobody.
func (w *barrier) who(entity int32) (who int32, ok bool) {
	if w.single {
		return entity, entity >= 0
	}
	return everybody, true
}

// arrive takes note of records that were sent before and are not done by then.
func (w *barrier) arrive(entities []int32, done []int64) {
	for i, end := range done {
		if end <= w.at {
			continue
		}
		if who, ok := w.who(entities[i]); ok {
			o := w.older[who]
			if end == Unknown {
				o.open++
				w.open++
			} else {
				o.done = max(o.done, end)
				w.last = max(w.last, end)
			}
			w.older[who] = o
		}
	}
}

// settle takes note of when a record is done that had no time.
func (w *barrier) settle(entity int32, done int64) {
	if who, ok := w.who(entity); ok {
		o := w.older[who]
		o.open--
		w.open--
		o.done = max(o.done, done)
		w.last = max(w.last, done)
		w.older[who] = o
	}
}

// opens returns when a record of an entity may be begun, Later if that is not known.
func (w *barrier) opens(entity int32) int64 {
	who, ok := w.who(entity)
	if !ok {
		return 0
	}
	if o := w.older[who]; o.open == 0 {
		return o.done
	}
	return Unknown
}

// closed reports whether the barrier keeps any record back that is sent at a time.
func (w *barrier) closed(t int64) bool { return w.at <= t && (w.open > 0 || w.last > t) }

// keptBack reports whether any barrier is closed.
func (s *Sim) keptBack(t int64) bool {
	for _, w := range s.barriers {
		if w.closed(t) {
			return true
		}
	}
	return false
}

// opens returns when the barriers let a record be begun.
func (s *Sim) opens(entity int32, sent int64) (at int64) {
	for _, w := range s.barriers {
		if w.at <= sent {
			at = max(at, w.opens(entity))
		}
	}
	return at
}

// serveKeptBack is serve for records that wait for older ones.
func (s *Sim) serveKeptBack(b *partition.Batch, slots []int32, works []int64) {
	entities := b.Entities()
	for i, time := range b.Time {
		slot := slots[i]
		v := &s.servers[s.server[slot]]
		start, end := s.serveSlowly(v, max(time, v.free, s.opens(entities[i], time)), works[i])
		if end == Unknown {
			s.setAside(v, b, i, slot, works[i], start)
			start = Unknown
		} else if s.handed != nil {
			s.handed[slot] = end
		}
		s.begun[i], s.done[i] = start, end
	}
}

// waitedFor tells barriers to come of records that were served.
func (s *Sim) waitedFor(b *partition.Batch) {
	for _, w := range s.barriers {
		if b.Time[0] < w.at {
			w.arrive(b.Entities(), s.done)
		}
	}
}

// settled tells barriers that a record that was set aside has a time.
func (s *Sim) settled(entity int32, sent, done int64) {
	for _, w := range s.barriers {
		if sent < w.at {
			w.settle(entity, done)
		}
	}
}
