package formats

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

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

	rows int64 // counted so far; excludes the header, blank lines and skipped lines

	counter  *traffic.Counter
	finder   atomic.Pointer[traffic.Finder] // knows the keys up to the last batch
	loads    loadTable                      // for formats without keys
	onSample func(Sample) error             // if set, receives the rows instead of the counter
	fatal    error                          // an error that SkipBad cannot skip

	labels    *keytable.Table // what derived has counted, after the last row; see listedKeys
	keyed     keyedRows
	spellings []spelling // by field of the key

	other    []float64 // by key, the sum of a doubted count column
	unlisted int64     // records in the rows of otherKeys

	otherTimes otherTimes
	otherOrder bool // see disprovesGuess

	sums      int64            // rows that repeat the records of other rows
	sumRows   map[string]int64 // by label, the records of a row of Options.Totals; 0 if the label has several rows
	restKey   []byte           // the encoded key of the largest row that may sum up the unlisted keys
	restName  string           // its text
	restSize  int64            // its records
	restIsSum bool             // it cannot be a key

	totals  profile.Totals
	counts  rowCounts
	offsets offsetRanges
	newest  newestRecords
	placed  traffic.KeyPartitions

	skipped  int        // see Options.SkipBad
	firstBad *ReadError // first bad line after the SkipBad allowance ran out
	badLines int        // number of bad lines after the SkipBad allowance ran out

	rowFacts
	noPartition int // rows that Samples skipped because they have no partition

	log      remarks
	progress progress
	origin   origin
	facts    topicFacts
	keys     keyBuilder
	times    timeKeeper
	columns  columnChooser
}

func newCollector(name string, o Options) *collector {
	in := &collector{
		given: o, counter: traffic.NewCounter(),
		sumRows: map[string]int64{},
		totals:  profile.Totals{}, loads: loadTable{topics: map[loadKey]map[int]*load{}, groups: map[string]*savedGroup{}},
	}
	in.finder.Store(in.counter.Finder())
	in.log = remarks{name: name, say: o.Note}
	in.progress = progress{step: o.Progress}
	in.keys = newKeyBuilder(&in.given, &in.origin)
	in.times = newTimeKeeper(&in.given, &in.log)
	in.columns = columnChooser{given: &in.given, log: &in.log, origin: &in.origin, keys: &in.keys, times: &in.times, selected: o.Columns}
	return in
}

// add counts a row with its encoded key. The hint may be zero. The caller adds the position to the error.
func (in *collector) add(r *row, key []byte, hint traffic.Hint) *ReadError {
	if in.onSample != nil {
		in.emitSample(r, key)
		return nil
	}
	// All checks come before the first change, so that a row that --skip-bad skips leaves nothing behind.
	readErr := in.times.check(r.at)
	if readErr == nil && in.times.level == Replay {
		readErr = checkReplayed(r)
	}
	var at int64
	if readErr == nil && in.times.trace != nil && r.at.known {
		at, readErr = r.at.unixNano()
	}
	if readErr != nil {
		return readErr
	}
	if r.isSum {
		in.addSum(r)
		return nil
	}
	weighed := r
	if in.columns.weigher != nil {
		weighed = in.columns.weigher.weigh(*r)
	}
	if r.values != nil {
		readErr = in.countDerived(weighed, key, hint, at)
	} else {
		readErr = in.count(weighed, key, hint, at)
	}
	if readErr != nil {
		return readErr
	}
	if in.rows++; in.rows <= sampleRows {
		in.watchSpelling(r)
	}
	in.counts.add(r, in.rows)
	if r.isRest && r.records > in.restSize {
		in.restKey, in.restName, in.restSize = slices.Clone(key), string(r.key), r.records
		in.restIsSum = r.isNoKey
	}
	if r.observed > 0 {
		in.offsets.add(r)
	}
	return nil
}

