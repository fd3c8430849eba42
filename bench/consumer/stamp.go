package consumer

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// A stamp is encoded as a [Wait] with the offset -1, whose start means nothing. A member that knows no stamps passes over such a
// wait, and still reads the finished offsets, which it would discard under another format.
//
// In place of the sealed key, it has the store's name in 8 bytes, and then unsigned varints: twice the version, plus one
// for Ahead, and the version and the offset of the rewind.
const (
	stampOffset = -1
	nameBytes   = 8
)

// stampRoom returns the most characters that a stamp takes with any version, because that can grow before it is sent.
func stampRoom(s coverage.Stamp) int {
	s.Version = math.MaxInt64
	return metadataEncoding.EncodedLen(len(encodeStamp(s)))
}

// plainStampRoom is the room for a stamp without a rewind. A rewind takes its few characters from the share of the waits.
var plainStampRoom = stampRoom(coverage.Stamp{})

func encodeStamp(s coverage.Stamp) []byte {
	version := uint64(s.Version) << 1
	if s.Ahead {
		version |= 1
	}
	data := binary.BigEndian.AppendUint64(nil, uint64(s.Store))
	for _, field := range []uint64{version, uint64(s.Rewind.Version), uint64(s.Rewind.Offset)} {
		data = binary.AppendUvarint(data, field)
	}
	return Wait{Offset: stampOffset, Since: time.Unix(0, 0)}.encodeWith(data)
}

// cutStamp removes the stamp from the waits of a commit. The stamp is zero if they have none.
func cutStamp(waits []Wait) ([]Wait, coverage.Stamp) {
	entry := waitAt(waits, stampOffset)
	if entry == nil || len(entry.sealed) < nameBytes {
		return waits, coverage.Stamp{}
	}
	fields := bytes.NewBuffer(entry.sealed[nameBytes:])
	next := func() uint64 {
		field, _ := binary.ReadUvarint(fields) // The checksum has passed.
		return field
	}
	version := next()
	stamp := coverage.Stamp{
		Store: coverage.StoreName(binary.BigEndian.Uint64(entry.sealed)), Version: int64(version >> 1), Ahead: version&1 == 1,
		Rewind: coverage.Rewind{Version: int64(next()), Offset: int64(next())},
	}
	return slices.DeleteFunc(waits, func(w Wait) bool { return w.Offset == stampOffset }), stamp
}
