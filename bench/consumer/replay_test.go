package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
)

func TestReplayIsForOneGroup(t *testing.T) {
	m := &mailer{cluster: newCluster(t, 1), store: newStore(t), policy: dedup.FailClosed}
	m.run(nil)
	replay := func(id string, a headers.Address) *kgo.Record {
		r := m.record(0, id)
		headers.SetAddress(r, a)
		return r
	}
	other := headers.Address{Group: "audit", Scope: "audit"}
	m.deliver(replay("other", other))
	m.deliver(replay("unnamed", headers.Address{}))
	m.deliver(replay("own", headers.Address{Group: group}))
	m.deliver(replay("renamed", headers.Address{Group: "old", Scope: group}))
	m.deliver(replay("shared", headers.Address{Group: "audit", Shared: true}))

	derived := replay("derived", other)
	derived.Value = []byte("the output of an application that copies headers")
	m.deliver(derived)
	forwarded := m.record(0, "forwarded")
	forwarded.Topic = "upstream"
	headers.SetAddress(forwarded, other)
	forwarded.Topic = derived.Topic
	m.deliver(forwarded)
	assert.DeepEqual(t, m.sent(), []string{"own", "renamed", "shared", "derived", "forwarded"})
}

// The first call has an unknown outcome. The replay with the operator's decision is then delivered twice.
func TestNotAppliedAllowsOneCall(t *testing.T) {
	for name, row := range map[string]struct {
		group       string
		results     []error // of the calls after the first
		deadLetters int
	}{
		"success":       {group, []error{nil}, 1},
		"unknown again": {group, []error{timeout}, 3},
		"retry":         {group, []error{consumer.NotApplied(errors.New("refused")), nil}, 1},
		"another group": {"audit", nil, 3},
	} {
		t.Run(name, func(t *testing.T) {
			m := &mailer{cluster: newCluster(t, 1), store: newStore(t)}
			results := append([]error{timeout}, row.results...)
			config := m.config(consumer.AtMostOnce(m.store, func(ctx context.Context, r consumer.Record) error {
				m.send(ctx, r)
				err := results[len(m.sent())-1]
				if err != nil {
					m.store.expireLeases()
				}
				return err
			}))
			config.Attempts = 2
			m.start(config)
			m.deliver(m.email())
			decided := time.Now()
			for range 2 {
				replay := m.email()
				headers.SetAddress(replay, headers.Address{Group: row.group, Scope: group, Round: 1, NotApplied: decided})
				m.deliver(replay)
				m.store.expireLeases()
			}
			assert.Equal(t, len(m.sent()), len(results))
			assert.Equal(t, len(m.deadLetters()), row.deadLetters)
		})
	}
}
