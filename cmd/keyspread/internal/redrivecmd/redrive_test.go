package redrivecmd_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

const (
	source     = "payments"
	dlt        = "payments.dlt"
	schemaFile = "../../../../bench/consumer/examples/payments/payment.schema.json"
)

// A fixture has a dead-letter topic with one partition, so the nth record has the ID id(n).
type fixture struct {
	*testing.T
	fake    *kfake.Cluster
	client  *kafka.Client
	store   dedup.Store
	journal string
	options redrivecmd.RunOptions
	offset  int64 // of the next original record
}

func id(offset int) string { return fmt.Sprint(dlt, "/0/", offset) }

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	f := &fixture{T: t, journal: filepath.Join(t.TempDir(), "journal")}
	f.newCluster()
	var err error
	f.store, err = dedup.NewReference(dedup.Lifetimes{Lease: time.Hour, TTL: 24 * time.Hour})
	assert.NilError(t, err)
	schema, err := serde.OpenValueSchema(schemaFile, remedy.All)
	assert.NilError(t, err)
	f.options = redrivecmd.RunOptions{Execute: true, Rate: 1e6, Store: redrivecmd.NewStore(f.store), Schema: schema.Validate}
	return f
}

func (f *fixture) newCluster() {
	var err error
	f.fake, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, source), kfake.SeedTopics(1, dlt, "other"))
	assert.NilError(f, err)
	f.Cleanup(f.fake.Close)
	f.client, err = kafka.Connect(f.Context(), new(kafka.Config), f.fake.ListenAddrs()[0], time.Minute)
	assert.NilError(f, err)
	f.Cleanup(f.client.Close)
}

func (f *fixture) produce(r *kgo.Record) {
	assert.NilError(f, f.client.ProduceSync(f.Context(), r).FirstErr())
}

// A change alters a record and its failure before it is dead-lettered.
type change func(*kgo.Record, *headers.Letter)

func (f *fixture) fail(payment string, changes ...change) {
	r := &kgo.Record{
		Topic: source, Partition: 3, Offset: f.offset, Timestamp: time.Now(), Key: []byte("account"),
		Value: fmt.Appendf(nil, `{"id":%q,"cents":100}`, payment),
	}
	f.offset++
	f.deadLetter(r, payment, changes...)
}

func failure(payment string) headers.Letter {
	return headers.Letter{
		Group: "ledger", Class: deadletter.DependencyDown, Error: "no answer for " + payment,
		DedupKey: dedup.Key(payment), Scope: "ledger", DedupTTL: 24 * time.Hour,
	}
}

func (f *fixture) deadLetter(r *kgo.Record, payment string, changes ...change) {
	l := failure(payment)
	for _, change := range changes {
		change(r, &l)
	}
	f.produce(headers.DeadLetter(dlt, r, l))
}

// stored returns the key that the store has for a payment of the group "ledger".
func stored(payment string) dedup.Key { return dedup.Key("ledger:" + payment) }

func (f *fixture) claim(payment string, round int, at time.Time) dedup.Token {
	claim, err := f.store.Claim(f.Context(), outcome.Key(stored(payment), round), dedup.Time(at.UnixNano()))
	assert.NilError(f, err)
	return claim.Token
}

func (f *fixture) complete(payment string) { f.end(payment, outcome.Outcome{Kind: outcome.Applied}) }

// end stores the outcomes of the first rounds of a payment.
func (f *fixture) end(payment string, rounds ...outcome.Outcome) {
	for round, o := range rounds {
		key, token := outcome.Key(stored(payment), round), f.claim(payment, round, time.Now())
		assert.NilError(f, f.store.Complete(f.Context(), key, token, o.Result(), dedup.Now()))
	}
}

// command does what one command does: it opens the journal, loads the topic, and closes the journal.
func (f *fixture) command(use func(*redrivecmd.Topic) (*redrivecmd.Result, error)) (*redrivecmd.Result, error) {
	queue, err := journal.Open(f.journal, journal.IdempotencyFirst)
	assert.NilError(f, err)
	defer queue.Close()
	topic, err := redrivecmd.Load(f.Context(), f.client, dlt, queue, redrivecmd.LoadOptions{Errors: true})
	if err != nil {
		return nil, err
	}
	return use(topic)
}

