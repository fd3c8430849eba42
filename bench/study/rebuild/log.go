package rebuild

import (
	"fmt"
	"math/rand/v2"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

const (
	maxFields  = 8 // per event
	maxColumns = 8 // per row
	sessions   = 8 // per entity
)

// client places events on partitions.
var client, _ = partition.Lookup("java")

// An event is an entry of an eventLog. Events arrive at a constant rate, so the index also serves
// as the time.
type event struct {
	Entity  int32 // index in the log's keys
	Value   int32 // new value of the changed column
	Intent  uint8 // index in the log's intents
	Version uint8 // index in the log's versions
	Session uint8
	Fields  [maxFields]int32 // ordered as in the event's version
}

// An eventLog is the history of all entities, oldest event first.
type eventLog struct {
	Keys     *partition.KeyTable // entities and their event counts in the full history
	Intents  []Intent
	Versions []Version
	Events   []event

	columns []int8 // for each intent, the index of the column that it changes, or a constant below
}

// Values of eventLog.columns for intents that leave the row unchanged or delete it.
const (
	unchanged = -1
	removed   = -2
)

// newLog generates a shuffled log in which entities appear in proportion to their record counts.
// Intents are drawn by weight, and versions follow each other in order.
func newLog(
	keys *partition.KeyTable, intents []Intent, versions []Version, events int, seed uint64,
) (*eventLog, error) {
	if _, err := checkLog(intents, versions); err != nil {
		return nil, err
	}
	l := &eventLog{Keys: keys, Intents: intents, Versions: versions, Events: make([]event, events)}
	l.columns, _ = columnsOf(intents)
	intent, err := workload.NewAlias(weightsOf(intents, Intent.weight))
	if err != nil {
		return nil, fmt.Errorf("intents: %w", err)
	}
	entities := make([]float64, keys.Len())
	for i := range entities {
		entities[i] = float64(keys.Records(i))
	}
	next := 0
	for i, n := range split(int64(events), entities) {
		for range n {
			l.Events[next].Entity = int32(i)
			next++
		}
	}
	source := rand.NewPCG(seed, 0)
	rand.New(source).Shuffle(events, func(i, j int) { l.Events[i], l.Events[j] = l.Events[j], l.Events[i] })
	next = 0
	for v, n := range split(int64(events), weightsOf(versions, Version.weight)) {
		for range n {
			e, bits := &l.Events[next], source.Uint64()
			e.Intent, e.Version = uint8(intent.Draw(source)), uint8(v)
			e.Value, e.Session = int32(bits>>33), uint8(bits%sessions)
			for f := range versions[v].Fields {
				e.Fields[f] = int32(bits >> (8 * f) & 0xff)
			}
			next++
		}
	}
	return l, nil
}

// checkLog validates intents and versions. On error, field names the invalid list.
func checkLog(intents []Intent, versions []Version) (field string, err error) {
	const limit = 1 << 8 // indexes are stored in a byte
	if n := len(intents); n < 1 || n > limit {
		return "intents", fmt.Errorf("has %d entries, want 1 to %d", n, limit)
	}
	if _, columns := columnsOf(intents); columns > maxColumns {
		return "intents", fmt.Errorf("%d columns are changed, want at most %d", columns, maxColumns)
	}
	if n := len(versions); n < 1 || n > limit {
		return "versions", fmt.Errorf("has %d entries, want 1 to %d", n, limit)
	}
	for i, v := range versions {
		if n := len(v.Fields); n > maxFields {
			return "versions", fmt.Errorf("version %d has %d fields, want at most %d", i+1, n, maxFields)
		}
		for k, f := range v.Fields {
			if v.index(f.Name) < k {
				return "versions", fmt.Errorf("version %d has %s twice", i+1, config.Quote(f.Name))
			}
		}
	}
	return "", nil
}

// columnsOf returns the column index of each intent and the number of columns.
func columnsOf(intents []Intent) (of []int8, columns int) {
	number := map[string]int8{}
	for _, i := range intents {
		switch column, known := number[i.Changes]; {
		case i.Deletes:
			of = append(of, removed)
		case i.Changes == "":
			of = append(of, unchanged)
		case known:
			of = append(of, column)
		default:
			of = append(of, int8(len(number)))
			number[i.Changes] = int8(len(number))
		}
	}
	return of, len(number)
}

func (i Intent) weight() float64  { return i.Weight }
func (v Version) weight() float64 { return v.Weight }

// weightsOf returns the weight of each element, defaulting to 1.
func weightsOf[T any](list []T, weight func(T) float64) []float64 {
	weights := make([]float64, len(list))
	for i, x := range list {
		if weights[i] = weight(x); weights[i] == 0 {
			weights[i] = 1
		}
	}
	return weights
}

func (l *eventLog) until(events int) *eventLog {
	until := *l
	until.Events = l.Events[:events]
	return &until
}

// A tableRow is an entity's row in the source database.
type tableRow struct {
	Exists  bool
	Columns [maxColumns]int32
}

// apply applies e to r and reports whether it changed the row.
func (l *eventLog) apply(r *tableRow, e *event) bool {
	switch column := l.columns[e.Intent]; column {
	case unchanged:
		return false
	case removed:
		existed := r.Exists
		*r = tableRow{}
		return existed
	default:
		r.Exists, r.Columns[column] = true, e.Value
		return true
	}
}

// asOf returns the rows after the given number of events.
func (l *eventLog) asOf(events int) map[int32]tableRow {
	rows := map[int32]tableRow{}
	for i := range l.Events[:events] {
		e := &l.Events[i]
		if row := rows[e.Entity]; l.apply(&row, e) {
			rows[e.Entity] = row
		}
	}
	return rows
}

// A topic is a partitioned event log.
type topic struct {
	log        *eventLog
	partitions [][]int32 // ascending event indexes per partition
}

// A partitioner maps an event index to a partition.
type partitioner func(number int) int

// topic spreads the log over n partitions.
func (l *eventLog) topic(n int, place partitioner) *topic {
	t := &topic{l, make([][]int32, n)}
	for i := range l.Events {
		p := place(i)
		t.partitions[p] = append(t.partitions[p], int32(i))
	}
	return t
}

// byEntity keys events by entity.
func (l *eventLog) byEntity(n int) partitioner {
	places := make([]partition.Placement, l.Keys.Len())
	partition.NewDigests(l.Keys, client).Place(places, n)
	return func(number int) int { return int(places[l.Events[number].Entity]) }
}

// bySession keys events by session, which spreads an entity over several partitions.
func (l *eventLog) bySession(n int) partitioner {
	return func(number int) int {
		e := &l.Events[number]
		key := append([]byte(nil), l.Keys.Key(int(e.Entity))...)
		return int(client.Place(append(key, '/', '0'+e.Session), n))
	}
}

// switchPartitioner uses before for event indexes below from and after for the rest, as when
// partitions are added.
func switchPartitioner(before, after partitioner, from int) partitioner {
	return func(number int) int {
		if number < from {
			return before(number)
		}
		return after(number)
	}
}
