package headers_test

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

const (
	fixturePath = "testdata/letters.json" // from TestJavaLibraries
	replayed    = "payments-dlt/0/3"
)

// These are the timestamp and the headers of every original record.
var (
	produced    = time.UnixMilli(1_700_000_000_123)
	userHeaders = []kgo.RecordHeader{header("trace", "b"), {Key: "null"}, header("trace", "a")}
)

var ownLetter = headers.Letter{
	Group: "mail", Class: deadletter.Defect, Error: "no template", DedupKey: dedup.Key("\xff7"), DedupTTL: time.Hour,
	Scope: "mail-v1", Store: "postgres:1f", Round: 2,
}

func header(key, value string) kgo.RecordHeader {
	return kgo.RecordHeader{Key: key, Value: []byte(value)}
}

type fixture struct {
	Timestamp     time.Time
	TimestampType int8
	Key, Value    []byte
	Headers       []kgo.RecordHeader
}

func capturedLetters() map[string]*kgo.Record {
	var saved map[string]fixture
	must(0, json.Unmarshal(must(os.ReadFile(fixturePath)), &saved))
	letters := map[string]*kgo.Record{}
	for name, f := range saved {
		letters[name] = &kgo.Record{
			Timestamp: f.Timestamp, Key: f.Key, Value: f.Value, Headers: f.Headers,
			Attrs: kgo.NewRecordAttrs(kgo.RecordAttrsOpts{TimestampType: f.TimestampType}),
		}
	}
	return letters
}

func TestCapturedLetters(t *testing.T) { checkLetters(t, capturedLetters()) }