func (f *fixture) approve(filter redrivecmd.Filter) (*redrivecmd.Result, error) {
	return f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) { return t.Approve(filter, "operator", "fixed") })
}

func (f *fixture) run() (*redrivecmd.Result, error) {
	return f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) { return t.Run(f.Context(), f.options) })
}

func (f *fixture) dryRun() (*redrivecmd.Result, error) {
	queue, _, err := journal.Read(bytes.NewReader(f.readJournal()), "journal")
	assert.NilError(f, err)
	options := f.options
	options.Execute = false
	return f.inMemory(queue).Run(f.Context(), options)
}

func (f *fixture) status(now time.Time) (s *redrivecmd.Status) {
	_, err := f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
		s = t.Status(dedup.Time(now.UnixNano()), time.Hour)
		return nil, t.FindKeys(f.Context(), s, f.options.Key)
	})
	assert.NilError(f, err)
	return s
}

// states returns the states of a result, separated by spaces.
func (f *fixture) states(r *redrivecmd.Result, err error) string {
	f.Helper()
	assert.NilError(f, err)
	var states []string
	for _, o := range r.Records {
		states = append(states, o.State)
	}
	return strings.Join(states, " ")
}

func (f *fixture) approveAll() { f.states(f.approve(redrivecmd.Filter{})) }

func (f *fixture) replayed() []*kgo.Record { return f.read(source) }

func (f *fixture) read(topic string) (records []*kgo.Record) {
	metadata, err := f.client.Topic(f.Context(), topic)
	assert.NilError(f, err)
	log := scan.NewLog(f.client, metadata, topic)
	ranges, _, err := log.Ranges(f.Context(), time.Time{})
	assert.NilError(f, err)
	assert.NilError(f, log.Read(f.Context(), ranges, func(r *kgo.Record) { records = append(records, r) }))
	return records
}

func (f *fixture) readJournal() []byte {
	data, err := os.ReadFile(f.journal)
	assert.NilError(f, err)
	return data
}

func value(text string) change {
	return func(r *kgo.Record, _ *headers.Letter) { r.Value = []byte(text) }
}

func noKey(_ *kgo.Record, l *headers.Letter) { l.DedupKey = nil }

func from(group, scope string) change {
	return func(_ *kgo.Record, l *headers.Letter) { l.Group, l.Scope = group, scope }
}

