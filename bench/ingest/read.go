package ingest

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// Options configures reading. The zero value detects the format and uses raw keys.
type Options struct {
	Format   Format                // empty means Auto
	Encoding partition.KeyEncoding // converts the text of a key to bytes

	// Resolve, if not nil, adds the codec to a key encoding that a file names, as serde.Schemas.Resolve does.
	Resolve func(partition.KeyEncoding) (partition.KeyEncoding, error)

	// NullMarker is the text of the null key if HasNullMarker is set. It may be empty. In CSV and
	// TSV it must be unquoted, and an unquoted \N is always null. For kafka-console-consumer it
	// defaults to "null". JSON and Parquet ignore it.
	NullMarker    string
	HasNullMarker bool

	// Columns selects columns with non-standard names. It is an error for formats without columns.
	Columns Columns

	// SkipBad is the number of bad lines to skip, each with a warning. Errors that hide the start
	// of the next record, such as an unclosed quote, cannot be skipped.
	SkipBad int

	// OnRow, if set, receives every row that has a time from [ReadProfile], in input order. Its key
	// indexes are invalid if the resulting table is sampled.
	OnRow func(traffic.Row)

	// Memory limits the memory used for reading. Nil means no limit.
	Memory *MemoryLimit

	// Progress, if set, is called after each percent of a regular file from [Open].
	Progress func()

	// Note, if set, receives one-line messages during reading, such as the detected format. Calls
	// never overlap, but may come from another goroutine.
	Note func(string)
}

// A Summary describes an input after reading.
type Summary struct {
	Format Format // never Auto
	Layout string // description, such as "csv with a header: key, count"

	Rows    int64 // excludes the header, blank lines and skipped lines
	Skipped int   // see Options.SkipBad
	Keys    int   // distinct keys; 0 for partition loads and Samples

	HasBytes  bool // the input has record sizes
	HasTenant bool
	HasNull   bool

	// IntegerKeys reports that the keys have an integer type in Parquet or JSON. The key encoding
	// was applied to their decimal text.
	IntegerKeys bool

	// Observed holds the partitions of the records. It is nil if the input has none.
	Observed *Observed

	// Warnings lists reasons why results may be inaccurate.
	Warnings []string
}

// Read counts the records and bytes of each distinct key in r, and returns the keys in order of
// first occurrence. The input must be uncompressed; see [Open]. The name is used for messages and
// format detection, and "-" means standard input.
//
// Tables and JSON use the names listed for [Columns]. A table without a header is
// key,count[,bytes][,tenant], or time,key[,tenant][,bytes] if it starts with a date and time. A
// row without a count is one record. Bytes are the row's total and are not multiplied by the
// count.
//
// If the keys exceed Options.Memory, the table is sampled; see [partition.Sampling].
// Piped or compressed Parquet also needs a temporary file.
// Invalid input, or input without keys, causes a [*ReadError].
func Read(r io.Reader, name string, o Options) (*partition.KeyTable, Summary, error) {
	return read(newSource(r, name, bufferSize), name, o)
}

func read(src *source, name string, o Options) (*partition.KeyTable, Summary, error) {
	keys, _, sum, err := readEither(src, name, o)
	if err == nil && keys == nil {
		return nil, sum, noKeys(src.name, sum)
	}
	return keys, sum, err
}

// ReadEither is like [Read] but also accepts partition loads, which it sorts by topic and group.
// On success, exactly one of the first two results is non-nil.
func ReadEither(r io.Reader, name string, o Options) (*partition.KeyTable, []PartitionLoads, Summary, error) {
	return readEither(newSource(r, name, bufferSize), name, o)
}

func readEither(src *source, name string, o Options) (*partition.KeyTable, []PartitionLoads, Summary, error) {
	in, f, err := begin(src, name, o, nil)
	if err != nil {
		return nil, nil, Summary{}, err
	}
	if err := in.run(src, f); err != nil {
		return nil, nil, in.summary(), err
	}
	if f.loadsOnly {
		loads, err := in.loads.finish(in)
		return nil, loads, in.summary(), err
	}
	keys, err := in.finish()
	return keys, nil, in.summary(), err
}

