package rebuild

import (
	"errors"
	"sort"
)

// errUnavailable means that the changefeed lacks the data to answer a query.
var errUnavailable = errors.New("not retained by the changefeed")

// A rowChange holds a row before and after an event, without the event's intent.
type rowChange struct {
	Number        int // index of the event
	Before, After tableRow
}

// A changefeed holds the retained row changes of a log. If compacted, it holds only the last
// change of each existing row.
type changefeed struct {
	from      int // index of the oldest retained event
	compacted bool
	changes   map[int32][]rowChange // by entity, oldest first
	snapshot  map[int32]tableRow    // current rows; nil without a snapshot
}

// changefeed derives a changefeed that retains the changes from the given event onwards.
func (l *eventLog) changefeed(from int, compacted, snapshot bool) *changefeed {
	c := &changefeed{from: from, compacted: compacted, changes: map[int32][]rowChange{}}
	rows := map[int32]tableRow{}
	for i := range l.Events {
		entity := l.Events[i].Entity
		row := rows[entity]
		if !l.apply(&row, &l.Events[i]) {
			continue
		}
		change := rowChange{i, rows[entity], row}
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

// asOf returns an entity's row after the given number of events, or errUnavailable.
func (c *changefeed) asOf(entity int32, events int) (tableRow, error) {
	changes := c.changes[entity]
	later := sort.Search(len(changes), func(i int) bool { return changes[i].Number >= events })
	switch {
	case c.compacted && later == 1: // the query is after the last change
		return changes[0].After, nil
	case c.compacted || events < c.from:
		return tableRow{}, errUnavailable
	case later < len(changes):
		return changes[later].Before, nil
	case later > 0:
		return changes[later-1].After, nil
	case c.snapshot != nil: // the row did not change within the retention
		return c.snapshot[entity], nil
	}
	return tableRow{}, errUnavailable
}
