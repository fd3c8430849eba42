//go:build kafka

package consumer_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/servertest"
)

// TestKafkaOutcomes repeats the tests of final outcomes and of waiting on Apache Kafka, Postgres and Redis.
func TestKafkaOutcomes(t *testing.T) {
	kafka := servertest.SharedKafka(t)
	for name, test := range map[string]func(*testing.T, *cluster, newHandler){
		"final":   testOutcomesAreFinal,
		"failing": func(t *testing.T, c *cluster, h newHandler) { testFailingKeys(t, c, h, 8) },
		"registry": func(t *testing.T, c *cluster, h newHandler) {
			testRegistryOutage(t, c, h, outages["unavailable"])
		},
	} {
		for guarantee, handler := range serverHandlers {
			t.Run(name+"/"+guarantee, func(t *testing.T) {
				t.Parallel()
				topic := fmt.Sprint(name, "-", guarantee, "-", time.Now().UnixNano())
				test(t, newTopics(t, kafka, topic, 3), handler)
			})
		}
	}
}

// serverHandlers has each guarantee on each server that supports it.
var serverHandlers = map[string]newHandler{
	"ExactlyOnce":      inBatches(1),
	"ExactlyOnceBatch": inBatches(50),
	"AtMostOnce": func(t *testing.T, handle handleFunc) consumer.Handler {
		return consumer.AtMostOnce(newLedger(t, longLease).Store, handle)
	},
	"AtLeastOnce": func(t *testing.T, handle handleFunc) consumer.Handler {
		return atLeastOnce(newRedis(t, servertest.NewRedis(t).Address(), longLease), handle)
	},
}

func inBatches(size int) newHandler {
	return func(t *testing.T, handle handleFunc) consumer.Handler {
		return consumer.ExactlyOnceBatch(newLedger(t, longLease).Store, size,
			func(ctx context.Context, _ postgres.Tx, records []consumer.Record) error {
				for _, r := range records {
					if err := handle(ctx, r); err != nil {
						return err
					}
				}
				return nil
			})
	}
}

// A duplicate that arrives after a late replay has to find round 0, which would expire long before the replay's round.
func TestKafkaReplayRenewsItsDeadLetter(t *testing.T) {
	kafka := servertest.SharedKafka(t)
	short := dedup.Lifetimes{Lease: longLease.Lease, TTL: time.Hour}
	l, url := newLedger(t, longLease), servertest.NewRedis(t).Address()
	shortLedger, err := postgres.New(l.pool, postgres.Options{Lifetimes: short})
	assert.NilError(t, err)
	for name, row := range map[string]struct{ old, store dedup.Store }{
		"postgres": {shortLedger, l.Store},
		"redis":    {newRedis(t, url, short), newRedis(t, url, longLease)},
	} {
		c := newTopics(t, kafka, fmt.Sprint("renew-", name, time.Now().UnixNano()), 1)
		event := dedup.Scoped(c.group, key("a"))
		// The shorter TTL stands for a dead letter that has only an hour left.
		declined := outcome.Outcome{Kind: outcome.DeadLetter}
		assert.NilError(t, row.old.Complete(t.Context(), event, 1, declined.Result(), dedup.Now()))
		replayed := dedup.Now().Truncate(time.Second)
		c.produceRecords(c.replay("a", headers.Letter{Group: c.group}))
		c.start(c.config(atLeastOnce(row.store, c.send)))
		c.awaitSent(1)
		stored, _, err := row.store.Peek(t.Context(), event, dedup.Now())
		assert.NilError(t, err)
		assert.Assert(t, stored.Expires >= replayed.Add(longLease.TTL), name)
	}
}
