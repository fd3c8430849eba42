package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// Records were processed and not committed, and come again only when their IDs have expired.
func TestCrashIsRememberedUntilItsRecordsComeAgain(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	lifetimes := dedup.Lifetimes{Lease: time.Hour, TTL: 3 * time.Second}
	for name, between := range map[string]func(*service, consumer.Config){
		"a run without progress": (*service).waitOnce,
		"the offsets expire": func(s *service, _ consumer.Config) {
			deleted, err := s.admin.DeleteGroup(s.Context(), group)
			assert.NilError(s, errors.Join(err, deleted.Err))
		},
	} {
		t.Run(name, func(t *testing.T) {
			onStacks(t, func(s stack) bool { return s.neverRepeats() && !s.tiered() }, 1, func(_ *testing.T, s *service) {
				open, cutOff := s.newSeverableStorage()
				paid := series("paid", 10)
				s.produce(0, paid...)
				in := s.deploy(s.configOn(open(lifetimes)), noPeriodicCommit)
				in.awaitProcessed(len(paid))
				s.crashing.Store(true)
				cutOff()
				in.crash()

				config := s.configOn(open(lifetimes))
				between(s, config)
				time.Sleep(lifetimes.TTL)
				s.catchUp(config)
				s.wantEffects(paid)
				s.wantLetters(deadletter.UnknownOutcome, paid)
			})
		})
	}
}

// The first new record shows how far the crashed member has got, so the rest of an old backlog stays covered.
func TestCrashIsForgottenAtTheFirstNewRecord(t *testing.T) {
	testmode.SkipUnlessLong(t)
	lifetimes := dedup.Lifetimes{Lease: time.Hour, TTL: 6 * time.Second}
	onStacks(t, func(s stack) bool { return s.neverRepeats() && !s.tiered() }, 1, func(_ *testing.T, s *service) {
		open, cutOff := s.newSeverableStorage()
		old := series("old", 10)
		s.produceAt(time.Now().Add(-time.Hour), 0, old...)
		processUpTo := func(end int) *instance {
			config := s.configOn(open(lifetimes))
			config.DedupKey = func(ctx context.Context, r *kgo.Record) (dedup.Key, error) {
				if r.Offset >= int64(end) {
					return nil, errOutage
				}
				return dedupKey(ctx, r)
			}
			in := s.deploy(config)
			in.awaitProcessed(end)
			s.awaitCommit(0, int64(end))
			return in
		}
		in := processUpTo(4)
		s.crashing.Store(true)
		cutOff()
		in.crash()
		processUpTo(8).stop()
		time.Sleep(lifetimes.TTL)
		s.catchUp(s.configOn(open(lifetimes)))
		s.wantEffects(old)
		s.wantNoLetters()
	})
}

// newSeverableStorage returns a storage, and a function after which the store that it has opened last takes no writes.
func (s *service) newSeverableStorage() (open storage, cutOff func()) {
	if !s.onPostgres() {
		open = s.newStorage()
		return open, func() { open(longLease) } // That closes the file.
	}
	var pool *pgxpool.Pool
	open = func(lifetimes dedup.Lifetimes) dedup.Store {
		var err error
		pool, err = pgxpool.NewWithConfig(s.Context(), s.pool.Config())
		assert.NilError(s, err)
		s.Cleanup(pool.Close)
		store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
		assert.NilError(s, err)
		assert.NilError(s, store.Migrate(s.Context()))
		return store
	}
	return open, func() { pool.Close() }
}

// waitOnce runs an instance that finishes no record, and stops it in good order.
func (s *service) waitOnce(config consumer.Config) {
	config.DedupKey = func(context.Context, *kgo.Record) (dedup.Key, error) { return nil, errOutage }
	in := s.deploy(config)
	in.await("a waiting record", func() bool { return len(s.eventsOf(consumer.Waiting)) > 0 })
	in.stop()
}
