package ingest

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// An intake takes the rows of an input, whatever its format, into a counter, and
// keeps the account of what happened.
type intake struct {
	Options
	name         string // of the input, as messages show it
	why          string // the format was chosen; empty if the user chose it
	guessed      bool   // the format, by the content
	layout       string // what is being read, in words
	header       bool   // a header was read, so that no keys means no rows
	mayHaveCount bool   // there are unused columns and no count
	unixTimes    bool   // a time was read that cannot be mistaken for a date

	counter *profile.Counter
	loads   loadTable          // instead, if there are no keys
	use     func(Sample) error // instead, if the rows are wanted one by one
	stopped error              // what use returned
	sum     Summary
	collect *profile.Profile       // what else a profile has; nil if only keys are wanted
	trace   *workload.TraceBuilder // takes the rows, which are not counted, if there is one
	hidden  *partition.Hidden      // what is known of the keys if they are hidden
	encoded []byte                 // scratch: the bytes of the current key

	totals   profile.Totals
	placed   keyPartitions
	producer *profile.Producer // saved in a profile

	firstBad *ReadError // first bad line beyond SkipBad
	badLines int        // bad lines beyond SkipBad

	blank      int // blank lines passed over that may have been meant as empty keys
	noBytes    int // rows whose bytes are not known
	quotedNull int // quoted texts that would be null without the quotes
	emptyKeys  int // rows whose key may be null or empty
	without    int // rows without a partition, if that is wanted
}

// A row is one line of an input, taken apart.
type row struct {
	key     []byte // text
	null    bool   // the null key, whatever the text
	records int64
	bytes   int64
	tenant  []byte // only if Summary.HasTenant

	observed  int    // 1 + the partition that the record was read from, 0 if unknown
	overcount int64  // error bound of records, from a profile
	at        moment // only if a profile is collected
}

func newIntake(name string, o Options) *intake {
	return &intake{
		Options: o, name: name, counter: profile.NewCounter(), totals: profile.Totals{},
		loads: loadTable{topics: map[loadKey]map[int]*load{}},
	}
}

// note tells the user one line.
func (in *intake) note(line string) {
	if in.Note != nil {
		in.Note(line)
	}
}

// warn adds a sentence to the summary's warnings.
func (in *intake) warn(format string, args ...any) {
	in.sum.Warnings = append(in.sum.Warnings, in.name+": "+fmt.Sprintf(format, args...))
}

// announce tells which format was chosen, unless the user chose it.
func (in *intake) announce() {
	if in.why != "" {
		in.note(fmt.Sprintf("%s: reading %s, %s; --input-format overrides", in.name, in.layout, in.why))
	}
}

// isNull reports whether an unquoted text is the user's null marker.
func (in *intake) isNull(text []byte) bool {
	return in.HasNullMarker && string(text) == in.NullMarker
}

// add counts a row. The error does not say where, which only the format
// knows.
func (in *intake) add(r row) *ReadError {
	if in.use != nil {
		in.observe(r)
		return nil
	}
	key, wrong := in.keyBytes(r)
	if wrong = cmp.Or(wrong, in.checkTime(r.at)); wrong != nil {
		return wrong
	}
	if in.trace != nil {
		return in.addToTrace(key, &r)
	}
	if err := in.counter.Add(key, r.records, r.bytes, string(r.tenant)); err != nil {
		return &ReadError{Problem: err.Error(), Err: err}
	}
	if r.observed > 0 {
		in.notePartition(in.counter.Index(key), &r)
	}
	in.counter.AddError(key, r.overcount)
	in.counted(&r)
	return nil
}

// counted notes a row that was counted.
func (in *intake) counted(r *row) {
	in.sum.Rows++
	if in.collect != nil && r.at.known {
		if err := in.collect.Timeline.Add(r.at.second, r.records, r.bytes); err != nil {
			in.stopped = fmt.Errorf("%s: %w", in.name, err)
		}
	}
}

// keyBytes returns the bytes of a row's key, nil if it is null.
func (in *intake) keyBytes(r row) ([]byte, *ReadError) {
	switch {
	case r.null:
		return nil, nil
	case in.Encoding != partition.Raw && in.hidden == nil:
		encoded, err := in.Encoding.AppendKey(in.encoded[:0], string(r.key))
		if err != nil {
			return nil, &ReadError{
				Field: keyColumn, Problem: err.Error(), Err: err,
				Fix: fmt.Sprintf("--key-encoding is %s: name the one in which the keys are written", in.Encoding),
			}
		}
		in.encoded = encoded
		return encoded, nil
	case r.key == nil:
		return []byte{}, nil // the empty key, not the null key
	}
	return r.key, nil
}

