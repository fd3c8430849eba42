package redrivecmd_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/poll"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

var errBank = errors.New("the bank is down")

func newStore(t *testing.T) *dedup.Reference {
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Hour, TTL: 24 * time.Hour})
	assert.NilError(t, err)
	return store
}

func paymentID(_ context.Context, r *kgo.Record) (dedup.Key, error) {
	var payment struct{ ID string }
	err := json.Unmarshal(r.Value, &payment)
	return dedup.Key(payment.ID), err
}

// consume runs the consumer loop until it has committed the whole original topic. Calls of handle do not overlap.
func (f *fixture) consume(store dedup.Store, handle func(payment string, value []byte) error) {
	var mu sync.Mutex
	f.consumeWith(consumer.AtLeastOnce(store, dedup.FailClosed, func(_ context.Context, r consumer.Record) error {
		mu.Lock()
		defer mu.Unlock()
		id, _ := paymentID(context.Background(), r.Record)
		return handle(string(id), r.Value)
	}))
}

func (f *fixture) consumeWith(handler consumer.Handler) {
	config := consumer.Config{
		Group: "ledger", Topics: []string{source}, DeadLetterTopic: dlt, DedupKey: paymentID, Attempts: 1,
		Classifier: deadletter.Classifier{{Err: errBank, Class: deadletter.DependencyDown}},
		Logger:     slog.New(slog.DiscardHandler),
		Handler:    handler,
	}
	ctx, stop := context.WithCancel(f.Context())
	defer stop()
	stopped := make(chan error, 1)
	go func() {
		stopped <- consumer.Run(ctx, config, kgo.SeedBrokers(f.fake.ListenAddrs()...),
			kgo.AutoCommitInterval(100*time.Millisecond))
	}()
	end := int64(len(f.read(source)))
	poll.WaitOn(f, func(poll.LogT) poll.Result {
		commits, _ := kadm.NewClient(f.client.Client).FetchOffsets(ctx, config.Group)
		lag := end
		for _, commit := range commits[source] {
			lag -= commit.At
		}
		if lag > 0 {
			return poll.Continue("the consumer has a lag of %d", lag)
		}
		return poll.Success()
	}, poll.WithTimeout(time.Minute), poll.WithDelay(20*time.Millisecond))
	stop()
	assert.NilError(f, <-stopped)
}

// pay produces a payment to the original topic.
func (f *fixture) pay(payment string) {
	f.produce(&kgo.Record{Topic: source, Value: fmt.Appendf(nil, `{"id":%q,"cents":100}`, payment)})
}

// incident dead-letters the payments 0 to 199. A delayed retry has applied 0 to 11. The old ones are from before a
// migration from euros to cents.
func (f *fixture) incident(old ...int) (charges map[string]int) {
	charges = map[string]int{}
	for i := range 200 {
		payment := fmt.Sprint(i)
		if slices.Contains(old, i) {
			f.fail(payment, value(fmt.Sprintf(`{"id":%q,"euros":"1.00"}`, payment)))
		} else {
			f.fail(payment)
		}
		if i < 12 {
			f.complete(payment)
			charges[payment]++
		}
	}
	return charges
}

// inMemory loads the topic into a queue that has no journal.
func (f *fixture) inMemory(queue *journal.Queue) *redrivecmd.Topic {
	topic, err := redrivecmd.Load(f.Context(), f.client, dlt, queue, redrivecmd.LoadOptions{Errors: true})
	assert.NilError(f, err)
	return topic
}

func newQueue(t *testing.T, order journal.Order) *journal.Queue {
	queue, err := journal.New(order)
	assert.NilError(t, err)
	return queue
}

// replay approves and runs the records that match the filter.
func (f *fixture) replay(topic *redrivecmd.Topic, filter redrivecmd.Filter) {
	f.states(topic.Approve(filter, "operator", "fixed"))
	f.states(topic.Run(f.Context(), f.options))
}

