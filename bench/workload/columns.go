package workload

import (
	"bytes"
	"fmt"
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
func (s *splitter) namedColumns(names Columns) (columns, *ReadError) {
	c := columns{key: -1, count: -1, bytes: -1, tenant: -1, time: -1, partition: -1, width: s.width}
	if s.width > maxFields {
		return c, &ReadError{Field: "header", Problem: fmt.Sprintf("%d columns, and at most %d are read", s.width, maxFields)}
	}
	used := map[role]*int{keyRole: &c.key, countRole: &c.count, bytesRole: &c.bytes, tenantRole: &c.tenant, partitionRole: &c.partition}
	for i, f := range s.fields {
		r, _ := names.role(columnName(f.text))
		column := used[r]
		if column == nil {
			continue
		}
		if *column >= 0 {
			return c, &ReadError{
				Field: "header", Text: quote(f.text), Problem: "this column is there twice",
				Fix: "rename the one that is not meant",
			}
		}
		*column = i
	}
	return c, names.missing(s.texts())
}

// findTime finds the time column in a header.
func (s *splitter) findTime(c *columns, names Columns) *ReadError {
	best := names.timeRank(s.texts())
	for i, f := range s.fields {
		if r, rank := names.role(columnName(f.text)); r != timeRole || rank != best {
			continue
		}
		if c.time >= 0 {
			return &ReadError{
				Field: "header", Text: quote(f.text), Problem: "this column is there twice",
				Fix: "rename the one that is not meant",
			}
		}
		c.time = i
	}
	return nil
}

// positionalColumns finds the columns of a list without a header by its first
// record, which it takes for a header without a key if its second field is not a
// number.
func (s *splitter) positionalColumns(names Columns) (columns, *ReadError) {
	if s.isTrace() && !names.given() {
		c := columns{time: 0, key: 1, tenant: 2, bytes: 3, count: -1, partition: -1, width: s.width}
		c.leaveOutMissing()
		return c, nil
	}
	c := columns{key: 0, count: 1, bytes: 2, tenant: 3, time: -1, partition: -1, width: s.width}
	if s.width == 1 {
		if other := s.otherSeparator(names); other != "" {
			return c, &ReadError{
				Field: "header", Text: quote(s.fields[0].text),
				Problem: fmt.Sprintf("separated by %ss, not by %ss", other, separatorName(s.separator)),
				Fix:     "change the separator, or choose --input-format csv (commas) or tsv (tabs)",
			}
		}
	}
	if names.given() {
		return c, s.notNamed(names)
	}
	if s.width > 1 && !isInteger(s.fields[1].text) {
		wrong := names.noKey(s.texts())
		wrong.Fix += ", or leave the header out and have key,count[,bytes][,tenant]"
		return c, wrong
	}
	if s.width > headerlessWidth {
		return c, &ReadError{
			Field: "header", Problem: fmt.Sprintf("%d columns and no header, the first row is %s", s.width, listed(s.texts(), shownColumns)),
			Fix: "put a header above that names the column of keys key, or have key,count[,bytes][,tenant]",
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

// otherSeparator returns the name of the character that separates a header which
// the splitter's own left in one piece, empty if it is none.
func (s *splitter) otherSeparator(names Columns) string {
	for _, separator := range []byte{',', '\t', ';'} {
		header := bytes.Split(s.fields[0].text, []byte{separator})
		if separator == s.separator || len(header) == 1 {
			continue
		}
		for _, column := range header {
			if r, _ := names.role(columnName(bytes.Trim(column, `"`))); r == keyRole {
				return separatorName(separator)
			}
		}
	}
	return ""
}

// notNamed returns the error of a first record that has no column for the keys, where
// the user has named columns.
func (s *splitter) notNamed(names Columns) *ReadError {
	if s.isTrace() || s.isKeyList() {
		return noHeader(s.texts())
	}
	wrong := names.missing(s.texts())
	if wrong == nil {
		wrong = names.noKey(s.texts())
	}
	wrong.Fix += ", or, if that is no header, put one above or leave --columns out"
	return wrong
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
