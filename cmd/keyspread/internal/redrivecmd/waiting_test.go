package redrivecmd_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
	"gotest.tools/v3/poll"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

type handleFunc = func(context.Context, consumer.Record) error

var errFrozen = consumer.Temporary(consumer.NotApplied(errors.New("the account is frozen")))

func frozen(context.Context, consumer.Record) error { return errFrozen }

// A namedStore is a store in memory that passes for a durable server.
type namedStore struct {
	dedup.Store
	name string
}

func (s namedStore) Identity(context.Context) (string, error) { return s.name, nil }
func (namedStore) Retention() time.Duration                   { return dedup.Forever }

func memoryStore(t testing.TB) (dedup.Store, string) {
	store, err := dedup.NewReference(lifetimes)
	assert.NilError(t, err)
	return namedStore{store, "memory"}, ""
}

func await(t testing.TB, what string, done func() bool) {
	t.Helper()
	poll.WaitOn(t, func(poll.LogT) poll.Result {
		if done() {
			return poll.Success()
		}
		return poll.Continue("waiting for %s", what)
	}, poll.WithTimeout(5*time.Minute), poll.WithDelay(20*time.Millisecond))
}

// startConsumer runs a consumer with threads, until stop is called or the test ends.
func startConsumer(t testing.TB, broker string, config consumer.Config) (stop func()) {
	config.DedupKey, config.Concurrency, config.Logger = paymentID, 3, slog.New(slog.DiscardHandler)
	config.MinBackoff, config.MaxBackoff = 10*time.Millisecond, 50*time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	stopped := make(chan error, 1)
	go func() {
		stopped <- consumer.Run(ctx, config, kgo.SeedBrokers(broker), kgo.AutoCommitInterval(100*time.Millisecond))
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		assert.Check(t, <-stopped)
	})
	t.Cleanup(stop)
	return stop
}

// A stuckPayment is the only record of its topic. Its group has a scope of another name.
type stuckPayment struct {
	*fixture
	record *kgo.Record
	filter redrivecmd.Filter
	stop   func()
}

func newStuckPayment(t *testing.T, open func(testing.TB) (dedup.Store, string)) *stuckPayment {
	p := &stuckPayment{fixture: newFixture(t), record: &kgo.Record{Topic: source, Value: []byte(`{"id":"secret"}`)}}
	var url string
	p.store, url = open(t)
	p.options.Store = redrivecmd.NewStore(p.store)
	if url != "" {
		assert.NilError(t, p.open(storeAt(url)))
	}
	p.produce(p.record)
	p.filter = redrivecmd.Filter{Group: "renamed", IDs: []string{fmt.Sprint(source, "/", p.record.Partition, "/0")}}
	return p
}

func (p *stuckPayment) commit() consumer.Commit {
	offsets, _ := p.client.Admin.FetchOffsets(p.Context(), "renamed") // fails until the group exists
	o, _ := offsets.Lookup(source, p.record.Partition)
	return consumer.ParseCommit(source, p.record.Partition, o.At, o.Metadata)
}

// start returns when the consumer has committed all that it knows about the record.
func (p *stuckPayment) start(handler consumer.Handler) {
	p.stop = startConsumer(p, p.fake.ListenAddrs()[0], consumer.Config{
		Group: "renamed", Scope: "ledger", Topics: []string{source}, DeadLetterTopic: dlt, Handler: handler,
	})
	await(p, "a commit", func() bool { return p.commit().IsFinished(0) || isListed(p.commit()) })
}

// isListed reports whether a commit has a wait, and the consumer is no longer asking for the identity of its store.
func isListed(commit consumer.Commit) bool {
	if len(commit.Waits()) == 0 {
		return false
	}
	_, err := commit.Waits()[0].Key("")
	return !errors.Is(err, consumer.ErrNoKey)
}

func (p *stuckPayment) awaitFinish() {
	await(p, "the end of the wait", func() bool { return p.commit().IsFinished(0) })
}

func (p *stuckPayment) settle() (*redrivecmd.Result, error) {
	return p.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
		return t.SettleWaiting(p.Context(), p.options.Store, p.filter, "teller", "ticket 4711")
	})
}

