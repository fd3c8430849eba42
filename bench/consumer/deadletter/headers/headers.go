// Package headers reads and writes the Kafka headers that describe a dead letter.
//
// [Parse] and [Replay] accept the dead letters of:
//
//   - the consumer loop of this module;
//   - the DeadLetterPublishingRecoverer of Spring Kafka, with kafka_dlt-* headers;
//   - its @RetryableTopic, with kafka_original-* and kafka_exception-* headers;
//   - a Kafka Connect sink with errors.deadletterqueue.context.headers.enable=true, with __connect.errors.* headers;
//   - the Kafka binder of Spring Cloud Stream, with x-original-* and x-exception-* headers;
//   - Kafka Streams with errors.dead.letter.queue.topic.name (KIP-1034), with __streams.errors.* headers;
//   - SmallRye Reactive Messaging, which Quarkus uses, with dead-letter-* or delayed-retry-* headers.
//
// The consumer loop writes these headers, whose values are text except for the dedup key:
//
//	keyspread.dlt.topic        original topic
//	keyspread.dlt.partition    original partition
//	keyspread.dlt.offset       original offset
//	keyspread.dlt.timestamp    when the record was first produced, in Unix milliseconds; absent if unknown
//	keyspread.dlt.group        consumer group
//	keyspread.dlt.class        failure class
//	keyspread.dlt.error        last error
//	keyspread.dlt.dedup-key    dedup key, without its scope; absent if the consumer could not compute it
//	keyspread.dlt.dedup-scope  scope of the consumer's dedup keys; absent if they have none
//	keyspread.dlt.dedup-store  identity of the dedup store; absent if it has none
//	keyspread.dlt.dedup-ttl    TTL of the dedup store, e.g. 24h0m0s, or "forever"; absent if unknown
//	keyspread.dlt.round        round of the event that has failed; absent if it is 0
//	keyspread.dlt.reference    checksum of the original's key and value; present only in a [Reference]
//
// A replayed record has no failure or retry headers of any format. It has these instead, and can have an [Address].
// All these libraries keep them if the record fails again:
//
//	keyspread.replay.id         ID of the dead letter, as topic/partition/offset
//	keyspread.replay.timestamp  when the record was first produced, in Unix milliseconds; absent if unknown
package headers

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
)

const (
	ownPrefix       = "keyspread.dlt."
	reference       = ownPrefix + "reference"
	replayID        = "keyspread.replay.id"
	replayTimestamp = "keyspread.replay.timestamp"
)

// A Letter is what the headers of a dead letter say about it.
type Letter struct {
	// Topic, Partition and Offset locate the record that failed. With retry topics, that is the record in
	// the main topic. Partition and Offset are -1 if [ParseFrom] does not know them.
	Topic     string
	Partition int32
	Offset    int64

	// Kafka Connect copies the record's timestamp to the dead letter, so Failed is unknown. If its dead-letter
	// topic has message.timestamp.type=LogAppendTime, Produced is unknown instead. Kafka Streams writes the
	// application's event time, which tells neither. SmallRye saves Produced only with retry topics.
	Produced time.Time // when the record was first produced, before any replay; zero if unknown
	Failed   time.Time // when it was dead-lettered; zero if unknown

	Group string           // consumer group or connector; empty if unknown
	Class deadletter.Class // for Java, the exception that the library reports; [Parse] always sets it
	Error string           // can contain data of the record
	// TimedOut means that a Java exception or its cause was a request without an answer, which may have had an effect.
	TimedOut bool

	DedupKey dedup.Key     // nil if unknown; the store holds it as [dedup.Scoped] returns it
	Scope    string        // of the dedup key; empty if the consumer uses none
	Store    string        // identity of the dedup store; empty if unknown
	DedupTTL time.Duration // [dedup.Forever] without a TTL; 0 if unknown
	// Round is how many unknown outcomes of the event operators have decided about. See package outcome.
	Round int

	ReplayOf string // ID of the dead letter whose replay failed, if any

	// Lossy reports that the library may have dropped or changed the key, value or headers of the record.
	// The record at Offset is then the better one to replay.
	Lossy bool

	// Reference is empty if the dead letter is a copy of the record. Otherwise the dead letter only refers to the
	// record, and this is its checksum. See [Reference] and [Letter.RefersTo].
	Reference string
}

