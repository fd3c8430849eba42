package consumer_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// With a plain URL, payments wait and the log names a setting. With that setting, each payment is booked once.
func TestPaymentsBehindPgBouncer(t *testing.T) {
	const setting = "default_query_exec_mode=cache_describe"
	ctx := t.Context()
	url := servertest.NewPgBouncer(t, servertest.Postgres(t), "default_pool_size=1").Address()
	fixed := openLedger(t, url+"&"+setting, longLease)
	assert.NilError(t, fixed.Migrate(ctx))
	_, err := fixed.pool.Exec(ctx, "CREATE TABLE ledger (serial bigserial, id text)")
	assert.NilError(t, err)
	c := newCluster(t, 1)
	c.produce(0, "a", "b", "a", "c")

	// Another client has prepared the handler's statement on the only server connection, but none of the store's.
	// So the claim succeeds, and the failure reaches the handler.
	other, err := openLedger(t, url, longLease).pool.Begin(ctx)
	assert.NilError(t, err)
	assert.Check(t, book(ctx, other, consumer.Record{Record: c.record(0, "other")}))
	assert.NilError(t, other.Rollback(ctx))

	plain := openLedger(t, url+"&pool_max_conns=1", longLease)
	stop := c.start(c.config(consumer.ExactlyOnce(plain.Store,
		func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
			if err := book(ctx, tx, r); err != nil {
				return consumer.Permanent(err)
			}
			return nil
		})))
	c.await("a wait or a commit", func() bool { return len(c.eventsOf(consumer.Waiting)) > 0 || c.committed(0) > 0 })
	stop()
	assert.Equal(t, len(c.deadLetters()), 0)
	c.awaitWaits(dedup.ErrStoreDown, 1)
	assert.Check(t, strings.Contains(c.logged(), "run the handler"))
	assert.Check(t, strings.Contains(c.logged(), setting))

	c.start(c.config(consumer.ExactlyOnce(fixed.Store, book)))
	c.awaitCommit(0, 4)
	assert.DeepEqual(t, slices.Sorted(slices.Values(fixed.booked())), []string{"a", "b", "c"})
	assert.Equal(t, len(c.deadLetters()), 0)
}
