package formats

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// This file recognises CSV and TSV, finds their columns, and turns their records into rows. csvreader.go splits the
// records, and table.go has the heuristics for the separator and the header.

var csvFormat = format{
	name:          CSV,
	columns:       true,
	extensions:    []string{".csv"},
	sniff:         sniffCSV,
	read:          readDelimited,
	hasPartitions: true,
}

var tsvFormat = format{
	name:          TSV,
	columns:       true,
	extensions:    []string{".tsv"},
	sniff:         sniffTSV,
	read:          readDelimited,
	hasPartitions: true,
}

// nullText is how MySQL's INTO OUTFILE, PostgreSQL's COPY in text format and Hive write null. Read as text, all records
// without a key would form one false hot key. In quotes, it is ordinary text.
const nullText = `\N`

// mustBeTable is the reason shown to the user when CSV or TSV is assumed only because the caller needs columns.
const mustBeTable = "because columns are required"

func sniffTSV(s sample) (reason string, ok bool) {
	if t, _ := s.table(); t.separator != '\t' {
		return "", false
	}
	reason, ok = sniffDelimited(s, '\t')
	return cmp.Or(reason, mustBeTable), ok || s.names.isSet() || s.needsPartitions
}

func sniffCSV(s sample) (reason string, ok bool) {
	if excelSeparator.Match(s.text) {
		return "because the first line names the separator", true
	}
	separator := s.tableOr(',').separator
	if separator == '\t' {
		return "", false
	}
	reason, ok = sniffDelimited(s, separator)
	return cmp.Or(reason, mustBeTable), ok || s.names.isSet() || s.needsPartitions
}

// tableOr splits the sample at the detected separator if a header, selected columns or a "sep=" line shows that the input
// is a table. Otherwise it uses the given separator, because a line such as a|7 may be a single key.
func (s sample) tableOr(separator byte) table {
	t, ok := s.table()
	if ok && (s.names.isSet() || excelSeparator.Match(s.text) || t.hasHeader() && t.findKey(s.names) >= 0) {
		return t
	}
	return s.split(separator)
}

// sniffDelimited recognises a table by its header or by the shape of its rows. It tolerates 10% of bad rows, so
// that they are reported as errors instead of making the whole input look like bare keys.
func sniffDelimited(s sample, separator byte) (reason string, ok bool) {
	t := s.split(separator)
	if key := t.findKey(s.names); key >= 0 {
		return "because the first line names a column " + quote(t.first()[key]), true
	}
	if s.names.isSet() || len(t.first()) < 2 {
		return "", false
	}
	// Without a header, only the two default layouts are recognised: user-7,120 and 2026-03-01 12:00:00,user-7.
	fits, reason := isKeyListRow, "because the second field is an integer"
	if isTraceRow(t.first()) {
		fits, reason = isTraceRow, "because the lines start with a time"
	}
	bad := countFunc(t.rows, func(row []string) bool { return len(row) != len(t.first()) || !fits(row) })
	if bad*rowsPerOutlier > len(t.rows) {
		return "", false
	}
	return reason, true
}

// isTraceRow matches time,key[,tenant][,bytes]. It requires a time of day, because a date or number may be a key.
func isTraceRow(row []string) bool {
	return len(row) > 1 && len(row) <= headerlessWidth && isDateTime([]byte(row[0]))
}

// isKeyListRow matches key,count[,bytes][,tenant].
func isKeyListRow(row []string) bool {
	return len(row) > 1 && len(row) <= headerlessWidth && isCount(row[1])
}

// A tableReader converts CSV or TSV records to rows. It does not change after the header.
type tableReader struct {
	in            *collector
	sample        table
	columns       columnIndex
	roles         []role     // those that have a column
	keyParts      []int      // columns of the fields of a template
	countParts    []int      // columns of a count that is a range
	offset        int        // the column of the offsets, or -1
	topic         int        // likewise for the topics
	width         int        // fields per record
	parts         []cellPart // the columns from width on
	decimalCommas []int      // the columns that have them
	needsValue    bool       // the table has counts or times
	padded        []bool     // by column; see findPadding
}