// begin selects the format and returns a collector for it. If use is not nil, the collector passes
// each key and partition to use instead of counting them.
func begin(src *source, name string, o Options, use func(Sample) error) (*collector, format, error) {
	if err := o.Check(); err != nil {
		return nil, format{}, err
	}
	in := newCollector(src.name, o)
	in.onSample, src.memory = use, o.Memory
	if file, size := regularFile(src.r); file != nil && o.Progress != nil {
		src.onRead = func() {
			offset, _ := file.Seek(0, io.SeekCurrent) // An error only stops the progress reports.
			in.advance(offset, size)
		}
	}
	if _, ok := src.r.(Records); ok {
		in.sum.Format, in.layout = topicFormat.name, topicFormat.layout
		return in, topicFormat, nil
	}
	if src.skipBOM(); isUTF16(src.sample(len(utf16LittleEndian)).text) {
		return nil, format{}, &ReadError{Name: src.name, Line: 1, Problem: "this is UTF-16 text", Fix: utf16Fix}
	}
	var f format
	if o.Format == Auto || o.Format == "" {
		s := src.sample(sampleSize)
		s.names, s.needsPartitions = o.Columns, use != nil
		var readErr *ReadError
		if f, in.reason, readErr = detectFormat(s, extension(name)); readErr != nil {
			return nil, f, src.sampleError(readErr)
		}
	} else {
		var err error
		if f, err = formatNamed(o.Format); err != nil {
			return nil, f, err
		}
	}
	in.sum.Format, in.layout = f.name, f.layout
	in.guessed = in.reason != "" && in.reason != byName
	return in, f, nil
}

// noKeys is the error for partition loads where keys are required.
func noKeys(name string, sum Summary) error {
	return &ReadError{
		Name: name, Problem: "no keys",
		Fix: fmt.Sprintf("it has %s; export the keys with kcat -C -e -J, or use --input-format keys for bare keys",
			sum.Layout),
	}
}

const (
	utf16Fix          = "convert it to UTF-8: iconv -f UTF-16 -t UTF-8"
	utf16LittleEndian = "\xFF\xFE"
	utf16BigEndian    = "\xFE\xFF"
)

func isUTF16(start []byte) bool {
	return string(start) == utf16LittleEndian || string(start) == utf16BigEndian
}

// ReadProfile is like [Read] but also collects totals by partition and time. A time is RFC 3339, a
// date, or a Unix time whose unit is inferred from its size. An empty time or -1 means unknown.
//
// Use the raw key encoding if the profile will be saved.
func ReadProfile(r io.Reader, name string, o Options) (*profile.Profile, Summary, error) {
	src := newSource(r, name, bufferSize)
	in, f, err := begin(src, name, o, nil)
	if err != nil {
		return nil, Summary{}, err
	}
	in.profile = &profile.Profile{Timeline: &traffic.Timeline{}}
	if err := in.run(src, f); err != nil {
		return nil, in.summary(), err
	}
	if f.loadsOnly {
		return nil, in.summary(), noKeys(src.name, in.summary())
	}
	keys, err := in.finish()
	if err != nil {
		return nil, in.summary(), err
	}
	p := in.profile
	p.Keys, p.Encoding = keys, o.Encoding
	if records, _ := keys.Total(); p.Sources == nil {
		p.Sources = []profile.Source{{Name: strings.ToValidUTF8(name, "\uFFFD"), Records: records}}
	}
	if len(p.Timeline.Records) == 0 {
		p.Timeline = nil
	}
	if observed := in.sum.Observed; observed != nil {
		p.Partitions = observed.Totals
		p.Producer, _ = observed.producer(o.Encoding)
	}
	return p, in.summary(), nil
}

