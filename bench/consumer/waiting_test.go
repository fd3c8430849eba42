package consumer_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
)

func TestFailingKeysDelayOnlyThemselves(t *testing.T) {
	for _, failing := range []int{8, 500} {
		t.Run(fmt.Sprint(failing, " keys"), func(t *testing.T) {
			t.Parallel()
			testFailingKeys(t, newCluster(t, 3), localHandlers["table"], failing)
		})
	}
}

// The failing keys come first, and have a backlog. The healthy keys share their partition and their batches, or have
// other partitions.
func testFailingKeys(t *testing.T, c *cluster, newHandler newHandler, failing int) {
	var ids, want []string
	for i := range 2 * failing {
		ids = append(ids, fmt.Sprintf("failing%d:%d", i%failing, i))
	}
	for p := range int32(3) {
		healthy := byUser(p, 30, 0, 100)
		c.produce(p, append(ids, healthy...)...)
		ids = nil
		want = append(want, healthy...)
	}
	config := c.config(newHandler(t, func(_ context.Context, r consumer.Record) error {
		if strings.HasPrefix(idOf(r.Record), "failing") {
			return consumer.NotApplied(errBusy)
		}
		return nil
	}))
	config.Concurrency, config.Attempts = 8, 1_000_000
	config.MinBackoff, config.MaxBackoff = 20*time.Millisecond, time.Hour
	c.start(config)
	c.awaitEvents(consumer.Processed, len(want))
	assertKeyOrder(t, c.processed(), want)
	for _, e := range c.eventsOf(consumer.Retry) {
		assert.Assert(t, e.Record.Offset < int64(failing), "a record has overtaken one that is being retried")
	}
}

func TestFinishedJobDoesNotQueueBehindRetries(t *testing.T) {
	t.Parallel()
	testFinishedJobDoesNotQueueBehindRetries(t, newCluster(t, 2), localHandlers["table"])
}

// The accounts of one partition fail, and their retries hang until the test ends. On another partition, an account has
// a declined payment and then a good one.
func testFinishedJobDoesNotQueueBehindRetries(t *testing.T, c *cluster, newHandler newHandler) {
	c.produce(0, numbered(0, 0, 200)...)
	hanging, signalHanging := context.WithCancel(t.Context())
	config := c.config(newHandler(t, func(_ context.Context, r consumer.Record) error {
		if r.Partition == 1 {
			return map[int64]error{0: errDeclined}[r.Offset]
		}
		if slices.ContainsFunc(c.eventsOf(consumer.Waiting), func(e consumer.Event) bool { return e.Record.Record == r.Record }) {
			signalHanging()
			<-t.Context().Done()
		}
		return errOutage
	}))
	config.Concurrency = 3
	c.start(config)
	receive(t, hanging.Done())
	c.produce(1, "a:declined", "a:good")
	c.awaitCommit(1, 2)
}

// Eight keys have a backlog of charges, each of which gets no answer.
func TestUnknownOutcomesDoNotStarveOtherKeys(t *testing.T) {
	for _, healthyAt := range []int{8, 4000} {
		t.Run(fmt.Sprint("healthy keys at ", healthyAt), func(t *testing.T) { testUnknownOutcomes(t, healthyAt) })
	}
}

func testUnknownOutcomes(t *testing.T, healthyAt int) {
	t.Parallel()
	c := newCluster(t, 1)
	var ids []string
	for i := range 4000 {
		ids = append(ids, fmt.Sprintf("failing%d:%d", i%8, i))
	}
	c.produce(0, slices.Insert(ids, healthyAt, byUser(0, 30, 0, 100)...)...)
	config := c.config(consumer.AtMostOnce(newStore(t), func(_ context.Context, r consumer.Record) error {
		if strings.HasPrefix(idOf(r.Record), "failing") {
			return timeout
		}
		return nil
	}))
	config.Concurrency, config.MinBackoff, config.MaxBackoff = 8, 100*time.Millisecond, time.Second
	c.start(config)
	c.awaitEvents(consumer.Processed, 100)
	assert.Assert(t, len(c.eventsOf(consumer.DeadLetter)) < len(ids)/2)
}

// No backoff ends, so each record is tried at most once.
func TestOutageDoesNotUseUpTheBacklog(t *testing.T) {
	t.Parallel()
	const threads, outageKeys = 4, 32
	c := newCluster(t, 2)
	c.produce(0, byUser(0, 1000, 0, 1000)...)
	config := c.threaded(threads, newTable(t), func(_ context.Context, r consumer.Record) error {
		if r.Partition == 0 {
			return errBusy
		}
		return nil
	})
	config.Attempts, config.MinBackoff, config.MaxBackoff = 2, time.Hour, time.Hour
	c.start(config)
	c.awaitEvents(consumer.Retry, outageKeys)
	c.produce(1, "other") // Without the throttle, it would run after all records of partition 0.
	c.awaitCommit(1, 1)
	assert.Assert(t, len(c.eventsOf(consumer.Retry)) <= outageKeys+threads) // The first turn comes at once.
}

