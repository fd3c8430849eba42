package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
)

type handleFunc = func(context.Context, consumer.Record) error

func atLeastOnce(store dedup.Store, handle handleFunc) consumer.Handler {
	return consumer.AtLeastOnce(store, dedup.FailClosed, handle)
}

var (
	errBusy  = errors.New("the mail server is busy")
	errOther = errors.New("something else")
	errPanic = errors.New("the handler panics with this value")
	timeout  = context.DeadlineExceeded
)

// A retryCase lists the result of each expected call for one record, with three attempts.
type retryCase struct {
	results []error
	class   deadletter.Class // empty if there is no dead letter
}

func (row retryCase) run(t *testing.T, store dedup.Store, newHandler func(handleFunc) consumer.Handler) {
	c := newCluster(t, 1)
	c.produce(0, "before", "x", "after")
	var calls atomic.Int32
	config := c.config(newHandler(func(ctx context.Context, r consumer.Record) error {
		if c.send(ctx, r); idOf(r.Record) != "x" {
			return nil
		}
		err := row.results[calls.Add(1)-1]
		if err == errPanic {
			panic(err)
		}
		return err
	}))
	config.Attempts = 3
	config.Classifier = deadletter.Classifier{{Err: errBusy, Class: deadletter.DependencyDown}, {Err: errOther}}
	c.start(config)
	c.awaitCommit(0, 3)
	want := slices.Concat([]string{"before"}, slices.Repeat([]string{"x"}, len(row.results)), []string{"after"})
	assert.DeepEqual(t, c.sent(), want)
	assert.Equal(t, len(c.eventsOf(consumer.Retry)), len(row.results)-1)
	letters := c.deadLetters()
	if row.class == "" {
		assert.Equal(t, len(letters), 0)
		return
	}
	assert.Equal(t, len(letters), 1)
	got := letters[0]
	assert.Assert(t, strings.Contains(got.Error, row.results[len(row.results)-1].Error()), got.Error)
	assert.DeepEqual(t, got, headers.Letter{
		Topic: topic, Offset: 1, Group: group, Class: row.class, Scope: group, DedupKey: key("x"), DedupTTL: longLease.TTL,
		Store: got.Store, Error: got.Error, Produced: got.Produced, Failed: got.Failed,
	})
	identity, err := dedup.Identity(t.Context(), store)
	assert.NilError(t, err)
	assert.Assert(t, identity != "" && got.Store == identity)
	c.awaitLog(`"record dead-lettered" topic=emails partition=0 offset=1 class=`+string(row.class), 1)
}

func TestRetriesAtLeastOnce(t *testing.T) {
	for name, row := range map[string]retryCase{
		"the last attempt succeeds": {[]error{errBusy, errBusy, nil}, ""},
		"the last error counts":     {[]error{errOther, errOther, errBusy}, deadletter.DependencyDown},
		"a rule without a class":    {[]error{errBusy, errBusy, errOther}, deadletter.Unclassified},
		"permanent":                 {[]error{errors.Join(consumer.Permanent(errBusy))}, deadletter.DependencyDown},
		"permanent nil":             {[]error{consumer.Permanent(nil)}, ""},
		"timeout, then success":     {[]error{timeout, nil}, ""},
		"timeout, then errors":      {[]error{timeout, errBusy, errBusy}, deadletter.UnknownOutcome},
		"maybe applied":             {[]error{consumer.Permanent(dedup.ErrMaybeApplied)}, deadletter.UnknownOutcome},
		"panic":                     {[]error{errPanic}, deadletter.UnknownOutcome},
		"another store is down":     {slices.Repeat([]error{dedup.ErrStoreDown}, 3), deadletter.Unclassified},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := newStore(t)
			row.run(t, store, func(f handleFunc) consumer.Handler { return atLeastOnce(store, f) })
		})
	}
}

func TestRetriesAtMostOnce(t *testing.T) {
	refused := consumer.NotApplied(errBusy)
	for name, row := range map[string]retryCase{
		"the last attempt succeeds":   {[]error{refused, consumer.NotApplied(timeout), nil}, ""},
		"nothing was applied":         {[]error{refused, refused, refused}, deadletter.DependencyDown},
		"rejected":                    {[]error{consumer.Permanent(refused)}, deadletter.DependencyDown},
		"timeout":                     {[]error{refused, timeout}, deadletter.UnknownOutcome},
		"an unmarked error":           {[]error{errBusy}, deadletter.UnknownOutcome},
		"an unmarked permanent error": {[]error{consumer.Permanent(errBusy)}, deadletter.UnknownOutcome},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := newStore(t)
			row.run(t, store, func(f handleFunc) consumer.Handler { return consumer.AtMostOnce(store, f) })
		})
	}
}

