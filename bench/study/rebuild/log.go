package rebuild

import (
	"fmt"
	"math/rand/v2"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

const (
	maxFields  = 8 // of an event
	maxColumns = 8 // of a row
	sessions   = 8 // of an entity, whose events come in any of them
)

// client places events on partitions.
var client, _ = partition.Lookup("java")

// An Event is an entry of a [Log]. Its number in the log is its time, too, since
// events arrive evenly.
type Event struct {
	Entity  int32 // index in the log's keys
	Value   int32 // what the column becomes that the intent changes
	Intent  uint8 // index in the log's intents
	Version uint8 // index in the log's versions
	Session uint8
	Fields  [maxFields]int32 // in the order of the version
}

// A Log is the history of entities, oldest event first.
type Log struct {
	Keys     *partition.KeyTable // the entities, with how many events each has in the whole history
	Intents  []Intent
	Versions []Version
	Events   []Event

	columns []int8 // of each intent: index of the column it changes; unchanged or removed
}

// What an intent does besides changing a column.
const (
	unchanged = -1
	removed   = -2
)

// NewLog draws some events. Entities have their share of them by the records of the
// keys, in any order; intents come at random by their weight, versions one after another.
func NewLog(keys *partition.KeyTable, intents []Intent, versions []Version, events int, seed uint64) (*Log, error) {
	if _, err := checkLog(intents, versions); err != nil {
		return nil, err
	}
	l := &Log{Keys: keys, Intents: intents, Versions: versions, Events: make([]Event, events)}
	l.columns, _ = columnsOf(intents)
	intent, err := workload.NewAlias(weightsOf(intents, Intent.weight))
	if err != nil {
		return nil, fmt.Errorf("intents of a log: %w", err)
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

// checkLog returns what a log has no room for, and which of the two it is.
func checkLog(intents []Intent, versions []Version) (field string, err error) {
	const most = 1 << 8 // a byte counts them
	if n := len(intents); n < 1 || n > most {
		return "intents", fmt.Errorf("there are %d: want 1 to %d", n, most)
	}
	if _, columns := columnsOf(intents); columns > maxColumns {
		return "intents", fmt.Errorf("they change %d columns: want up to %d", columns, maxColumns)
	}
	if n := len(versions); n < 1 || n > most {
		return "versions", fmt.Errorf("there are %d: want 1 to %d", n, most)
	}
	for i, v := range versions {
		if n := len(v.Fields); n > maxFields {
			return "versions", fmt.Errorf("version %d has %d fields: want up to %d", i+1, n, maxFields)
		}
		for k, f := range v.Fields {
			if v.has(f.Name) < k {
				return "versions", fmt.Errorf("version %d has %s twice", i+1, config.Quote(f.Name))
			}
		}
	}
	return "", nil
}

// columnsOf numbers the columns that intents change, and counts them.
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

// weightsOf returns weights, of which those not given are 1.
func weightsOf[T any](list []T, weight func(T) float64) []float64 {
	weights := make([]float64, len(list))
	for i, x := range list {
		if weights[i] = weight(x); weights[i] == 0 {
			weights[i] = 1
		}
	}
	return weights
}

// Until returns the log as it was after the first so many events.
func (l *Log) Until(events int) *Log {
	until := *l
	until.Events = l.Events[:events]
	return &until
}

// A Row is what a database holds of an entity.
type Row struct {
	Exists  bool
	Columns [maxColumns]int32
}

// apply changes a row as an event says, and reports whether it did.
func (l *Log) apply(r *Row, e *Event) bool {
	switch column := l.columns[e.Intent]; column {
	case unchanged:
		return false
	case removed:
		had := r.Exists
		*r = Row{}
		return had
	default:
		r.Exists, r.Columns[column] = true, e.Value
		return true
	}
}

// AsOf returns the rows by entity as they were after the first so many events. An
// entity that had none by then may be left out.
func (l *Log) AsOf(events int) map[int32]Row {
	rows := map[int32]Row{}
	for i := range l.Events[:events] {
		e := &l.Events[i]
		if row := rows[e.Entity]; l.apply(&row, e) {
			rows[e.Entity] = row
		}
	}
	return rows
}