func atLeastOnce(store dedup.Store, handle handleFunc) consumer.Handler {
	return consumer.AtLeastOnce(store, dedup.FailClosed, handle)
}

func exactlyOnce(store dedup.Store, handle handleFunc) consumer.Handler {
	return consumer.ExactlyOnce(store.(*postgres.Store), func(ctx context.Context, _ postgres.Tx, r consumer.Record) error {
		return handle(ctx, r)
	})
}

// The command begins while the handler is being called, and the call then ends in each possible way.
func TestSettleDuringACall(t *testing.T) {
	for name, row := range map[string]struct {
		open         func(testing.TB) (dedup.Store, string)
		handler      func(dedup.Store, handleFunc) consumer.Handler
		afterTimeout string
	}{
		"at least once":          {memoryStore, atLeastOnce, redrivecmd.SettledInDoubt},
		"at most once":           {memoryStore, consumer.AtMostOnce, redrivecmd.SettledInDoubt},
		"at least once, redis":   {redisStore, atLeastOnce, redrivecmd.SettledInDoubt},
		"at most once, postgres": {postgresStore, consumer.AtMostOnce, redrivecmd.SettledInDoubt},
		"exactly once, postgres": {postgresStore, exactlyOnce, redrivecmd.Settled},
	} {
		for answer, want := range map[error]string{
			nil: redrivecmd.Applied, errFrozen: redrivecmd.Settled, consumer.Temporary(context.DeadlineExceeded): row.afterTimeout,
		} {
			t.Run(fmt.Sprint(name, "/", answer), func(t *testing.T) {
				p := newStuckPayment(t, row.open)
				var armed atomic.Bool
				var calls atomic.Int64
				answered, respond := context.WithCancel(t.Context())
				defer respond()
				p.start(row.handler(p.store, func(context.Context, consumer.Record) error {
					if !armed.Load() {
						return errFrozen
					}
					calls.Add(1)
					<-answered.Done()
					return answer
				}))
				armed.Store(true)
				await(t, "a call", func() bool { return calls.Load() > 0 })
				p.options.Store.OnClaim(stored("secret"), func() { time.AfterFunc(50*time.Millisecond, respond) })
				assert.Equal(t, p.states(p.settle()), want)

				before := calls.Load()
				p.awaitFinish()
				assert.Equal(t, calls.Load(), before)
				assert.Equal(t, p.states(p.settle()), want, "the repeated command")
				assert.Equal(t, len(p.status(time.Now()).Archived) == 1, want != redrivecmd.Applied)
				assert.Assert(t, !strings.Contains(string(p.readJournal()), "secret"))
			})
		}
	}
}

func TestSettleWhileTheGroupIsStopped(t *testing.T) {
	for want, crashed := range map[string]bool{redrivecmd.Settled: false, redrivecmd.SettledInDoubt: true} {
		t.Run(want, func(t *testing.T) {
			p := newStuckPayment(t, memoryStore)
			p.start(consumer.AtMostOnce(p.store, frozen))
			p.stop()
			if crashed {
				p.claim("secret", 0, time.Now().Add(-time.Hour))
			}
			result, err := p.settle()
			assert.Equal(t, p.states(result, err), want)
			assert.Equal(t, result.Records[0].Key, "secret")
			p.start(consumer.AtMostOnce(p.store, frozen))
			p.awaitFinish()
			assert.Equal(t, len(p.read(dlt)), 0)
		})
	}
}

// An earlier delivery of the event has timed out, and has a dead letter.
func TestSettleAfterTheTimeoutOfADuplicate(t *testing.T) {
	p := newStuckPayment(t, memoryStore)
	p.consumeWith(atLeastOnce(p.store, func(context.Context, consumer.Record) error { return context.DeadlineExceeded }))
	_, err := p.client.Admin.DeleteGroup(t.Context(), "ledger") // Otherwise the renamed group would go on from there.
	assert.NilError(t, err)
	p.start(atLeastOnce(p.store, frozen))
	assert.Equal(t, p.states(p.settle()), redrivecmd.SettledInDoubt)
}

