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
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

// This file recognises CSV and TSV, finds their columns, and turns their records into rows. csvreader.go splits the
// records, and package tabular has the heuristics for the separator and the header.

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

// mustBeTable is the reason shown to the user when CSV or TSV is assumed only because the caller needs columns.
const mustBeTable = "because columns are required"

func sniffTSV(s tabular.Sample) (reason string, ok bool) {
	if t, _ := s.Table(); t.Separator != '\t' {
		return "", false
	}
	reason, ok = sniffDelimited(s, '\t')
	return cmp.Or(reason, mustBeTable), ok || s.Names.IsSet() || s.NeedsPartitions
}

func sniffCSV(s tabular.Sample) (reason string, ok bool) {
	if tabular.ExcelSeparator.Match(s.Text) {
		return "because the first line names the separator", true
	}
	separator := s.TableOr(',').Separator
	if separator == '\t' {
		return "", false
	}
	reason, ok = sniffDelimited(s, separator)
	return cmp.Or(reason, mustBeTable), ok || s.Names.IsSet() || s.NeedsPartitions
}

// sniffDelimited recognises a table by its header or by the shape of its rows. It tolerates 10% of bad rows, so
// that they are reported as errors instead of making the whole input look like bare keys.
func sniffDelimited(s tabular.Sample, separator byte) (reason string, ok bool) {
	t := s.Split(separator)
	if key := t.FindKey(s.Names); key >= 0 {
		return "because the first line names a column " + remarks.Quote(t.First()[key]), true
	}
	if s.Names.IsSet() || len(t.First()) < 2 {
		return "", false
	}
	// Without a header, only the two default layouts are recognised: user-7,120 and 2026-03-01 12:00:00,user-7.
	fits, reason := isKeyListRow, "because the second field is an integer"
	if isTraceRow(t.First()) {
		fits, reason = isTraceRow, "because the lines start with a time"
	}
	bad := celltext.CountFunc(t.Rows, func(row []string) bool { return len(row) != len(t.First()) || !fits(row) })
	if bad*tabular.RowsPerOutlier > len(t.Rows) {
		return "", false
	}
	return reason, true
}

// isTraceRow matches time,key[,tenant][,bytes]. It requires a time of day, because a date or number may be a key.
func isTraceRow(row []string) bool {
	return len(row) > 1 && len(row) <= tabular.HeaderlessWidth && celltext.IsDateTime([]byte(row[0]))
}

// isKeyListRow matches key,count[,bytes][,tenant].
func isKeyListRow(row []string) bool {
	return len(row) > 1 && len(row) <= tabular.HeaderlessWidth && celltext.IsCount(row[1])
}

// A tableReader converts CSV or TSV records to rows. It does not change after the header.
type tableReader struct {
	in            *collector
	sample        tabular.Table
	columns       tabular.ColumnIndex
	roles         []tabular.Role     // those that have a column
	keyParts      []int              // columns of the fields of a template
	countParts    []int              // columns of a count that is a range
	extras        []int              // by extra column, its position, or -1
	offset        int                // the column of the offsets, or -1
	topic         int                // likewise for the topics
	width         int                // fields per record
	parts         []tabular.CellPart // the columns from width on
	decimalCommas []int              // the columns that have them
	needsValue    bool               // the table has counts or times
	padded        []bool             // by column; see findPadding
}

func readDelimited(src *stream.Source, in *collector) error {
	s := tabular.SampleOf(src)
	s.Names = in.columns.selected
	separator := byte(',')
	if in.origin.format == TSV {
		separator = '\t'
	}
	t := s.TableOr(separator)
	// The user has chosen the format, so its separator applies. If that leaves one column although another separator
	// fits, each whole line would become a key.
	if in.origin.reason == "" && t.Separator != separator {
		found := t.Separator
		if t = s.Split(separator); len(t.First()) == 1 {
			problem := fmt.Sprintf("separated by %ss, not by %ss", separatorNames[found], separatorNames[separator])
			return src.SampleError(s.ErrorAt(s.FirstLine(), problem, "remove --input-format"))
		}
	}
	// A .csv or .tsv extension does not prove that a single unquoted column holds keys, so check the content.
	if in.origin.reason != "" && len(t.First()) == 1 && !in.columns.selected.Has(t.First(), tabular.KeyRole) &&
		!in.columns.selected.IsSet() && s.Text[0] != '"' {
		if readErr := checkKeys(s); readErr != nil {
			return src.SampleError(readErr)
		}
	}
	tabular.SkipExcelSeparator(src)
	d := &tableReader{in: in, sample: t, offset: -1, topic: -1, decimalCommas: t.UseDecimalPoints()}
	if err := d.readHeader(src); err != nil {
		return err
	}
	return stream.ReadChunks(src, in.batches(), "\n", d.fill, func(b *tableBatch) error { return d.addBatch(src, b) })
}