func TestChecks(t *testing.T) {
	const payment = "secret-1"
	twoDaysOld := func(r *kgo.Record, _ *headers.Letter) { r.Timestamp = time.Now().Add(-48 * time.Hour) }
	noTTL := func(_ *kgo.Record, l *headers.Letter) { l.DedupTTL = 0 }
	for name, row := range map[string]struct {
		arrange       func(*fixture)
		state, reason string
	}{
		"both pass":    {func(f *fixture) { f.fail(payment) }, "replayed", "both checks passed"},
		"already done": {func(f *fixture) { f.fail(payment); f.complete(payment) }, "already-done", ""},
		"done in another scope": {
			func(f *fixture) { f.fail(payment, from("audit", "audit")); f.complete(payment) }, "replayed", "",
		},
		"done before a rename": {
			func(f *fixture) { f.fail(payment, from("books", "ledger")); f.complete(payment) }, "already-done", "",
		},
		"old schema": {
			func(f *fixture) { f.fail(payment, value(`{"id":"secret-1","euros":"1.00"}`)) }, "incompatible", "cents",
		},
		"done and old schema": {func(f *fixture) { f.fail(payment, value(`{}`)); f.complete(payment) }, "already-done", ""},
		"no headers": {
			func(f *fixture) { f.produce(&kgo.Record{Topic: dlt, Value: []byte(payment)}) }, "not-checked", "--original-topic",
		},
		"not JSON and no key": {func(f *fixture) { f.fail(payment, noKey, value(payment)) }, "not-checked", "--key"},
		"no key":              {func(f *fixture) { f.fail(payment, noKey) }, "not-checked", "--key"},
		"misspelled key field": {
			func(f *fixture) { f.fail(payment, noKey); f.selectKey("value:ID") }, "not-checked", "finds no value",
		},
		"key from a field": {
			func(f *fixture) { f.fail(payment, noKey); f.complete(payment); f.selectKey("value:id") }, "already-done", "",
		},
		"claim in progress": {func(f *fixture) { f.fail(payment); f.claim(payment, 0, time.Now()) }, "not-checked", "claim"},
		"expired claim": {
			func(f *fixture) { f.fail(payment); f.claim(payment, 0, time.Now().Add(-2*time.Hour)) },
			"unsafe", "expired unfinished",
		},
		"expired claim of a replay": {
			func(f *fixture) { f.fail(payment); f.claim(payment, 1, time.Now().Add(-2*time.Hour)) },
			"unsafe", "expired unfinished",
		},
		"older than the TTL": {func(f *fixture) { f.fail(payment, twoDaysOld) }, "unsafe", "kept for 24h"},
		"the header's TTL wins": {
			func(f *fixture) { f.fail(payment, twoDaysOld); f.options.TTL = dedup.Forever }, "unsafe", "kept for 24h",
		},
		"no TTL": {func(f *fixture) { f.fail(payment, noTTL) }, "not-checked", "--ttl"},
		"TTL from the options": {
			func(f *fixture) { f.fail(payment, noTTL, twoDaysOld); f.options.TTL = 72 * time.Hour }, "replayed", "",
		},
		"unknown outcome": {func(f *fixture) {
			f.fail(payment, func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome })
		}, "unsafe", "has reported an unknown outcome"},
		"registry down": {func(f *fixture) {
			f.fail(payment)
			f.options.Schema = func([]byte) (string, error) { return "", errors.New("no answer") }
		}, "not-checked", "no answer"},
		"schema ID in a header": {func(f *fixture) {
			f.fail(payment, value("\x02a"), func(r *kgo.Record, _ *headers.Letter) {
				r.Headers = []kgo.RecordHeader{{Key: "__value_schema_id", Value: make([]byte, 17)}}
			})
		}, "not-checked", "__value_schema_id"},
		"no such partition": {func(f *fixture) {
			f.fail(payment, func(r *kgo.Record, _ *headers.Letter) { r.Partition = 4 })
		}, "not-checked", "partition 4"},
		"no such topic": {func(f *fixture) {
			f.fail(payment, func(r *kgo.Record, _ *headers.Letter) { r.Topic = "gone" })
		}, "not-checked", `"gone"`},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			row.arrange(f)
			f.approveAll()
			before, _, _ := f.store.Peek(t.Context(), stored(payment), 0)

			assert.Equal(t, f.states(f.dryRun()), row.state)
			assert.Equal(t, len(f.replayed()), 0)

			result, err := f.run()
			assert.Equal(t, f.states(result, err), row.state)
			assert.Assert(t, strings.Contains(result.Records[0].Reason, row.reason), result.Records[0].Reason)
			again := ""
			if row.state == redrivecmd.NotChecked || row.state == redrivecmd.Incompatible {
				again = row.state
			}
			assert.Equal(t, f.states(f.run()), again)
			assert.Equal(t, len(f.replayed()), strings.Count(row.state, redrivecmd.Replayed))
			after, _, _ := f.store.Peek(t.Context(), stored(payment), 0)
			assert.DeepEqual(t, after, before)
			journal := string(f.readJournal())
			assert.Assert(t, !strings.Contains(journal, payment) && !strings.Contains(journal, fmt.Sprintf("%x", payment)))
		})
	}
}

