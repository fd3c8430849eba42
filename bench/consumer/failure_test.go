package consumer_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
	"github.com/keyspread/keyspread/bench/internal/testserver"
)

type handleFunc = func(context.Context, *kgo.Record) error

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

func (row retryCase) run(t *testing.T, newHandler func(handleFunc) consumer.Handler, whileWaiting func()) {
	c := newCluster(t, 1)
	c.produce(0, "before", "x", "after")
	var calls atomic.Int32
	config := c.config(newHandler(func(ctx context.Context, r *kgo.Record) error {
		if c.send(ctx, r); idOf(r) != "x" {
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
	if whileWaiting != nil {
		c.await("the commit", func() bool {
			if strings.Contains(c.logged(), "record is waiting") {
				whileWaiting()
			}
			return c.committed(0) == 3
		})
	}
	c.awaitCommit(0, 3)
	want := slices.Concat([]string{"before"}, slices.Repeat([]string{"x"}, len(row.results)), []string{"after"})
	assert.DeepEqual(t, c.sent(), want)
	letters := c.deadLetters()
	if row.class == "" {
		assert.Equal(t, len(letters), 0)
		return
	}
	assert.Equal(t, len(letters), 1)
	got := letters[0]
	assert.Assert(t, strings.Contains(got.Error, row.results[len(row.results)-1].Error()), got.Error)
	assert.DeepEqual(t, got, headers.Letter{
		Topic: topic, Offset: 1, Group: group, Class: row.class, DedupKey: key("x"), DedupTTL: longLease.TTL,
		Error: got.Error, Produced: got.Produced, Failed: got.Failed,
	})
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
			row.run(t, func(f handleFunc) consumer.Handler { return atLeastOnce(store, f) }, store.expireLeases)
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
			row.run(t, func(f handleFunc) consumer.Handler { return consumer.AtMostOnce(newStore(t), f) }, nil)
		})
	}
}

func TestRetriesExactlyOnce(t *testing.T) {
	server := testserver.NewPostgres(t, "fsync=off")
	pool, err := pgxpool.New(t.Context(), server.Address())
	assert.NilError(t, err)
	defer pool.Close()
	store, err := postgres.New(pool, postgres.Options{Lifetimes: longLease})
	assert.NilError(t, err)
	assert.NilError(t, store.Migrate(t.Context()))
	for name, row := range map[string]retryCase{
		"the last attempt succeeds": {[]error{errBusy, timeout, nil}, ""},
		"a timeout is rolled back":  {[]error{timeout, timeout, errBusy}, deadletter.DependencyDown},
		"panic":                     {[]error{errPanic}, deadletter.Defect},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := pool.Exec(t.Context(), "TRUNCATE dedup_claims; DROP TABLE IF EXISTS rows; CREATE TABLE rows ()")
			assert.NilError(t, err)
			row.run(t, func(handle handleFunc) consumer.Handler {
				return consumer.ExactlyOnce(store, func(ctx context.Context, tx pgx.Tx, r *kgo.Record) error {
					_, err := tx.Exec(ctx, "INSERT INTO rows DEFAULT VALUES")
					return errors.Join(err, handle(ctx, r))
				})
			}, nil)
			var rows int
			assert.NilError(t, pool.QueryRow(t.Context(), "SELECT count(*) FROM rows").Scan(&rows))
			assert.Equal(t, rows, map[bool]int{true: 3, false: 2}[row.class == ""])
		})
	}
	t.Run("the handler ignores a failed statement", func(t *testing.T) {
		c := newCluster(t, 1)
		c.produce(0, "ignored")
		c.start(c.config(consumer.ExactlyOnce(store, func(ctx context.Context, tx pgx.Tx, _ *kgo.Record) error {
			tx.Exec(ctx, "SELECT 1/0")
			return nil
		})))
		c.awaitCommit(0, 1)
		assert.Equal(t, c.deadLetters()[0].Error, dedup.ErrAborted.Error())
	})
}

func TestUndecodableRecords(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.produce(0, "error", "empty", "long", "panic", "valid")
	config := c.config(atLeastOnce(newTable(t), c.send))
	config.Key = func(r *kgo.Record) (dedup.Key, error) {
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
			claim, err := store.Claim(t.Context(), key("b"), dedup.Now())
			assert.NilError(t, err)
			c.produce(0, "a", "b", "c")
			c.start(c.config(atLeastOnce(store, c.send)))
			c.awaitLog(dedup.ErrInProgress.Error(), 5)
			c.awaitCommit(0, 1)
			assert.DeepEqual(t, c.sent(), []string{"a"})
			if name == "completed" {
				assert.NilError(t, store.Complete(t.Context(), key("b"), claim.Token, nil, dedup.Now()))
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
	c.awaitLog(dedup.ErrLate.Error(), 5)
	stop()
	assert.Equal(t, len(c.deadLetters()), 0)
}

func TestStoreOutageFailClosed(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	store.down.Store(true)
	c.produce(0, "a", "a", "b")
	c.start(c.config(atLeastOnce(store, c.send)))
	c.awaitLog(errRefused.Error(), 5)
	assert.Equal(t, len(c.sent()), 0)
	store.down.Store(false)
	c.awaitCommit(0, 3)
	assert.DeepEqual(t, c.sent(), []string{"a", "b"})
	assert.Equal(t, len(c.deadLetters()), 0)
}

func TestStoreOutageFailOpen(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	store.down.Store(true)
	c.produce(0, "a", "bad", "b")
	c.start(c.config(consumer.AtLeastOnce(store, dedup.FailOpen, func(ctx context.Context, r *kgo.Record) error {
		if idOf(r) == "bad" {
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
	config := c.config(atLeastOnce(newTable(t), func(ctx context.Context, r *kgo.Record) error {
		if idOf(r) == "bad" {
			return errBusy
		}
		return c.send(ctx, r)
	}))
	const failed = "publishing the dead letter failed"
	stop := c.start(config, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	c.awaitLog(failed, 3)
	stop()
	assert.Equal(t, c.committed(0), int64(1))
	assert.DeepEqual(t, c.sent(), []string{"a"})

	before := strings.Count(c.logged(), failed)
	c.start(config)
	c.awaitLog(failed, before+1)
	allowed.Store(true)
	c.awaitCommit(0, 3)
	assert.Equal(t, len(c.deadLetters()), 1)
}
