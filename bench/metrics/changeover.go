package metrics

import "github.com/keyspread/keyspread/partition"

// MigrationStats measures how a change during the run, such as adding partitions, affects
// ordering. The backlog consists of the records that were sent but not completed before the
// change.
//
// It uses 16 bytes per backlog record and about 32 bytes per entity with a backlog.
type MigrationStats struct {
	at       int64
	old      []oldRecord
	entities map[int32]*split
	open     int   // backlog records with an unknown completion time
	gone     int64 // latest known completion time in the backlog

	during, behind int64
}

type oldRecord struct {
	entity int32
	done   int64
}

type split struct {
	open  int32 // backlog records with an unknown completion time
	gone  int64 // latest known completion time in the backlog
	later int64 // first send time after the change, or unknown
	first int64 // earliest completion of a record sent after the change
}

// NewMigrationStats returns a collector for a change at the given time.
func NewMigrationStats(at int64) *MigrationStats {
	return &MigrationStats{at: at, gone: at, entities: map[int32]*split{}}
}

// Arrive implements sim.Observer.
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
		if s.open > 0 || time < s.gone { // Unresolved records are still waiting.
			c.behind++
		}
		s.later = min(s.later, time)
		s.first = min(s.first, end)
	}
}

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

// Resolve implements sim.Observer.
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

// Finish implements sim.Observer.
func (c *MigrationStats) Finish() {}

// At returns the time of the change.
func (c *MigrationStats) At() int64 { return c.at }

// Backlog returns the number of records that were waiting or in progress at the change.
func (c *MigrationStats) Backlog() int64 { return int64(len(c.old)) }

// Drained returns when the last backlog record completes, or the time of the change if the backlog
// is empty.
func (c *MigrationStats) Drained() int64 { return c.gone }

// SentWhileDraining returns the number of records sent between the change and
// [MigrationStats.Drained].
func (c *MigrationStats) SentWhileDraining() int64 { return c.during }

// Blocked returns the number of records sent while their entity still had a backlog, and the
// longest time that one of them would wait for that backlog to drain.
func (c *MigrationStats) Blocked() (records, longest int64) {
	for _, s := range c.entities {
		if s.later != unknown {
			longest = max(longest, s.gone-s.later)
		}
	}
	return c.behind, longest
}

// Overtaken returns the number of backlog records overtaken by a record of the same entity sent
// after the change.
func (c *MigrationStats) Overtaken() (records int64) {
	for _, o := range c.old {
		if o.entity >= 0 && o.done > c.entities[o.entity].first {
			records++
		}
	}
	return records
}
