package consumer_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

func TestSweepsExpiredRows(t *testing.T) {
	t.Parallel()
	l, c := newLedger(t, dedup.Lifetimes{Lease: time.Minute, TTL: time.Millisecond}), newCluster(t, 1)
	c.produce(0, numbered(0, 0, 10)...)
	c.start(c.config(consumer.ExactlyOnce(l.Store, book)))
	c.awaitCommit(0, 10)
	assert.Equal(t, len(l.booked()), 10)
	c.await("a sweep", func() bool {
		var rows int
		assert.NilError(t, l.pool.QueryRow(t.Context(), "SELECT count(*) FROM dedup_claims").Scan(&rows))
		return rows == 0
	})
}