// ReadTrace reads one record per row for replay. It accepts the formats and times of
// [ReadProfile]. Rows that are out of order are sorted, with a warning. Invalid input, or a row
// without a time, causes a [*ReadError].
func ReadTrace(r io.Reader, name string, o Options) (*traffic.Traffic, Summary, error) {
	src := newSource(r, name, bufferSize)
	in, f, err := begin(src, name, o, nil)
	if err != nil {
		return nil, Summary{}, err
	}
	if f.loadsOnly {
		return nil, in.summary(), noKeys(src.name, in.summary())
	}
	in.profile, in.trace = &profile.Profile{Timeline: &traffic.Timeline{}}, traffic.Trace{}
	if err := in.run(src, f); err != nil {
		return nil, in.summary(), err
	}
	if in.sum.Rows == 0 {
		return nil, in.summary(), &ReadError{Name: src.name, Problem: "no records with a time", Fix: traceFix}
	}
	if in.late > 0 && in.scan == nil { // A scan reads several partitions in turn.
		in.warn("out-of-order rows that were sorted: %d", in.late)
	}
	in.trace.Sort()
	trace := &traffic.Traffic{Keys: in.counter.Table(), Trace: in.trace}
	in.sum.Keys = trace.Keys.Len()
	in.sum.Observed = in.observed(trace.Keys, int64(len(in.trace)))
	in.addWarnings()
	return trace, in.summary(), nil
}

const traceFix = "a trace has the columns time,key[,tenant][,bytes]; name them in a header, or with --key, --tenant and --columns"

func (t timestamp) unixNano() (int64, *ReadError) {
	const maxSecond = math.MaxInt64/int64(time.Second) - 1
	if t.second > maxSecond || t.second < -maxSecond {
		return 0, &ReadError{Problem: "the time is not between 1678 and 2262"}
	}
	return t.second*int64(time.Second) + int64(t.nano), nil
}

func (in *collector) addToTrace(key []byte, r *row) *ReadError {
	at, readErr := r.at.unixNano()
	switch {
	case !r.at.known:
		return &ReadError{Problem: "no time", Fix: traceFix}
	case readErr != nil:
		return readErr
	case r.bytes > traffic.MaxSize:
		return &ReadError{Problem: fmt.Sprintf("%d bytes exceed the maximum record size", r.bytes)}
	case r.records != 1:
		return &ReadError{
			Problem: fmt.Sprintf("%d records in one row", r.records),
			Fix:     "a trace has one row for each record: remove the count column, or repeat the row",
		}
	}
	i, err := in.counter.Put(key, 1, r.bytes, r.tenant, partition.Extra{})
	if err != nil {
		return &ReadError{Problem: err.Error(), Err: err}
	}
	if len(in.trace) > 0 && at < in.latest {
		in.late++
	} else {
		in.latest = at
	}
	tenant := in.counter.TenantIndex(r.tenant)
	in.trace = append(in.trace, traffic.Row{Time: at, Key: int32(i), Tenant: tenant, Records: 1, Bytes: r.bytes})
	in.sum.Rows++
	in.sum.HasNull = in.sum.HasNull || key == nil
	if r.observed > 0 {
		in.notePartition(i, r)
	}
	return nil
}

const partitionColumn = "partition"

// A Sample is one observed record: its key and the partition it was read from.
type Sample struct {
	Key       string // before key encoding
	Null      bool   // the key is null, and its text is ignored
	Partition int
}

// Samples calls use with the key and partition of each record. It accepts the formats of [Read]
// that have partitions, and key,partition without a header. It ignores the key encoding.
//
// Rows without a partition are skipped with a warning. Invalid input causes a [*ReadError]. An
// error from use stops reading and is returned.
func Samples(r io.Reader, name string, o Options, use func(Sample) error) (Summary, error) {
	src := newSource(r, name, bufferSize)
	in, f, err := begin(src, name, o, use)
	if err != nil {
		return Summary{}, err
	}
	if !f.hasPartitions {
		return in.summary(), &ReadError{
			Name: src.name, Problem: "no key,partition pairs",
			Fix: fmt.Sprintf("it has %s; pass lines such as user-7,3 or the output of kcat -f '%%p %%k\\n'", in.layout),
		}
	}
	if err := in.run(src, f); err != nil {
		return in.summary(), err
	}
	in.addWarnings()
	if in.sum.Rows == 0 {
		return in.summary(), &ReadError{Name: src.name, Problem: "no key,partition pairs", Fix: "pass lines such as user-7,3"}
	}
	return in.summary(), nil
}

func parsePartition(text []byte) (int, *ReadError) {
	n, ok := parseUint(text)
	if !ok || n >= math.MaxInt32 {
		return 0, &ReadError{
			Field: partitionColumn, Text: quote(text), Problem: "not a partition", Fix: "want a non-negative integer",
		}
	}
	return int(n), nil
}
