package collect

import "github.com/keyspread/keyspread/partition/routers"

// MigrationStats measures the backlog at a change during the run, such as adding partitions, and the records that would
// wait for that backlog. The backlog consists of the records that were sent but not completed before the change.
//
// It uses about 32 bytes per entity with a backlog.
type MigrationStats struct {
	at         int64
	backlog    int64
	entities   map[int32]*entityBacklog
	unresolved int   // backlog records with an unknown completion time
	drained    int64 // latest known completion time in the backlog

	during, blocked int64
}

type entityBacklog struct {
	unresolved int32 // backlog records with an unknown completion time
	drained    int64 // latest known completion time in the backlog
	firstSent  int64 // first send time after the change, or unknown
}

// NewMigrationStats returns a collector for a change at the given time.
func NewMigrationStats(at int64) *MigrationStats {
	return &MigrationStats{at: at, drained: at, entities: map[int32]*entityBacklog{}}
}

// Arrive implements engine.Observer.
func (c *MigrationStats) Arrive(b *routers.Batch, _ []int32, _, done []int64) {
	// Once the backlog has drained, no new record can wait for it.
	if b.Time[0] >= c.at && b.Time[0] >= c.drained && c.unresolved == 0 {
		return
	}
	entities := b.Entities()
	for i, time := range b.Time {
		if time < c.at {
			if done[i] > c.at {
				c.addToBacklog(entities[i], done[i])
			}
			continue
		}
		if c.unresolved > 0 || time < c.drained {
			c.during++
		}
		s := c.entities[entities[i]]
		if s == nil || entities[i] < 0 {
			continue
		}
		if s.unresolved > 0 || time < s.drained { // The entity's older records are not all processed yet.
			c.blocked++
		}
		s.firstSent = min(s.firstSent, time)
	}
}

// addToBacklog adds a record that was sent before the change. A deferred record is only counted until Resolve gives its
// time, because it may turn out to have completed before the change.
func (c *MigrationStats) addToBacklog(entity int32, done int64) {
	if done <= c.at {
		return
	}
	s := c.entities[entity]
	if s == nil {
		s = &entityBacklog{firstSent: unknown}
		c.entities[entity] = s
	}
	if done == unknown {
		c.unresolved++
		s.unresolved++
		return
	}
	c.drained = max(c.drained, done)
	s.drained = max(s.drained, done)
	c.backlog++
}

// Resolve implements engine.Observer.
func (c *MigrationStats) Resolve(b *routers.Batch, _ []int32, _, done []int64) {
	entities := b.Entities()
	for i, end := range done {
		if end != unknown && b.Time[i] < c.at {
			c.unresolved--
			c.entities[entities[i]].unresolved--
			c.addToBacklog(entities[i], end)
		}
	}
}

// Finish implements engine.Observer.
func (c *MigrationStats) Finish() {}

// At returns the time of the change.
func (c *MigrationStats) At() int64 { return c.at }

// Backlog returns the number of records that were waiting or in progress at the change.
func (c *MigrationStats) Backlog() int64 { return c.backlog }

// Drained returns when the last backlog record completes, or the time of the change if the backlog
// is empty.
func (c *MigrationStats) Drained() int64 { return c.drained }

// SentWhileDraining returns the number of records sent between the change and
// [MigrationStats.Drained].
func (c *MigrationStats) SentWhileDraining() int64 { return c.during }

// Blocked returns the number of records sent while their entity still had a backlog, and the
// longest time that one of them would wait for that backlog to drain.
func (c *MigrationStats) Blocked() (records, longest int64) {
	for _, s := range c.entities {
		if s.firstSent != unknown {
			longest = max(longest, s.drained-s.firstSent)
		}
	}
	return c.blocked, longest
}