// Without the schema check, an old payload bounces or is misread. Without the idempotency check, a
// payment is charged twice. The commands cannot skip a check, so the test makes one blind: it uses a schema that
// accepts everything, or a store that has forgotten everything.
func TestAblation(t *testing.T) {
	type outcome struct {
		Replayed, Twice, Bounced, Misread int64
		Success                           float64
	}
	for _, row := range []struct {
		decoder, checks string
		want            outcome
	}{
		{"strict", "none", outcome{200, 12, 3, 0, 0.985}},
		{"strict", "schema", outcome{197, 12, 0, 0, 1}},
		{"strict", "idempotency", outcome{188, 0, 3, 0, 185. / 188}},
		{"strict", "schema and idempotency", outcome{185, 0, 0, 0, 1}},
		{"lenient", "none", outcome{200, 12, 0, 3, 1}},
		{"lenient", "schema", outcome{197, 12, 0, 0, 1}},
		{"lenient", "idempotency", outcome{188, 0, 0, 3, 1}},
		{"lenient", "schema and idempotency", outcome{185, 0, 0, 0, 1}},
	} {
		t.Run(row.decoder+", "+row.checks, func(t *testing.T) {
			f := newFixture(t)
			charges := f.incident(12, 13, 14)
			if !strings.Contains(row.checks, "schema") {
				f.options.Schema = func([]byte) (string, error) { return "any schema", nil }
			}
			if !strings.Contains(row.checks, "idempotency") {
				f.store = newStore(t)
				f.options.Store = redrivecmd.NewStore(f.store)
			}
			queue := newQueue(t, journal.IdempotencyFirst)
			f.replay(f.inMemory(queue), redrivecmd.Filter{})

			var got outcome
			f.consume(f.store, func(id string, value []byte) error {
				var payment struct {
					ID    string
					Cents int
				}
				decoder := json.NewDecoder(bytes.NewReader(value))
				if row.decoder == "strict" {
					decoder.DisallowUnknownFields()
				}
				if err := decoder.Decode(&payment); err != nil {
					return err
				}
				if payment.Cents == 0 {
					got.Misread++
				}
				got.Twice += int64(charges[id])
				charges[id]++
				return nil
			})
			states := f.inMemory(queue).Status(dedup.Now(), time.Hour).States
			got.Replayed, got.Bounced = states["replayed"]+states["bounced"], states["bounced"]
			got.Success = float64(states["replayed"]) / float64(got.Replayed)
			assert.Equal(t, got, row.want)
			assert.Equal(t, int64(len(f.replayed())), got.Replayed)
		})
	}
}

// The demo has the records of the incident that this file tests. Both checks apply to what a policy approves, and the
// result does not claim to be measured. Each step has a new cluster, as each command has.
func TestDemo(t *testing.T) {
	t.Parallel()
	queue := newQueue(t, journal.IdempotencyFirst)
	start := func() *fixture {
		f := &fixture{T: t}
		var err error
		f.fake, err = redrivecmd.StartDemo(t.Context())
		assert.NilError(t, err)
		t.Cleanup(f.fake.Close)
		f.client, err = kafka.Connect(t.Context(), new(kafka.Config), f.fake.ListenAddrs()[0], time.Minute)
		assert.NilError(t, err)
		t.Cleanup(f.client.Close)
		return f
	}
	_, err := start().inMemory(queue).ApproveBy(&journal.Policy{
		Name: "bank-down", ApprovedBy: "operator", Service: "ledger", Class: deadletter.DependencyDown,
		From: 1, To: journal.Timestamp(redrivecmd.DemoNow()), Max: 200,
	})
	assert.NilError(t, err)

	options := redrivecmd.RunOptions{Execute: true, Rate: 1e6}
	options.Store, err = redrivecmd.DemoStore(t.Context())
	assert.NilError(t, err)
	options.Schema, err = redrivecmd.DemoSchema()
	assert.NilError(t, err)
	f := start()
	f.states(f.inMemory(queue).Run(t.Context(), options))
	assert.Equal(t, len(f.replayed()), 185)

	status := start().inMemory(queue).Status(redrivecmd.DemoNow(), time.Hour)
	assert.DeepEqual(t, status.States, map[string]int64{"already-done": 12, "approved": 3, "replayed": 185})
	assert.Equal(t, status.Basis, "simulated")
	assert.Equal(t, f.states(f.inMemory(queue).Archive(redrivecmd.Filter{}, "operator", "paid by hand")),
		"refused refused refused")
	states := map[journal.State]int{}
	for r := range queue.All() {
		states[r.State]++
	}
	assert.DeepEqual(t, states, map[journal.State]int{journal.Replayed: 185, journal.Archived: 15})
}