func readDelimited(src *source, in *collector) error {
	s := src.sample(sampleSize)
	s.names = in.columns.selected
	separator := byte(',')
	if in.origin.format == TSV {
		separator = '\t'
	}
	t := s.tableOr(separator)
	// The user has chosen the format, so its separator applies. If that leaves one column although another separator
	// fits, each whole line would become a key.
	if in.origin.reason == "" && t.separator != separator {
		found := t.separator
		if t = s.split(separator); len(t.first()) == 1 {
			problem := fmt.Sprintf("separated by %ss, not by %ss", separatorNames[found], separatorNames[separator])
			return src.sampleError(s.errorAt(s.firstLine(), problem, "remove --input-format"))
		}
	}
	// A .csv or .tsv extension does not prove that a single unquoted column holds keys, so check the content.
	if in.origin.reason != "" && len(t.first()) == 1 && !in.columns.selected.has(t.first(), keyRole) &&
		!in.columns.selected.isSet() && s.text[0] != '"' {
		if readErr := s.checkKeys(); readErr != nil {
			return src.sampleError(readErr)
		}
	}
	src.skipExcelSeparator()
	d := &tableReader{in: in, sample: t, offset: -1, topic: -1, decimalCommas: t.useDecimalPoints()}
	if err := d.readHeader(src); err != nil {
		return err
	}
	return readChunks(src, in.batches(), "\n", d.fill, func(b *tableBatch) error { return d.addBatch(src, b) })
}

// readHeader finds the columns from the first record that is not blank, and consumes it if it is a header. If there is
// no valid record, it leaves the error to the caller, which then reads the same text.
func (d *tableReader) readHeader(src *source) error {
	for size := src.chunkSize; ; {
		s := src.sample(size)
		scanner := newCSVScanner(s.text, d.sample.separator, s.whole && src.err == io.EOF)
		found := scanner.scan()
		switch {
		case found && (len(scanner.record.raw) == 0 || len(scanner.record.fields) > 1 && isEmptyRow(scanner.record.raw)):
			src.consume(scanner.length)
		case found:
			err := d.start(&scanner.record, src.line)
			if d.in.origin.header {
				src.consume(scanner.length)
			}
			return err
		case s.whole || scanner.err != nil:
			return nil
		default:
			// The first record is longer than the sample.
			size *= 2
		}
	}
}

// A tableBatch has one row for each record of a chunk.
type tableBatch struct {
	batch
	scanner *csvScanner
	starts  []int32 // by row, the offset of its record
}

func (d *tableReader) fill(b *tableBatch, text []byte, err error) {
	b.reset(d.in.columns.reading.weighting, d.in.times.dates.order)
	b.starts = b.starts[:0]
	b.scanner = newCSVScanner(text, d.sample.separator, err == io.EOF)
	record := &b.scanner.record
	for start := 0; b.scanner.scan(); start = b.scanner.length {
		if !isEmptyRow(record.raw) || d.isRecord(b, record) {
			r := b.newRow()
			r.err = d.setRow(&b.batch, r, record)
			b.starts = append(b.starts, int32(start))
		}
	}
	d.in.findKeys(&b.batch)
}

// isRecord reports whether a row that looks empty is a record, and not an unused row of a spreadsheet. A record needs its count
// or its time. In a table without those, databases write the null key as nothing, and the empty key as "".
func (d *tableReader) isRecord(b *tableBatch, record *csvRecord) bool {
	if len(record.fields) != d.width || d.needsValue || bytes.HasPrefix(record.raw, []byte("`")) {
		return false
	}
	if key, quoted := record.field(min(d.columns[keyRole], d.width-1)); len(key) > 0 || quoted || d.in.keys.isNull(nil) {
		return true
	}
	b.blank++
	return false
}

func (d *tableReader) addBatch(src *source, b *tableBatch) error {
	err := d.in.addBatch(&b.batch, func(row int, err *ReadError) {
		text, start := b.scanner.text, b.starts[row]
		// Errors are rare, so parsing the bad record again is cheaper than keeping the fields of every record.
		again := newCSVScanner(text[start:], d.sample.separator, true)
		again.scan()
		err.Line = src.line + bytes.Count(text[:start], newlineByte)
		d.locate(&again.record, err)
	})
	if err != nil {
		return err
	}
	if readErr := b.scanner.err; readErr != nil {
		return readErr.onLine(src.name, src.line+readErr.Line)
	}
	src.pos = b.scanner.length
	src.line += b.scanner.lines
	return nil
}

// start finds the columns from the first record and reports them to the user.
func (d *tableReader) start(first *csvRecord, line int) error {
	in := d.in
	d.width = len(first.fields)
	if readErr := d.findColumns(first.texts()); readErr != nil {
		return readErr.onLine(in.log.name, line)
	}
	with, header := "without", []string(nil)
	if in.origin.header {
		with = "with"
		header = first.texts()
		d.findPadding(header)
		for _, part := range d.parts {
			header = append(header, part.name)
		}
	}
	d.needsValue = d.columns[countRole] >= 0 || d.columns[timeRole] >= 0 || in.keys.sums.hasTimes
	in.origin.layout = fmt.Sprintf("%s %s a header: %s", in.origin.format, with, in.columns.describe(d.columns, header))
	in.columns.reportFormat()
	if in.times.timeline == nil {
		d.columns[timeRole] = -1
	}
	d.roles = slices.DeleteFunc(slices.Clone(roleOrder), func(r role) bool { return d.columns[r] < 0 })
	return nil
}

