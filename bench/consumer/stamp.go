package consumer

import (
	"encoding/binary"
	"slices"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// A stamp is encoded as a [Wait] with the offset -1 and without a start. A member that knows no stamps passes over such a
// wait, and still reads the finished offsets, which it would discard under another format.
//
// In place of the sealed key, it has the store's name in 8 bytes, and then a varint with twice the version, plus one for Ahead.
const (
	stampOffset = -1
	nameBytes   = 8
	// stampLength is the most characters that a stamp takes: ten bytes for the fields of the wait, and those of the key.
	stampLength = ((10+nameBytes+binary.MaxVarintLen64)*4 + 2) / 3
)

func encodeStamp(s coverage.Stamp) []byte {
	version := uint64(s.Version) << 1
	if s.Ahead {
		version |= 1
	}
	data := binary.AppendUvarint(binary.BigEndian.AppendUint64(nil, uint64(s.Store)), version)
	return Wait{Offset: stampOffset}.encodeWith(data)
}

// cutStamp removes the stamp from the waits of a commit. The stamp is zero if they have none.
func cutStamp(waits []Wait) ([]Wait, coverage.Stamp) {
	entry := waitAt(waits, stampOffset)
	if entry == nil || len(entry.sealed) < nameBytes {
		return waits, coverage.Stamp{}
	}
	version, _ := binary.Uvarint(entry.sealed[nameBytes:])
	stamp := coverage.Stamp{
		Store: coverage.StoreName(binary.BigEndian.Uint64(entry.sealed)), Version: int64(version >> 1), Ahead: version&1 == 1,
	}
	return slices.DeleteFunc(waits, func(w Wait) bool { return w.Offset == stampOffset }), stamp
}