func TestReplayKeepsTheRecordAndItsOrder(t *testing.T) {
	f := newFixture(t)
	own := []kgo.RecordHeader{{Key: "trace", Value: []byte("a")}, {Key: "null"}, {Key: "trace", Value: []byte("b")}}
	f.fail("second", func(r *kgo.Record, _ *headers.Letter) { r.Offset, r.Key, r.Value = 9, nil, nil })
	f.fail("first", func(r *kgo.Record, _ *headers.Letter) { r.Headers = own })
	f.approveAll()
	f.fail("arrived after the approval")
	assert.Equal(t, f.states(f.run()), "replayed replayed")
	got := f.replayed()
	assert.Equal(t, len(got), 2)
	assert.Equal(t, fmt.Sprintf("%d %s %s", got[0].Partition, got[0].Key, got[0].Value),
		`3 account {"id":"first","cents":100}`)
	assert.DeepEqual(t, got[0].Headers[:3], own)
	assert.Assert(t, got[1].Partition == 3 && got[1].Key == nil && got[1].Value == nil)
}

// A peekLog lists the keys that were looked up.
type peekLog struct {
	dedup.Store
	keys []string
}

func (s *peekLog) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	s.keys = append(s.keys, string(key))
	return s.Store.Peek(ctx, key, now)
}

func capturedLetters(t *testing.T) map[string]*kgo.Record {
	data, err := os.ReadFile("../../../../bench/consumer/deadletter/headers/testdata/letters.json")
	assert.NilError(t, err)
	var letters map[string]*kgo.Record
	assert.NilError(t, json.Unmarshal(data, &letters))
	return letters
}

// The real libraries wrote these dead letters. Their originals are in partition 1 of a topic with the same name.
func TestReplayOfSpringAndConnect(t *testing.T) {
	letters := capturedLetters(t)
	for topic, name := range map[string]string{
		"spring": "spring", "retry": "retry", "connect": "connect-errant", "binder": "binder",
	} {
		t.Run(name, func(t *testing.T) {
			f, letter := newFixture(t), letters[name]
			_, err := kadm.NewClient(f.client.Client).CreateTopic(t.Context(), 2, 1, nil, topic)
			assert.NilError(t, err)
			letter.Topic = dlt
			f.produce(letter)
			f.approveAll()
			f.options.Schema = func([]byte) (string, error) { return "any schema", nil }
			_, err = f.run()
			assert.ErrorContains(t, err, "--lookup")
			store := &peekLog{Store: f.store}
			f.options.Store = redrivecmd.NewStore(store)
			f.useLookup()
			f.selectKey("key:/(.*)/")
			assert.Equal(t, f.states(f.run()), "replayed")
			assert.DeepEqual(t, store.keys, []string{`"order-7"`}) // These formats have a group, but no scope.

			got := f.read(topic)[0]
			assert.Equal(t, fmt.Sprintf("%d %s %s", got.Partition, got.Key, got.Value), `1 "order-7" {"amount":5}`)
			assert.DeepEqual(t, got.Headers[:5], append(letter.Headers[:3:3],
				kgo.RecordHeader{Key: "keyspread.replay.id", Value: []byte(id(0))},
				kgo.RecordHeader{Key: "keyspread.replay.timestamp", Value: []byte("1700000000123")}))
		})
	}
}

func TestRateLimit(t *testing.T) {
	f := newFixture(t)
	for i := range 6 {
		f.fail(fmt.Sprint(i))
	}
	f.approveAll()
	f.options.Rate = 20
	start := time.Now()
	f.states(f.run())
	assert.Assert(t, time.Since(start) >= 250*time.Millisecond) // A slow machine cannot make this fail.
}

// The status has the depth, the first failure, the arrivals and the bounces.
func TestBounceAndStatus(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.fail("b")
	first := f.status(time.Now()).Records[0]
	f.approveAll()
	f.states(f.run())
	time.Sleep(2 * time.Millisecond) // The second failure must have a later timestamp.
	f.deadLetter(f.replayed()[0], "a")

	s := f.status(time.Now())
	assert.DeepEqual(t, s.States, map[string]int64{"bounced": 1, "replayed": 1, "quarantined": 1})
	first.ID, first.Replays = id(2), 1
	assert.DeepEqual(t, s.Records, []*redrivecmd.Pending{first})
	assert.Equal(t, s.Arrivals, int64(3))
	assert.Equal(t, f.status(time.Now().Add(61*time.Minute)).Arrivals, int64(0))

	f.deadLetter(f.replayed()[1], "b", from("audit", "audit"))
	assert.DeepEqual(t, f.status(time.Now()).States, map[string]int64{"bounced": 1, "replayed": 1, "quarantined": 2})
}