func checkLetters(t *testing.T, letters map[string]*kgo.Record) {
	type failure struct {
		class   deadletter.Class
		message string // the end of the error
	}
	var (
		thrown = failure{"java.lang.IllegalStateException", "no ledger for spring"}
		hop    = failure{thrown.class, "no ledger for hops-dlt"}
		retry  = failure{thrown.class, "no ledger for retry-retry-200"}
		errant = failure{thrown.class, ""}
		serde  = failure{"org.springframework.kafka.support.serializer.DeserializationException", "to deserialize"}
		data   = failure{"org.apache.kafka.connect.errors.DataException", "serialization error: "}

		ledger   = failure{thrown.class, "no ledger"}
		second   = failure{thrown.class, "second attempt"}
		wrapped  = failure{"org.springframework.messaging.MessagingException", "no ledger"}
		size     = failure{"org.apache.kafka.common.errors.SerializationException", "is not 4"}
		unread   = failure{"org.apache.kafka.common.errors.RecordDeserializationException", "is not 4"}
		tooLarge = failure{"org.apache.kafka.common.errors.RecordTooLargeException", "max.request.size configuration."}
	)
	cases := map[string]struct {
		topic  string
		offset int64
		group  string
		failure
		produced, failed bool // whether the time is known
	}{
		"spring":              {"spring", 0, "billing", thrown, true, true},
		"spring-bad-value":    {"spring", 1, "billing", serde, true, true},
		"spring-bad-key":      {"spring", 2, "billing", serde, true, true},
		"spring-replay":       {"spring", 3, "billing", thrown, true, true},
		"connect-then-spring": {"spring", 4, "billing", serde, false, true},
		"retry-then-spring":   {"spring", 5, "billing", thrown, true, true},
		"own-then-spring":     {"spring", 6, "billing", thrown, true, true},
		"spring-hops":         {"hops-dlt", 0, "billing", hop, true, true},
		"retry":               {"retry", 0, "shipping", retry, true, true},
		"retry-bad-value":     {"retry", 1, "shipping", serde, true, true},
		"retry-replay":        {"retry", 2, "shipping", retry, true, true},
		"connect":             {"connect", 0, "connect-sink", data, true, false},
		"connect-errant":      {"connect", 1, "connect-sink", errant, true, false},
		"connect-replay":      {"connect", 2, "connect-sink", data, true, false},
		"spring-then-connect": {"connect", 3, "connect-sink", data, true, false},
		"connect-append-time": {"append", 0, "append-sink", data, false, true},

		"binder":                {"binder", 0, "", wrapped, true, true},
		"binder-bad-value":      {"binder", 1, "", failure{wrapped.class, "#10]"}, true, true},
		"binder-replay":         {"binder", 2, "", wrapped, true, true},
		"binder-twice":          {"binder", 3, "", wrapped, true, true},
		"streams":               {"streams", 0, "", ledger, false, false},
		"streams-bad-value":     {"streams", 1, "", size, false, false},
		"streams-serialize":     {"streams", 2, "", failure{thrown.class, "no schema"}, false, false},
		"streams-produce":       {"streams", 3, "", tooLarge, false, false},
		"streams-replay":        {"streams", 5, "", ledger, false, false},
		"streams-twice":         {"streams", 6, "", ledger, false, false},
		"smallrye":              {"smallrye", 0, "", ledger, false, true},
		"smallrye-bad-value":    {"smallrye", 1, "", unread, false, true},
		"smallrye-bad-key":      {"smallrye", 2, "", unread, false, true},
		"smallrye-replay":       {"smallrye", 3, "", ledger, false, true},
		"smallrye-twice":        {"smallrye", 4, "", ledger, false, true},
		"delayed":               {"delayed", 0, "", second, true, true},
		"delayed-bad-value":     {"delayed", 1, "", second, true, true},
		"delayed-replay":        {"delayed", 2, "", second, true, true},
		"delayed-then-smallrye": {"smallrye", 5, "", ledger, true, true},
		"smallrye-then-delayed": {"delayed", 3, "", second, false, true},

		// Spring keeps the first location, and skips the retry topics because it counts the old attempts.
		"retry-then-spring-then-retry": {"retry", 0, "shipping", failure{thrown.class, "for retry"}, true, true},
	}
	refused := map[string]string{
		"streams-punctuate":    "__streams.errors.topic is missing or null",
		"streams-then-delayed": "failures of unknown order",
	}
	assert.Equal(t, len(letters), len(cases)+len(refused))
	for name, want := range refused {
		_, err := headers.ParseFrom(letters[name], "orders")
		assert.Check(t, cmp.ErrorContains(err, want), name)
		assert.Check(t, headers.Produced(letters[name]).IsZero(), name)
	}
	checkLosses(t, letters)
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			r := letters[name]
			got, err := headers.Parse(r)
			assert.NilError(t, err)
			assert.Assert(t, strings.HasSuffix(got.Error, c.message), got.Error)
			assert.Equal(t, got.Error == "", c.message == "", got.Error)
			want := headers.Letter{
				Topic: c.topic, Partition: 1, Offset: c.offset, Group: c.group, Class: c.class, Error: got.Error,
				Lossy: slices.Contains([]string{"streams", "smallrye", "delayed"}, c.topic),
			}
			wantHeaders := append(slices.Clone(userHeaders), header("keyspread.replay.id", "next"))
			if c.produced {
				want.Produced = produced
				wantHeaders = append(wantHeaders, header("keyspread.replay.timestamp", "1700000000123"))
			}
			if c.failed {
				assert.Assert(t, r.Timestamp.After(produced), "the dead letter must have a new timestamp")
				want.Failed = r.Timestamp
			}
			if strings.HasSuffix(name, "-replay") {
				want.ReplayOf = replayed
			}
			assert.DeepEqual(t, got, want)

			replay := headers.Replay("next", r, got)
			assert.DeepEqual(t, replay.Headers, wantHeaders)
			assert.DeepEqual(t, []any{replay.Topic, replay.Partition, replay.Key, replay.Value},
				[]any{c.topic, int32(1), r.Key, r.Value})
			replay.Timestamp = produced.Add(time.Hour)
			assert.DeepEqual(t, headers.Produced(replay), want.Produced)
		})
	}
}