// count adds the records of a row, or of a part of it, to one key. The time is that for the trace.
func (in *collector) count(r *row, key []byte, hint traffic.Hint, at int64) *ReadError {
	in.shrink()
	i, err := in.counter.PutFound(hint, key, r.records, r.bytes, r.tenant)
	if err != nil {
		return &ReadError{Problem: err.Error(), Err: err}
	}
	if in.given.OnRows != nil && r.records > 0 {
		in.keepRow(i, at, r.records)
	}
	if in.columns.reading.doubted {
		in.addOther(i, r.weight)
	}
	// Another key has put the records on their partitions, unless the user has selected those too.
	if r.observed > 0 && (r.values == nil || slices.Contains(in.columns.selected.roles(), partitionRole)) {
		in.notePartition(i, r)
	}
	if in.times.timeline != nil && r.at.known {
		if err := in.times.add(i, at, r, in.counter); err != nil {
			in.fail(err)
		}
	}
	return nil
}

// notePartition records the partition of a row with the given key index.
func (in *collector) notePartition(key int, r *row) {
	load := traffic.Load{Partition: r.observed - 1, Records: r.records, Bytes: r.bytes}
	if err := in.totals.Add(load); err != nil {
		in.fail(err)
	}
	in.placed.Add(key, load)
	in.noteOrder(key, r)
}

// shrink samples the keys if they exceed the memory limit. A replay needs all of them, and fails instead.
func (in *collector) shrink() {
	if in.given.Memory == nil || in.times.level == Replay {
		return
	}
	if index := in.counter.Shrink(max(1, in.given.Memory.forCounts()-in.placed.Size())); index != nil {
		// Sampling has dropped keys and renumbered the others, so everything that holds key indexes must follow. A
		// trace needs the key of every record, and cannot.
		in.keyed.sampled = true
		in.times.dropTrace()
		in.placed.Renumber(index)
		in.newest.renumber(func(i int) int { return int(index[i]) })
		in.times.timeline = in.times.timeline.Renumber(func(i int) int { return int(index[i]) })
	}
}

// emitSample passes a row to the callback of [Samples].
func (in *collector) emitSample(r *row, key []byte) {
	if r.observed == 0 {
		in.noPartition++
		return
	}
	in.rows++
	in.counts.add(r, in.rows)
	if r.values != nil {
		r.key, r.null = key, key == nil
	}
	if in.firstBad == nil {
		in.fatal = in.onSample(Sample{Key: string(r.key), Null: r.null, Partition: r.observed - 1, Records: r.records})
	}
}

// maxBadLines limits how many bad lines are counted. Beyond it, reading stops and --skip-bad is not suggested, because
// so many bad lines point to a wrong format. A higher limit would only delay the error for such a file.
const maxBadLines = 1000

// run reads the whole input. If more than SkipBad lines are bad, it returns the error for the first unskipped one.
// The error suggests --skip-bad only if that would succeed, and cannot hide a hot key.
func (in *collector) run(src *source, f format) error {
	if err := in.checkTemplate(f); err != nil {
		return err
	}
	if in.times.level != Replay && in.onSample == nil && !f.loadsOnly {
		src.memory = nil // The counter limits itself.
	}
	err := f.read(src, in)
	if in.firstBad == nil || in.otherOrder {
		return err
	}
	// In a warehouse, a column named partition often holds a date. Then every row fails, and the fix is to ignore the
	// column.
	if in.rows == 0 && in.firstBad.Field == partitionColumn && in.onSample == nil && f.columns && !f.loadsOnly &&
		f.name != ConsoleConsumer {
		names := in.columns.selected
		names.Partition = noColumn
		in.firstBad.Fix = "if the column is not a Kafka partition, ignore it with " + names.flags()
	}
	bad := in.skipped + in.badLines
	// In a table of loads, each line is a whole partition, so skipping any line would change the imbalance.
	if err == nil && in.rows > 0 && in.counts.safeToSkip(bad) && !f.loadsOnly {
		in.firstBad.skippable = bad
	}
	if in.firstBad.Field == timeColumn && (in.times.candidates != nil || f.columns && in.firstBad.skippable == 0) && !in.needsTimes() {
		fixes := []string{in.firstBad.Fix, "if the column is not the time, use " + in.times.flag(noColumn)}
		in.firstBad.Fix = strings.Join(words.NonEmpty(fixes), "; ")
	}
	return in.firstBad
}

