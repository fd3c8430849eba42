package consumer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
)

func TestWarnsOfADedupKeyThatNamesTheUser(t *testing.T) {
	for _, coarse := range []bool{false, true} {
		c := newCluster(t, 1)
		for _, id := range []string{"user:1", "user:1", "user:2"} {
			r := c.record(0, id)
			r.Value = key(id)
			c.produceRecords(r)
		}
		config := c.config(atLeastOnce(newTable(t), c.send))
		if coarse {
			config.DedupKey = func(_ context.Context, r *kgo.Record) (dedup.Key, error) { return r.Key, nil }
		}
		stop := c.start(config)
		c.awaitCommit(0, 3)
		stop()
		const warning = `returns the ID of the event, not of its user" topic=emails partition=0 offset=2`
		assert.Equal(t, strings.Contains(c.logged(), warning), coarse)
		assert.Equal(t, strings.Contains(c.logged(), "level=WARN"), coarse)
	}
}

func TestSweepsExpiredRows(t *testing.T) {
	t.Parallel()
	l, c := newLedger(t, dedup.Lifetimes{Lease: time.Minute, TTL: time.Millisecond}), newCluster(t, 1)
	c.produce(0, numbered(0, 0, 10)...)
	c.start(c.config(consumer.ExactlyOnce(l.Store, book)))
	c.awaitCommit(0, 10)
	assert.Equal(t, len(l.booked()), 10)
	c.await("a sweep", func() bool {
		var rows int
		assert.NilError(t, l.pool.QueryRow(t.Context(), "SELECT count(*) FROM dedup_claims WHERE key LIKE 'mailer:%'").Scan(&rows))
		return rows == 0
	})
}

func TestReportsRecordsThatExpiredWhileTheGroupWasDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	config := c.config(atLeastOnce(newTable(t), c.send))
	c.produce(0, "processed")
	stop := c.start(config)
	c.awaitCommit(0, 1)
	stop()
	c.produce(0, "expired", "kept")
	_, err := c.admin.DeleteRecords(t.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: 2}}})
	assert.NilError(t, err)
	c.start(config)
	c.awaitCommit(0, 3)
	assert.DeepEqual(t, c.sent(), []string{"processed", "kept"})
	c.awaitLog(`level=ERROR msg="records were deleted before they were processed`, 1)
}
