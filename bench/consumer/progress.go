package consumer

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sort"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// A progress says which records of a partition are finished.
//
// Suppose that the record at offset 7 waits, while other keys have finished 8 to 999. The group can commit only
// offset 7. The commit's metadata then adds that everything before 1,000 is finished, except for 7, and the next owner
// of the partition passes over those records. A reset of the offsets replaces the metadata, and so repeats them all.
// Confluent's parallel consumer uses the metadata in the same way.
type progress struct {
	position   kgo.EpochOffset // All records before it are finished.
	end        kgo.EpochOffset // after the last finished record, with the leader epoch of that record
	unfinished []int64         // the offsets between the two that are not finished, in ascending order

	waits []Wait // of unfinished records, in the order of their offsets
	store string // the identity that seals their keys, or ""

	stamp     coverage.Stamp
	omitStamp bool // The metadata has no room for it.
}

// A Commit is what a consumer group has committed for one partition. Monitoring can use it to tell the records that
// are finished from those that wait, which the offset alone does not show.
type Commit struct{ progress }

// ParseCommit reads a committed offset with its metadata. If the metadata is damaged or from another client, the result
// has only the offset, which is also what the consumer would go by.
func ParseCommit(topic string, partition int32, offset int64, metadata string) Commit {
	p, _ := parseProgress(topicPartition{topic, partition}, offset, metadata)
	return Commit{p}
}

// IsFinished reports whether the group has processed, skipped or dead-lettered the record at an offset.
func (c Commit) IsFinished(offset int64) bool { return c.has(offset) }

// Finished returns how many offsets from the committed one on are finished. Kafka's tools count those as lag.
func (c Commit) Finished() int64 {
	if c.end.Offset == 0 { // There is no metadata, and perhaps no commit.
		return 0
	}
	return c.end.Offset - c.position.Offset - int64(len(c.unfinished))
}

// Waits returns the first records that are held up, as many as the metadata has room for: about 30 with the broker's
// default limit. It leaves out those that only wait for an earlier record of their key.
func (c Commit) Waits() []Wait { return c.waits }

// Stamp returns what the commit says about the group's dedup store.
func (c Commit) Stamp() coverage.Stamp { return c.stamp }

// has reports whether the record at an offset is finished.
func (p progress) has(offset int64) bool {
	_, unfinished := slices.BinarySearch(p.unfinished, offset)
	return offset < p.position.Offset || offset < p.end.Offset && !unfinished
}

// The metadata is metadataPrefix and the base64 of these fields:
//
//	CRC-32 of the topic, the partition, the committed offset and the fields below
//	end - position, the leader epoch of end, the number of unfinished offsets and the Rice parameter, as varints
//	the number of finished offsets before each unfinished one, in a Rice code
//	from the next byte on, the waits; see Wait.encode
//	the stamp, in the form of a wait; see encodeStamp
//
// A compressor or a run-length code is sometimes shorter, but can grow when a record finishes. The length of a Rice
// code has a bound that only shrinks then. So the scheduler knows before a record starts that any later progress fits.
const (
	metadataPrefix = "keyspread1:"
	headerBytes    = crc32.Size + binary.MaxVarintLen64 + 2*binary.MaxVarintLen32 + 1

	// defaultMetadataLimit is the default of the broker's offset.metadata.max.bytes, which counts characters.
	defaultMetadataLimit = 4096
	// A 25th of the metadata is kept for the waits, so that a full partition can still name the record that holds it up.
	// By default that holds a key of 80 bytes, including its scope. A larger part would pause the threads earlier.
	waitsShare = 25
)

var metadataEncoding = base64.RawURLEncoding

// riceCode returns the best parameter for a number of unfinished offsets among span offsets, and the most bits that
// the code then takes. With the parameter 0 the code is a bitmap, so 4,096 characters hold any 24,000 offsets.
func riceCode(unfinished, span int64) (parameter int, bits int64) {
	length := func(k int) int64 { return unfinished*int64(k+1) + (span-unfinished)>>k }
	for length(parameter+1) < length(parameter) {
		parameter++
	}
	return parameter, length(parameter)
}

// fits reports whether limit characters hold any choice of up to that many unfinished offsets among span offsets.
func fits(unfinished, span int64, limit int) bool {
	capacity := 8 * int64(metadataEncoding.DecodedLen(limit-len(metadataPrefix))-headerBytes)
	if span <= capacity {
		return true
	}
	_, bits := riceCode(unfinished, span)
	return bits <= capacity
}

// within returns as much of p as fits in limit characters. The waits get the room that the finished offsets leave.
func (p progress) within(limit int) progress {
	if p.stamp.Version != 0 {
		limit -= stampRoom(p.stamp)
	}
	cut := p.finishedWithin(limit)
	cut.waits, cut.store, cut.stamp = nil, p.store, coverage.Stamp{}
	room := metadataEncoding.DecodedLen(limit-len(metadataPrefix)) - crc32.Size - len(cut.fields())
	cut.stamp, cut.omitStamp = p.stamp, room < 0
	for _, wait := range p.waits {
		room -= len(wait.encode(p.store))
		if room < 0 {
			break
		}
		cut.waits = append(cut.waits, wait)
	}
	return cut
}

