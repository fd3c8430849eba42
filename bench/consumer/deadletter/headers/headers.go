// Package headers reads and writes the Kafka headers that describe a dead letter.
//
// The consumer loop writes these headers, whose values are text except for the dedup key:
//
//	keyspread.dlt.topic      original topic
//	keyspread.dlt.partition  original partition
//	keyspread.dlt.offset     original offset
//	keyspread.dlt.timestamp  when the record was first produced, in Unix milliseconds
//	keyspread.dlt.group      consumer group
//	keyspread.dlt.class      failure class
//	keyspread.dlt.error      last error
//	keyspread.dlt.dedup-key  dedup key; absent if the consumer could not compute it
//	keyspread.dlt.dedup-ttl  TTL of the dedup store, e.g. 24h0m0s, or "forever"; absent if unknown
//
// A replayed record has none of them, and has these instead:
//
//	keyspread.replay.id         ID of the dead letter, as topic/partition/offset
//	keyspread.replay.timestamp  when the record was first produced, in Unix milliseconds
package headers

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

const (
	ownPrefix       = "keyspread.dlt."
	replayID        = "keyspread.replay.id"
	replayTimestamp = "keyspread.replay.timestamp"
)

// A Letter is what the headers of a dead letter say about it.
type Letter struct {
	// Topic, Partition and Offset locate the record that failed.
	Topic     string
	Partition int32
	Offset    int64

	Produced time.Time // when the record was first produced, before any replay; zero if unknown
	Failed   time.Time // when it was dead-lettered; zero if unknown

	Group string // consumer group or connector; empty if unknown
	Class deadletter.Class
	Error string

	DedupKey dedup.Key     // nil if unknown
	DedupTTL time.Duration // [dedup.Forever] without a TTL; 0 if unknown

	ReplayOf string // ID of the dead letter whose replay failed, if any
}

// Produced returns when r was first produced. It differs from r.Timestamp if r is a replay.
func Produced(r *kgo.Record) time.Time {
	if ms, err := strconv.ParseInt(string(last(r, replayTimestamp)), 10, 64); err == nil {
		return time.UnixMilli(ms)
	}
	return r.Timestamp
}

// DeadLetter returns a record for topic with the key, value and headers of r, and the headers of l.
// It uses only Group, Class, Error, DedupKey and DedupTTL of l, and takes the other fields from r.
func DeadLetter(topic string, r *kgo.Record, l Letter) *kgo.Record {
	out := &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: without(r.Headers, ownPrefix)}
	add := func(name, value string) {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: ownPrefix + name, Value: []byte(value)})
	}
	add("topic", r.Topic)
	add("partition", strconv.Itoa(int(r.Partition)))
	add("offset", strconv.FormatInt(r.Offset, 10))
	add("timestamp", strconv.FormatInt(Produced(r).UnixMilli(), 10))
	add("group", l.Group)
	add("class", string(l.Class))
	add("error", strings.ToValidUTF8(l.Error[:min(len(l.Error), maxErrorBytes)], ""))
	if len(l.DedupKey) > 0 {
		add("dedup-key", string(l.DedupKey))
	}
	if l.DedupTTL == dedup.Forever {
		add("dedup-ttl", "forever")
	} else if l.DedupTTL > 0 {
		add("dedup-ttl", l.DedupTTL.String())
	}
	return out
}

// maxErrorBytes keeps a long error from making the dead letter too large for its topic.
const maxErrorBytes = 1 << 10

// Replay returns the record that replays the dead letter r, which has the given ID and was parsed
// as l. It has the original topic, partition, key, value and headers. Produce it with
// [kgo.ManualPartitioner].
func Replay(id string, r *kgo.Record, l Letter) *kgo.Record {
	out := &kgo.Record{Topic: l.Topic, Partition: l.Partition, Key: r.Key, Value: r.Value}
	out.Headers = append(without(r.Headers, ownPrefix, replayID, replayTimestamp),
		kgo.RecordHeader{Key: replayID, Value: []byte(id)})
	if !l.Produced.IsZero() {
		out.Headers = append(out.Headers,
			kgo.RecordHeader{Key: replayTimestamp, Value: strconv.AppendInt(nil, l.Produced.UnixMilli(), 10)})
	}
	return out
}

// Parse reads the headers of a record of a dead-letter topic. It returns an error if they do not
// say where the record came from, or have an invalid value.
func Parse(r *kgo.Record) (Letter, error) {
	get := func(name string) string { return string(last(r, ownPrefix+name)) }
	if get("topic") == "" {
		return Letter{}, errors.New("no header names the original topic")
	}
	l := Letter{
		Topic: get("topic"), Failed: r.Timestamp, Group: get("group"), Class: deadletter.Class(get("class")),
		Error: get("error"), DedupKey: last(r, ownPrefix+"dedup-key"), ReplayOf: string(last(r, replayID)),
	}
	partition, err1 := strconv.ParseInt(get("partition"), 10, 32)
	offset, err2 := strconv.ParseInt(get("offset"), 10, 64)
	ms, err3 := strconv.ParseInt(get("timestamp"), 10, 64)
	l.Partition, l.Offset, l.Produced = int32(partition), offset, time.UnixMilli(ms)
	var err4 error
	if ttl := get("dedup-ttl"); ttl == "forever" {
		l.DedupTTL = dedup.Forever
	} else if ttl != "" {
		l.DedupTTL, err4 = time.ParseDuration(ttl)
	}
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return Letter{}, fmt.Errorf("invalid header: %w", err)
	}
	return l, nil
}

// last returns the value of the last header with the given key, or nil.
func last(r *kgo.Record, key string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == key {
			return h.Value
		}
	}
	return nil
}

// without returns a copy of headers without those whose keys have one of the prefixes.
func without(headers []kgo.RecordHeader, prefixes ...string) []kgo.RecordHeader {
	return slices.DeleteFunc(slices.Clone(headers), func(h kgo.RecordHeader) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(h.Key, prefix) })
	})
}
