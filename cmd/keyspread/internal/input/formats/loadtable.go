package formats

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
)

// loadTableFormat is a delimited table with one row per partition and no keys, such as the export of a Kafka UI.
var loadTableFormat = format{
	name:      LoadTable,
	title:     "a table of partition loads",
	columns:   true,
	loadsOnly: true,
	sniff: func(s sample) (string, bool) {
		t, _ := s.table()
		_, ok := findLoadColumns(t, s.names)
		return "because it has a partition column and no key column", ok
	},
	read: readLoadTable,
}

// loadColumns holds the index of each column, or -1.
type loadColumns struct {
	topic, group, partition int
	consumer, host          int
	count, bytes, lag       int
	start, committed, end   int // offsets

	hasHeader bool
}

func findLoadColumns(t table, names Columns) (c loadColumns, ok bool) {
	header, isData := t.first(), names.byPosition() && !t.hasHeader()
	if isData {
		header = columnNumbers(len(header))
	} else {
		names = names.resolve(header)
	}
	withRole := func(r role, fallback int) int {
		if i := names.find(header, r); i >= 0 {
			return i
		}
		return fallback
	}
	// Tools spell a name in many ways, such as "End offset", END-OFFSET and endOffset.
	called := func(list ...string) int {
		return slices.IndexFunc(header, func(name string) bool {
			return slices.Contains(list, strings.Join(wordsOf(name), ""))
		})
	}
	c = loadColumns{
		topic:     called("topic", "topicname"),
		group:     called("group", "groupid", "consumergroup", "consumergroupid"),
		partition: withRole(partitionRole, called("partitionid", "partitionnumber")),
		consumer:  called("consumer", "consumerid", "member", "memberid"),
		host:      called("host", "consumerhost", "clienthost"),
		count:     withRole(countRole, slices.IndexFunc(header, looksLikeCount)),
		bytes:     withRole(bytesRole, called("size", "sizebytes")),
		lag: called("lag", "consumerlag", "offsetlag", "currentlag", "partitionlag", "messagelag", "recordslag",
			"lagmessages", "messagesbehind"),
		start: called("startoffset", "logstartoffset", "firstoffset", "earliestoffset", "oldestoffset",
			"beginningoffset", "lowoffset", "lowwatermark", "minoffset"),
		committed: called("currentoffset", "committedoffset", "consumeroffset", "groupoffset"),
		end: called("endoffset", "logendoffset", "lastoffset", "latestoffset", "newestoffset", "nextoffset",
			"highoffset", "highwatermark", "maxoffset"),
		hasHeader: !isData,
	}
	// A table with a key column has more to offer, and is read as CSV. Without this format, partition,count would have
	// its partition numbers taken for keys and hashed again.
	hasLoad := max(c.count, c.bytes, c.lag, c.end) >= 0
	return c, !names.has(header, keyRole) && names.missing(header) == nil && c.partition >= 0 && hasLoad
}

func readLoadTable(src *source, in *collector) error {
	t, _ := src.sample(sampleSize).table()
	c, ok := findLoadColumns(t, in.columns.selected)
	if !ok {
		return &ReadError{
			Name: src.name, Line: 1, Problem: "want the column partition and one of count, bytes, lag and end offset",
		}
	}
	src.skipExcelSeparator()
	return forEachLine(src, in, func(line []byte) *ReadError {
		if isEmptyRow(line) {
			return nil
		}
		if c.hasHeader && !in.origin.header {
			in.origin.header = true
			return nil
		}
		r := csv.NewReader(bytes.NewReader(line))
		r.Comma = rune(t.separator)
		r.FieldsPerRecord = len(t.first())
		cells, err := r.Read()
		if err != nil {
			return &ReadError{Problem: fmt.Sprintf("want %d fields, as in the first row", len(t.first()))}
		}
		return c.add(src, &in.loads, cells)
	})
}

func (c loadColumns) add(src *source, loads *loadTable, cells []string) *ReadError {
	// cell returns the empty string for a missing column, and for the markers of an unknown value.
	cell := func(i int) string {
		if i < 0 {
			return ""
		}
		text := strings.TrimSpace(cells[i])
		if slices.Contains([]string{"-", "n/a", "null"}, strings.ToLower(text)) {
			return ""
		}
		return text
	}
	n, readErr := parsePartition([]byte(strings.TrimSpace(cells[c.partition])))
	if readErr != nil {
		readErr.Fix = partitionFix + "; if this row is a total, remove it"
		return readErr
	}
	number := func(i int, field, unit string) int64 {
		if cell(i) == "" || field == "offset" && cell(i) == "-1" {
			return unknownLoad
		}
		value, err := parseCount([]byte(cell(i)), field, unit)
		readErr = cmp.Or(readErr, err)
		return value
	}
	row := load{member: cell(c.consumer), committed: unknownLoad, lag: unknownLoad}
	row.bytes = number(c.bytes, bytesColumn, "bytes")
	row.start = number(c.start, "offset", "records")
	row.end = number(c.end, "offset", "records")
	// A stated lag is used as it is, and the committed offset is then optional. Otherwise the lag is the distance from
	// the committed offset to the end.
	if text := cell(c.lag); text != "" {
		var err *ReadError
		row.lag, err = parseLag([]byte(text))
		readErr = cmp.Or(readErr, err)
		if committed, err := parseCount([]byte(cell(c.committed)), "offset", "records"); err == nil {
			row.committed = committed
		}
	} else if row.committed = number(c.committed, "offset", "records"); row.committed >= 0 && row.end >= 0 {
		row.lag = max(0, row.end-row.committed)
	}
	if src.cut { // A UI can read the values of other rows too far apart for this check.
		loads.checkLag(src, row)
	}
	if c.consumer >= 0 && max(c.lag, c.committed) >= 0 {
		loads.group(cell(c.group)).addMember(row.member, cell(c.host), "")
	}
	// A count is stored as the range of offsets from 0, so that the rest of the code needs no second quantity.
	if c.count >= 0 {
		loads.counted = true
		row.start = 0
		row.end = number(c.count, countColumn, "records")
	}
	if readErr != nil {
		return readErr
	}
	return loads.add(loadKey{topic: cell(c.topic), group: cell(c.group)}, n, row)
}