// The handler ignores its context, and Redis deletes the claim with its lease. Only the commit still shows the call.
func TestSettleDuringAnOverdueCall(t *testing.T) {
	p := newStuckPayment(t, redisStore)
	client, err := redis.Dial(p.options.Store.URL + "?write_timeout=30s")
	assert.NilError(t, err)
	t.Cleanup(client.Close)
	store, err := redis.New(client, redis.Options{Lifetimes: dedup.Lifetimes{Lease: 2 * time.Second}})
	assert.NilError(t, err)
	p.start(atLeastOnce(store, func(context.Context, consumer.Record) error {
		<-t.Context().Done()
		return nil
	}))
	await(t, "an overdue call", func() bool { return p.commit().Waits()[0].Overdue })
	assert.Equal(t, p.states(p.settle()), redrivecmd.SettledInDoubt)
}

func TestSettleAFinishedRecord(t *testing.T) {
	p := newStuckPayment(t, memoryStore)
	p.start(atLeastOnce(p.store, func(context.Context, consumer.Record) error { return nil }))
	assert.Equal(t, p.states(p.settle()), redrivecmd.Finished)
	assert.Equal(t, len(p.status(time.Now()).Archived), 0)
}

func TestSettleRefusesAWaitingRecord(t *testing.T) {
	usual := func(p *stuckPayment) { p.start(atLeastOnce(p.store, frozen)) }
	for want, arrange := range map[string]func(*stuckPayment){
		"a local store": func(p *stuckPayment) { p.start(atLeastOnce(p.store.(namedStore).Store, frozen)) },
		"FailOpen":      func(p *stuckPayment) { p.start(consumer.AtLeastOnce(p.store, dedup.FailOpen, frozen)) },
		"ClaimsHot": func(p *stuckPayment) {
			cache, _ := dedup.NewReference(lifetimes)
			tiers, err := dedup.NewTwoTier(cache, p.store, dedup.TwoTierOptions{Claims: dedup.ClaimsHot})
			assert.NilError(p, err)
			p.start(atLeastOnce(tiers, frozen))
		},
		"claims in another store": func(p *stuckPayment) { p.start(atLeastOnce(namedStore{p.store, "other"}, frozen)) },
		"give the ID payments.dlt/0/0": func(p *stuckPayment) {
			p.start(atLeastOnce(p.store, func(context.Context, consumer.Record) error { return consumer.Permanent(errBank) }))
		},
		"the first record that waits": func(p *stuckPayment) { usual(p); p.filter.IDs = append(p.filter.IDs, p.filter.IDs[0]+"1") },
		"a separate command":          func(p *stuckPayment) { usual(p); p.filter.IDs = append(p.filter.IDs, id(0)) },
		"has no offset":               func(*stuckPayment) {},
		"with --group":                func(p *stuckPayment) { p.filter.Group = "" },
		"remove the other filters":    func(p *stuckPayment) { p.filter.Class = "rejected" },
	} {
		t.Run(want, func(t *testing.T) {
			p := newStuckPayment(t, memoryStore)
			arrange(p)
			_, err := p.settle()
			assert.ErrorContains(t, err, want)
			assert.Assert(t, p.entry("secret", 0).Outcome != dedup.Done)
		})
	}
}

func TestWaitingView(t *testing.T) {
	for state, want := range map[string]string{
		redrivecmd.Settled: "Settled 1 record, for which", redrivecmd.SettledInDoubt: "may have had an effect",
		redrivecmd.Applied: "Not settled: the consumer has applied", redrivecmd.Finished: "applied or skipped",
	} {
		d := redrivecmd.ResultView(remedy.All, &redrivecmd.Result{
			Action: redrivecmd.SettleWaiting, Records: []*redrivecmd.Outcome{{State: state}},
		})
		assert.Check(t, is.Contains(d.Summary[0], want))
		assert.Check(t, !strings.Contains(d.Summary[0], "%!"))
		assert.Equal(t, len(d.Checks) == 0, state == redrivecmd.Settled)
	}
}
