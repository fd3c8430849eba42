package formats

import (
	"strings"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file counts the rows of all formats. A reader only parses, so a check that is added here holds for every format.

// A collector receives the rows of one input from any format, and tracks errors and findings.
type collector struct {
	given Options // as the caller has set them, before any inference

	otherOrder bool // see disprovesGuess

	log      remarks
	progress progress
	origin   origin
	facts    topicFacts
	keys     keyBuilder
	times    timeKeeper
	columns  columnChooser
	loads    loadTable // for formats without keys
	bad      badLines
	counter  rowCounter
	judge    timeJudge
	doubts   doubter
}

func newCollector(name string, o Options) *collector {
	in := &collector{given: o}
	in.log = remarks{name: name, say: o.Note}
	in.progress = progress{step: o.Progress}
	in.keys = newKeyBuilder(&in.given, &in.origin)
	in.times = newTimeKeeper(&in.given, &in.log)
	in.columns = columnChooser{given: &in.given, log: &in.log, origin: &in.origin, keys: &in.keys, times: &in.times, selected: o.Columns}
	in.loads = loadTable{log: &in.log, origin: &in.origin, topics: map[loadKey]map[int]*load{}, groups: map[string]*savedGroup{}}
	in.bad = badLines{log: &in.log, allowed: o.SkipBad}
	in.counter = rowCounter{
		log: &in.log, keys: &in.keys, times: &in.times, columns: &in.columns, bad: &in.bad,
		memory: o.Memory, keepsRows: o.OnRows != nil, table: traffic.NewCounter(),
		sums: sumRows{byLabel: map[string]int64{}}, totals: profile.Totals{}, newest: newestRecords{many: o.Newest},
	}
	in.counter.finder.Store(in.counter.table.Finder())
	in.judge = timeJudge{
		given: &in.given, log: &in.log, origin: &in.origin, facts: &in.facts,
		keys: &in.keys, times: &in.times, columns: &in.columns, counter: &in.counter,
	}
	in.doubts = doubter{
		given: &in.given, log: &in.log, origin: &in.origin, facts: &in.facts,
		keys: &in.keys, times: &in.times, columns: &in.columns, bad: &in.bad, counter: &in.counter, judge: &in.judge,
	}
	return in
}

// run reads the whole input. If more than SkipBad lines are bad, it returns the error for the first unskipped one.
// The error suggests --skip-bad only if that would succeed, and cannot hide a hot key.
func (in *collector) run(src *source, f format) error {
	if err := in.checkTemplate(f); err != nil {
		return err
	}
	if in.times.level != Replay && in.counter.onSample == nil && !f.loadsOnly {
		src.memory = nil // The counter limits itself.
	}
	err := f.read(src, in)
	if in.bad.first == nil || in.otherOrder {
		return err
	}
	// In a warehouse, a column named partition often holds a date. Then every row fails, and the fix is to ignore the
	// column.
	if in.counter.rows == 0 && in.bad.first.Field == partitionColumn && in.counter.onSample == nil && f.columns && !f.loadsOnly &&
		f.name != ConsoleConsumer {
		names := in.columns.selected
		names.Partition = noColumn
		in.bad.first.Fix = "if the column is not a Kafka partition, ignore it with " + names.flags()
	}
	bad := in.bad.skipped + in.bad.excess
	// In a table of loads, each line is a whole partition, so skipping any line would change the imbalance.
	if err == nil && in.counter.rows > 0 && in.counter.counts.safeToSkip(bad) && !f.loadsOnly {
		in.bad.first.skippable = bad
	}
	if in.bad.first.Field == timeColumn && (in.times.candidates != nil || f.columns && in.bad.first.skippable == 0) && !in.judge.needsTimes() {
		fixes := []string{in.bad.first.Fix, "if the column is not the time, use " + in.times.flag(noColumn)}
		in.bad.first.Fix = strings.Join(words.NonEmpty(fixes), "; ")
	}
	return in.bad.first
}

// tolerate records a bad line, if err is not nil, and returns an error if reading must
// stop. Reading continues after a bad line so that run can count them all.
func (in *collector) tolerate(err *ReadError) error {
	if err == nil {
		return in.counter.fatal
	}
	if in.otherOrder = in.times.dates.disprovesGuess(err); err.fatal || in.otherOrder {
		return err
	}
	in.counter.counts.addBad(err)
	return in.bad.add(err)
}

// rows returns the number of rows that were counted. An input has either keys or loads.
func (in *collector) rows() int64 { return in.counter.rows + in.loads.rows }