func TestTemporaryErrorsUseNoAttempts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.produce(0, "a", "b")
	var up atomic.Bool
	c.start(c.config(atLeastOnce(newStore(t), func(ctx context.Context, r consumer.Record) error {
		if !up.Load() {
			return consumer.Temporary(timeout)
		}
		return c.send(ctx, r)
	})))
	c.awaitWaits(timeout, 5)
	up.Store(true)
	c.awaitCommit(0, 2)
	assert.DeepEqual(t, c.sent(), []string{"a", "b"})
}

// outages are the ways in which a schema registry can be down.
var outages = map[string]http.HandlerFunc{
	"unavailable":  func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
	"no route":     http.NotFound,
	"disconnected": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"hung":         func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
}

func TestDedupKeyWaitsForTheRegistry(t *testing.T) {
	for name, outage := range outages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testRegistryOutage(t, newCluster(t, 1), localHandlers["table"], outage)
		})
	}
}

func testRegistryOutage(t *testing.T, c *cluster, newHandler newHandler, outage http.HandlerFunc) {
	const records = 200 // They have enough keys to throttle the partition.
	var up atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !up.Load() {
			outage(w, r)
			return
		}
		fmt.Fprint(w, `{"schema": "{}"}`)
	}))
	t.Cleanup(server.Close)
	registry, err := sr.NewClient(sr.URLs(server.URL))
	assert.NilError(t, err)

	ids := byUser(0, 100, 0, records)
	c.produce(0, ids...)
	config := c.config(newHandler(t, func(context.Context, consumer.Record) error { return nil }))
	config.DedupKey = func(ctx context.Context, r *kgo.Record) (dedup.Key, error) {
		_, err := registry.SchemaByID(ctx, 1)
		return r.Headers[0].Value, err
	}
	// The timeout is short for a hung registry, so a busy machine can make the handler exceed it too.
	config.Concurrency, config.Timeout, config.Attempts = 3, time.Second, 100
	c.start(config)
	c.awaitLog(`error="Config.DedupKey failed`, 1)
	c.awaitEvents(consumer.Waiting, 6)
	up.Store(true)
	c.awaitCommit(0, records)
	c.awaitEvents(consumer.Processed, records)
	assertKeyOrder(t, c.processed(), ids)
}

// These errors are about the record, so waiting would stop its key for ever.
func TestDedupKeyDoesNotWaitForABadRecord(t *testing.T) {
	t.Parallel()
	badURL := new(url.URL).UnmarshalBinary([]byte("::"))
	errs := []error{
		badURL, json.Unmarshal(nil, new(any)), new(net.IP).UnmarshalText([]byte("unknown")),
		&sr.ResponseError{StatusCode: http.StatusNotFound, ErrorCode: sr.ErrSchemaNotFound.Code},
		consumer.Permanent(errors.Join(errOther, timeout)),
	}
	c := newCluster(t, 1)
	c.produce(0, numbered(0, 0, len(errs))...)
	config := c.config(atLeastOnce(newTable(t), c.send))
	config.DedupKey = func(_ context.Context, r *kgo.Record) (dedup.Key, error) { return nil, errs[r.Offset] }
	c.start(config)
	c.awaitCommit(0, int64(len(errs)))
	for _, letter := range c.deadLetters() {
		assert.Equal(t, letter.Class, deadletter.Undecodable)
	}
}

type (
	spanKey    struct{}
	serviceKey struct{}
)

// A tracer does what the hooks of package kotel do. Its context has ended, which must not affect the handler.
type tracer struct{ linked chan any }

func (tracer) OnFetchRecordBuffered(r *kgo.Record) {
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), spanKey{}, r.Offset))
	cancel()
	r.Context = ctx
}

func (t tracer) OnProduceRecordBuffered(r *kgo.Record) { t.linked <- r.Context.Value(spanKey{}) }

func TestHandlerGetsTheContextOfItsRecord(t *testing.T) {
	t.Parallel()
	c, hooks := newCluster(t, 1), tracer{make(chan any, 1)}
	c.produce(0, "a", "b")
	check := func(ctx context.Context, r *kgo.Record) {
		assert.Check(t, ctx.Value(spanKey{}) == r.Offset && ctx.Value(serviceKey{}) == "mailer" && ctx.Err() == nil)
	}
	config := c.config(atLeastOnce(newTable(t), func(ctx context.Context, r consumer.Record) error {
		if check(ctx, r.Record); r.Offset == 1 {
			return errBusy
		}
		return nil
	}))
	config.DedupKey = func(ctx context.Context, r *kgo.Record) (dedup.Key, error) {
		check(ctx, r)
		return dedupKey(ctx, r)
	}
	run, cancel := context.WithCancel(context.WithValue(t.Context(), serviceKey{}, "mailer"))
	c.startContext(run, cancel, config, kgo.WithHooks(hooks))
	assert.Equal(t, receive(t, hooks.linked), int64(1))
}

// The broker never answers a dead letter.
func TestDeadLettersWaitWithoutAThread(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.produce(0, "a:declined", "b:declined", "c:declined", "d:fine")
	c.fake.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		return nil, nil, true
	})
	config := c.threaded(2, newTable(t), func(ctx context.Context, r consumer.Record) error {
		if strings.HasSuffix(idOf(r.Record), "declined") {
			return errDeclined
		}
		return c.send(ctx, r)
	})
	config.GracePeriod = time.Millisecond
	c.start(config, kgo.RecordDeliveryTimeout(time.Hour))
	c.awaitSent(1)
}
