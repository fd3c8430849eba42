package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
)

// bookAll books records one by one. It fails at those whose IDs say so, after it has booked the earlier ones.
func bookAll(ctx context.Context, tx postgres.Tx, records []consumer.Record) error {
	for _, r := range records {
		switch id := idOf(r.Record); {
		case strings.HasSuffix(id, "poison"):
			_, err := tx.Exec(ctx, "SELECT 1/0")
			return err
		case strings.HasSuffix(id, "panic"):
			panic(errPanic)
		case strings.HasSuffix(id, "skip"):
			return consumer.ErrSkip
		}
		if err := book(ctx, tx, r); err != nil {
			return err
		}
	}
	return nil
}

func TestBatches(t *testing.T) {
	for _, threads := range []int{0, 3} {
		t.Run(fmt.Sprint(threads, " threads"), func(t *testing.T) {
			t.Parallel()
			const size = 50
			l, c := newLedger(t, longLease), newCluster(t, 1)
			valid := byUser(0, 10, 0, 400)
			ids := slices.Concat(valid[:30], valid[20:25], []string{"0/1:poison", "0/2:skip"}, valid[30:200],
				[]string{"0/3:panic"}, valid[200:], valid[:60])
			c.produce(0, ids...)
			var calls atomic.Int32
			config := c.config(consumer.ExactlyOnceBatch(l.Store, size,
				func(ctx context.Context, tx postgres.Tx, records []consumer.Record) error {
					calls.Add(1)
					assert.Check(t, len(records) >= 1 && len(records) <= size)
					byOffset := func(a, b consumer.Record) int { return int(a.Offset - b.Offset) }
					assert.Check(t, slices.IsSortedFunc(records, byOffset))
					return bookAll(ctx, tx, records)
				}))
			config.Concurrency, config.Attempts = threads, 3
			stop := c.start(config)
			c.awaitCommit(0, int64(len(ids)))
			stop()

			assertKeyOrder(t, l.booked(), valid)
			if threads == 0 {
				assert.DeepEqual(t, l.booked(), valid)
			}
			var dead []string
			for _, letter := range c.deadLetters() {
				dead = append(dead, ids[letter.Offset])
			}
			slices.Sort(dead)
			assert.DeepEqual(t, dead, []string{"0/1:poison", "0/3:panic"})
			for kind, want := range map[consumer.Kind]int{
				consumer.Processed: 400, consumer.Duplicate: 65, consumer.Skipped: 1,
				consumer.Retry: 2, consumer.DeadLetter: 2,
			} {
				assert.Equal(t, len(c.eventsOf(kind)), want, kind)
			}
			c.awaitLog("batch failed", 1)
			assert.Assert(t, len(c.eventsOf(consumer.Split)) > 0)
			// There are about 10 batches, and each of the three faults costs up to 12 halves.
			assert.Assert(t, calls.Load() < 100, "%d calls", calls.Load())
		})
	}
}

func TestBatchWaitsAtAClaimedRecord(t *testing.T) {
	t.Parallel()
	l, c := newLedger(t, longLease), newCluster(t, 1)
	ids := numbered(0, 0, 20)
	claim, err := l.Claim(t.Context(), storedKey(ids[7]), dedup.Now())
	assert.NilError(t, err)
	c.produce(0, ids...)
	c.start(c.config(consumer.ExactlyOnceBatch(l.Store, 500, bookAll)))
	c.awaitWaits(dedup.ErrInProgress, 3)
	c.awaitCommit(0, 7)
	assert.DeepEqual(t, l.booked(), ids[:7])
	assert.NilError(t, l.Release(t.Context(), storedKey(ids[7]), claim.Token, dedup.Now()))
	c.awaitCommit(0, 20)
	assert.DeepEqual(t, l.booked(), ids)
}

func TestWarnsIfThePoolLimitsTheThreads(t *testing.T) {
	t.Parallel()
	l, c := newLedger(t, longLease), newCluster(t, 1)
	config := c.config(consumer.ExactlyOnce(l.Store, book))
	config.Concurrency = 16
	c.start(config)
	c.awaitLog("only 3 of 16 threads can run", 1)
}

// Halving would wait for the timeout once for each half that has the record.
func TestRecordThatHangsFailsOnlyOneBatch(t *testing.T) {
	t.Parallel()
	l, c := newLedger(t, longLease), newCluster(t, 1)
	ids := byUser(0, 20, 0, 64)
	c.produce(0, slices.Insert(slices.Clone(ids), 40, "hangs")...)
	released, release := context.WithCancel(t.Context())
	defer release()
	config := c.config(consumer.ExactlyOnceBatch(l.Store, 500,
		func(ctx context.Context, tx postgres.Tx, records []consumer.Record) error {
			if !slices.ContainsFunc(records, func(r consumer.Record) bool { return idOf(r.Record) == "hangs" }) {
				return bookAll(ctx, tx, records)
			}
			if len(records) == 1 {
				<-released.Done()
			}
			<-ctx.Done()
			return ctx.Err()
		}))
	config.Concurrency, config.Timeout, config.Attempts = 3, time.Second, 100
	c.start(config)
	c.awaitEvents(consumer.Processed, len(ids))
	assertKeyOrder(t, l.booked(), ids)
	assert.Equal(t, len(c.eventsOf(consumer.Split)), 1)
}
