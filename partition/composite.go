package partition

import (
	"bytes"
	"slices"
)

// JoinKey returns the composite key that has the given parts, such as "acme:eu". As in SQL, it is null (nil) if any
// part is null.
func JoinKey(parts [][]byte) []byte {
	if slices.ContainsFunc(parts, func(part []byte) bool { return part == nil }) {
		return nil
	}
	return bytes.Join(parts, []byte(":"))
}