func TestRetriesExactlyOnce(t *testing.T) {
	for name, row := range map[string]retryCase{
		"the last attempt succeeds": {[]error{errBusy, timeout, nil}, ""},
		"a timeout is rolled back":  {[]error{timeout, timeout, errBusy}, deadletter.DependencyDown},
		"panic":                     {[]error{errPanic}, deadletter.Defect},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLedger(t, longLease)
			row.run(t, l.Store, func(handle handleFunc) consumer.Handler {
				return consumer.ExactlyOnce(l.Store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
					return errors.Join(book(ctx, tx, r), handle(ctx, r))
				})
			})
			want := []string{"before", "x", "after"}
			if row.class != "" {
				want = []string{"before", "after"}
			}
			assert.DeepEqual(t, l.booked(), want)
		})
	}
}

// None of these handlers returns an error, but their transactions cannot commit. That is not an outage.
func TestTransactionThatCannotCommitIsDeadLettered(t *testing.T) {
	for name, row := range map[string]struct {
		after func(context.Context, postgres.Tx)
		want  string
	}{
		"a statement fails":   {func(ctx context.Context, tx postgres.Tx) { tx.Exec(ctx, "SELECT 1/0") }, "transaction"},
		"rows are left open":  {func(ctx context.Context, tx postgres.Tx) { tx.Query(ctx, "SELECT 1") }, "rows"},
		"the handler is late": {func(ctx context.Context, _ postgres.Tx) { <-ctx.Done() }, "exceeded Config.Timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, c := newLedger(t, longLease), newCluster(t, 1)
			c.produce(0, "a")
			handle := func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
				err := book(ctx, tx, r)
				row.after(ctx, tx)
				return err
			}
			config := c.config(consumer.ExactlyOnce(l.Store, handle))
			if name == "the handler is late" {
				config.Timeout = 50 * time.Millisecond
			}
			c.start(config)
			c.awaitCommit(0, 1)
			assert.Assert(t, is.Contains(c.deadLetters()[0].Error, row.want))
			assert.Equal(t, len(l.booked()), 0)
		})
	}
}

// Two groups share a store. Their transactions could hold all its connections and wait for one more.
func TestHandlerMayAlsoQueryThePool(t *testing.T) {
	t.Parallel()
	const partitions = 8
	l, c := newLedger(t, longLease), newCluster(t, partitions)
	for p := range int32(partitions) {
		c.produce(p, numbered(p, 0, 3)...)
	}
	for _, c.group = range []string{"first", "second"} {
		config := c.config(consumer.ExactlyOnce(l.Store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
			time.Sleep(20 * time.Millisecond) // lets the other transactions begin
			return errors.Join(l.pool.Ping(ctx), book(ctx, tx, r))
		}))
		config.Scope = c.group
		c.start(config)
	}
	c.await("all records", func() bool { return len(c.eventsOf(consumer.Processed)) == 2*3*partitions })
}

func TestSkip(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	c.produce(0, "filtered", "ignored", "ignored", "a", "a")
	config := c.config(consumer.AtMostOnce(store, func(ctx context.Context, r consumer.Record) error {
		assert.Check(t, is.DeepEqual(r.DedupKey, key(idOf(r.Record))))
		if c.send(ctx, r); idOf(r.Record) == "ignored" {
			return fmt.Errorf("not for us: %w", consumer.ErrSkip)
		}
		return nil
	}))
	config.DedupKey = func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
		if idOf(r) == "filtered" {
			return nil, consumer.ErrSkip
		}
		return dedupKey(t.Context(), r)
	}
	stop := c.start(config)
	c.awaitCommit(0, 5)
	stop()
	assert.DeepEqual(t, c.sent(), []string{"ignored", "ignored", "a"})
	for kind, want := range map[consumer.Kind]int{
		consumer.Skipped: 3, consumer.Processed: 1, consumer.Duplicate: 1, consumer.DeadLetter: 0, consumer.Retry: 0,
	} {
		assert.Equal(t, len(c.eventsOf(kind)), want, kind)
	}
}

func TestUndecodableRecords(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.produce(0, "error", "empty", "long", "panic", "valid")
	config := c.config(atLeastOnce(newTable(t), c.send))
	config.DedupKey = func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
		switch idOf(r) {
		case "error":
			return r.Key, errOther
		case "empty":
			return nil, nil
		case "long":
			return make(dedup.Key, dedup.MaxKeyBytes+1), nil
		case "panic":
			panic(errPanic)
		}
		return r.Key, nil
	}
	c.start(config)
	c.awaitCommit(0, 5)
	assert.DeepEqual(t, c.sent(), []string{"valid"})
	letters := c.deadLetters()
	assert.Equal(t, len(letters), 4)
	for _, letter := range letters {
		assert.Equal(t, letter.Class, deadletter.Undecodable)
		assert.Assert(t, letter.DedupKey == nil)
	}
}

