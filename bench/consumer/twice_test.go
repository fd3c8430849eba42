package consumer_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
)

// A mailer is a consumer whose first call runs afterSend once the e-mail is sent.
type mailer struct {
	*cluster
	store      *testStore
	atMostOnce bool
	policy     dedup.FailurePolicy
	replaces   string
}

func (m *mailer) run(afterSend func() error) (stop func()) {
	var called atomic.Bool
	handle := func(ctx context.Context, r consumer.Record) error {
		if m.send(ctx, r); afterSend != nil && !called.Swap(true) {
			return afterSend()
		}
		return nil
	}
	config := m.config(consumer.AtLeastOnce(m.store, m.policy, handle))
	if m.atMostOnce {
		config.Handler = consumer.AtMostOnce(m.store, handle)
	}
	config.Attempts, config.ReplacesStore = 2, m.replaces
	return m.start(config)
}

func (m *mailer) email() *kgo.Record { return m.record(0, "a") }

// deliver produces r to partition 0 and waits for its commit.
func (m *mailer) deliver(r *kgo.Record) {
	m.produceRecords(r)
	m.awaitCommit(0, r.Offset+1)
}

// TestSentTwice runs the numbered cases of the package documentation.
func TestSentTwice(t *testing.T) {
	for name, row := range map[string]struct {
		scenario             func(*mailer)
		sent, unknownOutcome int // with AtMostOnce; AtLeastOnce always sends twice
	}{
		"1 stopped before the completion": {func(m *mailer) {
			stop := m.run(func() error { m.store.down.Store(true); return nil })
			m.deliver(m.email())
			stop()
			m.store.down.Store(false)
			m.store.expireLeases()
			m.run(nil)
			m.deliver(m.email())
		}, 1, 1},
		"2 timeout": {func(m *mailer) {
			m.run(func() error { m.store.expireLeases(); return timeout })
			m.deliver(m.email())
		}, 1, 1},
		"1 frozen for longer than the lease": {func(m *mailer) {
			slow, finish := context.WithCancel(m.Context())
			m.run(func() error { <-slow.Done(); return nil })
			m.produce(0, "a")
			m.awaitSent(1)
			m.store.expireLeases()
			m.produce(1, "a")
			m.awaitCommit(1, 1)
			finish()
			m.awaitCommit(0, 1)
		}, 1, 1},
		"3 fail-open": {func(m *mailer) {
			m.policy = dedup.FailOpen
			m.run(nil)
			m.deliver(m.email())
			m.store.down.Store(true)
			m.produce(0, "a")
			m.awaitLog(errRefused.Error(), 1)
			m.store.down.Store(false)
			m.awaitCommit(0, 2)
		}, 1, 0},
		"4 redelivered after the TTL": {func(m *mailer) {
			past := time.Now().Add(-2 * longLease.TTL)
			claim, err := m.store.Claim(m.Context(), storedKey("a"), dedup.Time(past.UnixNano()))
			assert.NilError(m, err)
			m.send(m.Context(), consumer.Record{Record: m.email()})
			assert.NilError(m, m.store.Complete(m.Context(), storedKey("a"), claim.Token, nil, dedup.Time(past.UnixNano())))
			m.run(nil)
			// A replay has a new timestamp, and the first one in a header.
			m.deliver(headers.Replay("id", m.email(), headers.Letter{Topic: topic, Produced: past}))
		}, 1, 1},
		"2 another error": {func(m *mailer) {
			m.run(func() error { return errBusy })
			m.deliver(m.email())
		}, 1, 1},
		"4 produced again after the TTL": {func(m *mailer) {
			m.run(nil)
			m.deliver(m.email())
			m.store.advance(2 * longLease.TTL)
			m.deliver(m.email())
		}, 2, 0},
		"5 different stores": {func(m *mailer) {
			stop := m.run(nil)
			m.deliver(m.email())
			stop()
			m.store = newStore(m)
			duplicate := m.email()
			m.produceRecords(duplicate)
			if m.atMostOnce {
				err := consumer.Run(m.Context(), m.config(consumer.AtMostOnce(m.store, m.send)), m.seeds)
				refusal, ok := errors.AsType[*consumer.StoreError](err)
				assert.Assert(m, ok, err)
				m.replaces = refusal.Store
			}
			m.run(nil)
			m.awaitCommit(0, duplicate.Offset+1)
		}, 1, 1},
	} {
		for guarantee, atMostOnce := range map[string]bool{"AtLeastOnce": false, "AtMostOnce": true} {
			t.Run(name+"/"+guarantee, func(t *testing.T) {
				t.Parallel()
				m := &mailer{cluster: newCluster(t, 2), store: newStore(t), atMostOnce: atMostOnce, policy: dedup.FailClosed}
				row.scenario(m)
				sent, unknownOutcome := 2, 0
				if atMostOnce {
					sent, unknownOutcome = row.sent, row.unknownOutcome
				}
				assert.Equal(t, len(m.sent()), sent)
				letters := m.deadLetters()
				assert.Equal(t, len(letters), unknownOutcome)
				for _, letter := range letters {
					assert.Equal(t, letter.Class, deadletter.UnknownOutcome)
				}
			})
		}
	}
}