// observe hands a row to whoever wants them one by one.
func (in *intake) observe(r row) {
	if r.observed == 0 {
		in.without++
		return
	}
	in.sum.Rows++
	if in.firstBad == nil {
		in.stopped = in.use(Sample{Key: string(r.key), Null: r.null, Partition: r.observed - 1})
	}
}

// maxBadLines is the number of bad lines at which reading stops without a hint to skip them.
const maxBadLines = 1000

// run reads the whole input. It reports the first bad line beyond SkipBad, and
// suggests --skip-bad only if that would succeed and keep most of the input.
func (in *intake) run(src *source, f format) error {
	err := f.read(src, in)
	if in.firstBad == nil {
		return err
	}
	if in.sum.Rows == 0 && in.firstBad.Field == partitionColumn && in.use == nil && f.columns && !f.loadsOnly && f.name != ConsoleConsumer {
		names := in.Columns
		names.Partition = noColumn
		in.firstBad.Fix = "if the column is not a Kafka partition, ignore it with --columns " + ShellQuote(names.String())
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
func (in *intake) tolerate(err *ReadError) error {
	if err == nil {
		return in.stopped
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

// finish returns the keys taken in.
func (in *intake) finish() (*partition.KeyTable, error) {
	c := in.counter
	in.sum.Keys, in.sum.HasNull, in.sum.SharedKeys = c.Len(), c.Index(nil) >= 0, c.SharedKeys()
	in.doubts()
	if c.Len() == 0 {
		return nil, in.nothing("no keys")
	}
	table := c.Table()
	in.warnOfPartitionNumbers(table)
	if in.mayHaveCount && table.Len() >= minRows && int64(table.Len()) == in.sum.Rows {
		in.warn("no key repeats and each row counts 1, so this input cannot show a hot key; if a column holds counts, choose it with --columns")
	}
	if in.hidden != nil {
		table.Hide(in.hidden)
	}
	records, _ := table.Total()
	in.sum.Observed = in.observed(table, records)
	return table, nil
}

// summary returns the account of what happened so far.
func (in *intake) summary() Summary {
	in.sum.Layout = in.layout
	return in.sum
}

// doubts adds the warnings that only the whole input gives.
func (in *intake) doubts() {
	if in.blank > 0 {
		in.warn("passed over %s; an empty key is written as two quotes", units.Plural(in.blank, "blank line"))
	}
	if in.noBytes > 0 {
		in.warn("rows without bytes, which count as 0: %d", in.noBytes)
	}
	if in.quotedNull > 0 {
		in.warn("rows whose key is written as null is, but in quotes, and counts as that text: %d", in.quotedNull)
	}
	if in.without > 0 {
		in.warn("passed over %s without a partition", units.Plural(in.without, "row"))
	}
}

// warnOfPartitionNumbers warns if the keys are exactly 0 to n-1, as in the output of kcat -f '%p\n'.
func (in *intake) warnOfPartitionNumbers(keys *partition.KeyTable) {
	const maxPartitions = 1000
	records, _ := keys.Total()
	n := keys.Len()
	if in.why == "" || in.header || in.Columns.given() || len(in.totals) > 0 || n < 2 || n > maxPartitions || records <= int64(n) {
		return
	}
	var texts []string
	for i := range n {
		texts = append(texts, strings.TrimPrefix(string(keys.Key(i)), "Partition:"))
	}
	if isSequence(texts) {
		in.warn("the keys are the numbers 0 to %d; if they are partitions, the results are wrong: use a table with the header partition,count", n-1)
	}
}

// nothing returns the error of an input in which there was nothing to find.
func (in *intake) nothing(problem string) error {
	err := &ReadError{Name: in.name, Problem: problem, Fix: "the input is empty"}
	switch {
	case in.sum.Skipped > 0:
		err.Fix = "bad lines that were skipped: " + fmt.Sprint(in.sum.Skipped)
	case in.header:
		err.Fix = "it has a header and no rows"
	}
	return err
}

// setField parses the text of a column into the row. The caller adds the position to the error.
func (in *intake) setField(r *row, column role, text []byte, null bool) (wrong *ReadError) {
	in.sum.HasBytes = in.sum.HasBytes || column == bytesRole
	in.sum.HasTenant = in.sum.HasTenant || column == tenantRole
	switch {
	case column == keyRole:
		r.key, r.null = text, null
	case column == countRole:
		r.records, wrong = parseCount(text, countColumn, "records")
	case column == bytesRole && (null || len(text) == 0):
		in.noBytes++
	case null:
	case column == bytesRole:
		r.bytes, wrong = parseCount(text, bytesColumn, "bytes")
	case column == tenantRole:
		r.tenant = text
	case column == partitionRole && len(bytes.TrimSpace(text)) > 0:
		r.observed, wrong = parsePartition(text)
		r.observed++
	case column == timeRole:
		var err error
		if r.at, err = parseTime(text); err != nil {
			return timeProblem(text, err)
		}
	}
	return wrong
}