func TestFailureOfAnotherGroupWithoutScopesIsNoBounce(t *testing.T) {
	f := newFixture(t)
	f.useLookup()
	f.fail("a", from("ledger", ""))
	f.approveAll()
	f.states(f.run())
	f.deadLetter(f.replayed()[0], "a", from("audit", ""))
	assert.DeepEqual(t, f.status(time.Now()).States, map[string]int64{"replayed": 1, "quarantined": 1})
}

// The process dies after the broker has the record, and before the journal does.
func TestResumeAfterSend(t *testing.T) {
	for name, row := range map[string]struct {
		meanwhile func(*fixture)
		copies    int
		states    map[string]int64
	}{
		"not consumed yet": {func(*fixture) {}, 1, map[string]int64{"replayed": 1}},
		"consumed":         {func(f *fixture) { f.complete("a") }, 1, map[string]int64{"replayed": 1}},
		"failed again": {
			func(f *fixture) { f.deadLetter(f.replayed()[0], "a") }, 1, map[string]int64{"bounced": 1, "quarantined": 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.fail("a")
			f.approveAll()
			f.states(f.run())
			assert.NilError(t, os.Truncate(f.journal, int64(len(f.readJournal())-10)))
			row.meanwhile(f)
			f.states(f.run())
			assert.Equal(t, len(f.replayed()), row.copies)
			assert.DeepEqual(t, f.status(time.Now()).States, row.states)
		})
	}
}

type downStore struct{ dedup.Store }

func (downStore) Peek(context.Context, dedup.Key, dedup.Time) (dedup.Record, bool, error) {
	return dedup.Record{}, false, errors.New("connection refused")
}

func (f *fixture) rejectNextProduce(cause *kerr.Error) {
	f.fake.ControlKey(int16(kmsg.Produce), func(request kmsg.Request) (kmsg.Response, error, bool) {
		topic := request.(*kmsg.ProduceRequest).Topics[0]
		response := request.ResponseKind().(*kmsg.ProduceResponse)
		response.Topics = []kmsg.ProduceResponseTopic{{
			Topic: topic.Topic, TopicID: topic.TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{Partition: 3, ErrorCode: cause.Code}},
		}}
		return response, nil, true
	})
}

func TestLargeRecordDoesNotBlockOthers(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.fail("b")
	f.approveAll()
	f.rejectNextProduce(kerr.MessageTooLarge)
	assert.Equal(t, f.states(f.run()), "not-checked replayed")
	assert.Equal(t, f.states(f.run()), "replayed")
	assert.Equal(t, len(f.replayed()), 2)
}

func TestRunStopsAndResumes(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.approveAll()
	f.options.Execute = false
	_, err := f.run()
	assert.ErrorContains(t, err, "a dry run would journal")

	up := f.options.Store
	f.options.Store, f.options.Execute = redrivecmd.NewStore(downStore{}), true
	_, err = f.run()
	assert.ErrorIs(t, err, dedup.ErrStoreDown)

	f.options.Store = up
	f.rejectNextProduce(kerr.TopicAuthorizationFailed)
	_, err = f.run()
	assert.ErrorContains(t, err, `not authorised to write to topic "payments"`)
	assert.Equal(t, len(f.replayed()), 0)
	assert.Equal(t, f.states(f.run()), "replayed")
	assert.Equal(t, len(f.replayed()), 1)
}

func TestUnsafeRecordsNeedADecision(t *testing.T) {
	f := newFixture(t)
	for _, payment := range []string{"a", "b", "c"} {
		f.fail(payment, func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome })
	}
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "unsafe unsafe unsafe")
	assert.Equal(t, f.states(f.approve(redrivecmd.Filter{})), "")
	assert.Equal(t, len(f.status(time.Now()).Records), 3)

	assert.Equal(t, f.states(f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
		return t.Archive(redrivecmd.Filter{IDs: []string{id(0)}}, "operator", "the bank has the charge")
	})), "refused")
	f.complete("b")
	f.options.NotApplied = &journal.Decision{By: "operator", Reason: "the bank has no charge"}
	assert.Equal(t, f.states(f.run()), "already-done replayed")
	assert.Equal(t, len(f.replayed()), 1)
	assert.Equal(t, len(f.status(time.Now()).Records), 0)
}

