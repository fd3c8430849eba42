package consumer_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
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
		{consumer.Permanent(errors.New(strings.Repeat("declined ", 500))), "Permanent(NotApplied(err))"},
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
		assert.Equal(t, strings.Contains(letters[i].Error, "mark ignored"), row.fix != "")
		assert.Check(t, is.Contains(letters[i].Error, row.fix))
		assert.Check(t, is.Contains(c.logged(), row.fix))
	}
}