// findPadding notes the columns whose names have spaces around them. A person types "time, key", or aligns the columns, so the
// spaces around the cells of such a column are not theirs either.
func (d *tableReader) findPadding(header []string) {
	for i, name := range header {
		if name != strings.TrimSpace(name) {
			d.padded = append(d.padded, make([]bool, len(header)-len(d.padded))...)
			d.padded[i] = true
		}
	}
}

// findColumns sets the columns from the header, from the user's positions or by default.
func (d *tableReader) findColumns(header []string) (readErr *ReadError) {
	in, t := d.in, d.sample
	// The line user-7,3 usually has a count. For the caller of Samples, it has a partition.
	if in.counter.onSample != nil && !in.columns.selected.isSet() && len(header) == 2 && isInteger([]byte(header[1])) {
		in.columns.selected = Columns{Key: "1", Partition: "2"}
	}
	namesKey := in.columns.selected.Key == "" && in.columns.selected.has(header, keyRole) // as the header key,1,2 does
	isData := in.columns.selected.byPosition() && !t.hasHeader() && !namesKey
	if isData {
		header = columnNumbers(len(header))
		// The methods of a table expect a header, so the numbers of the columns serve as one.
		t.rows = slices.Concat([][]string{header}, t.rows)
		t.headerless = true
	}
	in.columns.selected = in.columns.selected.resolve(header)
	if !isData && slices.Equal(t.first(), header) {
		d.parts = t.addParts(in.columns.selected)
		header = t.first()
	}
	in.columns.ignoreStalePartitions(header)
	in.columns.settleKey(t)
	// The first row may be data, and the sample can end within a very long header.
	if t.findKey(in.columns.selected) >= 0 && slices.Equal(t.first(), header) {
		in.columns.infer(t)
	}
	hasKey := in.columns.selected.has(header, keyRole)
	if in.counter.onSample != nil && !(hasKey && in.columns.selected.has(header, partitionRole)) {
		return cmp.Or(in.columns.selected.missing(header), in.columns.selected.noPairError(header))
	}
	if !hasKey && !isData {
		return d.defaultColumns(header)
	}
	if !hasKey && in.columns.selected.Key == "" { // The values, and not the numbers of the columns, show which is the key.
		return d.noHeaderError()
	}
	in.origin.header = !isData
	if in.columns.selected.named(topicMember) == unused {
		d.topic = findColumn(header, topicMember)
	}
	if d.width > maxFields {
		return &ReadError{
			Field: "header", Problem: fmt.Sprintf("%d columns, but at most %d are read", d.width, maxFields),
		}
	}
	if d.columns, readErr = in.columns.selected.index(header, in.times.timeline != nil); readErr != nil {
		return readErr
	}
	d.keyParts = in.columns.selected.keyParts(header)
	d.countParts = in.columns.selected.countParts(header)
	in.columns.reading.summed = d.countParts != nil // The sample may have been too short for infer.
	d.offset = findColumn(header, offsetColumn)
	return nil
}

// defaultColumns assigns roles by position in a table that does not name its key column.
func (d *tableReader) defaultColumns(first []string) *ReadError {
	names := d.in.columns.selected
	switch {
	case !names.isSet() && isTraceRow(first) && fraction.MatchString(first[1]): // The default key would be a measurement.
	// The row 2026-03-01 00:00:00,m1,200000 from Spark or Hive fits the default time,key,tenant. Its 200,000 records
	// would count as one record of the tenant "200000".
	case !names.isSet() && isTraceRow(first) && d.in.counter.onSample == nil && d.sample.isGroupedWithoutHeader():
		last := strconv.Itoa(d.width)
		return &ReadError{
			Problem: "there is no header, and each key has one row per period, so column " + last + " may be a count",
			Fix: fmt.Sprintf("if it is, use %s; otherwise use %s", Columns{Key: "2", Time: "1", Count: last}.flags(),
				Columns{Key: "2", Time: "1", Count: noColumn}.flags()),
		}
	case !names.isSet() && isTraceRow(first):
		d.columns = newColumnIndex([]role{timeRole, keyRole, tenantRole, bytesRole}[:d.width]...)
		return nil
	case !names.isSet() && (d.width == 1 || isKeyListRow(first) || d.width <= headerlessWidth && isInteger([]byte(first[1]))):
		d.columns = newColumnIndex(roleOrder[:d.width]...)
		// A user who names the format has accepted its default layout.
		if d.width > 1 && d.in.origin.reason != "" {
			return d.sample.checkKeyList()
		}
		return nil
	case d.sample.hasHeader() || names.isSet() && !slices.ContainsFunc(first, isNumberOrTime):
		return cmp.Or(names.missing(first), names.noKeyError(first))
	}
	return d.noHeaderError()
}

