package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

const (
	// fieldBytes is the length of the fields of a record.
	fieldBytes = 1 + 8 + 8 + 8
	// sumBytes is the length of a checksum.
	sumBytes = 4
	// headBytes is the length of a record without a result.
	headBytes = fieldBytes + sumBytes
)

const (
	inProgress byte = 1
	done       byte = 2
)

// castagnoli is the polynomial of CRC-32C, for which processors have an instruction.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendRecord adds the bytes of a record as the file has them under a key.
func appendRecord(dst []byte, key dedup.Key, r dedup.Record) []byte {
	from := len(dst)
	outcome := inProgress
	if r.Outcome == dedup.Done {
		outcome = done
	}
	dst = append(dst, outcome)
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Token))
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Expires))
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Written))
	dst = append(dst, 0, 0, 0, 0)
	if len(r.Result) > 0 {
		dst = binary.BigEndian.AppendUint32(dst, crc32.Checksum(r.Result, castagnoli))
		dst = append(dst, r.Result...)
	}
	value := dst[from:]
	binary.BigEndian.PutUint32(value[fieldBytes:], headSum(key, value))
	return dst
}

// headSum is the checksum of a key and its record: of the fields, of the length, and of
// the checksum of the result, so that it can be tested without reading the result.
func headSum(key dedup.Key, value []byte) uint32 {
	sum := crc32.Update(0, castagnoli, key)
	sum = crc32.Update(sum, castagnoli, value[:fieldBytes])
	if len(value) > headBytes {
		sum = crc32.Update(sum, castagnoli, value[headBytes:headBytes+sumBytes])
	}
	var length [8]byte
	binary.BigEndian.PutUint64(length[:], uint64(len(value)))
	return crc32.Update(sum, castagnoli, length[:])
}

var errRecord = errors.New("not the record that was written")

// testHead tells whether a record is the one that was written under a key, except for
// its result.
func testHead(key dedup.Key, value []byte) error {
	switch {
	case len(value) < headBytes || len(value) > headBytes && len(value) <= headBytes+sumBytes:
		return fmt.Errorf("%w: %d bytes", errRecord, len(value))
	case binary.BigEndian.Uint32(value[fieldBytes:]) != headSum(key, value):
		return fmt.Errorf("%w: its checksum does not fit", errRecord)
	}
	return nil
}

// parseRecord reads the record of a key. Its result points into value.
func parseRecord(key dedup.Key, value []byte) (dedup.Record, error) {
	if err := testHead(key, value); err != nil {
		return dedup.Record{}, err
	}
	r := dedup.Record{
		Token:   dedup.Token(binary.BigEndian.Uint64(value[1:])),
		Expires: dedup.Time(binary.BigEndian.Uint64(value[9:])),
		Written: dedup.Time(binary.BigEndian.Uint64(value[17:])),
	}
	switch value[0] {
	case inProgress:
		r.Outcome = dedup.InProgress
	case done:
		r.Outcome = dedup.Done
	default:
		return dedup.Record{}, fmt.Errorf("%w: outcome %d", errRecord, value[0])
	}
	if r.Token == 0 || r.Expires < 0 || r.Written < 0 {
		return dedup.Record{}, fmt.Errorf("%w: token %d, expires %d, written %d", errRecord, r.Token, r.Expires, r.Written)
	}
	if len(value) > headBytes {
		r.Result, r.HasResult = value[headBytes+sumBytes:], true
		if binary.BigEndian.Uint32(value[headBytes:]) != crc32.Checksum(r.Result, castagnoli) {
			return dedup.Record{}, fmt.Errorf("%w: the checksum of its result does not fit", errRecord)
		}
	}
	return r, nil
}

// get reads the record of a key; there is false if it has none. The result is only
// valid during the transaction.
//
// That a key has no record is what a claim is given for, so it is not believed unless
// the records before and after the place are whole and in order. A damaged key, or a
// damaged page that leads to the wrong leaf, makes the search for its record end beside
// the damage: of all comparisons of a binary search one is wrong, and the search closes
// in on it.
func get(records *bbolt.Bucket, key dedup.Key) (r dedup.Record, there bool, err error) {
	cursor := records.Cursor()
	at, value := cursor.Seek(key)
	if at != nil && bytes.Equal(at, key) {
		if r, err = parseRecord(key, value); err != nil {
			return r, false, fmt.Errorf("dedup store: key %q: %w: restore the file from a copy", key, err)
		}
		return r, true, nil
	}
	if at != nil {
		if err := testNeighbour(at, value, bytes.Compare(at, key) > 0); err != nil {
			return r, false, fmt.Errorf("dedup store: whether key %q has a record: the one after it, %q: %w: restore the file from a copy", key, at, err)
		}
	}
	if at, value = cursor.Prev(); at != nil {
		if err := testNeighbour(at, value, bytes.Compare(at, key) < 0); err != nil {
			return r, false, fmt.Errorf("dedup store: whether key %q has a record: the one before it, %q: %w: restore the file from a copy", key, at, err)
		}
	}
	return r, false, nil
}

func testNeighbour(key dedup.Key, value []byte, inOrder bool) error {
	if !inOrder {
		return fmt.Errorf("%w: it is out of order", errRecord)
	}
	return testHead(key, value)
}

// put writes the record of a key and counts it if it is new.
func put(records *bbolt.Bucket, key dedup.Key, r dedup.Record, there bool) error {
	if err := records.Put(key, appendRecord(make([]byte, 0, headBytes+sumBytes+len(r.Result)), key, r)); err != nil {
		return err
	}
	if there {
		return nil
	}
	return count(records.Tx(), 1)
}

// remove drops the record of a key, which is there.
func remove(records *bbolt.Bucket, key dedup.Key) error {
	if err := records.Delete(key); err != nil {
		return err
	}
	return count(records.Tx(), -1)
}

// count keeps the number of records where it costs no page: in the sequence of the
// header's bucket, which lies on the root page that every commit writes.
func count(tx *bbolt.Tx, change int) error {
	header := tx.Bucket(headerBucket)
	return header.SetSequence(header.Sequence() + uint64(change))
}

// errTokens: the token that would follow does not exist.
var errTokens = errors.New("dedup store: out of tokens: somebody completed with the largest one there is, after which none is larger: start a new file")

// nextToken is larger than all that the store gave, and than that of the record that it
// replaces.
func nextToken(records *bbolt.Bucket, replaced dedup.Record) (dedup.Token, error) {
	last := max(records.Sequence(), uint64(replaced.Token))
	if last+1 == 0 {
		return 0, errTokens
	}
	return dedup.Token(last + 1), records.SetSequence(last + 1)
}

// answer is what a claim that meets a live record gets.
func answer(r dedup.Record) dedup.Claim {
	claim := dedup.Claim{
		Outcome: r.Outcome, Token: r.Token, Expires: r.Expires,
		Result: bytes.Clone(r.Result), HasResult: r.HasResult,
	}
	if r.Outcome == dedup.Done {
		claim.Written = r.Written
	}
	return claim
}
