package ingest

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A collector receives the rows of one input from any format, and tracks errors and warnings.
type collector struct {
	Options
	name         string // display name of the input
	reason       string // reason for the detected format; empty if the user chose it
	guessed      bool   // the format was detected from the content
	layout       string // see Summary.Layout
	header       bool   // a header has been read
	mayHaveCount bool   // the input has ignored columns and no count column
	unixTimes    bool   // an unambiguous time has been read; see checkTime
	raw          bool   // the encoding is raw, which is slow to check for every row
	percent      int64  // calls of Progress so far

	counter  *traffic.Counter
	loads    loadTable          // for formats without keys
	onSample func(Sample) error // if set, receives the rows instead of the counter
	fatal    error              // an error that SkipBad cannot skip
	sum      Summary
	profile  *profile.Profile // collects the timeline; if nil, times are not parsed
	trace    traffic.Trace    // if not nil, receives every row
	latest   int64            // highest time in the trace
	late     int              // rows that followed one with a later time
	encoded  []byte           // buffer for the current key

	totals   profile.Totals
	pending  traffic.Load // not yet in totals
	placed   keyPartitions
	producer *profile.Producer // the producer saved in the input, if it is a profile

	scan       *profile.Scan // set for a topic, or a profile of one
	serialized bool          // the keys are the producer's bytes and need no encoding

	firstBad *ReadError // first bad line after the SkipBad allowance ran out
	badLines int        // number of bad lines after the SkipBad allowance ran out

	blank       int // skipped blank lines that could be empty keys
	noBytes     int // rows without a size
	quotedNull  int // keys that are a quoted null marker
	emptyKeys   int // rows whose key may be null or empty
	noPartition int // rows that Samples skipped because they have no partition
}

// A row is one parsed input record.
type row struct {
	key     []byte // before key encoding
	null    bool   // the key is null, and its text is ignored
	records int64
	bytes   int64
	tenant  []byte // only if Summary.HasTenant

	observed int       // 1 + the partition that the record was read from, 0 if unknown
	at       timestamp // set only for profiles and traces
}

func newCollector(name string, o Options) *collector {
	return &collector{
		Options: o, name: name, raw: o.Encoding == partition.Raw, counter: traffic.NewCounter(),
		totals: profile.Totals{}, loads: loadTable{topics: map[loadKey]map[int]*load{}},
	}
}

func (in *collector) note(line string) {
	if in.Note != nil {
		in.Note(line)
	}
}

// advance reports that done out of total units of the input have been read.
func (in *collector) advance(done, total int64) {
	for ; in.Progress != nil && in.percent < min(100, 100*done/max(1, total)); in.percent++ {
		in.Progress()
	}
}

func (in *collector) warn(format string, args ...any) {
	in.sum.Warnings = append(in.sum.Warnings, in.name+": "+fmt.Sprintf(format, args...))
}

// bySchema is the reason for a format that the file names itself, and that is therefore not in doubt.
const bySchema = "because of its schema"

// reportFormat reports the detected format to the user.
func (in *collector) reportFormat() {
	if in.reason != "" && in.reason != bySchema {
		in.note(fmt.Sprintf("%s: reading %s; format chosen %s", in.name, in.layout, in.reason))
	}
}

// isNull reports whether an unquoted text is the user's null marker.
func (in *collector) isNull(text []byte) bool {
	return in.HasNullMarker && string(text) == in.NullMarker
}

// add counts a row. The caller adds the position to the error.
func (in *collector) add(r *row) *ReadError {
	if in.onSample != nil {
		in.emitSample(r)
		return nil
	}
	key, readErr := in.keyBytes(r)
	if readErr = cmp.Or(readErr, in.checkTime(r.at)); readErr != nil {
		return readErr
	}
	if in.trace != nil {
		return in.addToTrace(key, r)
	}
	in.shrink()
	i, err := in.counter.Put(key, r.records, r.bytes, r.tenant, partition.Extra{})
	if err != nil {
		return &ReadError{Problem: err.Error(), Err: err}
	}
	if r.observed > 0 {
		in.notePartition(i, r)
	}
	in.countRow(i, r)
	if in.OnRow != nil && r.at.known {
		at, readErr := r.at.unixNano()
		if readErr != nil {
			return readErr
		}
		in.OnRow(traffic.Row{Time: at, Key: int32(i), Tenant: in.counter.TenantIndex(r.tenant), Records: r.records, Bytes: r.bytes})
	}
	return nil
}

