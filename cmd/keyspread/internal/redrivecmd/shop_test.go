package redrivecmd_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
)

// A shop is a real consumer that writes the fixture's dead letters. It lists the charges of its bank.
type shop struct {
	*fixture
	config consumer.Config // without a handler

	mu      sync.Mutex
	down    bool
	charges []string
}

func newShop(t *testing.T) *shop {
	return &shop{fixture: newFixture(t), config: consumer.Config{
		Group: "ledger", Topics: []string{source}, DeadLetterTopic: dlt, DedupKey: paymentID, Attempts: 1,
		MinBackoff: 10 * time.Millisecond, MaxBackoff: 50 * time.Millisecond,
		Classifier: deadletter.Classifier{{Err: errBank, Class: deadletter.DependencyDown}},
		Logger:     slog.New(slog.DiscardHandler),
	}}
}

func (s *shop) charge(_ context.Context, r consumer.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return consumer.NotApplied(errBank)
	}
	s.charges = append(s.charges, string(r.DedupKey))
	return nil
}

// wantCharges checks the charges so far, in ascending order and separated by spaces.
func (s *shop) wantCharges(want string) {
	s.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	assert.Equal(s, strings.Join(slices.Sorted(slices.Values(s.charges)), " "), want)
}

// A till is a running instance of a shop.
type till struct {
	*shop
	stopped chan error
	stop    func()
}

// start returns once the instance is ready.
func (s *shop) start(handler consumer.Handler) till {
	s.Helper()
	ctx, cancel := context.WithCancel(s.Context())
	running, ready := till{shop: s, stopped: make(chan error, 1)}, make(chan struct{})
	config, setReady := s.config, sync.OnceFunc(func() { close(ready) })
	config.Handler = handler
	config.OnAssignment = func(map[string][]int32, bool) { setReady() }
	go func() {
		defer setReady()
		running.stopped <- consumer.Run(ctx, config, kgo.SeedBrokers(s.fake.ListenAddrs()...),
			kgo.AutoCommitInterval(100*time.Millisecond))
	}()
	running.stop = sync.OnceFunc(func() {
		cancel()
		assert.Check(s, <-running.stopped)
	})
	s.Cleanup(running.stop)
	<-ready
	running.drain()
	return running
}

// drain waits until the group has no lag.
func (t till) drain() {
	t.Helper()
	admin := kadm.NewClient(t.client.Client)
	ends, err := admin.ListEndOffsets(t.Context(), t.config.Topics...)
	assert.NilError(t, err)
	await(t, "a lag of 0", func() bool {
		assert.Assert(t, len(t.stopped) == 0, "the consumer has stopped")
		commits, _ := admin.FetchOffsets(t.Context(), t.config.Group) // fails until the group exists
		return !slices.ContainsFunc(ends.Offsets().Sorted(), func(end kadm.Offset) bool {
			commit, _ := commits.Lookup(end.Topic, end.Partition)
			return commit.At < end.At
		})
	})
}

// paymentRecord returns a new record. One record key keeps all payments in order.
func paymentRecord(id string, produced time.Time) *kgo.Record {
	return &kgo.Record{
		Topic: source, Key: []byte("account"), Value: fmt.Appendf(nil, `{"id":%q,"cents":100}`, id), Timestamp: produced,
	}
}

// deliver produces a payment and waits until it is finished. A producer's retry has the time of the first try.
func (t till) deliver(id string, produced time.Time) {
	t.Helper()
	t.produce(paymentRecord(id, produced))
	t.drain()
}

// decline is like deliver while the bank is down, so the payment gets a dead letter.
func (t till) decline(id string, produced time.Time) {
	t.Helper()
	setDown := func(down bool) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.down = down
	}
	setDown(true)
	t.deliver(id, produced)
	setDown(false)
}

// storeOn opens a consumer's store with a Redis URL or a Postgres DSN.
func (s *shop) storeOn(url string, lifetimes dedup.Lifetimes) dedup.Store {
	if strings.HasPrefix(url, "unix://") {
		client, err := redis.Dial(url + "?dial_timeout=1m&write_timeout=1m")
		assert.NilError(s, err)
		s.Cleanup(client.Close)
		store, err := redis.New(client, redis.Options{Lifetimes: lifetimes})
		assert.NilError(s, err)
		return store
	}
	pool, err := pgxpool.New(s.Context(), url)
	assert.NilError(s, err)
	s.Cleanup(pool.Close)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
	assert.NilError(s, err)
	assert.NilError(s, store.Migrate(s.Context()))
	return store
}

// wantStates approves all dead letters, and checks what a dry run with a store says about them.
func (s *shop) wantStates(url, want string) {
	s.Helper()
	s.approveAll()
	assert.NilError(s, s.open(storeAt(url)))
	result, err := s.dryRun()
	got := s.states(result, err)
	var reasons []string
	for _, o := range result.Records {
		reasons = append(reasons, o.Reason)
	}
	assert.Equal(s, got, want, "%q", reasons)
}

// wantRun is like wantStates, and then also sends the replays.
func (s *shop) wantRun(url, want string) {
	s.Helper()
	s.wantStates(url, want)
	assert.Equal(s, s.states(s.run()), want)
}
