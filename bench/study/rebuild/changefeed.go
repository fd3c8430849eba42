package rebuild

import (
	"errors"
	"sort"
)

// ErrUnavailable is what a [Changefeed] answers to what it no longer holds. It never
// guesses.
var ErrUnavailable = errors.New("unavailable: the changefeed no longer holds it")

// A Change is a row that became another. Why is not in it.
type Change struct {
	Number        int // of the event that made it, which is its time
	Before, After Row
}

// A Changefeed is what a database tells of the rows that a [Log] changes: all changes
// from some event on, or of a compacted one the last of each row that still exists.
type Changefeed struct {
	from      int // changes before this event are gone
	compacted bool
	changes   map[int32][]Change // by entity, oldest first
	snapshot  map[int32]Row      // rows as they are now; nil: none was taken
}

// Changefeed returns the changes that are still there after the log, which had its
// last event just now, of those from an event on.
func (l *Log) Changefeed(from int, compacted, snapshot bool) *Changefeed {
	c := &Changefeed{from: from, compacted: compacted, changes: map[int32][]Change{}}
	rows := map[int32]Row{}
	for i := range l.Events {
		entity := l.Events[i].Entity
		row := rows[entity]
		if !l.apply(&row, &l.Events[i]) {
			continue
		}
		change := Change{i, rows[entity], row}
		rows[entity] = row
		switch {
		case compacted && row.Exists:
			c.changes[entity] = append(c.changes[entity][:0], change)
		case compacted:
			delete(c.changes, entity)
		case i >= from:
			c.changes[entity] = append(c.changes[entity], change)
		}
	}
	if snapshot {
		c.snapshot = rows
	}
	return c
}

// AsOf returns the row of an entity as it was after the first so many events, or
// [ErrUnavailable].
func (c *Changefeed) AsOf(entity int32, events int) (Row, error) {
	changes := c.changes[entity]
	later := sort.Search(len(changes), func(i int) bool { return changes[i].Number >= events })
	switch {
	case c.compacted && later == 1: // nothing came after the last change
		return changes[0].After, nil
	case c.compacted || events < c.from:
		return Row{}, ErrUnavailable
	case later < len(changes):
		return changes[later].Before, nil
	case later > 0:
		return changes[later-1].After, nil
	case c.snapshot != nil: // it has not changed since
		return c.snapshot[entity], nil
	}
	return Row{}, ErrUnavailable
}