// readHeader finds the columns from the first record that is not blank, and consumes it if it is a header. If there is
// no valid record, it leaves the error to the caller, which then reads the same text.
func (d *tableReader) readHeader(src *stream.Source) error {
	for size := src.ChunkSize; ; {
		s := src.Peek(size)
		scanner := newCSVScanner(s.Text, d.sample.Separator, s.Whole && src.Err == io.EOF)
		found := scanner.scan()
		switch {
		case found && (len(scanner.record.raw) == 0 || len(scanner.record.fields) > 1 && tabular.IsEmptyRow(scanner.record.raw)):
			src.Consume(scanner.length)
		case found:
			err := d.start(&scanner.record, src.Line)
			if d.in.origin.header {
				src.Consume(scanner.length)
			}
			return err
		case s.Whole || scanner.err != nil:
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
	b.reset(d.in.columns.rules())
	b.starts = b.starts[:0]
	b.scanner = newCSVScanner(text, d.sample.Separator, err == io.EOF)
	record := &b.scanner.record
	for start := 0; b.scanner.scan(); start = b.scanner.length {
		if len(record.fields) < d.width {
			if n, isFooter := tabular.StatedRows(string(record.raw)); isFooter {
				b.statedRows += n
				continue
			}
		}
		if !tabular.IsEmptyRow(record.raw) || d.isRecord(b, record) {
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
	if key, quoted := record.field(min(d.columns[tabular.KeyRole], d.width-1)); len(key) > 0 || quoted || d.in.keys.isNull(nil) {
		return true
	}
	b.blank++
	return false
}

func (d *tableReader) addBatch(src *stream.Source, b *tableBatch) error {
	err := d.in.addBatch(&b.batch, func(row int, err *remarks.Error) {
		text, start := b.scanner.text, b.starts[row]
		// Errors are rare, so parsing the bad record again is cheaper than keeping the fields of every record.
		again := newCSVScanner(text[start:], d.sample.Separator, true)
		again.scan()
		err.Line = src.Line + bytes.Count(text[:start], remarks.NewlineByte)
		d.locate(&again.record, err)
	})
	if err != nil {
		return err
	}
	if readErr := b.scanner.err; readErr != nil {
		return readErr.OnLine(src.Name, src.Line+readErr.Line)
	}
	src.Pos = b.scanner.length
	src.Line += b.scanner.lines
	return nil
}

// start finds the columns from the first record and reports them to the user.
func (d *tableReader) start(first *csvRecord, line int) error {
	in := d.in
	d.width = len(first.fields)
	if readErr := d.findColumns(first.texts()); readErr != nil {
		return readErr.OnLine(in.log.Name, line)
	}
	with, header := "without", []string(nil)
	if in.origin.header {
		with = "with"
		header = first.texts()
		d.findPadding(header)
		for _, part := range d.parts {
			header = append(header, part.Name)
		}
	}
	d.needsValue = d.columns[tabular.CountRole] >= 0 || d.columns[tabular.TimeRole] >= 0 || in.keys.sums.hasTimes
	in.origin.layout = fmt.Sprintf("%s %s a header: %s", in.origin.format, with, in.columns.describe(d.columns, header))
	in.columns.reportFormat()
	if in.times.timeline == nil {
		d.columns[tabular.TimeRole] = -1
	}
	d.roles = slices.DeleteFunc(slices.Clone(tabular.RoleOrder), func(r tabular.Role) bool { return d.columns[r] < 0 })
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
func (d *tableReader) findColumns(header []string) (readErr *remarks.Error) {
	in, t := d.in, d.sample
	// The line user-7,3 usually has a count. For the caller of Samples, it has a partition.
	if in.counter.onSample != nil && !in.columns.selected.IsSet() && len(header) == 2 && celltext.IsInteger([]byte(header[1])) {
		in.columns.selected = tabular.Columns{Key: "1", Partition: "2"}
	}
	namesKey := in.columns.selected.Key == "" && in.columns.selected.Has(header, tabular.KeyRole) // as the header key,1,2 does
	isData := in.columns.selected.ByPosition() && !t.HasHeader() && !namesKey
	if isData {
		header = tabular.ColumnNumbers(len(header))
		// The methods of a table expect a header, so the numbers of the columns serve as one.
		t.Rows = slices.Concat([][]string{header}, t.Rows)
		t.Headerless = true
	}
	in.columns.selected = in.columns.selected.Resolve(header)
	if !isData && slices.Equal(t.First(), header) {
		d.parts = t.AddParts(in.columns.selected, t.NestedTimes()...)
		header = t.First()
	}
	in.columns.ignoreStalePartitions(header)
	in.columns.settleKey(t)
	// The first row may be data, and the sample can end within a very long header.
	if t.FindKey(in.columns.selected) >= 0 && slices.Equal(t.First(), header) {
		in.columns.infer(t)
	}
	hasKey := in.columns.selected.Has(header, tabular.KeyRole)
	if in.counter.onSample != nil && !(hasKey && in.columns.selected.Has(header, tabular.PartitionRole)) {
		return cmp.Or(in.columns.selected.Missing(header), in.columns.selected.NoPairError(header))
	}
	if !hasKey && !isData {
		return d.defaultColumns(header)
	}
	if !hasKey && in.columns.selected.Key == "" { // The values, and not the numbers of the columns, show which is the key.
		return d.noHeaderError()
	}
	in.origin.header = !isData
	if in.columns.selected.Named(topicMember) == tabular.Unused {
		d.topic = tabular.FindColumn(header, topicMember)
	}
	if d.width > maxFields {
		return &remarks.Error{
			Field: "header", Problem: fmt.Sprintf("%d columns, but at most %d are read", d.width, maxFields),
		}
	}
	if d.columns, readErr = in.columns.selected.Index(header, in.times.timeline != nil); readErr != nil {
		return readErr
	}
	d.keyParts = in.columns.selected.KeyParts(header)
	d.countParts = in.columns.selected.CountParts(header)
	in.columns.reading.Summed = d.countParts != nil // The sample may have been too short for infer.
	for _, name := range in.columns.selected.Extras() {
		d.extras = append(d.extras, tabular.FindName(header, name))
	}
	d.offset = tabular.FindColumn(header, offsetColumn)
	return nil
}

// defaultColumns assigns roles by position in a table that does not name its key column.
func (d *tableReader) defaultColumns(first []string) *remarks.Error {
	names := d.in.columns.selected
	switch {
	case !names.IsSet() && isTraceRow(first) && tabular.Fraction.MatchString(first[1]): // The default key would be a measurement.
	// The row 2026-03-01 00:00:00,m1,200000 from Spark or Hive fits the default time,key,tenant. Its 200,000 records
	// would count as one record of the tenant "200000".
	case !names.IsSet() && isTraceRow(first) && d.in.counter.onSample == nil && d.sample.IsGroupedWithoutHeader():
		last := strconv.Itoa(d.width)
		return &remarks.Error{
			Problem: "there is no header, and each key has one row per period, so column " + last + " may be a count",
			Fix: fmt.Sprintf("if it is, use %s; otherwise use %s", tabular.Columns{Key: "2", Time: "1", Count: last}.Flags(),
				tabular.Columns{Key: "2", Time: "1", Count: tabular.NoColumn}.Flags()),
		}
	case !names.IsSet() && isTraceRow(first):
		d.columns = tabular.NewColumnIndex([]tabular.Role{tabular.TimeRole, tabular.KeyRole, tabular.TenantRole, tabular.BytesRole}[:d.width]...)
		return nil
	case !names.IsSet() && (d.width == 1 || isKeyListRow(first) || d.width <= tabular.HeaderlessWidth && celltext.IsInteger([]byte(first[1]))):
		d.columns = tabular.NewColumnIndex(tabular.RoleOrder[:d.width]...)
		// A user who names the format has accepted its default layout.
		if d.width > 1 && d.in.origin.reason != "" {
			return d.sample.CheckKeyList()
		}
		return nil
	case d.sample.HasHeader() || names.IsSet() && !slices.ContainsFunc(first, tabular.IsNumberOrTime):
		return cmp.Or(names.Missing(first), names.NoKeyError(first))
	}
	return d.noHeaderError()
}

func (d *tableReader) noHeaderError() *remarks.Error {
	return &remarks.Error{
		Problem: "no header names the key column, the first row is " + tabular.QuoteList(d.sample.First(), tabular.ShownColumns),
		Fix:     d.sample.SuggestColumns("choose it by position"),
	}
}

func (d *tableReader) setRow(b *batch, r *row, record *csvRecord) *remarks.Error {
	if len(record.fields) != d.width {
		return d.widthError(record)
	}
	for _, role := range d.roles {
		if readErr := d.setField(b, r, role, record, d.columns[role]); readErr != nil {
			return readErr
		}
	}
	for i := 1; i < len(d.countParts); i++ { // The first part has the role.
		if readErr := d.setField(b, r, tabular.CountRole, record, d.countParts[i]); readErr != nil {
			return readErr
		}
	}
	for i, column := range d.extras {
		if column < 0 {
			continue
		}
		if readErr := d.setField(b, r, tabular.ExtraRole+tabular.Role(i), record, column); readErr != nil {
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
			if readErr := d.setField(b, r, tabular.KeyRole, record, column); readErr != nil {
				return readErr
			}
		}
		b.fieldsOf(len(b.rows)-1, len(d.keyParts))[i] = r.rawKey()
	}
	return nil
}

func (d *tableReader) setField(b *batch, r *row, role tabular.Role, record *csvRecord, column int) *remarks.Error {
	part, isPart := tabular.PartFor(d.parts, column, d.width)
	text, quoted := record.field(part.Column)
	if d.padded != nil && d.padded[part.Column] && !quoted {
		text, quoted = trimField(text)
	}
	if d.decimalCommas != nil && role != tabular.KeyRole && role != tabular.TenantRole && slices.Contains(d.decimalCommas, column) {
		text = celltext.WithDecimalPoint(text)
	}
	null := string(text) == celltext.NullText || d.in.keys.isNull(text)
	if isPart {
		text, readErr := part.Of(text, null && !quoted, role)
		return cmp.Or(readErr, b.setField(r, role, text, text == nil))
	}
	// Quotes make the marker an ordinary key. But some tools quote every field, and their nulls would be one hot key.
	if null && quoted && role == tabular.KeyRole {
		b.quotedNull++
	}
	return b.setField(r, role, text, null && !quoted)
}

// locate adds the position and the text of the field that an error names. The error has the line of the record.
func (d *tableReader) locate(record *csvRecord, err *remarks.Error) {
	if len(record.fields) != d.width {
		return
	}
	role := slices.Index(tabular.RoleNames[:], cmp.Or(err.Field, remarks.CountColumn))
	part, _ := tabular.PartFor(d.parts, max(d.columns[role], 0), d.width)
	field := part.Column
	for _, part := range map[string][]int{remarks.CountColumn: d.countParts, remarks.TimeColumn: d.extras}[err.Field] {
		if part < 0 || part >= d.width {
			continue
		}
		if text, _ := record.field(part); remarks.Quote(text) == err.Text {
			field = part
			break
		}
	}
	text, _ := record.field(field)
	line, column := remarks.Position(record.raw, int(record.fields[field].start))
	err.Line += line
	err.Column = column
	err.Text = remarks.Quote(text)
}

func (d *tableReader) widthError(record *csvRecord) *remarks.Error {
	first := "the first row has"
	if d.in.origin.header {
		first = "the header has"
	}
	var fix []string
	if len(record.fields) > d.width {
		fix = append(fix, "put a field that contains a "+separatorNames[d.sample.Separator]+" in double quotes")
	}
	if len(record.fields) == 1 {
		fix = append(fix, "if the line is a remark and not a row, remove it")
	}
	if d.in.origin.guessed && !d.in.origin.header {
		fix = append(fix, wholeLinesFix)
	}
	line, _, _ := bytes.Cut(record.raw, remarks.NewlineByte)
	return &remarks.Error{
		Text:    remarks.Quote(stream.DropCR(line)),
		Problem: fmt.Sprintf("%s, but %s %d", units.Plural(len(record.fields), "field"), first, d.width),
		Fix:     strings.Join(fix, ", or "),

		ExtraFields: len(record.fields) > d.width,
	}
}

var separatorNames = map[byte]string{',': "comma", '\t': "tab", '|': "vertical bar", ' ': "space", ';': "semicolon"}
