package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/dedup"
)

const (
	// fieldBytes is the encoded size of the outcome, token, expiry and write time.
	fieldBytes    = 1 + 8 + 8 + 8
	checksumBytes = 4
	// recordHeaderBytes is the length of a record without a result.
	recordHeaderBytes = fieldBytes + checksumBytes
)

const (
	inProgress byte = 1
	done       byte = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendRecord appends the encoding of r, as described in the package comment.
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
	binary.BigEndian.PutUint32(value[fieldBytes:], headerChecksum(key, value))
	return dst
}

// headerChecksum returns the checksum of the key, the fixed fields, the result's checksum and the value
// length. It does not read the result.
func headerChecksum(key dedup.Key, value []byte) uint32 {
	sum := crc32.Update(0, castagnoli, key)
	sum = crc32.Update(sum, castagnoli, value[:fieldBytes])
	if len(value) > recordHeaderBytes {
		sum = crc32.Update(sum, castagnoli, value[recordHeaderBytes:recordHeaderBytes+checksumBytes])
	}
	var length [8]byte
	binary.BigEndian.PutUint64(length[:], uint64(len(value)))
	return crc32.Update(sum, castagnoli, length[:])
}

var errRecord = errors.New("corrupt record")

// verifyHeader verifies everything in a record except the result.
func verifyHeader(key dedup.Key, value []byte) error {
	switch {
	case len(value) < recordHeaderBytes || len(value) > recordHeaderBytes && len(value) <= recordHeaderBytes+checksumBytes:
		return fmt.Errorf("%w: %d bytes", errRecord, len(value))
	case binary.BigEndian.Uint32(value[fieldBytes:]) != headerChecksum(key, value):
		return fmt.Errorf("%w: checksum mismatch", errRecord)
	}
	return nil
}

// parseRecord verifies and decodes a record. The result aliases value.
func parseRecord(key dedup.Key, value []byte) (dedup.Record, error) {
	if err := verifyHeader(key, value); err != nil {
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
	if len(value) > recordHeaderBytes {
		r.Result, r.HasResult = value[recordHeaderBytes+checksumBytes:], true
		if binary.BigEndian.Uint32(value[recordHeaderBytes:]) != crc32.Checksum(r.Result, castagnoli) {
			return dedup.Record{}, fmt.Errorf("%w: result checksum mismatch", errRecord)
		}
	}
	return r, nil
}

// get looks up a key. The result is valid only during the transaction.
//
// A false miss would repeat an effect, so get also verifies both neighbours of a missing key. A
// binary search that is misled by a corrupt key ends next to the corruption.
func get(records *bbolt.Bucket, key dedup.Key) (r dedup.Record, found bool, err error) {
	cursor := records.Cursor()
	at, value := cursor.Seek(key)
	if at != nil && bytes.Equal(at, key) {
		if r, err = parseRecord(key, value); err != nil {
			return r, false, fmt.Errorf("dedup store: %w: restore the file from a backup", err)
		}
		return r, true, nil
	}
	if at != nil {
		if err := verifyNeighbour(at, value, bytes.Compare(at, key) > 0); err != nil {
			return r, false, fmt.Errorf("dedup store: next record: %w: restore the file from a backup", err)
		}
	}
	at, value = cursor.Prev()
	if at != nil {
		if err := verifyNeighbour(at, value, bytes.Compare(at, key) < 0); err != nil {
			return r, false, fmt.Errorf("dedup store: previous record: %w: restore the file from a backup", err)
		}
	}
	return r, false, nil
}

func verifyNeighbour(key dedup.Key, value []byte, inOrder bool) error {
	if !inOrder {
		return fmt.Errorf("%w: out of order", errRecord)
	}
	return verifyHeader(key, value)
}

// put writes the record of a key. If found is false, the key is new and put increments the record
// count.
func put(records *bbolt.Bucket, key dedup.Key, r dedup.Record, found bool) error {
	if err := records.Put(key, appendRecord(make([]byte, 0, recordHeaderBytes+checksumBytes+len(r.Result)), key,
		r)); err != nil {
		return err
	}
	if found {
		return nil
	}
	return count(records.Tx(), 1)
}

func remove(records *bbolt.Bucket, key dedup.Key) error {
	if err := records.Delete(key); err != nil {
		return err
	}
	return count(records.Tx(), -1)
}

// count adjusts the record count. It is stored as the header bucket's sequence, on a page that
// every commit writes anyway.
func count(tx *bbolt.Tx, change int) error {
	header := tx.Bucket(headerBucket)
	return header.SetSequence(header.Sequence() + uint64(change))
}

var errTokens = errors.New("dedup store: out of tokens: a completion used the maximum token; start a new file")

// nextToken returns a token above all earlier tokens, including the replaced record's.
func nextToken(records *bbolt.Bucket, replaced dedup.Record) (dedup.Token, error) {
	last := max(records.Sequence(), uint64(replaced.Token))
	if last+1 == 0 {
		return 0, errTokens
	}
	return dedup.Token(last + 1), records.SetSequence(last + 1)
}

// claimFor converts an unexpired record to the response that Claim returns for its key.
func claimFor(r dedup.Record) dedup.Claim {
	claim := dedup.Claim{
		Outcome: r.Outcome, Token: r.Token, Expires: r.Expires,
		Result: bytes.Clone(r.Result), HasResult: r.HasResult,
	}
	if r.Outcome == dedup.Done {
		claim.Written = r.Written
	}
	return claim
}