// prefetch must be called before row i of n is added. It tells the counter the keys of the following rows. A wrong key
// only costs time.
func (in *collector) prefetch(i, n int, key func(row int) []byte) {
	if i%traffic.PrefetchKeys == 0 && in.raw {
		in.counter.Prefetch(n-i, func(j int) []byte { return key(i + j) })
	}
}

// shrink samples the keys if they exceed the memory limit.
func (in *collector) shrink() {
	if in.Memory == nil {
		return
	}
	if index := in.counter.Shrink(max(1, in.Memory.ForKeys()-in.placed.size)); index != nil {
		in.placed.renumber(index)
		if in.profile != nil {
			in.profile.Timeline = in.profile.Timeline.Renumber(func(i int) int { return int(index[i]) })
		}
	}
}

func (in *collector) countRow(key int, r *row) {
	in.sum.Rows++
	if in.profile != nil && r.at.known {
		if err := in.profile.Timeline.AddKey(r.at.second, key, r.records, r.bytes); err != nil {
			in.fatal = fmt.Errorf("%s: %w", in.name, err)
		}
	}
}

// keyBytes returns the encoded key of a row, or nil for the null key.
func (in *collector) keyBytes(r *row) ([]byte, *ReadError) {
	switch {
	case r.null:
		return nil, nil
	case !in.raw && !in.serialized:
		encoded, err := in.Encoding.AppendKey(in.encoded[:0], string(r.key))
		if err != nil {
			return nil, &ReadError{
				Field: keyColumn, Problem: err.Error(), Err: err,
				Fix: fmt.Sprintf("--key-encoding is %s: choose the encoding that matches the keys", in.Encoding),
			}
		}
		in.encoded = encoded
		return encoded, nil
	case r.key == nil:
		return []byte{}, nil // the empty key, not the null key
	}
	return r.key, nil
}

// emitSample passes a row to the callback of [Samples].
func (in *collector) emitSample(r *row) {
	if r.observed == 0 {
		in.noPartition++
		return
	}
	in.sum.Rows++
	if in.firstBad == nil {
		in.fatal = in.onSample(Sample{Key: string(r.key), Null: r.null, Partition: r.observed - 1})
	}
}

// maxBadLines limits how many bad lines are counted. Beyond it, reading stops and --skip-bad is not suggested.
const maxBadLines = 1000

// run reads the whole input. If more than SkipBad lines are bad, it returns the error for the first unskipped one.
// The error suggests --skip-bad only if that would succeed and keep most of the input.
func (in *collector) run(src *source, f format) error {
	if in.trace == nil && in.onSample == nil && !f.loadsOnly {
		src.memory = nil // The counter limits itself.
	}
	err := f.read(src, in)
	if in.firstBad == nil {
		return err
	}
	if in.sum.Rows == 0 && in.firstBad.Field == partitionColumn && in.onSample == nil && f.columns && !f.loadsOnly &&
		f.name != ConsoleConsumer {
		names := in.Columns
		names.Partition = noColumn
		in.firstBad.Fix = "if the column is not a Kafka partition, ignore it with " + names.flags()
	}
	bad := in.sum.Skipped + in.badLines
	few := int64(bad) <= (in.sum.Rows+9)/10
	if err == nil && few && !f.loadsOnly { // Skipping a partition would change the imbalance.
		if in.firstBad.Fix != "" {
			in.firstBad.Fix += ", or "
		}
		in.firstBad.Fix += fmt.Sprintf("skip bad lines with --skip-bad %d", bad)
	}
	return in.firstBad
}

// tolerate records a bad line, if err is not nil, and returns an error if reading must
// stop. Reading continues after a bad line so that run can count them all.
func (in *collector) tolerate(err *ReadError) error {
	if err == nil {
		return in.fatal
	}
	if in.sum.Skipped >= in.SkipBad {
		in.firstBad = cmp.Or(in.firstBad, err)
		if in.badLines++; in.badLines > maxBadLines {
			return in.firstBad
		}
		return nil
	}
	in.sum.Skipped++
	skipped := *err
	skipped.Fix = "skipped"
	in.sum.Warnings = append(in.sum.Warnings, skipped.Error())
	return nil
}