func TestDuplicateOfUnsafeOrRefusedRecordIsUnsafe(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.fail("a", func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome })
	f.fail("b")
	f.fail("b")
	f.fail("c")
	f.states(f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
		return t.Archive(redrivecmd.Filter{IDs: []string{id(2)}}, "operator", "paid by hand")
	}))
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "unsafe unsafe unsafe replayed")
}

func TestDecisionDoesNotOutliveItsReplay(t *testing.T) {
	f := newFixture(t)
	unknown := func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome }
	decision := &journal.Decision{By: "operator", Reason: "the bank has no charge"}
	f.fail("a", unknown)
	f.fail("a", unknown)
	f.approveAll()
	f.states(f.run())
	f.options.NotApplied = decision
	assert.Equal(t, f.states(f.run()), "replayed blocked")
	f.deadLetter(f.replayed()[0], "a", unknown)
	assert.Equal(t, f.states(f.run()), "blocked")

	f.options.NotApplied = nil
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "unsafe")
	f.options.NotApplied = decision
	assert.Equal(t, f.states(f.run()), "replayed blocked")
}

func TestRejectedRecordIsNotCalledReplayed(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.approveAll()
	f.rejectNextProduce(kerr.MessageTooLarge)
	assert.Equal(t, f.states(f.run()), "not-checked")
	f.complete("a")
	assert.Equal(t, f.states(f.run()), "already-done")
}

func TestRenamedGroup(t *testing.T) {
	f := newFixture(t)
	renamed := from("books", "ledger")
	f.fail("a", func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome })
	f.fail("a", renamed)
	f.fail("b")
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "unsafe unsafe replayed")

	assert.NilError(t, f.fake.DeleteRecords(dlt, 0, 3)) // Only the journal still knows the scope of "b".
	f.deadLetter(f.replayed()[0], "b", renamed)
	s := f.status(time.Now())
	assert.Equal(t, s.States["bounced"], int64(1))
	assert.Equal(t, s.Records[0].Replays, 1)
}

func TestUnrelatedGroupsAreReplayedSeparately(t *testing.T) {
	otherStore := func(_ *kgo.Record, l *headers.Letter) { l.Store = "postgres:1f" }
	for name, changes := range map[string][2][]change{
		"no scopes":                  {{from("ledger", "")}, {from("audit", "")}},
		"one scope and other stores": {{from("ledger", "v1")}, {from("audit", "v1"), otherStore}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.fail("a", changes[0]...)
			f.fail("b", changes[1]...)
			f.approveAll()
			_, err := f.run()
			assert.ErrorContains(t, err, `the groups "ledger" and "audit"`)
		})
	}
}