// tolerate records a bad line, if err is not nil, and returns an error if reading must
// stop. Reading continues after a bad line so that run can count them all.
func (in *collector) tolerate(err *ReadError) error {
	if err == nil {
		return in.fatal
	}
	if in.otherOrder = in.times.dates.disprovesGuess(err); err.fatal || in.otherOrder {
		return err
	}
	in.counts.addBad(err)
	if in.skipped >= in.given.SkipBad {
		in.firstBad = cmp.Or(in.firstBad, err)
		in.badLines++
		if in.badLines > maxBadLines {
			return in.firstBad
		}
		return nil
	}
	in.skipped++
	skipped := *err
	// A note goes to standard error, which must not hold data from records.
	skipped.Text = ""
	skipped.Fix = "skipped"
	in.log.note(skipped.Error())
	return nil
}

// finish returns the traffic as it was counted.
func (in *collector) finish() (*traffic.Traffic, error) {
	in.shrink()
	keys := in.counter.Table()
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
		in.labels = in.keys.derived.labels.Table()
	}
	if in.times.candidates == nil || !in.hasOnlyTotals(keys) { // Otherwise the column describes the keys, and is not used.
		if readErr := in.checkDates(); readErr != nil {
			return nil, readErr
		}
		if err := in.checkResolution(keys); err != nil && !in.hasDateOfEachKey() {
			return nil, err
		}
	}
	in.addWarnings()
	in.warnOfPartitionNumbers(keys)
	in.warnOfTotal(in.listedKeys(keys))
	if err := in.finishTimes(keys); err != nil {
		return nil, err
	}
	if in.columns.durations {
		in.noteDurations()
	} else if in.columns.reading.doubted && (!in.columns.reading.onlyIfRegular || isRegular(in.listedKeys(keys))) {
		in.compareReadings(keys)
	}
	for _, f := range in.offsets.findings() {
		in.log.warn(f)
	}
	// If nearly every row has its own key and some column is ignored, the table may be the result of GROUP BY key, with
	// a count that was not recognised. Every key would then look equally busy. Up to 2% of the rows may repeat a key,
	// so that a few duplicates do not silence the warning. A higher share would warn about more real traces.
	const rowsPerRepeat = 50
	unique := keys.Len() >= minRows && int64(keys.Len()) >= in.rows-in.rows/rowsPerRepeat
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
	if len(in.totals) > 0 {
		t.Observed = in.observed(in.totals.Sorted())
	}
	return t, nil
}

// observed describes at least one load. Unless the input is a scan, the partition count is only a lower bound.
func (in *collector) observed(loads []traffic.Load) *traffic.Observed {
	// An export does not show empty partitions, so a topic with 12 partitions can seem to have 11. See identify.
	o := &traffic.Observed{Partitions: loads[len(loads)-1].Partition + 1, Loads: loads, Keys: in.placed}
	if in.facts.scan != nil {
		o.Partitions = max(o.Partitions, in.facts.scan.Partitions)
	}
	return o
}

// addWarnings reports the irregular rows that were counted while reading.
func (in *collector) addWarnings() {
	if in.severalTopics {
		in.log.warn(finding.Finding{Code: MixedExports, Severity: finding.Blocker})
	}
	if in.skipped > 0 {
		f := finding.Finding{Code: SkippedLines, Count: int64(in.skipped)}
		if in.counts.skippedHeavy() {
			f.Severity = finding.Blocker
		}
		in.log.warn(f)
	}
	in.warnOfSpelling()
	in.log.warnOfRows(UncountedLines, in.blank, blankLines)
	in.log.warnOfRows(QuotedNull, in.quotedNull, "")
	in.log.warnOfRows(MissingValues, in.noBytes, missingSize)
	in.log.warnOfRows(MissingValues, in.noPartition, missingPartition)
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
	if in.origin.reason == "" || in.origin.header || in.columns.selected.isSet() || len(in.totals) > 0 || n < 2 || n > maxPartitions ||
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
	case in.skipped > 0:
		err.Fix = "bad lines skipped: " + fmt.Sprint(in.skipped)
	case in.origin.header:
		err.Fix = "it has a header and no rows"
	}
	return err
}

// fail stops the reading after the current row, because of an error that SkipBad cannot skip.
func (in *collector) fail(err error) { in.fatal = fmt.Errorf("%s: %w", in.log.name, err) }
