package headers

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
)

// ErrUnknownFormat is the error of [Parse] for a record without the failure headers of any known format.
var ErrUnknownFormat = errors.New("no header names the original topic; " +
	"for Kafka Connect, set errors.deadletterqueue.context.headers.enable=true")

// Parse reads the headers of a record of a dead-letter topic. It returns [ErrUnknownFormat] if they are of no known
// format, and another error if they do not say where the record came from, or have an invalid value.
//
// A record that failed in several topics has several sets of headers, possibly of several formats. Produced
// comes from the oldest set. All else comes from the newest, because only its topic is known to have held
// this value: applications often copy the headers of their input to their output. By default,
// @RetryableTopic does not replace or add to the kafka_original-* headers that a record already has.
//
// SmallRye puts its headers first and all other libraries put theirs last. The order of a failure in SmallRye and
// one in another Java library is therefore unknown, and Parse returns an error. A failure in the consumer loop counts
// as the newer one. A failed punctuation in Kafka Streams is an error too, because it has no record.
func Parse(r *kgo.Record) (Letter, error) {
	f, err := newest(r.Headers)
	if err != nil {
		return Letter{}, err
	}
	failure, origin := f.sets(r.Headers)
	text := func(keys ...string) string { return string(last(failure, keys...)) }
	l := Letter{
		Topic:    string(last(origin, f.topic)),
		Class:    cmp.Or(deadletter.Class(text(f.class...)), deadletter.Unclassified),
		Error:    text(f.message...),
		ReplayOf: string(last(r.Headers, replayID)),
		Lossy:    f.lossy,
		TimedOut: !f.dedup && slices.ContainsFunc(failure, f.showsTimeout), // Our consumer has a class for it.
	}
	if l.Topic == "" {
		return Letter{}, invalid(f.topic, last(origin, f.topic), "a topic")
	}
	// Both Spring formats use one key for the group, so take the one that belongs to the topic.
	at := lastIndex(origin, f.topic)
	l.Group = string(first(origin[at:], f.group))
	partition, err1 := f.position(origin, f.partition, 32)
	offset, err2 := f.position(origin, f.offset, 64)
	l.Partition = int32(partition)
	l.Offset = offset

	stampedOnFailure := f.clock == failureTime || r.Attrs.TimestampType() == logAppendTime
	if stampedOnFailure {
		l.Failed = known(r.Timestamp)
	}
	var err3, err4, err5, err6 error
	if f.clock == recordTime && !stampedOnFailure {
		// Without the headers of this failure, this is the record that failed, with its timestamp.
		l.Produced, err3 = firstProduced(r.Headers[:at], r.Timestamp)
	} else {
		l.Produced, err3 = firstProduced(r.Headers, time.Time{})
	}
	if f.dedup {
		l.DedupKey = last(r.Headers, ownPrefix+"dedup-key")
		l.Scope = text(ownPrefix + "dedup-scope")
		l.Store = text(ownPrefix + "dedup-store")
		l.DedupTTL, err4 = parseTTL(last(r.Headers, ownPrefix+"dedup-ttl"))
		l.Reference, err5 = parseReference(r.Headers)
		l.Round, err6 = parseRound(r.Headers, ownPrefix+"round")
	}
	if err := cmp.Or(err1, err2, err3, err4, err5, err6); err != nil {
		return Letter{}, err
	}
	return l, nil
}

// ParseFrom is like [Parse], but takes a record of an unknown format for a dead letter of the given topic. Its
// Partition and Offset are -1, its Class is [deadletter.Unclassified], and only the headers of an earlier [Replay]
// set ReplayOf and Produced. With an empty topic, ParseFrom equals Parse.
func ParseFrom(r *kgo.Record, topic string) (Letter, error) {
	l, err := Parse(r)
	if topic == "" || !errors.Is(err, ErrUnknownFormat) {
		return l, err
	}
	// The record's timestamp could be that of the original or that of the failure.
	produced, err := firstProduced(r.Headers, time.Time{})
	if err != nil {
		return Letter{}, err
	}
	return Letter{
		Topic:     topic,
		Partition: -1,
		Offset:    -1,
		Produced:  produced,
		Class:     deadletter.Unclassified,
		ReplayOf:  string(last(r.Headers, replayID)),
	}, nil
}

const logAppendTime = 1 // a value of [kgo.RecordAttrs.TimestampType]

// newest returns the format of the newest failure.
func newest(headers []kgo.RecordHeader) (*format, error) {
	var appended, prepended *format
	for _, h := range headers {
		switch f := formatOf[h.Key]; {
		case f == nil:
		case !f.prepends:
			appended = f
		case prepended == nil:
			prepended = f
		}
	}
	switch {
	case appended == nil && prepended == nil:
		return nil, ErrUnknownFormat
	case appended != nil && prepended != nil && !appended.preferred:
		return nil, fmt.Errorf("headers %s and %s describe failures of unknown order", prepended.topic, appended.topic)
	}
	return cmp.Or(appended, prepended), nil
}

// timeouts mark an unanswered request in the JDK and in Netty. A timeout while connecting has sent nothing.
var timeouts = []string{
	"Read timed out", ".ReadTimeoutException", ".HttpTimeoutException", "java.util.concurrent.TimeoutException",
}

