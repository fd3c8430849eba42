package ingest

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// The names of columns, in the order of a list without a header. Headers may
// write them in capitals.
const (
	keyColumn    = "key"
	countColumn  = "count"
	bytesColumn  = "bytes"
	tenantColumn = "tenant"
	timeColumn   = "time" // of a trace: known, so not reported as unused
)

// headerlessWidth is the largest number of columns without a header.
const headerlessWidth = 4

// columns says which field of a record is what, -1 if none is.
type columns struct {
	key, count, bytes, tenant, partition int

	time int // only if a profile is collected

	width int // number of fields of every record
}

// isHeader reports whether the record names the column of keys.
func (s *splitter) isHeader(names Columns) bool {
	for _, f := range s.fields {
		if r, _ := names.role(columnName(f.text)); r == keyRole {
			return true
		}
	}
	return false
}

// isTrace reports whether the record is one of a trace without a header, which is
// time,key[,tenant][,bytes]: it begins with a date and a time of day. A date alone
// may be the key of a list, and so may a number.
func (s *splitter) isTrace() bool {
	return s.width > 1 && s.width <= headerlessWidth && isDayTime(s.fields[0].text)
}

// isKeyList reports whether the record may be one of a list without a header,
// which is key,count[,bytes][,tenant].
func (s *splitter) isKeyList() bool {
	return s.width > 1 && s.width <= headerlessWidth && isDigits(bytes.Trim(s.fields[1].text, " "))
}

// columnName returns a column's name as it is compared.
func columnName(text []byte) string {
	return strings.ToLower(string(bytes.TrimSpace(text)))
}

// namedColumns finds the columns by the names in a header.
func namedColumns(header []string, names Columns, withTime bool) (columns, *ReadError) {
	c := columns{key: -1, count: -1, bytes: -1, tenant: -1, time: -1, partition: -1, width: len(header)}
	used := map[role]*int{keyRole: &c.key, countRole: &c.count, bytesRole: &c.bytes, tenantRole: &c.tenant, partitionRole: &c.partition}
	if withTime {
		used[timeRole] = &c.time
	}
	timeRank := names.timeRank(header)
	for i, name := range header {
		r, rank := names.role(columnName([]byte(name)))
		column := used[r]
		if column == nil || r == timeRole && rank != timeRank {
			continue
		}
		if *column >= 0 {
			return c, &ReadError{
				Field: "header", Text: quote([]byte(name)), Problem: "this column is there twice",
				Fix: "rename the one that is not meant",
			}
		}
		*column = i
	}
	if wrong := names.missing(header); wrong != nil || c.key >= 0 {
		return c, wrong
	}
	return c, names.noKey(header)
}

// positionalColumns finds the columns of a list without a header by its first
// record, which it takes for a header without a key if its second field is not a
// number.
func (s *splitter) positionalColumns(names Columns, t table) (columns, *ReadError) {
	if s.isTrace() && !names.given() {
		c := columns{time: 0, key: 1, tenant: 2, bytes: 3, count: -1, partition: -1, width: s.width}
		c.leaveOutMissing()
		return c, nil
	}
	c := columns{key: 0, count: 1, bytes: 2, tenant: 3, time: -1, partition: -1, width: s.width}
	if names.given() || s.width > 1 && !isInteger(s.fields[1].text) || s.width > headerlessWidth {
		if t.hasHeader() || names.given() && !slices.ContainsFunc(s.texts(), isNumberOrTime) {
			return c, cmp.Or(names.missing(s.texts()), names.noKey(s.texts()))
		}
		return c, &ReadError{
			Problem: "no header names the key column, the first row is " + listed(s.texts(), shownColumns),
			Fix:     "choose it by position, as in " + t.suggestColumns(),
		}
	}
	c.leaveOutMissing()
	return c, nil
}

// leaveOutMissing sets the columns to -1 that a record is too short to have.
func (c *columns) leaveOutMissing() {
	for _, column := range []*int{&c.count, &c.bytes, &c.tenant} {
		if *column >= c.width {
			*column = -1
		}
	}
}

// texts returns the fields, of a header for instance.
func (s *splitter) texts() []string {
	var names []string
	for _, f := range s.fields {
		names = append(names, string(f.text))
	}
	return names
}

// describe says in words what the columns are; names is the header, if there is
// one.
func (c columns) describe(in *intake, names *splitter) string {
	var used []usedColumn
	var others []string
	place := []role{keyRole, countRole, bytesRole, tenantRole, timeRole, partitionRole}
	for i, column := range []int{c.key, c.count, c.bytes, c.tenant, c.time, c.partition} {
		if column >= 0 {
			used = append(used, usedColumn{place[i], roleNames[place[i]]})
		}
	}
	if in.header {
		for i, f := range names.fields {
			if !slices.Contains([]int{c.key, c.count, c.bytes, c.tenant, c.time, c.partition}, i) {
				others = append(others, string(f.text))
			}
		}
	}
	return in.describe(used, others)
}
