package ingest

import (
	"bytes"
	"slices"
	"strings"
)

// Standard column names.
const (
	keyColumn    = "key"
	countColumn  = "count"
	bytesColumn  = "bytes"
	tenantColumn = "tenant"
	timeColumn   = "time"
)

// headerlessWidth is the largest number of columns without a header.
const headerlessWidth = 4

// columnName normalises a column name for comparison.
func columnName(text []byte) string {
	return strings.ToLower(string(bytes.TrimSpace(text)))
}

// roleOrder is the order in which fields are parsed and described.
var roleOrder = []role{keyRole, countRole, bytesRole, tenantRole, timeRole, partitionRole}

// A columnIndex holds the position of the column for each role, or -1.
type columnIndex [timeRole + 1]int

// newColumnIndex returns the index of a table whose columns have the given roles.
func newColumnIndex(roles ...role) (c columnIndex) {
	for r := range c {
		c[r] = slices.Index(roles, role(r))
	}
	return c
}

// index finds the columns in a header. The time column is ignored unless withTime is set.
func (c Columns) index(header []string, withTime bool) (columnIndex, *ReadError) {
	index, timeRank := newColumnIndex(), c.timeRank(header)
	for i, name := range header {
		r, rank := c.role(columnName([]byte(name)))
		if r == unused || r == timeRole && (!withTime || rank != timeRank) {
			continue
		}
		if index[r] >= 0 {
			return index, &ReadError{Problem: "duplicate column " + quote([]byte(name)), Fix: "rename one of them"}
		}
		index[r] = i
	}
	if readErr := c.missing(header); readErr != nil || index[keyRole] >= 0 {
		return index, readErr
	}
	return index, c.noKeyError(header)
}
