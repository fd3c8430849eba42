package ingest

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
)

// loadTableFormat is a delimited table with one row per partition. It has the column
// partition, at least one of count, bytes and lag, optionally topic, and no key.
var loadTableFormat = format{
	name:      LoadTable,
	layout:    "a table of partition loads",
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
	topic, partition, count, bytes, lag int

	hasHeader bool
}

func findLoadColumns(t table, names Columns) (c loadColumns, ok bool) {
	header, names, isData := t.header(names)
	index := func(r role, otherwise func(string) bool) int {
		if name, ok := names.find(header, r); ok && r != unused {
			return slices.Index(header, name)
		}
		return slices.IndexFunc(header, otherwise)
	}
	called := func(list ...string) func(string) bool {
		return func(name string) bool { return slices.Contains(list, columnName([]byte(name))) }
	}
	c = loadColumns{
		topic: index(unused, called("topic")), partition: index(partitionRole, called()),
		count: index(countRole, looksLikeCount), bytes: index(bytesRole, called("size", "size_bytes")),
		lag: index(unused, called("lag")), hasHeader: !isData,
	}
	hasKey := index(keyRole, called()) >= 0
	return c, !hasKey && names.missing(header) == nil && c.partition >= 0 && max(c.count, c.bytes, c.lag) >= 0
}

func readLoadTable(src *source, in *collector) error {
	t, _ := src.sample(sampleSize).table()
	c, ok := findLoadColumns(t, in.Columns)
	if !ok {
		return &ReadError{Name: src.name, Line: 1, Problem: "want the column partition and one of count, bytes and lag"}
	}
	src.skipExcelSeparator()
	return forEachLine(src, in, func(line []byte) *ReadError {
		if c.hasHeader && !in.header {
			in.header = true
			return nil
		}
		r := csv.NewReader(bytes.NewReader(line))
		r.Comma, r.FieldsPerRecord = rune(t.separator), len(t.first())
		cells, err := r.Read()
		if err != nil {
			return &ReadError{Problem: fmt.Sprintf("want %d fields, as in the first row", len(t.first()))}
		}
		return c.add(in, cells)
	})
}

func (c loadColumns) add(in *collector, cells []string) *ReadError {
	cell := func(i int) []byte {
		if i < 0 {
			return nil
		}
		return []byte(strings.TrimSpace(cells[i]))
	}
	n, readErr := parsePartition(cell(c.partition))
	row := load{end: unknownLoad, bytes: unknownLoad, lag: unknownLoad}
	if readErr == nil && c.count >= 0 {
		row.end, readErr = parseCount(cell(c.count), countColumn, "records")
	}
	if readErr == nil && c.bytes >= 0 {
		row.bytes, readErr = parseCount(cell(c.bytes), bytesColumn, "bytes")
	}
	if readErr == nil && c.lag >= 0 {
		row.lag, readErr = in.loads.parseLag(cell(c.lag))
	}
	if readErr != nil {
		return readErr
	}
	return in.addLoad(loadKey{topic: string(cell(c.topic))}, n, row)
}
