package ingest

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
)

var csvFormat = format{
	name:       CSV,
	columns:    true,
	extensions: []string{".csv"},
	sniff:      sniffCSV,
	read:       readDelimited,
	samples:    true,
}

var tsvFormat = format{
	name:       TSV,
	columns:    true,
	extensions: []string{".tsv"},
	sniff:      sniffTSV,
	read:       readDelimited,
	samples:    true,
}

// nullText is, without quotes, the null key in CSV and TSV, as the dumps of
// databases and warehouses write it.
const nullText = `\N`

// mustBeTable is the reason for reading a table when the caller needs columns.
const mustBeTable = "because columns are required"

func sniffTSV(s sample) (why string, ok bool) {
	if t, _ := s.table(); t.separator != '\t' {
		return "", false
	}
	why, ok = sniffDelimited(s, '\t')
	return cmp.Or(why, mustBeTable), ok || s.names.given() || s.observed
}

func sniffCSV(s sample) (why string, ok bool) {
	if excelSeparator.Match(s.text) {
		return "because the first line names the separator", true
	}
	separator := s.tableOr(',').separator
	if separator == '\t' {
		return "", false
	}
	why, ok = sniffDelimited(s, separator)
	return cmp.Or(why, mustBeTable), ok || s.names.given() || s.observed
}

// tableOr splits the sample at separator, unless the header or the user's columns show
// that it has another one. Without those, a line such as a|7 may be one key.
func (s sample) tableOr(separator byte) table {
	t, ok := s.table()
	if !ok {
		return s.split(separator)
	}
	if _, named := s.names.find(t.first(), keyRole); named && t.hasHeader() || s.names.given() || excelSeparator.Match(s.text) {
		return t
	}
	return s.split(separator)
}

// sniffDelimited recognises records by a header, which there must be if the user has
// named columns, or, without one, by every line
// having the same few fields with a number in the second, or a time in the first.
// In a longer list one line in ten may be
// bad: it is an error then, where to read every line as a key would be a silent one.
func sniffDelimited(s sample, separator byte) (why string, ok bool) {
	cut := splitter{separator: separator}
	fits, what := (*splitter).isKeyList, "the second field of %s line is a whole number"
	records, misfits, width := 0, 0, 0
	for rest := s.text; len(rest) > 0; {
		n, wrong := cut.cut(rest, s.whole)
		if wrong != nil {
			return "", false
		}
		if n == 0 { // the sample ends within this record
			break
		}
		rest = rest[n:]
		if cut.blank() {
			continue
		}
		if records == 0 && cut.isHeader(s.names) {
			if s.names.Key != "" {
				return "because the first line names a column " + quote([]byte(s.names.Key)), true
			}
			return "because the first line names a column key", true
		}
		if s.names.given() {
			return "", false
		}
		if records++; records == 1 {
			width = cut.width
			if cut.isTrace() {
				fits, what = (*splitter).isTrace, "%s line begins with a time"
			}
		}
		if cut.width != width || !fits(&cut) {
			misfits++
		}
	}
	switch {
	case misfits == 0:
		return "because " + fmt.Sprintf(what, "every"), records > 0
	case records >= 10 && misfits*10 <= records && width >= 2:
		return "because " + fmt.Sprintf(what, "nearly every"), true
	}
	return "", false
}

// A delimited reads the rows of CSV or TSV.
type delimited struct {
	recordReader
	columns
	in *intake
}

