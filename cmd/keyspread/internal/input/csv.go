package input

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
)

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

// nullText is how database exports write null in CSV and TSV. In quotes, it is ordinary text.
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
	if !ok {
		return s.split(separator)
	}
	if _, named := s.names.find(t.first(), keyRole); named && t.hasHeader() || s.names.isSet() ||
		excelSeparator.Match(s.text) {
		return t
	}
	return s.split(separator)
}

// sniffDelimited recognises a table by its header or by the shape of its rows. It tolerates 10% of bad rows, so
// that they are reported as errors instead of making the whole input look like bare keys.
func sniffDelimited(s sample, separator byte) (reason string, ok bool) {
	t := s.split(separator)
	if name, ok := s.names.find(t.first(), keyRole); ok {
		return "because the first line names a column " + quote([]byte(name)), true
	}
	if s.names.isSet() || len(t.first()) < 2 {
		return "", false
	}
	fits, reason := isKeyListRow, "because the second field is an integer"
	if isTraceRow(t.first()) {
		fits, reason = isTraceRow, "because the lines start with a time"
	}
	bad := 0
	for _, row := range t.rows {
		if len(row) != len(t.first()) || !fits(row) {
			bad++
		}
	}
	if bad*10 > len(t.rows) {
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

// A tableReader converts CSV or TSV records to rows.
type tableReader struct {
	*csvRecord // the current record
	in         *collector
	sample     table
	columns    columnIndex
	keyParts   []int // columns of a composite key
	offset     int   // 1 + the column of the offsets, or 0
	topic      int   // likewise for the topics
	width      int   // fields per record; 0 before the first record
}

func readDelimited(src *source, in *collector) error {
	s := src.sample(sampleSize)
	s.names = in.Columns
	separator := byte(',')
	if in.format == TSV {
		separator = '\t'
	}
	t := s.tableOr(separator)
	if in.reason == "" && t.separator != separator {
		found := t.separator
		if t = s.split(separator); len(t.first()) == 1 {
			problem := fmt.Sprintf("separated by %ss, not by %ss", separatorName(found), separatorName(separator))
			return src.sampleError(s.errorAt(s.firstLine(), problem, "remove --input-format"))
		}
	}
	// A .csv or .tsv extension does not prove that a single unquoted column holds keys, so check the content.
	if _, named := in.Columns.find(t.first(), keyRole); in.reason != "" && len(t.first()) == 1 && !named &&
		!in.Columns.isSet() && s.text[0] != '"' {
		if readErr := s.checkKeys(); readErr != nil {
			return src.sampleError(readErr)
		}
	}
	src.skipExcelSeparator()
	d := &tableReader{in: in, sample: t}
	parse := func(b *csvBatch, text []byte, err error) { b.parse(text, t.separator, err == io.EOF) }
	return readChunks(src, "\n", parse, func(b *csvBatch) error { return d.addBatch(src, b) })
}

func (d *tableReader) addBatch(src *source, b *csvBatch) error {
	key := func(i int) []byte {
		r := &b.records[i]
		text, _ := r.field(min(d.columns[keyRole], len(r.fields)-1))
		return text
	}
	for i := range b.records {
		d.in.prefetch(i, len(b.records), key)
		b.records[i].line += src.line
		if err := d.add(&b.records[i]); err != nil {
			return err
		}
	}
	if b.err != nil {
		b.err.Name, b.err.Line = src.name, src.line+b.err.Line
		return b.err
	}
	src.pos, src.line = b.length, src.line+b.lines
	return nil
}

func (d *tableReader) add(record *csvRecord) error {
	d.csvRecord = record
	// In a single column, databases write the null key as a blank line and the empty key as "".
	if len(d.raw) == 0 && (d.width != 1 || !d.in.isNull(nil)) {
		if d.width == 1 {
			d.in.blank++
		}
		return nil
	}
	if d.width == 0 {
		d.width = len(d.fields)
		if err := d.start(d.sample); err != nil || d.in.header {
			return err
		}
	}
	return d.in.tolerate(d.row())
}

// start finds the columns from the first record and reports them to the user.
func (d *tableReader) start(t table) error {
	in := d.in
	readErr := d.findColumns(t)
	if readErr != nil {
		readErr.Name, readErr.Line = d.in.name, d.line
		return readErr
	}
	with, header := "without", []string(nil)
	if in.header {
		with = "with"
		header = d.texts()
	}
	in.layout = fmt.Sprintf("%s %s a header: %s", in.format, with, in.describe(d.columns, header))
	in.reportFormat()
	if in.timeline == nil {
		d.columns[timeRole] = -1
	}
	return nil
}

// findColumns sets the columns from the header, from the user's positions or by default.
func (d *tableReader) findColumns(t table) (readErr *ReadError) {
	in := d.in
	header := d.texts()
	if in.onSample != nil && !in.Columns.isSet() && len(header) == 2 && isInteger([]byte(header[1])) {
		in.Columns = Columns{Key: "1", Partition: "2"}
	}
	isData := in.Columns.byPosition() && !t.hasHeader()
	if isData {
		header = columnNumbers(len(header))
	}
	in.Columns = in.Columns.resolve(header)
	in.ignoreStalePartitions(header)
	_, hasKey := in.Columns.find(header, keyRole)
	if _, ok := in.Columns.find(header, partitionRole); in.onSample != nil && !(ok && hasKey) {
		return cmp.Or(in.Columns.missing(header), in.Columns.noPairError(header))
	}
	if !hasKey && !isData {
		return d.defaultColumns(header)
	}
	in.header = !isData
	if in.Columns.named(topicMember) == unused {
		d.topic = 1 + slices.Index(header, topicMember)
	}
	if len(d.fields) > maxFields {
		return &ReadError{
			Field: "header", Problem: fmt.Sprintf("%d columns, but at most %d are read", len(d.fields), maxFields),
		}
	}
	if d.columns, readErr = in.Columns.index(header, in.timeline != nil); readErr != nil {
		return readErr
	}
	d.keyParts = in.Columns.keyParts(header)
	d.offset = 1 + findColumn(header, offsetColumn)
	padded := func(cell string) bool { return cell != strings.TrimSpace(cell) }
	if cells := t.column(d.columns[keyRole]); len(cells) > 1 && every(cells[1:], padded) {
		in.warn(finding.Finding{Code: DecoratedKeys, Other: "spaces"})
	}
	if in.reason != "" && in.onSample == nil && !in.Candidate {
		return t.checkUnusedCount(header, d.columns[keyRole], in.Columns)
	}
	return nil
}

// defaultColumns assigns roles by position in a table that does not name its key column.
func (d *tableReader) defaultColumns(first []string) *ReadError {
	names := d.in.Columns
	switch {
	case !names.isSet() && isTraceRow(first):
		d.columns = newColumnIndex([]role{timeRole, keyRole, tenantRole, bytesRole}[:d.width]...)
		return nil
	case !names.isSet() && (d.width == 1 || isKeyListRow(first) || d.width <= headerlessWidth && isInteger([]byte(first[1]))):
		d.columns = newColumnIndex(roleOrder[:d.width]...)
		if d.width > 1 && d.in.reason != "" {
			return d.sample.checkKeyList()
		}
		return nil
	case d.sample.hasHeader() || names.isSet() && !slices.ContainsFunc(first, isNumberOrTime):
		return cmp.Or(names.missing(first), names.noKeyError(first))
	}
	return &ReadError{
		Problem: "no header names the key column, the first row is " + quoteList(first, shownColumns),
		Fix:     "choose it by position, as in " + d.sample.suggestColumns(),
	}
}

func (d *tableReader) row() *ReadError {
	if len(d.fields) != d.width {
		return d.widthError()
	}
	r := row{records: 1}
	for _, role := range roleOrder {
		i := d.columns[role]
		if i < 0 {
			continue
		}
		text, null := d.value(i, role)
		if readErr := d.in.setField(&r, role, text, null); readErr != nil {
			return d.fieldError(i, readErr)
		}
	}
	if d.topic > 0 {
		text, _ := d.field(d.topic - 1)
		d.in.noteTopic(text)
	}
	if d.offset > 0 {
		text, _ := d.field(d.offset - 1)
		r.setOffset(text)
	}
	if d.keyParts != nil {
		var key compositeKey
		key.add(&r)
		for _, i := range d.keyParts[1:] {
			r.key, r.null = d.value(i, keyRole)
			key.add(&r)
		}
		key.set(&r)
	}
	if readErr := d.in.add(&r); readErr != nil {
		role := slices.Index(roleNames[:], cmp.Or(readErr.Field, countColumn))
		return d.fieldError(max(d.columns[role], 0), readErr)
	}
	return nil
}

// value returns the text of a field, and whether it stands for null.
func (d *tableReader) value(column int, r role) (text []byte, null bool) {
	text, quoted := d.field(column)
	null = string(text) == nullText || d.in.isNull(text)
	if null && quoted && r == keyRole {
		d.in.quotedNull++
	}
	return text, null && !quoted
}

// fieldError adds the position and text of a field to err.
func (d *tableReader) fieldError(column int, err *ReadError) *ReadError {
	text, _ := d.field(column)
	line, offset := position(d.raw, int(d.fields[column].start))
	err.Name = d.in.name
	err.Line = d.line + line
	err.Column = offset
	err.Text = quote(text)
	return err
}

func (d *tableReader) widthError() *ReadError {
	first := "the first row has"
	if d.in.header {
		first = "the header has"
	}
	var fix []string
	if len(d.fields) > d.width {
		fix = append(fix, "put a field that contains a "+separatorName(d.sample.separator)+" in double quotes")
	}
	if d.in.guessed && !d.in.header {
		fix = append(fix, "read whole lines as keys with --input-format keys")
	}
	record, _, _ := bytes.Cut(d.raw, newlineByte)
	return &ReadError{
		Name: d.in.name, Line: d.line, Text: quote(dropCR(record)),
		Problem: fmt.Sprintf("%s, but %s %d", units.Plural(len(d.fields), "field"), first, d.width),
		Fix:     strings.Join(fix, ", or "),

		extraFields: len(d.fields) > d.width,
	}
}

func separatorName(separator byte) string {
	switch separator {
	case '\t':
		return "tab"
	case '|':
		return "vertical bar"
	case ' ':
		return "space"
	case ';':
		return "semicolon"
	}
	return "comma"
}
