package formats

import (
	"slices"
	"strings"

	"github.com/keyspread/keyspread/partition"
)

// This file joins several columns into one key, so that a user can try a key such as merchant_id+region without
// exporting the data again.

// keyParts returns the positions of the columns of a composite key, such as merchant_id+region. It returns nil if
// the key is one column, whose name may contain a plus sign, or if a part is not in the header.
func (c Columns) keyParts(header []string) (parts []int) {
	if !strings.Contains(c.Key, "+") || findColumn(header, c.Key) >= 0 {
		return nil
	}
	for name := range strings.SplitSeq(c.Key, "+") {
		parts = append(parts, findColumn(header, name))
	}
	if slices.Contains(parts, -1) {
		return nil
	}
	return parts
}

// missingPart returns the first part of a key that is not in the header, or else the whole key.
func missingPart(header []string, key string) string {
	for part := range strings.SplitSeq(key, "+") {
		if findColumn(header, part) < 0 {
			return part
		}
	}
	return key
}

// findColumn returns the index of the column that a name or a position selects, or -1.
func findColumn(header []string, name string) int {
	if n := columnNumber(name); n > 0 && n <= len(header) && !strings.Contains(name, "+") {
		return n - 1
	}
	return findName(header, name)
}

// findName returns the index of the first column with a name, even if that name is a number, or -1.
func findName(header []string, name string) int {
	return slices.IndexFunc(header, func(h string) bool { return columnName(h) == columnName(name) })
}

// A compositeKey collects the parts of one row's key. A reader reads each part as if it were the whole key.
type compositeKey [][]byte

// add appends the key that r has now.
func (k *compositeKey) add(r *row) {
	var part []byte
	if !r.null {
		// The copy is never nil, so an empty part stays different from a null part.
		part = append([]byte{}, r.key...)
	}
	*k = append(*k, part)
}

// set replaces the key of r by the joined parts.
func (k compositeKey) set(r *row) {
	r.key = partition.JoinKey(k)
	r.null = r.key == nil
}