func readDelimited(src *source, in *intake) error {
	s := src.sample(sampleSize)
	s.names = in.Columns
	separator := byte(',')
	if in.sum.Format == TSV {
		separator = '\t'
	}
	t := s.tableOr(separator)
	if in.why == "" && t.separator != separator {
		found := t.separator
		if t = s.split(separator); len(t.first()) == 1 {
			problem := fmt.Sprintf("separated by %ss, not by %ss", separatorName(found), separatorName(separator))
			return src.refuse(s.errorAt(s.firstLine(), problem, "leave --input-format out"))
		}
	}
	// A file name does not prove that a single unquoted column holds keys.
	if _, named := in.Columns.find(t.first(), keyRole); in.why != "" && len(t.first()) == 1 && !named && !in.Columns.given() && s.text[0] != '"' {
		if wrong := s.checkKeys(); wrong != nil {
			return src.refuse(wrong)
		}
	}
	src.skipExcelSeparator()
	d := &delimited{in: in, recordReader: recordReader{src: src, splitter: splitter{separator: t.separator}}}
	started := false
	for {
		ok, err := d.next()
		if !ok {
			return err
		}
		if d.blank() && (!started || !d.blankIsNull()) {
			if started && d.columns.width == 1 {
				in.blank++
			}
			continue
		}
		if !started {
			started = true
			if err := d.start(t); err != nil {
				return err
			}
			if in.header {
				continue
			}
		}
		if err := in.tolerate(d.row()); err != nil {
			return err
		}
	}
}

// blank reports whether the record is a blank line.
func (s *splitter) blank() bool {
	return s.width == 1 && len(s.fields[0].text) == 0 && !s.fields[0].quoted
}

// blankIsNull reports whether a blank line is a row: with one column, and if the
// user wants an empty field to be the null key. Databases write the null key so,
// and the empty key as "".
func (d *delimited) blankIsNull() bool { return d.columns.width == 1 && d.in.isNull(nil) }

// start finds the columns by the first record, and says what they are.
func (d *delimited) start(t table) error {
	in := d.in
	wrong := d.findColumns(t)
	if wrong != nil {
		wrong.Name, wrong.Line = d.src.name, d.line
		return wrong
	}
	in.sum.HasBytes, in.sum.HasTenant = d.bytes >= 0, d.tenant >= 0
	with := "without"
	if in.header {
		with = "with"
	}
	in.layout = fmt.Sprintf("%s %s a header: %s", in.sum.Format, with, d.columns.describe(in, &d.splitter))
	in.announce()
	if in.collect == nil {
		d.time = -1
	}
	return nil
}

// findColumns sets the columns from the header, from the user's positions or by default.
func (d *delimited) findColumns(t table) (wrong *ReadError) {
	in := d.in
	if in.use != nil && !in.Columns.given() && len(d.fields) == 2 && isInteger(d.fields[1].text) {
		in.Columns = Columns{Key: "1", Partition: "2"}
	}
	header := d.texts()
	isData := in.Columns.byPosition() && !t.hasHeader()
	if isData {
		header = columnNumbers(len(header))
	}
	in.Columns = in.Columns.resolve(header)
	_, hasKey := in.Columns.find(header, keyRole)
	if _, ok := in.Columns.find(header, partitionRole); in.use != nil && !(ok && hasKey) {
		return cmp.Or(in.Columns.missing(header), in.Columns.noPair(header))
	}
	if !hasKey && !isData {
		if d.columns, wrong = d.positionalColumns(in.Columns, t); wrong == nil && d.count >= 0 && in.why != "" {
			return t.checkKeyList()
		}
		return wrong
	}
	in.header = !isData
	if i := slices.Index(header, topicMember); i >= 0 && distinct(t.column(i)) > 2 && in.Columns.named(topicMember) == unused {
		in.warn("records of several topics are counted together")
	}
	if d.splitter.width > maxFields {
		return &ReadError{Field: "header", Problem: fmt.Sprintf("%d columns, and at most %d are read", d.splitter.width, maxFields)}
	}
	if d.columns, wrong = namedColumns(header, in.Columns, in.collect != nil); wrong != nil {
		return wrong
	}
	padded := func(cell string) bool { return cell != strings.TrimSpace(cell) }
	if cells := t.column(d.key); len(cells) > 1 && every(cells[1:], padded) {
		in.warn("every key starts or ends with a space, which is read as part of the key")
	}
	if in.why != "" && in.use == nil {
		return t.checkUnusedCount(header, d.key, in.Columns)
	}
	return nil
}

