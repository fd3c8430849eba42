package ingest

import (
	"bytes"

	"github.com/keyspread/keyspread/bench/units"
)

// consumerGroupsFormat is the table that kafka-consumer-groups --describe prints;
// with several groups there are several, one below the other.
var consumerGroupsFormat = format{
	name:      ConsumerGroups,
	layout:    "tables of kafka-consumer-groups: topic, partition, end offset, lag",
	sniff:     sniffConsumerGroups,
	read:      readConsumerGroups,
	loadsOnly: true,
}

func sniffConsumerGroups(s sample) (why string, ok bool) {
	for line := range s.lines() {
		if _, header := groupColumns(line); header {
			return "because there is a header with TOPIC, PARTITION and LAG", true
		}
		if !groupRemark(line) {
			return "", false
		}
	}
	return "", false
}

// groupRemark reports whether a line is none of a table: blank or a sentence of the
// tool.
func groupRemark(line []byte) bool {
	for _, start := range []string{"Consumer group '", "Warning: ", "Error: ", "Note: "} {
		if bytes.HasPrefix(line, []byte(start)) {
			return true
		}
	}
	return len(bytes.TrimSpace(line)) == 0
}

// groupTable says which column of a table is what, -1 if none is.
type groupTable struct {
	group, topic, partition, end, lag, consumer int

	width int // columns needed
}

// groupColumns finds the columns by a header.
func groupColumns(line []byte) (t groupTable, ok bool) {
	t = groupTable{-1, -1, -1, -1, -1, -1, 0}
	if !bytes.Contains(line, []byte("PARTITION")) {
		return t, false
	}
	used := map[string]*int{"GROUP": &t.group, "TOPIC": &t.topic, "PARTITION": &t.partition, "LOG-END-OFFSET": &t.end, "LAG": &t.lag}
	for i, name := range bytes.Fields(line) {
		if string(name) == "CONSUMER-ID" {
			t.consumer = i
		}
		if column := used[string(name)]; column != nil && *column < 0 {
			*column = i
			t.width = i + 1
		}
	}
	return t, t.topic >= 0 && t.partition >= 0 && (t.end >= 0 || t.lag >= 0)
}

func readConsumerGroups(src *source, in *intake) error {
	var table *groupTable
	return readLoadLines(src, in, func(line []byte) *ReadError {
		if groupRemark(line) {
			return nil
		}
		if t, header := groupColumns(line); header {
			table, in.header = &t, true
			return nil
		}
		if table == nil {
			return &ReadError{
				Field: "header", Text: quote(line), Problem: "there is no header with TOPIC, PARTITION and LAG above",
				Fix: "give the whole output of kafka-consumer-groups --describe --group …",
			}
		}
		return table.row(in, line)
	})
}

// row takes in a row of the table.
func (t *groupTable) row(in *intake, line []byte) *ReadError {
	fields := bytes.Fields(line)
	if len(fields) < t.width {
		return &ReadError{Text: quote(line), Problem: units.Plural(len(fields), "column") + ", too few for the header above"}
	}
	const none = "-" // what is not known
	if string(fields[t.partition]) == none {
		return nil // a member without partitions
	}
	n, wrong := parsePartition(fields[t.partition])
	if wrong != nil {
		wrong.Fix = "a name with spaces moves the columns"
		return wrong
	}
	has := func(column int) bool { return column >= 0 && column < len(fields) && string(fields[column]) != none }
	key, l := loadKey{topic: string(fields[t.topic])}, noLoad
	if t.group >= 0 {
		key.group = string(fields[t.group])
	}
	if has(t.consumer) {
		l.consumer = string(fields[t.consumer])
	}
	if has(t.end) {
		l.end, wrong = parseCount(fields[t.end], "log-end-offset", "records")
	}
	if has(t.lag) && wrong == nil {
		l.lag, wrong = in.loads.parseLag(fields[t.lag])
	}
	if wrong != nil {
		return wrong
	}
	return in.addLoad(key, n, l)
}
