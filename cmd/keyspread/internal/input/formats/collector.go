package formats

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file counts the rows of all formats. A reader only parses, so a check that is added here holds for every format.

// A collector receives the rows of one input from any format, and tracks errors and findings.
type collector struct {
	given Options // as the caller has set them, before any inference

	otherTimes otherTimes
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
	if in.bad.first.Field == timeColumn && (in.times.candidates != nil || f.columns && in.bad.first.skippable == 0) && !in.needsTimes() {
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

// finish returns the traffic as it was counted.
func (in *collector) finish() (*traffic.Traffic, error) {
	in.counter.shrink()
	keys := in.counter.table.Table()
	if keys.Len() == 0 && in.times.level == Replay {
		return nil, &ReadError{Name: in.log.name, Problem: "no records with a time", Fix: traceFix}
	} else if keys.Len() == 0 {
		return nil, in.emptyError("no keys")
	}
	if in.keys.part != nil && keys.Len() == 1 && keys.Key(0) == nil { // Null keys would show a perfect balance.
		return nil, &ReadError{Name: in.log.name, Problem: "the selector " + quote(in.keys.part.name) + " matches no key", Fix: "correct it, or remove it"}
	}
	if err := in.checkBucket(); err != nil {
		return nil, err
	}
	if in.keys.derived != nil && in.keys.derived.labels.Len() > 0 {
		in.counter.labels = in.keys.derived.labels.Table()
	}
	if in.times.candidates == nil || !in.counter.hasOnlyTotals(keys) { // Otherwise the column describes the keys, and is not used.
		if readErr := in.checkDates(); readErr != nil {
			return nil, readErr
		}
		if err := in.checkResolution(keys); err != nil && !in.hasDateOfEachKey() {
			return nil, err
		}
	}
	in.addWarnings()
	in.warnOfPartitionNumbers(keys)
	in.warnOfTotal(in.counter.listedKeys(keys))
	if err := in.finishTimes(keys); err != nil {
		return nil, err
	}
	if in.columns.durations {
		in.noteDurations()
	} else if in.columns.reading.doubted && (!in.columns.reading.onlyIfRegular || isRegular(in.counter.listedKeys(keys))) {
		in.compareReadings(keys)
	}
	for _, f := range in.counter.offsets.findings() {
		in.log.warn(f)
	}
	// If nearly every row has its own key and some column is ignored, the table may be the result of GROUP BY key, with
	// a count that was not recognised. Every key would then look equally busy. Up to 2% of the rows may repeat a key,
	// so that a few duplicates do not silence the warning. A higher share would warn about more real traces.
	const rowsPerRepeat = 50
	unique := keys.Len() >= minRows && int64(keys.Len()) >= in.counter.rows-in.counter.rows/rowsPerRepeat
	if unique && in.columns.mayHaveCount && !finding.Blocked(in.log.findings) && in.times.level != Replay && in.given.Compared == nil {
		in.log.warn(finding.Finding{Code: NoRepeats})
	}
	t := &traffic.Traffic{Keys: keys, KeyBucket: in.keyBucket()}
	if len(in.times.trace) > 0 {
		t.Trace = in.times.trace
		t.Trace.Sort()
	}
	if in.times.timeline != nil && len(in.times.timeline.Records) > 0 {
		t.Timeline = in.times.timeline
	}
	if len(in.counter.totals) > 0 {
		t.Observed = in.counter.observed(in.counter.totals.Sorted(), in.facts.scan)
	}
	return t, nil
}

// addWarnings reports the irregular rows that were counted while reading.
func (in *collector) addWarnings() {
	if in.counter.seen.severalTopics {
		in.log.warn(finding.Finding{Code: MixedExports, Severity: finding.Blocker})
	}
	if in.bad.skipped > 0 {
		f := finding.Finding{Code: SkippedLines, Count: int64(in.bad.skipped)}
		if in.counter.counts.skippedHeavy() {
			f.Severity = finding.Blocker
		}
		in.log.warn(f)
	}
	in.warnOfSpelling()
	in.log.warnOfRows(UncountedLines, in.counter.seen.blank, blankLines)
	in.log.warnOfRows(QuotedNull, in.counter.seen.quotedNull, "")
	in.log.warnOfRows(MissingValues, in.counter.seen.noBytes, missingSize)
	in.log.warnOfRows(MissingValues, in.counter.noPartition, missingPartition)
}

// warnOfPartitionNumbers warns if the keys are exactly 0 to n-1, as in the output of kcat -f '%p\n'.
func (in *collector) warnOfPartitionNumbers(keys *keytable.Table) {
	// Partition numbers that are read as keys would be hashed again, and their collisions would show a skew that the
	// topic does not have. Few topics have more than maxPartitions, so a longer sequence is more likely to be IDs from
	// a counter.
	const maxPartitions = 1000
	records, _ := keys.Total()
	n := keys.Len()
	// There is no doubt if the user has chosen the format or the columns, if a header names the key, or if the records
	// have partitions as well. Numbers that never repeat are a plain list of keys.
	if in.origin.reason == "" || in.origin.header || in.columns.selected.isSet() || len(in.counter.totals) > 0 || n < 2 || n > maxPartitions ||
		records <= int64(n) || in.keys.derived != nil {
		return
	}
	var texts []string
	for i := range n {
		// kafka-console-consumer prints Partition:3.
		texts = append(texts, strings.TrimPrefix(string(keys.Key(i)), "Partition:"))
	}
	if isSequence(texts) {
		in.log.warn(finding.Finding{Code: KeysArePartitions, Partition: n - 1})
	}
}

// emptyError explains why an input produced no rows.
func (in *collector) emptyError(problem string) error {
	err := &ReadError{Name: in.log.name, Problem: problem, Fix: "the input is empty"}
	switch {
	case in.bad.skipped > 0:
		err.Fix = "bad lines skipped: " + fmt.Sprint(in.bad.skipped)
	case in.origin.header:
		err.Fix = "it has a header and no rows"
	}
	return err
}

// rows returns the number of rows that were counted. An input has either keys or loads.
func (in *collector) rows() int64 { return in.counter.rows + in.loads.rows }