// Even an exact copy of the demo's topic must not accept its journal, or the reverse.
func TestJournalOfTheDemo(t *testing.T) {
	copied, demo := newFixture(t), &fixture{T: t}
	cluster, err := redrivecmd.StartDemo(t.Context())
	assert.NilError(t, err)
	defer cluster.Close()
	demo.client, err = kafka.Connect(t.Context(), new(kafka.Config), cluster.ListenAddrs()[0], time.Minute)
	assert.NilError(t, err)
	defer demo.client.Close()
	for _, r := range demo.read(dlt) {
		copied.produce(&kgo.Record{Topic: dlt, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
	}
	for writer, reader := range map[*fixture]*fixture{demo: copied, copied: demo} {
		queue := newQueue(t, journal.IdempotencyFirst)
		writer.inMemory(queue)
		_, err := redrivecmd.Load(t.Context(), reader.client, dlt, queue, redrivecmd.LoadOptions{Errors: true})
		assert.ErrorContains(t, err, "the journal belongs to the cluster")
	}
}

// A record that fails both checks gets its state from whichever runs first.
func TestOverlap(t *testing.T) {
	f := newFixture(t)
	f.incident(0, 12, 13)
	for order, want := range map[journal.Order]map[string]int64{
		journal.SchemaFirst:      {"approved": 3, "already-done": 11, "replayed": 186},
		journal.IdempotencyFirst: {"approved": 2, "already-done": 12, "replayed": 186},
	} {
		topic := f.inMemory(newQueue(t, order))
		f.replay(topic, redrivecmd.Filter{})
		assert.DeepEqual(t, topic.Status(dedup.Now(), time.Hour).States, want)
	}
}

// The charge succeeds and the e-mail fails. A replay repeats the charge unless that step has its own dedup key.
func TestLaterStep(t *testing.T) {
	for name, wantCharges := range map[string]int{"one key": 2, "a key for each step": 1} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			steps, err := dedup.NewGuard(f.store, dedup.FailClosed, dedup.Now)
			assert.NilError(t, err)
			charges, mails, mailErr := 0, 0, errors.New("the mail server is down")
			charge := func(context.Context, dedup.Token) ([]byte, error) {
				charges++
				return nil, nil
			}
			handle := func(payment string, _ []byte) (err error) {
				if name == "one key" {
					_, err = charge(t.Context(), 0)
				} else {
					_, _, err = steps.Do(t.Context(), dedup.Key(payment+"/charge"), charge)
				}
				if mailErr == nil {
					mails++
				}
				return errors.Join(err, mailErr)
			}
			f.pay("a")
			f.consume(f.store, handle)
			mailErr = nil
			f.approveAll()
			assert.Equal(t, f.states(f.run()), "replayed")
			f.consume(f.store, handle)
			assert.Equal(t, charges, wantCharges)
			assert.Equal(t, mails, 1)
		})
	}
}

