package headers

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/dedup"
)

// maxCopiedBytes limits each part of a record that a reference copies.
const maxCopiedBytes = 1 << 10

// Reference is like [DeadLetter], for a record that is too large for the dead-letter topic. The result takes a few
// kB and only refers to r, so it can be replayed only while the original topic retains r. It has a null value, none
// of the application's headers, and the key of r only if that has at most 1,024 bytes.
//
// Its checksum is the SHA-256, in lower-case hexadecimal, of the key and then the value of r. Each is preceded by
// its length as a big-endian 64-bit integer, which is -1 for null.
func Reference(topic string, r *kgo.Record, l Letter) *kgo.Record {
	produced := Produced(r)
	small := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: produced}
	if len(r.Key) <= maxCopiedBytes {
		small.Key = r.Key
	}
	if id := last(r.Headers, replayID); len(id) > 0 && len(id) <= maxCopiedBytes {
		small.Headers = replayHeaders(string(id), produced)
	}
	if len(l.DedupKey) > dedup.MaxKeyBytes { // No store has such a key.
		l.DedupKey = nil
	}
	out := DeadLetter(topic, small, l)
	out.Headers = append(out.Headers, kgo.RecordHeader{Key: reference, Value: []byte(checksum(r))})
	return out
}

// RefersTo reports whether l is a reference to r. It compares the checksum as well as the position, because a topic
// that was created again has other records at the same offsets.
func (l Letter) RefersTo(r *kgo.Record) bool {
	return r.Topic == l.Topic && r.Partition == l.Partition && r.Offset == l.Offset && checksum(r) == l.Reference
}

func checksum(r *kgo.Record) string {
	hash := sha256.New()
	for _, part := range [][]byte{r.Key, r.Value} {
		length := int64(len(part))
		if part == nil {
			length = -1
		}
		hash.Write(binary.BigEndian.AppendUint64(nil, uint64(length)))
		hash.Write(part)
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// parseReference returns "" if the headers are not those of a reference.
func parseReference(headers []kgo.RecordHeader) (string, error) {
	if lastIndex(headers, reference) < 0 {
		return "", nil
	}
	value := last(headers, reference)
	sum, err := hex.DecodeString(string(value))
	if err != nil || len(sum) != sha256.Size {
		return "", invalid(reference, value, "a SHA-256 in hexadecimal")
	}
	return hex.EncodeToString(sum), nil
}