func TestWaitsForClaimInProgress(t *testing.T) {
	for name, want := range map[string][]string{"completed": {"a", "c"}, "expired": {"a", "b", "c"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, store := newCluster(t, 1), newStore(t)
			claim, err := store.Claim(t.Context(), storedKey("b"), dedup.Now())
			assert.NilError(t, err)
			c.produce(0, "a", "b", "c")
			c.start(c.config(atLeastOnce(store, c.send)))
			c.awaitWaits(dedup.ErrInProgress, 5)
			c.awaitCommit(0, 1)
			assert.DeepEqual(t, c.sent(), []string{"a"})
			if name == "completed" {
				assert.NilError(t, store.Complete(t.Context(), storedKey("b"), claim.Token, nil, dedup.Now()))
			} else {
				store.expireLeases()
			}
			c.awaitCommit(0, 3)
			assert.DeepEqual(t, c.sent(), want)
			assert.Equal(t, len(c.deadLetters()), 0)
		})
	}
}

func TestWaitsAfterLateClaim(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: 1, TTL: time.Hour})
	assert.NilError(t, err)
	c.produce(0, "a")
	stop := c.start(c.config(atLeastOnce(store, c.send)))
	c.awaitWaits(dedup.ErrLate, 5)
	stop()
	assert.Equal(t, len(c.deadLetters()), 0)
}

func TestStoreOutageFailClosed(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	store.down.Store(true)
	c.produce(0, "a", "a", "b")
	c.start(c.config(atLeastOnce(store, c.send)))
	c.awaitWaits(errRefused, 5)
	assert.Equal(t, len(c.sent()), 0)
	store.down.Store(false)
	c.awaitCommit(0, 3)
	assert.DeepEqual(t, c.sent(), []string{"a", "b"})
	assert.Equal(t, len(c.deadLetters()), 0)
}

// A namelessStore fails only when it is asked for its identity.
type namelessStore struct {
	*testStore
	silent atomic.Bool
}

func (s *namelessStore) Identity(ctx context.Context) (string, error) {
	if s.silent.Load() {
		return "", errRefused
	}
	return dedup.Identity(ctx, s.testStore)
}

// Without the name of the store in a dead letter, redrive could not refuse another store.
func TestDeadLetterWaitsForTheNameOfTheStore(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), &namelessStore{testStore: newStore(t)}
	c.produce(0, "bad")
	c.start(c.config(atLeastOnce(store, func(context.Context, consumer.Record) error {
		store.silent.Store(true)
		return errBusy
	})))
	c.awaitWaits(errRefused, 3)
	assert.Equal(t, len(c.deadLetters()), 0)
	store.silent.Store(false)
	c.awaitCommit(0, 1)
	assert.Assert(t, c.deadLetters()[0].Store != "")
}

// The store fails between the effect and its completion. The duplicate arrives after the lease.
func TestCompletionOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	c.produce(0, "a")
	c.start(c.config(atLeastOnce(store, func(ctx context.Context, r consumer.Record) error {
		store.down.Store(len(c.sent()) == 0)
		return c.send(ctx, r)
	})))
	c.awaitWaits(errRefused, 3)
	c.awaitCommit(0, 1)
	store.expireLeases()
	store.down.Store(false)
	c.produce(0, "a")
	c.awaitCommit(0, 2)
	assert.DeepEqual(t, c.sent(), []string{"a"})
}

func TestStoreOutageFailOpen(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	store.down.Store(true)
	c.produce(0, "a", "bad", "b")
	c.start(c.config(consumer.AtLeastOnce(store, dedup.FailOpen, func(ctx context.Context, r consumer.Record) error {
		if idOf(r.Record) == "bad" {
			return errBusy
		}
		return c.send(ctx, r)
	})))
	c.awaitCommit(0, 3)
	c.awaitLog("a duplicate is possible", 2)
	assert.DeepEqual(t, c.sent(), []string{"a", "b"})
	letters := c.deadLetters()
	assert.Equal(t, len(letters), 1)
	assert.Equal(t, letters[0].DedupTTL, time.Duration(0))
}

