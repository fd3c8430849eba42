package redrivecmd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/partition"
)

// write produces a payment of an account to the original topic.
func (f *fixture) write(account, payment string) *kgo.Record {
	r := &kgo.Record{Topic: source, Key: []byte(account), Value: fmt.Appendf(nil, `{"id":%q,"cents":100}`, payment)}
	f.produce(r)
	return r
}

func (f *fixture) compactSource() {
	_, err := kadm.NewClient(f.client.Client).AlterTopicConfigs(f.Context(),
		[]kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact,delete")}}, source)
	assert.NilError(f, err)
}

func (f *fixture) producer(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(f.fake.ListenAddrs()...))...)
	assert.NilError(f, err)
	f.Cleanup(client.Close)
	return client
}

// begin produces a record in a transaction, and leaves that open.
func (f *fixture) begin(r *kgo.Record) *kgo.Client {
	producer := f.producer(kgo.TransactionalID("open"))
	assert.NilError(f, producer.BeginTransaction())
	assert.NilError(f, producer.ProduceSync(f.Context(), r).FirstErr())
	return producer
}

// The library has dropped a field, and an open transaction precedes the original.
func TestOriginalIsPreferredToACopy(t *testing.T) {
	f := newFixture(t)
	producer := f.begin(&kgo.Record{Topic: source, Key: []byte("account")})
	original := f.write("account", "a")
	f.deadLetter(new(*original), "a", foreign, value(`{"id":"a"}`))
	f.useLookup()
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "replayed")
	assert.NilError(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
	assert.DeepEqual(t, f.replayed()[2].Value, original.Value)
}

func TestCompactedSource(t *testing.T) {
	testmode.RaceNightly(t)
	tombstone := func(r *kgo.Record) *kgo.Record { return &kgo.Record{Topic: source, Key: r.Key} }
	for name, row := range map[string]struct {
		later func(*fixture, *kgo.Record)
		want  string
	}{
		"last of its key": {func(f *fixture, _ *kgo.Record) { f.write("another account", "b") }, "replayed"},
		"updated":         {func(f *fixture, _ *kgo.Record) { f.write("account", "b") }, "blocked"},
		"deleted":         {func(f *fixture, r *kgo.Record) { f.produce(tombstone(r)) }, "blocked"},
		"deleted and done": {func(f *fixture, r *kgo.Record) {
			f.produce(tombstone(r))
			f.complete("a")
		}, "already-done"},
		"deleted without a trace": {func(f *fixture, r *kgo.Record) {
			assert.NilError(f, f.fake.DeleteRecords(source, r.Partition, r.Offset+1))
		}, "blocked"},
		"deleted in another partition": {func(f *fixture, r *kgo.Record) {
			moved := tombstone(r)
			moved.Partition = (r.Partition + 1) % 4
			assert.NilError(f, f.producer(kgo.RecordPartitioner(kgo.ManualPartitioner())).
				ProduceSync(f.Context(), moved).FirstErr())
		}, "blocked"},
		"deleted in an open transaction": {func(f *fixture, r *kgo.Record) { f.begin(tombstone(r)) }, "blocked"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.compactSource()
			f.write("account", "earlier")
			original := f.write("account", "a")
			f.deadLetter(original, "a")
			row.later(f, original)
			f.approveAll()
			before := len(f.replayed())
			result, err := f.dryRun()
			assert.Equal(t, f.states(result, err), row.want)
			assert.Assert(t, result.Target.Compacted)
			assert.Equal(t, f.states(f.run()), row.want)
			assert.Equal(t, len(f.replayed())-before, strings.Count(row.want, redrivecmd.Replayed))
			assert.Equal(t, len(f.status(time.Now()).Records), strings.Count(row.want, redrivecmd.Blocked))
		})
	}
}

