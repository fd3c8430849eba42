package metrics

import "github.com/keyspread/keyspread/partition"

// A MigrationStats finds out what a change during the run does to the records that wait
// at that time, the old ones, and to those that are sent later. It is an observer of a
// simulation.
//
// It keeps 16 bytes for each old record, and 32 or so for each entity that has some.
type MigrationStats struct {
	at       int64
	old      []oldRecord
	entities map[int32]*split
	open     int   // old records that have no time yet
	gone     int64 // when the last of the others is done

	during, behind int64
}

type oldRecord struct {
	entity int32
	done   int64
}

// A split entity has old records, and may have later ones.
type split struct {
	open  int32 // old records that have no time yet
	gone  int64 // when the last of the others is done
	later int64 // when the first later record was sent, unknown without one
	first int64 // when the first later record is done
}

// NewMigrationStats returns a collector for a change at a time.
func NewMigrationStats(at int64) *MigrationStats {
	return &MigrationStats{at: at, gone: at, entities: map[int32]*split{}}
}

// Arrive implements the observer.
func (c *MigrationStats) Arrive(b *partition.Batch, _ []int32, _, done []int64) {
	if b.Time[0] >= c.at && b.Time[0] >= c.gone && c.open == 0 {
		return
	}
	entities := b.Entities()
	for i, time := range b.Time {
		end := done[i]
		if time < c.at {
			if end > c.at {
				c.keep(entities[i], end)
			}
			continue
		}
		if c.open > 0 || time < c.gone {
			c.during++
		}
		s := c.entities[entities[i]]
		if s == nil || entities[i] < 0 {
			continue
		}
		if s.open > 0 || time < s.gone { // an old record without a time is not begun before the next change
			c.behind++
		}
		s.later = min(s.later, time)
		s.first = min(s.first, end)
	}
}

// keep keeps an old record, unless it is done before the change after all.
func (c *MigrationStats) keep(entity int32, done int64) {
	if done <= c.at {
		return
	}
	s := c.entities[entity]
	if s == nil {
		s = &split{later: unknown, first: unknown}
		c.entities[entity] = s
	}
	if done == unknown {
		c.open++
		s.open++
		return
	}
	c.gone, s.gone = max(c.gone, done), max(s.gone, done)
	c.old = append(c.old, oldRecord{entity, done})
}

// Resolve implements the observer.
func (c *MigrationStats) Resolve(b *partition.Batch, _ []int32, _, done []int64) {
	entities := b.Entities()
	for i, end := range done {
		s := c.entities[entities[i]]
		switch {
		case end == unknown || s == nil:
		case b.Time[i] >= c.at:
			s.first = min(s.first, end)
		default:
			c.open--
			s.open--
			c.keep(entities[i], end)
		}
	}
}

// Finish implements the observer.
func (c *MigrationStats) Finish() {}

// At returns the time of the change.
func (c *MigrationStats) At() int64 { return c.at }

// Backlog returns how many old records there are: sent before the change and not done
// by then.
func (c *MigrationStats) Backlog() int64 { return int64(len(c.old)) }

// Drained returns when the last old record is done, the time of the change without any.
func (c *MigrationStats) Drained() int64 { return c.gone }

// SentWhileDraining returns how many records are sent from the change until then.
func (c *MigrationStats) SentWhileDraining() int64 { return c.during }

// Blocked returns how many records are sent while an old one of their entity is not
// done, and the longest time from the first such record of an entity until its old
// ones are done.
func (c *MigrationStats) Blocked() (records, longest int64) {
	for _, s := range c.entities {
		if s.later != unknown {
			longest = max(longest, s.gone-s.later)
		}
	}
	return c.behind, longest
}

// Overtaken returns how many old records a later one of their entity overtook: the
// order that the change costs.
func (c *MigrationStats) Overtaken() (records int64) {
	for _, o := range c.old {
		if o.entity >= 0 && o.done > c.entities[o.entity].first {
			records++
		}
	}
	return records
}
