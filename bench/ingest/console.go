package ingest

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// consoleFormat is the output of kafka-console-consumer's DefaultMessageFormatter:
//
//	[timestamp] [partition] [offset] [delivery] [epoch] [headers] [key] [value]
//
// Every field is optional, and key.separator stands between them. The first five have
// labels. The others have neither labels nor escaping, so [consoleLayout] infers which
// one is the key. Quotes are part of the key. The text null is the null key.
var consoleFormat = format{
	name:    ConsoleConsumer,
	layout:  "lines of kafka-console-consumer or kcat -K",
	columns: true,
	sniff:   sniffConsole,
	read:    readConsole,
	samples: true,
}

const (
	noHeaders  = "NO_HEADERS"
	consoleFix = "consume with --property print.key=true --property print.partition=true and the default separators"
)

// consoleLabels are in the order in which the tool prints them.
var consoleLabels = []string{"CreateTime:", "LogAppendTime:", "NO_TIMESTAMP", "Partition:", "Offset:", "Delivery:", "Epoch:"}

// cutLabelled removes a field with the given label from the front of line.
func cutLabelled(line []byte, label string) (value, rest []byte, ok bool) {
	rest, ok = bytes.CutPrefix(line, []byte(label))
	if !ok || !strings.HasSuffix(label, ":") {
		return nil, rest, ok
	}
	for _, absent := range []string{"NOT_PRESENT", "NONE"} {
		if after, ok := bytes.CutPrefix(rest, []byte(absent)); ok {
			return nil, after, true
		}
	}
	digits, after := cutNumber(bytes.TrimPrefix(rest, []byte("-")))
	return rest[:len(rest)-len(after)], after, len(digits) > 0
}

// A consoleLine is one line, split into fields. All slices point into the line.
type consoleLine struct {
	text            []byte
	time, partition []byte   // nil if not printed
	labelled        int      // number of labelled fields
	fields          [][]byte // the unlabelled fields
}

// split parses a line. A JSON object or array is one field even if it contains the separator.
func (l *consoleLine) split(line, separator []byte) {
	*l = consoleLine{text: line, fields: l.fields[:0]}
	for _, label := range consoleLabels {
		value, rest, ok := cutLabelled(line, label)
		if !ok || len(rest) > 0 && !bytes.HasPrefix(rest, separator) {
			continue
		}
		l.labelled++
		if label == "Partition:" {
			l.partition = value
		} else if strings.HasSuffix(label, "Time:") {
			l.time = value
		}
		if len(rest) == 0 {
			return
		}
		line = rest[len(separator):]
	}
	for len(l.fields) < maxFields && bytes.Contains(line, separator) {
		skip := jsonLength(line)
		n := bytes.Index(line[skip:], separator)
		if n < 0 {
			break
		}
		l.fields, line = append(l.fields, line[:skip+n]), line[skip+n+len(separator):]
	}
	l.fields = append(l.fields, line)
}

// A fieldRange selects the unlabelled fields first to last. Negative indexes count from
// the end. A key spans several fields if it contains the separator.
type fieldRange struct{ first, last int }

func (l *consoleLine) get(r fieldRange) ([]byte, bool) {
	if r.first < 0 {
		r.first += len(l.fields)
	}
	if r.last < 0 {
		r.last += len(l.fields)
	}
	if r.first < 0 || r.first > r.last || r.last >= len(l.fields) {
		return nil, false
	}
	last := l.fields[r.last]
	return l.text[offset(l.text, l.fields[r.first]) : offset(l.text, last)+len(last)], true
}

func sniffConsole(s sample) (reason string, ok bool) {
	if _, ok := separatorAfterLabel(s); ok {
		return "because the lines start with labels such as Partition or Offset", true
	}
	separator := separatorBeforeJSON(s)
	if separator == nil || s.names.isSet() && s.names != (Columns{Key: strconv.Itoa(columnNumber(s.names.Key))}) {
		return "", false
	}
	if _, ok := ndjsonFormat.sniff(s); ok && string(separator) == " " { // These are several records per line.
		return "", false
	}
	return "because every line ends with a JSON value", every(splitConsole(s, separator), consoleLine.endsWithJSON)
}

func readConsole(src *source, in *collector) error {
	layout, readErr := inferConsole(src, in)
	if readErr != nil {
		return src.refuse(readErr)
	}
	var l consoleLine
	inValue, continued := false, 0
	err := readKcat(src, in, func(line []byte, r *row) (bool, *ReadError) {
		l.split(line, layout.separator)
		if l.labelled == 0 && layout.labelled > 0 && inValue {
			continued++
			return false, nil
		}
		key, ok := l.get(layout.key)
		if !ok || l.labelled != layout.labelled || len(l.fields) < layout.minFields || len(l.fields) > layout.maxFields {
			return false, &ReadError{Column: 1, Problem: "the fields differ from those of the first records", Fix: consoleFix}
		}
		if hasControl(key) {
			return false, binaryKey(key)
		}
		inValue = offset(line, key)+len(key) < len(line)
		in.kcatKey(r, key)
		r.null = r.null || !in.HasNullMarker && string(key) == "null"
		if readErr := in.readMillis(r, line, l.time); readErr != nil || l.partition == nil {
			return true, readErr
		}
		return true, r.setPartition(line, l.partition)
	})
	if continued > 0 {
		in.warn("treated %s without labels as part of multi-line values", units.Plural(continued, "line"))
	}
	return err
}

// binaryKey is the error for a binary key in a format that does not escape it.
func binaryKey(key []byte) *ReadError {
	return &ReadError{
		Field: keyColumn, Text: quote(key), Problem: "this format does not preserve binary keys",
		Fix: "export the topic with kcat -C -e -J instead",
	}
}

// readMillis sets the time of a row from a part of the line that holds a Kafka timestamp.
func (in *collector) readMillis(r *row, line, text []byte) *ReadError {
	if in.profile == nil || text == nil || string(text) == "-1" {
		return nil
	}
	err := errTime
	if n, ok := parseUint(text); ok {
		r.at, err = fromUnix(n, 1e3)
	}
	if err != nil {
		return &ReadError{Column: offset(line, text) + 1, Field: timeColumn, Text: quote(text), Problem: err.Error()}
	}
	return nil
}