// showsTimeout looks at all headers of the format, because only the stack trace has every cause.
func (f *format) showsTimeout(h kgo.RecordHeader) bool {
	return slices.ContainsFunc(f.prefixes, func(prefix string) bool { return strings.HasPrefix(h.Key, prefix) }) &&
		slices.ContainsFunc(timeouts, func(text string) bool { return bytes.Contains(h.Value, []byte(text)) })
}

// sets cuts headers so that the last values describe the newest failure, and the record to replay.
func (f *format) sets(headers []kgo.RecordHeader) (failure, origin []kgo.RecordHeader) {
	failure = headers
	if f.prepends {
		if end := firstIndex(headers, f.offset); end >= 0 {
			failure = headers[:end+1]
		}
	}
	if f.retryTopics {
		return failure, headers
	}
	return failure, failure
}

// firstProduced returns the original timestamp of a record that has been replayed or has failed before, or the
// zero time if its headers do not have it. For any other record, it returns the given timestamp.
func firstProduced(headers []kgo.RecordHeader, timestamp time.Time) (time.Time, error) {
	if lastIndex(headers, replayID, replayTimestamp) >= 0 {
		var decimal format
		return decimal.time(headers, replayTimestamp)
	}
	var oldest *format
	var unordered bool
	for _, h := range headers {
		switch f := formatOf[h.Key]; {
		case f == nil || h.Key != f.topic && !f.commonKeys:
		case f.oldestTimestamp:
			return f.time(headers, f.timestamp)
		case oldest != nil && f.prepends != oldest.prepends:
			unordered = true
		case oldest == nil || f.prepends:
			oldest = f
		}
	}
	if unordered {
		return time.Time{}, nil
	}
	if oldest != nil {
		return oldest.time(headers, oldest.timestamp)
	}
	return known(timestamp), nil
}

// known returns the zero time for a negative timestamp. Kafka uses -1 for a record without one.
func known(t time.Time) time.Time {
	if t.UnixMilli() < 0 {
		return time.Time{}
	}
	return t
}

// time returns the time in the first header with the key, or the zero time if there is none.
func (f *format) time(headers []kgo.RecordHeader, key string) (time.Time, error) {
	value := first(headers, key)
	if value == nil {
		return time.Time{}, nil
	}
	ms, err := f.integer(key, value, 64)
	if err != nil {
		return time.Time{}, err
	}
	return known(time.UnixMilli(ms)), nil
}

// position returns a partition or an offset.
func (f *format) position(headers []kgo.RecordHeader, key string, bits int) (int64, error) {
	value := last(headers, key)
	n, err := f.integer(key, value, bits)
	if err == nil && n < 0 {
		err = invalid(key, value, "a number that is not negative")
	}
	return n, err
}

func (f *format) integer(key string, value []byte, bits int) (int64, error) {
	switch {
	case !f.binary:
		n, err := strconv.ParseInt(string(value), 10, bits)
		if err != nil {
			return 0, invalid(key, value, fmt.Sprintf("a decimal %d-bit integer", bits))
		}
		return n, nil
	case len(value) != bits/8:
		return 0, invalid(key, value, fmt.Sprintf("a big-endian integer of %d bytes", bits/8))
	case bits == 32:
		return int64(int32(binary.BigEndian.Uint32(value))), nil
	}
	return int64(binary.BigEndian.Uint64(value)), nil
}

func parseTTL(value []byte) (time.Duration, error) {
	switch string(value) {
	case "":
		return 0, nil
	case "forever":
		return dedup.Forever, nil
	}
	ttl, err := time.ParseDuration(string(value))
	if err != nil || ttl <= 0 {
		return 0, invalid(ownPrefix+"dedup-ttl", value, `a positive duration or "forever"`)
	}
	return ttl, nil
}

// maxRound is far more than operators would replay. A consumer reads the store once for each earlier round, so a
// forged header must not name a huge number.
const maxRound = 10_000

// parseRound returns 0 if the header is missing.
func parseRound(headers []kgo.RecordHeader, key string) (int, error) {
	value := last(headers, key)
	if value == nil {
		return 0, nil
	}
	round, err := strconv.Atoi(string(value))
	if err != nil || round < 0 || round > maxRound {
		return 0, invalid(key, value, fmt.Sprintf("a number from 0 to %d", maxRound))
	}
	return round, nil
}

func invalid(key string, value []byte, want string) error {
	if value == nil {
		return fmt.Errorf("header %s is missing or null; it must be %s", key, want)
	}
	return fmt.Errorf("header %s is %.40q; it must be %s", key, value, want)
}

// first returns the value of the first header with the key, or nil.
func first(headers []kgo.RecordHeader, key string) []byte {
	if key == "" { // The format has no such header, but Kafka allows an application to use the empty key.
		return nil
	}
	if i := firstIndex(headers, key); i >= 0 {
		return headers[i].Value
	}
	return nil
}

// last returns the value of the last header that has one of the keys, or nil.
func last(headers []kgo.RecordHeader, keys ...string) []byte {
	if i := lastIndex(headers, keys...); i >= 0 {
		return headers[i].Value
	}
	return nil
}

func firstIndex(headers []kgo.RecordHeader, key string) int {
	return slices.IndexFunc(headers, func(h kgo.RecordHeader) bool { return h.Key == key })
}

func lastIndex(headers []kgo.RecordHeader, keys ...string) int {
	for i, h := range slices.Backward(headers) {
		if slices.Contains(keys, h.Key) {
			return i
		}
	}
	return -1
}
