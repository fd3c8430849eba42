//go:build kafka

package headers_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// TestJavaLibraries checks the dead letters of the Java libraries, in the versions of testdata/*.pom.xml and
// bench/testsupport/servertest/testdata/pom.xml. With -update, it saves them for [TestCapturedLetters].
// Those versions are fixed, so this test runs only in make test-kafka-nightly.
func TestJavaLibraries(t *testing.T) {
	cluster := servertest.Kafka(t, servertest.KafkaOptions{Properties: map[string]string{"log.retention.ms": "-1"}})
	deadLetterTopics := []string{
		"spring-dlt", "hops-dlt-dlt", "retry-dlt", "connect-dlt", "streams-dlt", "smallrye-dlt", "binder-dlt",
	}
	_, err := cluster.Admin.CreateTopics(t.Context(), 2, 1, nil, append(deadLetterTopics,
		"spring", "hops", "hops-dlt", "retry", "retry-retry-100", "retry-retry-200", "connect", "append",
		"streams", "streams-out", "smallrye", "delayed", "delayed_10", "binder")...)
	assert.NilError(t, err)
	cluster.CreateTopic(t, "append-dlt", 1, 1, "message.timestamp.type=LogAppendTime")
	servertest.Launch(t, "Spring Kafka", `exec "$@"`,
		servertest.Java(t, must(filepath.Abs("testdata/Listeners.java")), cluster.Addr).Args...)
	servertest.Launch(t, "Kafka Connect", string(golden.Get(t, "connect.sh")),
		append([]string{cluster.Addr, must(filepath.Abs("testdata/Sink.java"))}, servertest.Java(t).Args...)...)
	servertest.Launch(t, "Kafka Streams", `exec "$@"`,
		servertest.Java(t, must(filepath.Abs("testdata/Streams.java")), cluster.Addr).Args...)
	for source, pom := range map[string]string{"SmallRye.java": "smallrye.pom.xml", "Binder.java": "binder.pom.xml"} {
		java := servertest.JavaFrom(t, string(golden.Get(t, pom)), must(filepath.Abs("testdata/"+source)), cluster.Addr)
		servertest.Launch(t, source, `exec "$@"`, java.Args...)
	}

	client := must(kgo.NewClient(kgo.SeedBrokers(cluster.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics(append(deadLetterTopics, "append-dlt")...)))
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	letters := map[string]*kgo.Record{}
	fail := func(name string, r *kgo.Record) {
		assert.NilError(t, client.ProduceSync(ctx, r).FirstErr(), name)
		for letters[name] == nil { // A poll can return without a record.
			fetches := client.PollRecords(ctx, 1)
			assert.NilError(t, fetches.Err(), name)
			fetches.EachRecord(func(r *kgo.Record) { letters[name] = r })
		}
	}
	record := func(topic, key, value string) *kgo.Record {
		return &kgo.Record{
			Topic: topic, Partition: 1, Timestamp: produced,
			Key: []byte(key), Value: []byte(value), Headers: slices.Clone(userHeaders),
		}
	}
	// forward copies a dead letter with all its headers, as a generic tool does.
	forward := func(r *kgo.Record, topic string) *kgo.Record {
		return &kgo.Record{Topic: topic, Partition: 1, Key: r.Key, Value: r.Value, Headers: r.Headers}
	}
	const key, valid, invalid = `"order-7"`, `{"amount":5}`, `{"amount":`
	fail("spring", record("spring", key, valid))
	fail("spring-bad-value", record("spring", key, invalid))
	fail("spring-bad-key", record("spring", "order-7", valid))
	fail("spring-hops", record("hops", key, valid))
	fail("retry", record("retry", key, valid))
	fail("retry-bad-value", record("retry", key, invalid))
	fail("connect", record("connect", key, invalid))
	fail("connect-errant", record("connect", key, valid))
	fail("connect-append-time", record("append", key, invalid))
	fail("binder", record("binder", key, valid))
	fail("binder-bad-value", record("binder", key, invalid))
	// These programs use the IntegerDeserializer, which accepts exactly 4 bytes.
	for _, topic := range []string{"streams", "smallrye", "delayed"} {
		fail(topic, record(topic, "key1", "good"))
		fail(topic+"-bad-value", record(topic, "key1", "bad"))
	}
	fail("smallrye-bad-key", record("smallrye", "bad key", "good"))
	for _, stage := range []string{"serialize", "produce", "punctuate"} {
		fail("streams-"+stage, record("streams", stage, "good"))
	}
	for _, name := range []string{"spring", "retry", "connect", "binder", "streams", "smallrye", "delayed"} {
		fail(name+"-replay", headers.Replay(replayed, letters[name], must(headers.Parse(letters[name]))))
	}
	fail("spring-then-connect", forward(letters["spring-bad-value"], "connect"))
	fail("connect-then-spring", forward(letters["connect"], "spring"))
	fail("retry-then-spring", forward(letters["retry"], "spring"))
	fail("retry-then-spring-then-retry", forward(letters["retry-then-spring"], "retry"))
	fail("own-then-spring", forward(headers.DeadLetter("", record("own", key, valid), ownLetter), "spring"))
	for _, name := range []string{"binder", "streams", "smallrye"} {
		fail(name+"-twice", forward(letters[name], name))
	}
	fail("delayed-then-smallrye", forward(letters["delayed"], "smallrye"))
	fail("smallrye-then-delayed", forward(letters["smallrye"], "delayed"))
	fail("streams-then-delayed", forward(letters["streams"], "delayed"))

	if golden.FlagUpdate() {
		saved := map[string]fixture{}
		for name, r := range letters {
			for i, h := range r.Headers {
				if strings.HasSuffix(h.Key, "stacktrace") { // They would be most of the file.
					r.Headers[i].Value = h.Value[:min(len(h.Value), 60)]
				}
			}
			saved[name] = fixture{r.Timestamp.UTC(), r.Attrs.TimestampType(), r.Key, r.Value, r.Headers}
		}
		assert.NilError(t, os.WriteFile(fixturePath, append(must(json.MarshalIndent(saved, "", " ")), '\n'), 0o644))
	}
	checkLetters(t, letters)
}
