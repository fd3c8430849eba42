package ingest

import (
	"bytes"

	"github.com/keyspread/keyspread/bench/units"
)

// consumerGroupsFormat is the output of kafka-consumer-groups --describe, which has one table per
// group.
var consumerGroupsFormat = format{
	name:      ConsumerGroups,
	layout:    "tables of kafka-consumer-groups: topic, partition, end offset, lag",
	sniff:     sniffConsumerGroups,
	read:      readConsumerGroups,
	loadsOnly: true,
}

func sniffConsumerGroups(s sample) (reason string, ok bool) {
	for line := range s.lines() {
		if _, header := groupColumns(line); header {
			return "because the header has TOPIC, PARTITION and LAG", true
		}
		if !isGroupMessage(line) {
			return "", false
		}
	}
	return "", false
}

// isGroupMessage reports whether a line is blank or a status message.
func isGroupMessage(line []byte) bool {
	for _, start := range []string{"Consumer group '", "Warning: ", "Error: ", "Note: "} {
		if bytes.HasPrefix(line, []byte(start)) {
			return true
		}
	}
	return len(bytes.TrimSpace(line)) == 0
}

// groupTable holds the index of each column, or -1.
type groupTable struct {
	group, topic, partition, end, lag, consumer int

	width int // minimum number of fields in a row
}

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

func readConsumerGroups(src *source, in *collector) error {
	var table *groupTable
	return forEachLine(src, in, func(line []byte) *ReadError {
		if isGroupMessage(line) {
			return nil
		}
		if t, header := groupColumns(line); header {
			table, in.header = &t, true
			return nil
		}
		if table == nil {
			return &ReadError{
				Field: "header", Text: quote(line), Problem: "want a header with TOPIC, PARTITION and LAG first",
				Fix: "pass the whole output of kafka-consumer-groups --describe --group …",
			}
		}
		return table.row(in, line)
	})
}

func (t *groupTable) row(in *collector, line []byte) *ReadError {
	fields := bytes.Fields(line)
	if len(fields) < t.width {
		return &ReadError{Text: quote(line), Problem: units.Plural(len(fields), "column") + ", too few for the header above"}
	}
	const none = "-" // the tool's marker for an unknown value
	if string(fields[t.partition]) == none {
		return nil // a member without partitions
	}
	n, readErr := parsePartition(fields[t.partition])
	if readErr != nil {
		readErr.Fix = "check for a group name that contains spaces"
		return readErr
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
		l.end, readErr = parseCount(fields[t.end], "log-end-offset", "records")
	}
	if has(t.lag) && readErr == nil {
		l.lag, readErr = in.loads.parseLag(fields[t.lag])
	}
	if readErr != nil {
		return readErr
	}
	return in.addLoad(key, n, l)
}