// row counts the record.
func (d *delimited) row() *ReadError {
	if d.splitter.width != d.columns.width {
		return d.wrongWidth()
	}
	key := &d.fields[d.key]
	r := row{key: key.text, null: d.isNull(key), records: 1}
	ok := true
	if d.count >= 0 {
		if r.records, ok = parseWhole(d.fields[d.count].text); !ok {
			problem, fix := wholeProblem(d.fields[d.count].text, "records")
			return d.wrong(d.count, &ReadError{Field: countColumn, Problem: problem, Fix: fix})
		}
	}
	if d.bytes >= 0 {
		size := &d.fields[d.bytes]
		if r.bytes, ok = parseWhole(size.text); !ok {
			if len(size.text) > 0 && !d.isNull(size) {
				problem, fix := wholeProblem(size.text, "bytes")
				return d.wrong(d.bytes, &ReadError{Field: bytesColumn, Problem: problem, Fix: fix})
			}
			r.bytes = 0
			d.in.noBytes++
		}
	}
	if d.tenant >= 0 {
		if tenant := &d.fields[d.tenant]; !d.isNull(tenant) {
			r.tenant = tenant.text
		}
	}
	if wrong := d.collectRow(&r); wrong != nil {
		return wrong
	}
	if err := d.in.add(r); err != nil {
		if err.Field == keyColumn {
			return d.wrong(d.key, err)
		}
		if err.Field == timeColumn {
			return d.wrong(d.time, err)
		}
		err.Field = ""
		return d.wrong(max(d.count, 0), err)
	}
	return nil
}

// collectRow adds to a row what a profile has of it.
func (d *delimited) collectRow(r *row) *ReadError {
	if d.time >= 0 {
		if f := &d.fields[d.time]; !d.isNull(f) {
			var err error
			if r.at, err = parseTime(f.text); err != nil {
				return d.wrong(d.time, timeProblem(f.text, err))
			}
		}
	}
	if d.partition >= 0 {
		if f := &d.fields[d.partition]; !d.isNull(f) && len(bytes.TrimSpace(f.text)) > 0 {
			n, wrong := parsePartition(f.text)
			if wrong != nil {
				return d.wrong(d.partition, wrong)
			}
			r.observed = n + 1
		}
	}
	return nil
}

// isNull reports whether the field stands for null. A quoted field never does,
// but one that would without its quotes is remembered as a doubt.
func (d *delimited) isNull(f *field) bool {
	if len(f.text) != len(nullText) && !d.in.HasNullMarker {
		return false
	}
	null := string(f.text) == nullText || d.in.isNull(f.text)
	if null && f.quoted && f == &d.fields[d.key] {
		d.in.quotedNull++
	}
	return null && !f.quoted
}

// wrong returns the error as one of the column'th field.
func (d *delimited) wrong(column int, err *ReadError) *ReadError {
	f := d.fields[column]
	line, offset := position(d.record, f.at)
	err.Name, err.Line, err.Column, err.Text = d.src.name, d.line+line, offset, quote(f.text)
	return err
}

// wrongWidth returns the error for a record with too few or too many fields.
func (d *delimited) wrongWidth() *ReadError {
	first := "the first row has"
	if d.in.header {
		first = "the header has"
	}
	var fix []string
	if d.splitter.width > d.columns.width {
		fix = append([]string{fmt.Sprintf("put a key that holds a %s in double quotes", separatorName(d.separator))}, fix...)
	}
	if d.in.guessed && !d.in.header {
		fix = append(fix, "read whole lines as keys with --input-format keys")
	}
	record, _, _ := bytes.Cut(d.record, newlineByte)
	return &ReadError{
		Name: d.src.name, Line: d.line, Text: quote(dropCR(record)),
		Problem: fmt.Sprintf("%s, but %s %d", plural(d.splitter.width, "field"), first, d.columns.width),
		Fix:     strings.Join(fix, ", or "),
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

// plural returns a number of things in words.
func plural(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