// correction lets a payment of 9,900 cents and its correction to 99 fail. The result consumes with a bank that is up,
// and returns what that books.
func (f *fixture) correction() (consume func(declines string) []string) {
	for _, cents := range []int{9900, 99} {
		f.produce(&kgo.Record{Topic: source, Key: []byte("account"), Value: fmt.Appendf(nil, `{"id":"p","cents":%d}`, cents)})
	}
	f.consume(f.store, func(string, []byte) error { return errBank })
	return func(declines string) (booked []string) {
		f.consume(f.store, func(_ string, value []byte) error {
			if strings.HasSuffix(string(value), ":"+declines+"}") {
				return errors.New("declined")
			}
			booked = append(booked, string(value))
			return nil
		})
		return booked
	}
}

func TestCorrectionIsReplayedBeforeItsOriginal(t *testing.T) {
	f := newFixture(t)
	consume := f.correction()
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "blocked replayed")
	assert.DeepEqual(t, consume(""), []string{`{"id":"p","cents":99}`})
	assert.Equal(t, f.states(f.run()), "already-done")
}

// The operator wants the original after all, and the bank declines the correction.
func TestBounceOfOneVersionDoesNotBlockAnother(t *testing.T) {
	f := newFixture(t)
	consume := f.correction()
	f.approveAll()
	f.states(f.run())
	assert.Equal(t, len(consume("99")), 0)
	f.states(f.archive(id(2)))
	assert.Equal(t, f.states(f.run()), "unsafe") // An archived record may have been booked by hand.
	f.options.NotApplied = &journal.Decision{By: "operator", Reason: "nobody has booked it"}
	assert.Equal(t, f.states(f.run()), "replayed")
	assert.DeepEqual(t, consume(""), []string{`{"id":"p","cents":9900}`})
}

// A policy that selects by age replays a record whose cause is not fixed, so it fails again.
// The consumer classifies that record on each arrival.
func TestBroadPolicy(t *testing.T) {
	f := newFixture(t)
	bankDown := func(string, []byte) error { return errBank }
	f.pay("a")
	f.consume(f.store, bankDown)
	policy := &journal.Policy{Name: "old", ApprovedBy: "operator", OlderThan: units.Duration(time.Nanosecond)}
	approve := func(t *redrivecmd.Topic) (*redrivecmd.Result, error) { return t.ApproveBy(policy) }
	_, err := f.command(approve)
	assert.ErrorIs(t, err, journal.ErrBroad)

	policy.Unsafe = true
	assert.Equal(t, f.states(f.command(approve)), "approved")
	assert.Equal(t, f.states(f.run()), "replayed")
	f.consume(f.store, bankDown)
	status := f.status(time.Now())
	assert.DeepEqual(t, status.States, map[string]int64{"bounced": 1, "quarantined": 1})
	assert.Equal(t, status.Records[0].Class, deadletter.DependencyDown)
}