func (in *collector) finish() (*partition.KeyTable, error) {
	in.shrink()
	c, table := in.counter, in.counter.Table()
	in.sum.Keys, in.sum.HasNull = table.Distinct(), c.Index(nil) >= 0
	in.addWarnings()
	if c.Len() == 0 {
		return nil, in.emptyError("no keys")
	}
	for _, w := range profile.SamplingWarnings(table.Sampling()) {
		in.warn("%s", w)
	}
	in.warnOfPartitionNumbers(table)
	if in.mayHaveCount && table.Len() >= minRows && int64(table.Len()) >= in.sum.Rows-in.sum.Rows/50 {
		in.warn("few or no keys repeat and each row counts 1, " +
			"so this input cannot show a hot key; if a column holds counts, choose it with --columns count=NAME")
	}
	records, _ := table.Total()
	in.sum.Observed = in.observed(table, records)
	return table, nil
}

func (in *collector) summary() Summary {
	in.sum.Layout = in.layout
	return in.sum
}

// addWarnings reports the irregular rows that were counted while reading.
func (in *collector) addWarnings() {
	if in.blank > 0 {
		in.warn("skipped %s; write an empty key as two double quotes", units.Plural(in.blank, "blank line"))
	}
	if in.noBytes > 0 {
		in.warn("rows without a size, counted as 0 bytes: %d", in.noBytes)
	}
	if in.quotedNull > 0 {
		in.warn("quoted null markers, read as ordinary keys: %d", in.quotedNull)
	}
	if in.noPartition > 0 {
		in.warn("skipped %s without a partition", units.Plural(in.noPartition, "row"))
	}
}

// warnOfPartitionNumbers warns if the keys are exactly 0 to n-1, as in the output of kcat -f '%p\n'.
func (in *collector) warnOfPartitionNumbers(keys *partition.KeyTable) {
	const maxPartitions = 1000
	records, _ := keys.Total()
	n := keys.Len()
	if in.reason == "" || in.header || in.Columns.isSet() || len(in.totals) > 0 || n < 2 || n > maxPartitions ||
		records <= int64(n) {
		return
	}
	var texts []string
	for i := range n {
		texts = append(texts, strings.TrimPrefix(string(keys.Key(i)), "Partition:"))
	}
	if isSequence(texts) {
		in.warn("the keys are the numbers 0 to %d; "+
			"if they are partitions, the results are wrong: use a table with the header partition,count", n-1)
	}
}

// emptyError explains why an input produced no rows.
func (in *collector) emptyError(problem string) error {
	err := &ReadError{Name: in.name, Problem: problem, Fix: "the input is empty"}
	switch {
	case in.sum.Skipped > 0:
		err.Fix = "bad lines skipped: " + fmt.Sprint(in.sum.Skipped)
	case in.header:
		err.Fix = "it has a header and no rows"
	}
	return err
}

// setField parses the text of a column into the row. The caller adds the position to the error.
func (in *collector) setField(r *row, column role, text []byte, null bool) (readErr *ReadError) {
	in.sum.HasBytes = in.sum.HasBytes || column == bytesRole
	in.sum.HasTenant = in.sum.HasTenant || column == tenantRole
	switch {
	case column == keyRole:
		r.key, r.null = text, null
	case column == countRole:
		r.records, readErr = parseCount(text, countColumn, "records")
	case column == bytesRole && (null || len(text) == 0):
		in.noBytes++
	case null:
	case column == bytesRole:
		r.bytes, readErr = parseCount(text, bytesColumn, "bytes")
	case column == tenantRole:
		r.tenant = text
	case column == partitionRole && len(bytes.TrimSpace(text)) > 0:
		r.observed, readErr = parsePartition(text)
		r.observed++
	case column == timeRole:
		var err error
		if r.at, err = parseTime(text); err != nil {
			return timeError(text, err)
		}
	}
	return readErr
}