// Produced returns when r was first produced, or the zero time if that is unknown. It differs from r.Timestamp
// if r is a replay or has failed before.
func Produced(r *kgo.Record) time.Time {
	t, _ := firstProduced(r.Headers, r.Timestamp) // An invalid header makes the time unknown.
	return t
}

// DeadLetter returns a record for topic with the key, value and headers of r, and the headers of l.
// It uses only Group, Class, Error, DedupKey, Scope, Store, DedupTTL and Round of l, and takes the other fields from r.
func DeadLetter(topic string, r *kgo.Record, l Letter) *kgo.Record {
	out := &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: without(r.Headers, ownPrefix)}
	add := func(name, value string) {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: ownPrefix + name, Value: []byte(value)})
	}
	add("topic", r.Topic)
	add("partition", strconv.Itoa(int(r.Partition)))
	add("offset", strconv.FormatInt(r.Offset, 10))
	if t := Produced(r); !t.IsZero() {
		add("timestamp", strconv.FormatInt(t.UnixMilli(), 10))
	}
	add("group", l.Group)
	add("class", string(l.Class))
	add("error", strings.ToValidUTF8(l.Error[:min(len(l.Error), maxErrorBytes)], ""))
	if len(l.DedupKey) > 0 {
		add("dedup-key", string(l.DedupKey))
	}
	if l.Scope != "" {
		add("dedup-scope", l.Scope)
	}
	if l.Store != "" {
		add("dedup-store", l.Store)
	}
	if l.DedupTTL == dedup.Forever {
		add("dedup-ttl", "forever")
	} else if l.DedupTTL > 0 {
		add("dedup-ttl", l.DedupTTL.String())
	}
	if l.Round > 0 {
		add("round", strconv.Itoa(l.Round))
	}
	return out
}

// maxErrorBytes keeps a long error from making the dead letter too large for its topic.
const maxErrorBytes = 1 << 10

// Replay returns the record that replays the dead letter r, which has the given ID and was parsed
// as l. It has the original topic, partition, key, value and headers. Produce it with
// [kgo.ManualPartitioner].
//
// If l is a reference, r must be the record that it refers to. Replay panics otherwise, because the replay of a
// reference itself would be a tombstone.
func Replay(id string, r *kgo.Record, l Letter) *kgo.Record {
	if l.Reference != "" && !l.RefersTo(r) {
		panic("headers: Replay needs the record that the dead letter refers to")
	}
	out := &kgo.Record{Topic: l.Topic, Partition: l.Partition, Key: r.Key, Value: r.Value}
	out.Headers = append(without(r.Headers, failurePrefixes...), replayHeaders(id, l.Produced)...)
	return out
}

// replayHeaders returns the headers that mark a record as the replay of a dead letter.
func replayHeaders(id string, produced time.Time) []kgo.RecordHeader {
	headers := []kgo.RecordHeader{{Key: replayID, Value: []byte(id)}}
	if produced.IsZero() {
		return headers
	}
	return append(headers, kgo.RecordHeader{Key: replayTimestamp, Value: strconv.AppendInt(nil, produced.UnixMilli(), 10)})
}

// failurePrefixes match the headers that earlier failures, retries and replays have added.
var failurePrefixes = append(formatPrefixes(), replayID, replayTimestamp, addressPrefix)

// without returns a copy of headers without those whose keys have one of the prefixes.
func without(headers []kgo.RecordHeader, prefixes ...string) []kgo.RecordHeader {
	return slices.DeleteFunc(slices.Clone(headers), func(h kgo.RecordHeader) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(h.Key, prefix) })
	})
}