// Ten records arrive in each tick, and ten are replayed. If those are the newest, the first five stay.
// An alert on the depth never fires, but one on the age does.
func TestSlowLeak(t *testing.T) {
	testmode.LongAndConcurrent(t)
	const tick, maxAge = time.Second, 50
	for name, newestFirst := range map[string]bool{"LIFO": true, "FIFO": false} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			queue, start := newQueue(t, journal.IdempotencyFirst), time.Now().Truncate(time.Second).Add(-time.Hour)
			arrive := func(n int, at time.Time) {
				var letters []*kgo.Record
				for range n {
					r := &kgo.Record{Topic: source, Offset: f.offset, Timestamp: at, Value: []byte(`{"id":"a","cents":1}`)}
					letter := headers.DeadLetter(dlt, r, headers.Letter{
						Class: deadletter.DependencyDown, DedupKey: fmt.Append(nil, f.offset), DedupTTL: dedup.Forever,
						Scope: "ledger",
					})
					letter.Timestamp = at
					letters = append(letters, letter)
					f.offset++
				}
				assert.NilError(t, f.client.ProduceSync(t.Context(), letters...).FirstErr())
			}
			arrive(5, start)
			ageAlert := 0
			ticks := 100
			if !newestFirst || !testmode.Nightly() {
				ticks = maxAge + 1 // Every tick is alike, so the run can stop where a leak raises the alert.
			}
			for i := 1; i <= ticks; i++ {
				at := start.Add(time.Duration(i) * tick)
				now := dedup.Time(at.UnixNano())
				arrive(10, at)
				topic := f.inMemory(queue)
				before := topic.Status(now, tick)
				assert.Equal(t, len(before.Records), 15) // below an alert at 20
				assert.Equal(t, before.Arrivals, int64(10))
				if newestFirst {
					slices.Reverse(before.Records)
				}
				var filter redrivecmd.Filter
				for _, r := range before.Records[:10] {
					filter.IDs = append(filter.IDs, r.ID)
				}
				f.replay(topic, filter)

				after := topic.Status(now, tick)
				assert.Equal(t, len(after.Records), 5)
				age := int(time.Duration(after.Time-after.Records[0].Failed) / tick)
				if newestFirst {
					assert.Equal(t, age, i)
				} else {
					assert.Equal(t, age, 0)
				}
				if age > maxAge && ageAlert == 0 {
					ageAlert = i
				}
			}
			assert.Equal(t, ageAlert, map[bool]int{true: 51, false: 0}[newestFirst])
		})
	}
}

func unknownClass(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome }

func TestApprovalOfAnUnsafeRecordNamesBothDecisions(t *testing.T) {
	f := newFixture(t)
	f.fail("p", unknownClass)
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "unsafe")
	_, err := f.approve(redrivecmd.Filter{IDs: []string{id(0)}})
	assert.ErrorContains(t, err, "archive --settled")
	assert.ErrorContains(t, err, "run --not-applied")
}

func TestUnknownOutcomeIsArchivedOnlyByID(t *testing.T) {
	f := newFixture(t)
	f.fail("older than the TTL", func(r *kgo.Record, _ *headers.Letter) { r.Timestamp = time.Now().Add(-48 * time.Hour) })
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "unsafe")
	f.fail("quarantined", unknownClass)
	f.fail("declined")
	for offset := range 2 {
		_, err := f.archive()
		assert.ErrorContains(t, err, id(offset))
		assert.Equal(t, f.states(f.archive(id(offset))), "refused")
	}
	assert.Equal(t, f.states(f.archive()), "refused")
}

func TestDecisionWaitsForAnUnconsumedCorrection(t *testing.T) {
	const original, correction, another = `{"id":"p","cents":25000}`, `{"id":"p","cents":250}`, `{"id":"q","cents":250}`
	for name, row := range map[string]struct{ topic, key, value, field, want string }{
		"correction":                      {source, "account", correction, "", "blocked"},
		"dead-lettered during the run":    {dlt, "account", correction, "", "blocked"},
		"correction of the account":       {source, "other", correction, "value:id", "blocked"},
		"misspelled field":                {source, "account", correction, "value:ID", "blocked"},
		"duplicate":                       {source, "account", original, "", "replayed"},
		"another account":                 {source, "other", another, "", "replayed"},
		"another payment of this account": {source, "account", another, "value:id", "replayed"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.fail("p", unknownClass, value(original))
			topic := f.inMemory(newQueue(t, journal.IdempotencyFirst))
			f.replay(topic, redrivecmd.Filter{})
			later := time.Now().Add(time.Second)
			f.produce(&kgo.Record{Topic: row.topic, Key: []byte(row.key), Value: []byte(row.value), Timestamp: later})
			if row.field != "" {
				f.selectKey(row.field)
			}
			f.options.NotApplied = &journal.Decision{By: "operator", Reason: "no charge"}
			assert.Equal(t, f.states(topic.Run(t.Context(), f.options)), row.want)
		})
	}
}