func TestDeadLetterIsPublishedBeforeTheCommit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.produce(0, "a", "bad", "b")
	var allowed atomic.Bool
	c.fake.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		request := r.(*kmsg.ProduceRequest)
		assert.Check(t, request.Acks == -1)
		if allowed.Load() {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.ProduceResponse)
		response.Topics = []kmsg.ProduceResponseTopic{{
			Topic: request.Topics[0].Topic, TopicID: request.Topics[0].TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}},
		}}
		return response, nil, true
	})
	config := c.config(atLeastOnce(newTable(t), func(ctx context.Context, r consumer.Record) error {
		if idOf(r.Record) == "bad" {
			return errBusy
		}
		return c.send(ctx, r)
	}))
	stop := c.start(config, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	c.awaitWaits(kerr.TopicAuthorizationFailed, 3)
	stop()
	assert.Equal(t, c.committed(0), int64(1))
	assert.DeepEqual(t, c.sent(), []string{"a"})

	before := len(c.eventsOf(consumer.Waiting))
	c.start(config)
	c.awaitWaits(kerr.TopicAuthorizationFailed, before+1)
	allowed.Store(true)
	c.awaitCommit(0, 3)
	assert.Equal(t, len(c.deadLetters()), 1)
}

// A frozen transaction holds a row that the handlers of more partitions need than there are connections.
func TestLockedRowHoldsUpOnlyItsPartitions(t *testing.T) {
	t.Parallel()
	const blocked = 4
	l, c := newLedger(t, longLease), newCluster(t, blocked+1)
	_, err := l.pool.Exec(t.Context(), "CREATE TABLE total AS SELECT 0 AS n")
	assert.NilError(t, err)
	frozen, err := l.pool.Begin(t.Context())
	assert.NilError(t, err)
	defer frozen.Rollback(t.Context())
	_, err = frozen.Exec(t.Context(), "UPDATE total SET n = n + 1")
	assert.NilError(t, err)
	for p := range int32(blocked) {
		c.produce(p, numbered(p, 0, 1)...)
	}
	c.start(c.config(consumer.ExactlyOnce(l.Store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
		if r.Partition < blocked {
			if _, err := tx.Exec(ctx, "UPDATE total SET n = n + 1"); err != nil {
				return err
			}
		}
		return book(ctx, tx, r)
	})))
	c.awaitWaits(dedup.ErrInProgress, 1)
	c.produce(blocked, "free")
	c.awaitCommit(blocked, 1)
	assert.NilError(t, frozen.Rollback(t.Context()))
	for p := range int32(blocked) {
		c.awaitCommit(p, 1)
	}
	assert.Equal(t, len(l.booked()), blocked+1)
}

// The error may have the only reference to a charge, so it must not be lost with the process.
func TestFinalErrorDuringShutdownIsDeadLettered(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.produce(0, "a", "b")
	run, cancel := context.WithCancel(t.Context())
	stop := c.startContext(run, cancel, c.config(consumer.AtMostOnce(newStore(t),
		func(ctx context.Context, r consumer.Record) error {
			c.send(ctx, r)
			<-run.Done()
			return errBusy
		})))
	c.awaitSent(1)
	stop()
	assert.Equal(t, c.committed(0), int64(1))
	assert.Equal(t, c.deadLetters()[0].Error, errBusy.Error())
}

func TestUnknownOutcomeDelaysTheNextRecord(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.produce(0, "fails", "next")
	config := c.config(consumer.AtMostOnce(newStore(t), func(ctx context.Context, r consumer.Record) error {
		if c.send(ctx, r); r.Partition == 0 {
			return errBusy
		}
		return nil
	}))
	config.MinBackoff, config.MaxBackoff = time.Hour, time.Hour
	c.start(config)
	c.awaitCommit(0, 1)
	c.produce(1, "other")
	c.awaitCommit(1, 1)
	assert.DeepEqual(t, c.sent(), []string{"fails", "other"})
}

// A deadlineStore reports how long its caller would wait for a claim.
type deadlineStore struct {
	*testStore
	limits chan time.Duration
}

func (s deadlineStore) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	deadline, _ := ctx.Deadline()
	s.limits <- time.Until(deadline)
	return s.testStore.Claim(ctx, key, now)
}

// A claim that is abandoned in a short stall of the store would make a charge look interrupted.
func TestAtMostOnceWaitsForASlowClaim(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), deadlineStore{newStore(t), make(chan time.Duration, 1)}
	c.produce(0, "a")
	c.start(c.config(consumer.AtMostOnce(store, c.send)))
	assert.Assert(t, receive(t, store.limits) > longLease.Lease/2)
}

func TestRetriesAfterATakeover(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	_, err := store.Claim(t.Context(), storedKey("a"), dedup.Now().Add(-2*longLease.Lease))
	assert.NilError(t, err)
	c.produce(0, "a")
	config := c.config(atLeastOnce(store, func(context.Context, consumer.Record) error { return errBusy }))
	config.Attempts = 3
	c.start(config)
	c.awaitCommit(0, 1)
	assert.Equal(t, c.deadLetters()[0].Class, deadletter.UnknownOutcome)
}