// checkLosses checks what the libraries do that makes a format lossy, or its timestamp useless.
func checkLosses(t *testing.T, letters map[string]*kgo.Record) {
	for name, want := range map[string][][]byte{
		"binder-bad-value":   {[]byte(`"order-7"`), []byte(`{"amount":`)},
		"streams-serialize":  {[]byte("serialize"), []byte("good")},
		"streams-produce":    {nil, nil},
		"smallrye-bad-value": {[]byte("key1"), []byte("bad")},
		"smallrye-bad-key":   {[]byte("bad key"), []byte("bad key")},
	} {
		assert.Check(t, cmp.DeepEqual([][]byte{letters[name].Key, letters[name].Value}, want), name)
	}
	assert.Check(t, letters["streams"].Timestamp.After(produced))
	assert.Check(t, letters["streams-bad-value"].Timestamp.Equal(produced))
}

func TestHandWrittenHeaders(t *testing.T) {
	url := header("x-original-url", "/pay")
	r := &kgo.Record{Headers: []kgo.RecordHeader{
		url,
		header("x-original-topic", "orders"),
		header("x-original-partition", "1"),
		header("dead-letter-topic", "orders"),
	}}
	l, err := headers.ParseFrom(r, "orders")
	assert.NilError(t, err)
	assert.DeepEqual(t, headers.Replay(replayed, r, l).Headers[0], url)
}

func TestOwnFormat(t *testing.T) {
	failed := produced.Add(time.Minute)
	for name, c := range map[string]struct {
		timestamp time.Time
		headers   []kgo.RecordHeader
		ttl       time.Duration
		produced  time.Time
	}{
		"new record":    {produced, userHeaders, time.Hour, produced},
		"no timestamp":  {time.UnixMilli(-1), nil, dedup.Forever, time.Time{}},
		"after Spring":  {failed, capturedLetters()["spring-hops"].Headers, 0, produced},
		"after our own": {failed, capturedLetters()["own-then-spring"].Headers, 0, produced},
	} {
		t.Run(name, func(t *testing.T) {
			want := ownLetter
			want.Topic, want.Partition, want.Offset = "orders", 2, 1<<40
			want.DedupTTL, want.Produced, want.Failed = c.ttl, c.produced, failed
			r := &kgo.Record{Topic: "orders", Timestamp: c.timestamp, Headers: c.headers, Partition: 2}
			for range 2 { // The replay fails too.
				r.Offset = want.Offset
				letter := headers.DeadLetter("orders-dlt", r, want)
				letter.Timestamp = failed
				got := must(headers.Parse(letter))
				assert.DeepEqual(t, got, want)
				r, want.ReplayOf = headers.Replay(replayed, letter, got), replayed
				r.Timestamp = failed
			}
		})
	}
}

func TestEmptyScopeAndStoreAreAbsent(t *testing.T) {
	earlier := headers.DeadLetter("orders-dlt", &kgo.Record{Topic: "orders"}, ownLetter)
	for _, h := range headers.DeadLetter("next-dlt", earlier, headers.Letter{Group: "next"}).Headers {
		assert.Check(t, !strings.HasPrefix(h.Key, "keyspread.dlt.dedup-"), h.Key)
	}
}

// edited returns a captured dead letter in which a header has another value.
func edited(name, key string, value []byte) *kgo.Record {
	letters := capturedLetters()
	letters["own"] = headers.DeadLetter("", &kgo.Record{Topic: "orders", Timestamp: produced}, ownLetter)
	letters["reference"] = headers.Reference("", &kgo.Record{Topic: "orders"}, ownLetter)
	r := letters[name]
	r.Headers[slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == key })].Value = value
	return r
}

func TestUnknownValues(t *testing.T) {
	minusOne := []byte(strings.Repeat("\xff", 8))
	assert.Check(t, must(headers.Parse(edited("spring", "kafka_dlt-original-timestamp", minusOne))).Produced.IsZero())
	assert.Check(t, must(headers.Parse(edited("retry", "kafka_original-timestamp", nil))).Produced.IsZero())
	r := edited("connect", "__connect.errors.exception.class.name", nil)
	r.Timestamp = time.UnixMilli(-1)
	l := must(headers.Parse(r))
	assert.Check(t, l.Produced.IsZero())
	assert.Equal(t, l.Class, deadletter.Unclassified)
}

func TestEmptyHeaderKey(t *testing.T) {
	r := capturedLetters()["connect"]
	r.Headers = append(r.Headers, header("", "5"))
	assert.Check(t, headers.Produced(r).IsZero())
}