func (d *tableReader) noHeaderError() *ReadError {
	return &ReadError{
		Problem: "no header names the key column, the first row is " + quoteList(d.sample.first(), shownColumns),
		Fix:     d.sample.suggestColumns("choose it by position"),
	}
}

func (d *tableReader) setRow(b *batch, r *row, record *csvRecord) *ReadError {
	if len(record.fields) != d.width {
		return d.widthError(record)
	}
	for _, role := range d.roles {
		if readErr := d.setField(b, r, role, record, d.columns[role]); readErr != nil {
			return readErr
		}
	}
	for i := 1; i < len(d.countParts); i++ { // The first part has the role.
		if readErr := d.setField(b, r, countRole, record, d.countParts[i]); readErr != nil {
			return readErr
		}
	}
	// The topic and the offset have no role in the counts. They only show whether the export is complete and from one
	// topic.
	if d.topic >= 0 {
		text, _ := record.field(d.topic)
		b.noteTopic(text)
	}
	if d.offset >= 0 {
		text, _ := record.field(d.offset)
		r.setOffset(text)
	}
	for i, column := range d.keyParts {
		if i > 0 { // The first part has the role.
			if readErr := d.setField(b, r, keyRole, record, column); readErr != nil {
				return readErr
			}
		}
		b.fieldsOf(len(b.rows)-1, len(d.keyParts))[i] = r.rawKey()
	}
	return nil
}

func (d *tableReader) setField(b *batch, r *row, role role, record *csvRecord, column int) *ReadError {
	part, isPart := partFor(d.parts, column, d.width)
	text, quoted := record.field(part.column)
	if d.padded != nil && d.padded[part.column] && !quoted {
		text, quoted = trimField(text)
	}
	if d.decimalCommas != nil && role != keyRole && role != tenantRole && slices.Contains(d.decimalCommas, column) {
		text = withDecimalPoint(text)
	}
	null := string(text) == nullText || d.in.keys.isNull(text)
	if isPart {
		text, readErr := part.of(text, null && !quoted, role)
		return cmp.Or(readErr, b.setField(r, role, text, text == nil))
	}
	// Quotes make the marker an ordinary key. But some tools quote every field, and their nulls would be one hot key.
	if null && quoted && role == keyRole {
		b.quotedNull++
	}
	return b.setField(r, role, text, null && !quoted)
}

// locate adds the position and the text of the field that an error names. The error has the line of the record.
func (d *tableReader) locate(record *csvRecord, err *ReadError) {
	if len(record.fields) != d.width {
		return
	}
	role := slices.Index(roleNames[:], cmp.Or(err.Field, countColumn))
	part, _ := partFor(d.parts, max(d.columns[role], 0), d.width)
	field := part.column
	for _, part := range d.countParts {
		if text, _ := record.field(part); err.Field == countColumn && quote(text) == err.Text {
			field = part
			break
		}
	}
	text, _ := record.field(field)
	line, column := position(record.raw, int(record.fields[field].start))
	err.Line += line
	err.Column = column
	err.Text = quote(text)
}

func (d *tableReader) widthError(record *csvRecord) *ReadError {
	first := "the first row has"
	if d.in.origin.header {
		first = "the header has"
	}
	var fix []string
	if len(record.fields) > d.width {
		fix = append(fix, "put a field that contains a "+separatorNames[d.sample.separator]+" in double quotes")
	}
	if len(record.fields) == 1 {
		fix = append(fix, "if the line is a remark and not a row, remove it")
	}
	if d.in.origin.guessed && !d.in.origin.header {
		fix = append(fix, wholeLinesFix)
	}
	line, _, _ := bytes.Cut(record.raw, newlineByte)
	return &ReadError{
		Text:    quote(dropCR(line)),
		Problem: fmt.Sprintf("%s, but %s %d", units.Plural(len(record.fields), "field"), first, d.width),
		Fix:     strings.Join(fix, ", or "),

		extraFields: len(record.fields) > d.width,
	}
}

var separatorNames = map[byte]string{',': "comma", '\t': "tab", '|': "vertical bar", ' ': "space", ';': "semicolon"}
