package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
)

func TestIgnoredMarks(t *testing.T) {
	t.Parallel()
	testIgnoredMarks(t, newCluster(t, 1), newStore(t))
}

func testIgnoredMarks(t *testing.T, c *cluster, store dedup.Store) {
	rows := []struct {
		err error
		fix string
	}{
		{consumer.Temporary(errRefused), "Temporary(NotApplied(err))"},
		{consumer.Permanent(errors.New(strings.Repeat("declined ", 500))), "Permanent ignored without NotApplied: declined"},
		{timeout, ""},
		{consumer.Permanent(dedup.ErrMaybeApplied), ""},
	}
	c.produce(0, numbered(0, 0, len(rows))...)
	c.start(c.config(consumer.AtMostOnce(store, func(ctx context.Context, r consumer.Record) error {
		c.send(ctx, r)
		return rows[r.Offset].err
	})))
	c.awaitCommit(0, int64(len(rows)))
	assert.Equal(t, len(c.sent()), len(rows))
	letters := c.deadLetters()
	for i, row := range rows {
		assert.Equal(t, letters[i].Class, deadletter.UnknownOutcome)
		assert.Equal(t, strings.Contains(letters[i].Error, "ignored"), row.fix != "")
		assert.Check(t, is.Contains(letters[i].Error, row.fix))
		assert.Check(t, is.Contains(c.logged(), row.fix))
	}
}

func TestShutdownCancelsACall(t *testing.T) {
	t.Run("AtMostOnce", func(t *testing.T) {
		t.Parallel()
		testCancelledCharge(t, newCluster(t, 1), newStore(t))
	})
	t.Run("AtLeastOnce", func(t *testing.T) {
		t.Parallel()
		testCancelledEmail(t, newCluster(t, 1), newStore(t))
	})
}

// cancelCall shuts a consumer down during its first call, and lets the next owner finish the record. That owner's
// handler declines. The lease is an hour, so a test fails if anybody waits for it.
func (c *cluster) cancelCall(newHandler func(handleFunc) consumer.Handler) {
	c.produce(0, "slow")
	config := c.config(newHandler(func(ctx context.Context, r consumer.Record) error {
		if c.send(ctx, r); len(c.sent()) > 1 {
			return errDeclined
		}
		<-ctx.Done()
		return fmt.Errorf("request 4711: %w", ctx.Err())
	}))
	config.GracePeriod = time.Millisecond
	stop := c.start(config)
	c.awaitSent(1)
	stop()
	c.reset(0, "") // What is known about the call must not depend on the commit's metadata.
	c.start(config)
	c.awaitCommit(0, 1)
}

func testCancelledCharge(t *testing.T, c *cluster, store dedup.Store) {
	c.cancelCall(func(handle handleFunc) consumer.Handler { return consumer.AtMostOnce(store, handle) })
	assert.Equal(t, len(c.sent()), 1)
	letters := c.deadLetters()
	assert.Equal(t, len(letters), 1)
	assert.Equal(t, letters[0].Class, deadletter.UnknownOutcome)
	assert.Check(t, is.Contains(letters[0].Error, "request 4711: context canceled"))
}

// The next owner calls again at once, and still knows that the first call may have had an effect.
func testCancelledEmail(t *testing.T, c *cluster, store dedup.Store) {
	c.cancelCall(func(handle handleFunc) consumer.Handler { return atLeastOnce(store, handle) })
	assert.Equal(t, len(c.sent()), 2)
	assert.Equal(t, c.deadLetters()[0].Class, deadletter.UnknownOutcome)
}