func TestParseFrom(t *testing.T) {
	r := &kgo.Record{Timestamp: produced.Add(time.Hour), Headers: userHeaders}
	_, err := headers.ParseFrom(r, "")
	assert.ErrorIs(t, err, headers.ErrUnknownFormat)
	want := headers.Letter{Topic: "orders", Partition: -1, Offset: -1, Class: deadletter.Unclassified}
	assert.DeepEqual(t, must(headers.ParseFrom(r, "orders")), want)

	want.Produced = produced
	r.Headers = headers.Replay(replayed, r, want).Headers
	want.ReplayOf = replayed
	assert.DeepEqual(t, must(headers.ParseFrom(r, "orders")), want)

	r.Headers = []kgo.RecordHeader{header("keyspread.replay.timestamp", "today")}
	_, err = headers.ParseFrom(r, "orders")
	assert.ErrorContains(t, err, `"today"`)

	assert.Equal(t, must(headers.ParseFrom(capturedLetters()["spring"], "orders")).Topic, "spring")
	_, err = headers.ParseFrom(edited("spring", "kafka_dlt-original-topic", nil), "orders")
	assert.ErrorContains(t, err, "missing or null")
}

func TestInvalidHeaders(t *testing.T) {
	_, err := headers.Parse(&kgo.Record{Headers: userHeaders})
	assert.ErrorContains(t, err, "errors.deadletterqueue.context.headers.enable")
	for _, c := range []struct {
		letter, key string
		value       []byte
		want        string
	}{
		{"spring", "kafka_dlt-original-topic", nil, "missing or null"},
		{"spring", "kafka_dlt-original-partition", []byte("\xff\xff\xff\xff"), `"\xff\xff\xff\xff"`},
		{"spring", "kafka_dlt-original-partition", []byte("1"), `"1"; it must be a big-endian integer of 4 bytes`},
		{"spring", "kafka_dlt-original-timestamp", []byte("1700000000123"), `"1700000000123"`},
		{"retry", "kafka_original-offset", nil, "missing or null"},
		{"connect", "__connect.errors.topic", []byte{}, `""`},
		{"connect", "__connect.errors.partition", []byte("-1"), `"-1"; it must be a number that is not negative`},
		{"connect", "__connect.errors.partition", []byte("4294967297"), `"4294967297"`},
		{"connect-replay", "keyspread.replay.timestamp", []byte("today"), `"today"`},
		{"own", "keyspread.dlt.offset", []byte("-1"), `"-1"`},
		{"own", "keyspread.dlt.dedup-ttl", []byte("-1h"), `"-1h"`},
		{"reference", "keyspread.dlt.reference", nil, "missing or null"},
		{"reference", "keyspread.dlt.reference", []byte("1f"), `"1f"`},
	} {
		_, err := headers.Parse(edited(c.letter, c.key, c.value))
		assert.Check(t, cmp.ErrorContains(err, "header "+c.key+" is "+c.want))
	}
}

// FuzzParse reads its input as alternating keys and values, separated by "|".
func FuzzParse(f *testing.F) {
	for _, r := range capturedLetters() {
		var parts []string
		for _, h := range r.Headers {
			parts = append(parts, h.Key, strings.ReplaceAll(string(h.Value[:min(len(h.Value), 16)]), "|", "}"))
		}
		f.Add(strings.Join(parts, "|"))
	}
	f.Fuzz(func(t *testing.T, input string) {
		r := new(kgo.Record)
		for pair := range slices.Chunk(strings.Split(input, "|"), 2) {
			r.Headers = append(r.Headers, header(pair[0], pair[len(pair)-1]))
		}
		if l, err := headers.Parse(r); err == nil {
			assert.Assert(t, l.Topic != "" && l.Partition >= 0 && l.Offset >= 0 && l.Class != "", "%+v", l)
			l.Reference = "" // Its original is not at hand.
			_, err = headers.Parse(headers.Replay(replayed, r, l))
			assert.ErrorIs(t, err, headers.ErrUnknownFormat)
		}
	})
}
