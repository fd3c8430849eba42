//go:build kafka

package headers_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/servertest"
)

// TestKafkaLibraries checks the dead letters of Spring Kafka and Kafka Connect, in the versions of
// bench/servertest/testdata/pom.xml. With -update, it saves them for [TestCapturedLetters].
func TestKafkaLibraries(t *testing.T) {
	cluster := servertest.Kafka(t, servertest.KafkaOptions{Properties: map[string]string{"log.retention.ms": "-1"}})
	deadLetterTopics := []string{"spring-dlt", "hops-dlt-dlt", "retry-dlt", "connect-dlt"}
	_, err := cluster.Admin.CreateTopics(t.Context(), 2, 1, nil, append(deadLetterTopics,
		"spring", "hops", "hops-dlt", "retry", "retry-retry-100", "retry-retry-200", "connect", "append")...)
	assert.NilError(t, err)
	cluster.CreateTopic(t, "append-dlt", 1, 1, "message.timestamp.type=LogAppendTime")
	servertest.Launch(t, "Spring Kafka", `exec "$@"`,
		servertest.Java(t, must(filepath.Abs("testdata/Listeners.java")), cluster.Addr).Args...)
	servertest.Launch(t, "Kafka Connect", string(golden.Get(t, "connect.sh")),
		append([]string{cluster.Addr, must(filepath.Abs("testdata/Sink.java"))}, servertest.Java(t).Args...)...)

	client := must(kgo.NewClient(kgo.SeedBrokers(cluster.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics(append(deadLetterTopics, "append-dlt")...)))
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	letters := map[string]*kgo.Record{}
	fail := func(name string, r *kgo.Record) {
		assert.NilError(t, client.ProduceSync(ctx, r).FirstErr(), name)
		fetches := client.PollRecords(ctx, 1)
		assert.NilError(t, fetches.Err(), name)
		letters[name] = fetches.Records()[0]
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
	for _, name := range []string{"spring", "retry", "connect"} {
		fail(name+"-replay", headers.Replay(replayed, letters[name], must(headers.Parse(letters[name]))))
	}
	fail("spring-then-connect", forward(letters["spring-bad-value"], "connect"))
	fail("connect-then-spring", forward(letters["connect"], "spring"))
	fail("retry-then-spring", forward(letters["retry"], "spring"))
	fail("retry-then-spring-then-retry", forward(letters["retry-then-spring"], "retry"))
	fail("own-then-spring", forward(headers.DeadLetter("", record("own", key, valid), ownLetter), "spring"))

	if golden.FlagUpdate() {
		saved := map[string]fixture{}
		for name, r := range letters {
			saved[name] = fixture{r.Timestamp.UTC(), r.Attrs.TimestampType(), r.Key, r.Value, r.Headers}
		}
		assert.NilError(t, os.WriteFile(fixturePath, append(must(json.MarshalIndent(saved, "", " ")), '\n'), 0o644))
	}
	checkLetters(t, letters)
}
