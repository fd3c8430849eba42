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

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
)

// A newHandler returns a handler with an empty store.
type newHandler func(*testing.T, handleFunc) consumer.Handler

var localHandlers = map[string]newHandler{
	"table": func(t *testing.T, handle handleFunc) consumer.Handler { return atLeastOnce(newTable(t), handle) },
	"file": func(t *testing.T, handle handleFunc) consumer.Handler {
		return consumer.AtMostOnce(newStore(t), handle)
	},
	"two tiers": func(t *testing.T, handle handleFunc) consumer.Handler {
		options := dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: longLease.TTL}
		store, err := dedup.NewTwoTier(newTable(t), newStore(t), options)
		assert.NilError(t, err)
		return atLeastOnce(store, handle)
	},
}

// processed returns the IDs of the records that have succeeded. Calls in a batch can be rolled back, so they differ.
func (c *cluster) processed() (ids []string) {
	for _, e := range c.eventsOf(consumer.Processed) {
		ids = append(ids, idOf(e.Record.Record))
	}
	return ids
}

func (c *cluster) awaitEvents(kind consumer.Kind, n int) {
	c.Helper()
	c.await(fmt.Sprint(n, " events of the kind ", kind), func() bool { return len(c.eventsOf(kind)) >= n })
}

// replay returns the replay of a dead letter, as keyspread redrive sends it.
func (c *cluster) replay(id string, l headers.Letter) *kgo.Record {
	r := c.record(0, id)
	headers.SetAddress(r, headers.Address{Group: l.Group, Scope: l.Scope, Round: l.Round})
	return r
}

var errDeclined = consumer.Permanent(consumer.NotApplied(errors.New("declined")))

func TestFinishedRecordsStayFinished(t *testing.T) {
	for name, newHandler := range localHandlers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testFinishedRecordsStayFinished(t, newCluster(t, 1), newHandler)
		})
	}
}

// One key holds back the commit, while 20 records each are declined, skipped, undecodable and filtered. Then every
// cause goes away, and the consumer restarts.
func testFinishedRecordsStayFinished(t *testing.T, c *cluster, newHandler newHandler) {
	const each = 20
	ids, want := []string{"hot:0"}, []string{"hot:0"}
	for i := range each {
		for _, fate := range []string{"declined", "skipped", "undecodable", "filtered", "fine"} {
			ids = append(ids, fmt.Sprint(i, ":", fate))
		}
		want = append(want, ids[len(ids)-1])
	}
	c.produce(0, ids...)

	var fixed atomic.Bool
	fault := func(r *kgo.Record, errs map[string]error) error {
		if _, fate, _ := strings.Cut(idOf(r), ":"); !fixed.Load() {
			return errs[fate]
		}
		return nil
	}
	config := c.config(newHandler(t, func(_ context.Context, r consumer.Record) error {
		return fault(r.Record, map[string]error{
			"0": consumer.Temporary(consumer.NotApplied(errBusy)), "declined": errDeclined, "skipped": consumer.ErrSkip,
		})
	}))
	config.DedupKey = func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
		return r.Headers[0].Value, fault(r, map[string]error{"undecodable": errOther, "filtered": consumer.ErrSkip})
	}
	config.Concurrency = 3
	stop := c.start(config)
	c.awaitEvents(consumer.Processed, each)
	stop()
	assert.Equal(t, c.committed(0), int64(0))
	assert.Equal(t, len(c.eventsOf(consumer.Skipped)), 2*each)

	fixed.Store(true)
	c.start(config)
	end := int64(len(ids))
	c.awaitCommit(0, end)
	assertKeyOrder(t, c.processed(), want)
	letters := c.deadLetters()
	assert.Equal(t, len(letters), 2*each)

	// Each replay is sent twice, and a late duplicate follows.
	for _, id := range []string{"0:declined", "0:undecodable"} {
		letter := letters[slices.IndexFunc(letters, func(l headers.Letter) bool { return ids[l.Offset] == id })]
		c.produceRecords(c.replay(id, letter), c.replay(id, letter), c.record(0, id))
		want = append(want, id)
	}
	c.awaitCommit(0, end+6)
	c.awaitEvents(consumer.Processed, len(want))
	assertKeyOrder(t, c.processed(), want)
	assert.Equal(t, len(c.deadLetters()), 2*each)
}