func TestSelection(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.fail("b", func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.Rejected })
	f.fail("c", from("audit", "audit"))
	for want, filter := range map[string]redrivecmd.Filter{
		`unknown record "payments.dlt/0/3"`: {IDs: []string{id(0), id(3)}},
		`no record has the group "Ledger"`:  {Group: "Ledger"},
		`no record has the class "down"`:    {Class: "down"},
	} {
		_, err := f.approve(filter)
		assert.ErrorContains(t, err, want)
	}
	assert.Equal(t, f.states(f.approve(redrivecmd.Filter{Until: time.Now().Add(-time.Hour)})), "")
	assert.Equal(t, f.states(f.approve(redrivecmd.Filter{Since: time.Now().Add(time.Hour)})), "")
	assert.Equal(t, f.states(f.approve(redrivecmd.Filter{Group: "ledger", Class: deadletter.Rejected})), "approved")
	_, err := f.approve(redrivecmd.Filter{IDs: []string{id(1)}})
	assert.ErrorContains(t, err, "is approved")

	policy := func(group string) *journal.Policy {
		return &journal.Policy{
			Name: group, ApprovedBy: "operator", Service: group, Class: deadletter.DependencyDown,
			From: 1, To: journal.Timestamp(dedup.Now()), Max: 1,
		}
	}
	approveBy := func(p *journal.Policy) (*redrivecmd.Result, error) {
		return f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) { return t.ApproveBy(p) })
	}
	f.fail("d")
	_, err = approveBy(policy("ledger"))
	assert.ErrorIs(t, err, journal.ErrBroad)
	assert.Equal(t, f.states(approveBy(policy("audit"))), "approved")

	_, err = f.run()
	assert.ErrorContains(t, err, `the groups "ledger" and "audit"`)
	f.options.Group = "audit"
	f.fail("e", from("audit", "audit"), func(r *kgo.Record, _ *headers.Letter) { r.Topic = "other" })
	f.approveAll()
	_, err = f.run()
	assert.ErrorContains(t, err, `the topics "payments" and "other"`)
	f.options.Topic = source
	assert.Equal(t, f.states(f.run()), "replayed")
}

// Records past the retention of the topic are archived without a command, and listed with that reason.
func TestDeletedRecords(t *testing.T) {
	f := newFixture(t)
	f.fail("unsafe", func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome })
	f.approveAll()
	f.states(f.run())
	produced := time.Now().Truncate(time.Millisecond)
	f.fail("approved", producedAt(produced))
	f.approveAll()
	f.fail("unseen")
	f.fail("kept")
	var until kadm.Offsets
	until.AddOffset(dlt, 0, 3, -1)
	_, err := kadm.NewClient(f.client.Client).DeleteRecords(t.Context(), until)
	assert.NilError(t, err)
	s := f.status(time.Now())
	assert.DeepEqual(t, s.States, map[string]int64{"past-retention": 2, "quarantined": 1})
	assert.Equal(t, s.Archived[1], redrivecmd.Archived{
		ID: id(1), State: "past-retention", By: "keyspread redrive", Reason: "deleted from the dead-letter topic",
		Produced: journal.Timestamp(produced.UnixNano()),
	})
	assert.Equal(t, s.Expired, int64(3))
	assert.DeepEqual(t, s.Findings, []finding.Finding{{Code: redrivecmd.DeletedLetters, Count: 3}})
}

func TestHiddenRecordsCauseWarnings(t *testing.T) {
	f := newFixture(t)
	assert.Equal(t, len(f.status(time.Now()).Findings), 0)
	producer, err := kgo.NewClient(kgo.SeedBrokers(f.fake.ListenAddrs()...), kgo.TransactionalID("open"))
	assert.NilError(t, err)
	defer producer.Close()
	assert.NilError(t, producer.BeginTransaction())
	assert.NilError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: dlt}).FirstErr())
	f.fail("a")
	_, err = kadm.NewClient(producer).AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, dlt)
	assert.NilError(t, err)
	findings := f.status(time.Now()).Findings
	assert.Equal(t, findings[0], finding.Finding{Code: scan.OpenTransaction, Count: 2})
	assert.Assert(t, findings[1].Code == redrivecmd.UnsafeTopic && strings.Contains(findings[1].Description, "is compacted"))
}

func TestJournalOfAnotherTopic(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.approveAll()
	written := f.readJournal()
	queue, _, err := journal.Read(bytes.NewReader(written), "journal")
	assert.NilError(t, err)
	_, err = redrivecmd.Load(t.Context(), f.client, "other", queue, redrivecmd.LoadOptions{Errors: true})
	assert.ErrorContains(t, err, `not of topic "other"`)

	f.newCluster()
	_, err = f.run()
	assert.ErrorContains(t, err, "differs from the topic")
	time.Sleep(2 * time.Millisecond) // The new record at the same offset must have a later timestamp.
	f.fail("z")
	_, err = f.run()
	assert.ErrorContains(t, err, "differs from the topic")
	assert.DeepEqual(t, f.readJournal(), written)
}
