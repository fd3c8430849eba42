package rebuild

import (
	"errors"
	"math"
	"sort"

	"github.com/keyspread/keyspread/partition"
)

// errUnavailable means that the changefeed lacks the data to answer a query.
var errUnavailable = errors.New("not retained by the changefeed")

// A rowChange holds a row before and after an event. It does not record why the row changed.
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

// An AsOf counts a changefeed's results for point-in-time queries, one per row. An event log can
// answer all of them.
type AsOf struct {
	DaysAgo     float64 `json:"daysAgo"`
	Answered    int     `json:"answered"`
	Unavailable int     `json:"unavailable"`
	Wrong       int     `json:"wrong"` // answers that differ from the event log
}

// asOf queries the changefeed at one time inside its retention and, if possible, one outside.
func (s *Scenario) asOf(keys *partition.KeyTable) ([]AsOf, error) {
	keys, err := sampleEntities(keys, maxReplayed)
	if err != nil {
		return nil, err
	}
	events, _ := keys.Total()
	log, err := newLog(keys, s.History.Intents, s.History.Versions, int(events), uint64(s.RandomSeed))
	if err != nil {
		return nil, err
	}
	number := func(ago Days) int { return len(log.Events) - int(float64(events)*float64(ago/s.lookback())) }
	retention := min(s.Changefeed.Retention, s.lookback())
	feed := log.changefeed(number(retention), s.Changefeed.Compacted, s.Changefeed.Snapshot)
	times := []Days{retention / 2}
	if retention < s.lookback() {
		times = append(times, (retention+s.lookback())/2)
	}
	var list []AsOf
	for _, ago := range times {
		if ago > 2 {
			ago = Days(math.Round(float64(ago)))
		}
		a := AsOf{DaysAgo: float64(ago)}
		for entity, row := range log.asOf(number(ago)) {
			if !row.Exists {
				continue
			}
			switch answer, err := feed.asOf(entity, number(ago)); {
			case err != nil:
				a.Unavailable++
			case answer != row:
				a.Wrong++
			default:
				a.Answered++
			}
		}
		list = append(list, a)
	}
	return list, nil
}

// sampleEntities selects entities with roughly the given number of events in total. Each keeps its
// event count, because that determines whether the changefeed retains its row, up to a cap of 5%
// of the sample.
func sampleEntities(keys *partition.KeyTable, events int64) (*partition.KeyTable, error) {
	if total, _ := keys.Total(); total <= events {
		return keys, nil
	}
	limit, total := events/20, int64(0)
	for i := range keys.Len() {
		total += min(keys.Records(i), limit)
	}
	sample := new(partition.KeyTable)
	for i := 0; i < keys.Len(); i += int(total/events) + 1 {
		if _, err := sample.Add(keys.Key(i), min(keys.Records(i), limit), 0, 0); err != nil {
			return nil, err
		}
	}
	return sample, nil
}
