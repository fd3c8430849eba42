package redrivecmd_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

// refer produces a payment to the original topic, and a dead letter that only refers to it. The payment's key is
// too long for the dead letter.
func (f *fixture) refer(payment string, changes ...change) *kgo.Record {
	r := &kgo.Record{
		Topic: source, Key: make([]byte, 2000), Value: fmt.Appendf(nil, `{"id":%q,"cents":100}`, payment),
		Headers: []kgo.RecordHeader{{Key: "payment", Value: []byte(payment)}},
	}
	l := failure(payment)
	for _, change := range changes {
		change(r, &l)
	}
	f.produce(r)
	f.produce(headers.Reference(dlt, r, l))
	return r
}

// wantCopy checks that the last record of the original topic is a replay of original.
func (f *fixture) wantCopy(original *kgo.Record) *kgo.Record {
	f.Helper()
	records := f.replayed()
	got := records[len(records)-1]
	assert.Assert(f, got.Offset > original.Offset)
	assert.Equal(f, got.Partition, original.Partition)
	assert.DeepEqual(f, got.Key, original.Key)
	assert.Assert(f, bytes.Equal(got.Value, original.Value)) // A diff of a large value takes too long.
	assert.Equal(f, got.Value == nil, original.Value == nil)
	assert.DeepEqual(f, got.Headers[:len(original.Headers)], original.Headers)
	return got
}

func TestReferenceIsReplayedAsItsOriginal(t *testing.T) {
	f := newFixture(t)
	f.refer("done")
	f.complete("done")
	f.refer("old", value(`{"id":"old","euros":"1.00"}`))
	f.refer("undecodable", noKey)
	f.complete("undecodable")
	original := f.refer("a")
	selector, err := serde.ParseSelector("header:payment")
	assert.NilError(t, err)
	f.options.Key = selector.Bind(nil, nil, remedy.All)
	f.approveAll()

	const want = "already-done incompatible already-done replayed"
	assert.Equal(t, f.states(f.dryRun()), want)
	assert.Equal(t, len(f.replayed()), 4)
	assert.Equal(t, f.states(f.run()), want)
	assert.Equal(t, len(f.replayed()), 5)

	f.produce(headers.Reference(dlt, f.wantCopy(original), failure("a")))
	assert.Equal(t, f.status(time.Now()).States["bounced"], int64(1))
}

func TestReferenceToTombstone(t *testing.T) {
	f := newFixture(t)
	original := f.refer("a", func(r *kgo.Record, _ *headers.Letter) { r.Value = nil })
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "replayed")
	f.wantCopy(original)
}

func TestReferenceWithoutOriginalStaysUnresolved(t *testing.T) {
	recreate := func(f *fixture) {
		assert.NilError(f, f.fake.DeleteTopic(source))
		assert.NilError(f, f.fake.CreateTopic(source, 4, nil))
		f.client.PurgeTopicsFromClient(source)
	}
	for cause, arrange := range map[string]func(*fixture){
		"it has expired": func(f *fixture) {
			r := f.refer("a")
			assert.NilError(f, f.fake.DeleteRecords(source, r.Partition, r.Offset+1))
		},
		"compaction removed it": func(f *fixture) {
			for i := range 20 { // Without earlier records, kfake would advance the start of the partition.
				f.produce(&kgo.Record{Topic: source, Key: fmt.Append(nil, i), Value: []byte("{}")})
			}
			r := f.refer("a")
			_, err := kadm.NewClient(f.client.Client).AlterTopicConfigs(f.Context(),
				[]kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, source)
			assert.NilError(f, err)
			for range 2 { // The last batch is not compacted.
				f.produce(&kgo.Record{Topic: source, Key: r.Key, Value: r.Value})
			}
			f.fake.Compact()
		},
		"no such topic": func(f *fixture) {
			f.refer("a")
			assert.NilError(f, f.fake.DeleteTopic(source))
		},
		"the partition ends before it": func(f *fixture) {
			f.refer("a")
			recreate(f)
		},
		"another checksum": func(f *fixture) {
			r := f.refer("a")
			recreate(f)
			f.produce(&kgo.Record{Topic: source, Key: r.Key, Value: []byte(`{"id":"z","cents":100}`)})
		},
	} {
		t.Run(cause, func(t *testing.T) {
			f := newFixture(t)
			arrange(f)
			f.approveAll()
			f.options.Schema = func([]byte) (string, error) { return "", serde.ErrIncompatible }
			produces := f.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Observe: true, Count: -1})
			for _, run := range []func() (*redrivecmd.Result, error){f.dryRun, f.run} {
				result, err := run()
				assert.Equal(t, f.states(result, err), "not-checked")
				assert.Assert(t, is.Contains(result.Records[0].Reason, cause))
			}
			assert.Equal(t, produces.Hits(), 0)
			assert.DeepEqual(t, f.status(time.Now()).States, map[string]int64{"approved": 1})
		})
	}
}

func TestReferenceNeedsTheReadACL(t *testing.T) {
	f := newFixture(t)
	original := f.refer("a")
	f.approveAll()
	f.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: source, Err: kerr.TopicAuthorizationFailed})
	_, err := f.run()
	assert.ErrorContains(t, err, "--operation Read --topic payments")
	assert.Equal(t, f.states(f.run()), "replayed")
	f.wantCopy(original)
}

// The real libraries wrote these dead letters, and some have lost their values.
func TestLossyDeadLetters(t *testing.T) {
	for name, withoutOriginal := range map[string]string{
		"streams": "replayed", "streams-produce": "not-checked", "smallrye": "replayed", "smallrye-bad-key": "not-checked",
	} {
		t.Run(name, func(t *testing.T) {
			f, letter := newFixture(t), capturedLetters(t)[name]
			l, err := headers.Parse(letter)
			assert.NilError(t, err)
			assert.NilError(t, f.fake.CreateTopic(l.Topic, 2, nil))
			letter.Topic = dlt
			f.produce(letter)
			f.approveAll()
			f.useLookup()
			f.selectKey("header:trace")
			f.options.Schema = func([]byte) (string, error) { return "any schema", nil }
			assert.Equal(t, f.states(f.dryRun()), withoutOriginal)

			producer := f.producer(kgo.RecordPartitioner(kgo.ManualPartitioner()))
			for offset := range l.Offset + 1 {
				assert.NilError(t, producer.ProduceSync(t.Context(), &kgo.Record{
					Topic: l.Topic, Partition: l.Partition, Value: fmt.Append(nil, offset),
					Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("a")}},
				}).FirstErr())
			}
			f.options.TTL = time.Hour // Only the original has the age.
			assert.Equal(t, f.states(f.run()), "replayed")
			assert.Equal(t, string(f.read(l.Topic)[l.Offset+1].Value), fmt.Sprint(l.Offset))
		})
	}
}