// finishedWithin keeps the finished offsets that fit in limit characters. The other records count as unfinished.
func (p progress) finishedWithin(limit int) progress {
	if fits(int64(len(p.unfinished)), p.end.Offset-p.position.Offset, limit) {
		return p
	}
	kept := sort.Search(len(p.unfinished), func(n int) bool {
		return !fits(int64(n), p.unfinished[n]-p.position.Offset, limit)
	}) - 1
	if kept < 0 {
		return progress{position: p.position}
	}
	p.end.Offset = p.unfinished[kept]
	p.unfinished = p.unfinished[:kept]
	return p
}

// metadata returns the metadata for a commit of p.position. It is empty if there is nothing to add to that offset.
func (p progress) metadata(id topicPartition) string {
	if len(p.unfinished) == 0 && p.end.Offset <= p.position.Offset && len(p.waits) == 0 && !p.hasStamp() {
		return ""
	}
	fields := p.fields()
	return metadataPrefix + metadataEncoding.EncodeToString(append(checksum(id, p.position.Offset, fields), fields...))
}

// fields returns the part of the metadata that the checksum covers.
func (p progress) fields() []byte {
	span := max(0, p.end.Offset-p.position.Offset)
	count := int64(len(p.unfinished))
	k, length := riceCode(count, span)
	var fields []byte
	for _, field := range []int64{span, int64(p.end.Epoch), count, int64(k)} {
		fields = binary.AppendVarint(fields, field)
	}

	code := make([]byte, (length+7)/8)
	var at int64 // the next bit of the code
	put := func(bit int64) {
		code[at/8] |= byte(bit) << (at % 8)
		at++
	}
	next := p.position.Offset
	for _, offset := range p.unfinished {
		gap := offset - next
		at += gap >> k // The high bits are that many zeros, and a one.
		put(1)
		for i := range k {
			put(gap >> i & 1)
		}
		next = offset + 1
	}
	fields = append(fields, code[:(at+7)/8]...)
	for _, wait := range p.waits {
		fields = append(fields, wait.encode(p.store)...)
	}
	if p.hasStamp() {
		fields = append(fields, encodeStamp(p.stamp)...)
	}
	return fields
}

func (p progress) hasStamp() bool { return p.stamp.Version != 0 && !p.omitStamp }

// checksum ties the fields to their commit. MirrorMaker, for example, copies the metadata to a translated offset.
func checksum(id topicPartition, offset int64, fields []byte) []byte {
	commit := fmt.Appendf(nil, "%s/%d/%d/", id.topic, id.partition, offset)
	return binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(append(commit, fields...)))
}

var errMetadata = errors.New("the metadata is damaged, or was written for another offset")

// parseProgress reads a commit. With the metadata of another client, or after an error, the result has only the offset.
func parseProgress(id topicPartition, offset int64, metadata string) (progress, error) {
	bare := progress{position: kgo.EpochOffset{Offset: offset}}
	text, ours := strings.CutPrefix(metadata, metadataPrefix)
	if !ours {
		return bare, nil
	}
	data, err := metadataEncoding.DecodeString(text)
	if err != nil || len(data) < crc32.Size || !bytes.Equal(data[:crc32.Size], checksum(id, offset, data[crc32.Size:])) {
		return bare, errMetadata
	}
	fields := bytes.NewBuffer(data[crc32.Size:])
	var span, epoch, count, k int64
	if err := readVarints(fields, &span, &epoch, &count, &k); err != nil {
		return bare, err
	}

	code := fields.Bytes()
	length := 8 * int64(len(code))
	var at int64 // the next bit of the code
	bit := func() int64 { return int64(code[at/8] >> (at % 8) & 1) }
	p := bare
	p.end = kgo.EpochOffset{Epoch: int32(epoch), Offset: offset + span}
	for range count {
		var gap int64
		for ; at < length && bit() == 0; at++ {
			gap++
		}
		if k < 0 || k >= length-at {
			return bare, errMetadata
		}
		at++ // the one after the zeros
		gap <<= k
		for i := range k {
			gap |= bit() << i
			at++
		}
		if gap < 0 || gap >= p.end.Offset-offset {
			return bare, errMetadata
		}
		offset += gap
		p.unfinished = append(p.unfinished, offset)
		offset++
	}
	if p.waits, err = parseWaits(code[(at+7)/8:]); err != nil {
		return bare, err
	}
	p.waits, p.stamp = cutStamp(p.waits)
	return p, nil
}

func readVarints(from *bytes.Buffer, fields ...*int64) (err error) {
	for _, field := range fields {
		if *field, err = binary.ReadVarint(from); err != nil {
			return errMetadata
		}
	}
	return nil
}