// The process ends after it has stored an unknown outcome, and before the broker has the dead letter.
func TestNextOwnerPublishesTheDeadLetter(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	c.produce(0, "a")
	config := c.config(consumer.AtMostOnce(store, func(context.Context, consumer.Record) error { return errBusy }))
	stop := c.start(config, kgo.RecordPartitioner(nowhere))
	c.awaitLog("publishing the dead letter", 1)
	stop()

	c.start(c.config(consumer.AtMostOnce(store, c.send)))
	c.awaitCommit(0, 1)
	assert.Equal(t, len(c.sent()), 0)
	letter := c.deadLetters()[0]
	assert.Equal(t, letter.Class, deadletter.UnknownOutcome)
	assert.Assert(t, is.Contains(letter.Error, errBusy.Error()))
}

// nowhere chooses a partition that does not exist, so that nothing can be published.
var nowhere = kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
	return func(_ *kgo.Record, partitions int) int { return partitions }
})

// Each call has an unknown outcome. Two operators decide about each dead letter that they see.
func TestDecisionIsAboutOneRound(t *testing.T) {
	t.Parallel()
	m := &mailer{cluster: newCluster(t, 1), store: newStore(t)}
	m.start(m.config(consumer.AtMostOnce(m.store, func(ctx context.Context, r consumer.Record) error {
		m.send(ctx, r)
		return timeout
	})))
	m.deliver(m.email())
	for round := range 3 {
		m.deliver(m.replay("a", headers.Letter{Group: group, Round: round})) // without a decision
		assert.Equal(t, len(m.sent()), round+1)
		for _, letter := range m.deadLetters() {
			replay := m.email()
			headers.SetAddress(replay, headers.Address{Group: group, Round: letter.Round + 1, NotApplied: time.Now()})
			m.deliver(replay)
		}
		assert.Equal(t, len(m.sent()), round+2)
	}
}

// A charge times out, an operator decides that it was not applied, and the replay is declined. The second replay needs
// no further decision, also if the handler has changed to another guarantee meanwhile.
func TestDeclinedReplayKeepsItsRound(t *testing.T) {
	for _, stillAtMostOnce := range []bool{true, false} {
		m := &mailer{cluster: newCluster(t, 1), store: newStore(t), atMostOnce: true, policy: dedup.FailClosed}
		stop := m.run(func() error { return timeout })
		m.deliver(m.email())
		stop()
		stop = m.run(func() error { return errDeclined })
		decided := m.email()
		headers.SetAddress(decided, headers.Address{Group: group, Round: 1, NotApplied: time.Now()})
		m.deliver(decided)
		stop()

		m.atMostOnce = stillAtMostOnce
		m.run(nil)
		letter := m.deadLetters()[1]
		m.deliver(m.replay("a", letter))
		m.deliver(m.replay("a", letter))
		m.deliver(m.email())
		assert.Equal(t, len(m.sent()), 3)
		assert.Equal(t, len(m.deadLetters()), 2)
	}
}

// AtLeastOnce may repeat a call, so a timeout neither uses up the ID nor makes the next record wait for the lease.
func TestTimeoutDoesNotUseUpAnAtLeastOnceID(t *testing.T) {
	t.Parallel()
	m := &mailer{cluster: newCluster(t, 1), store: newStore(t), atMostOnce: false, policy: dedup.FailClosed}
	m.run(func() error { return consumer.Permanent(timeout) })
	m.deliver(m.email())
	m.deliver(m.email())
	assert.Equal(t, len(m.sent()), 2)
	assert.Equal(t, m.deadLetters()[0].Class, deadletter.UnknownOutcome)
}