func TestKeyIsDeletedDuringTheRun(t *testing.T) {
	f := newFixture(t)
	f.compactSource()
	f.deadLetter(f.write("account", "a"), "a")
	f.approveAll()
	f.options.Progress = func(float64) { f.produce(&kgo.Record{Topic: source, Key: []byte("account")}) }
	assert.Equal(t, f.states(f.run()), "blocked")
}

func TestUnknownCleanupPolicyStopsTheRun(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.approveAll()
	f.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	_, err := f.run()
	assert.ErrorContains(t, err, "DescribeConfigs")
}

// The group "ledger" gets a new store, so only the address can keep it from applying the record twice.
func TestOtherGroups(t *testing.T) {
	for name, wantCalls := range map[string]int{"delete": 1, "compact": 2} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			if name == "compact" {
				f.compactSource() // The replay replaces the original, which a group may not have read yet.
			}
			calls := 0
			count := func(string, []byte) error {
				calls++
				return nil
			}
			f.deadLetter(f.write("account", "a"), "a", from("audit", "audit"))
			f.consume(newStore(t), count)
			f.approveAll()
			result, err := f.dryRun()
			assert.NilError(t, err)
			assert.DeepEqual(t, result.Findings, []finding.Finding{{Code: redrivecmd.IdleGroup, Subject: source, Other: "audit"}})
			assert.DeepEqual(t, result.Target.OtherGroups, []string{"ledger"})
			f.follow(f.refusal().Flag)
			assert.Equal(t, f.states(f.run()), "replayed")
			f.consume(newStore(t), count)
			assert.Equal(t, calls, wantCalls)
		})
	}
}

func TestUnknownFormat(t *testing.T) {
	for _, name := range []string{"java", "librdkafka"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			client, err := partition.Lookup(name)
			assert.NilError(t, err)
			producer := f.producer(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
			partitions := map[string]int32{}
			for i := range 50 {
				key := fmt.Append(nil, "account-", i)
				p, _ := client.Place(key, 4).Partition()
				partitions[string(key)] = int32(p)
				assert.NilError(t, producer.ProduceSync(t.Context(),
					&kgo.Record{Topic: source, Key: key, Partition: int32(p)},
					&kgo.Record{Topic: dlt, Key: key, Value: fmt.Appendf(nil, `{"id":"%d","cents":1}`, i)},
				).FirstErr())
			}
			f.produce(&kgo.Record{Topic: dlt, Value: []byte(`{"id":"ledger:envelope","error":"","payload":{}}`)})
			f.complete("envelope")
			f.useLookup()
			f.approveAll()
			f.states(f.run())
			status := f.status(time.Now())
			assert.DeepEqual(t, status.States, map[string]int64{"approved": 51})
			assert.Assert(t, is.Contains(status.Findings, finding.Finding{Code: redrivecmd.UnreadableHeaders, Count: 51}))

			f.options.OriginalTopic = source
			f.states(f.run())
			assert.DeepEqual(t, f.status(time.Now()).States, map[string]int64{"approved": 1, "replayed": 50})
			assert.Equal(t, len(f.replayed()), 100)
			for _, r := range f.replayed() {
				assert.Equal(t, r.Partition, partitions[string(r.Key)])
			}
		})
	}
}

// The payloads fill several chunks, and the dead letters arrive in the reverse order of their originals.
func TestOrderAcrossChunks(t *testing.T) {
	f := newFixture(t)
	f.options.Schema = func([]byte) (string, error) { return "any schema", nil }
	const n = 40
	for i := n - 1; i >= 0; i-- {
		f.deadLetter(&kgo.Record{
			Topic: source, Partition: int32(i % 2), Offset: int64(i), Timestamp: time.Now(),
			Key: fmt.Append(nil, i), Value: make([]byte, 900_000),
		}, fmt.Sprint(i))
	}
	f.approveAll()
	f.states(f.run())
	replays := f.replayed()
	assert.Equal(t, len(replays), n)
	for _, r := range replays {
		assert.Equal(t, string(r.Key), fmt.Sprint(2*r.Offset+int64(r.Partition)))
	}
}
