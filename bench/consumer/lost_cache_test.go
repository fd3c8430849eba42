package consumer_test

import (
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

func TestEmptyHotTierAfterACrashChangesNothing(t *testing.T) {
	afterCrashes(t, stack.tiered, func(t *testing.T, c crashed) {
		c.catchUp(c.configOn(c.open(longLease)))
		c.wantEffects(c.committed, c.uncommitted, c.waiting)
		c.wantNoLetters()
		c.wantWarning(false)
	})
}

// usePrivateRedis gives the service a Redis server that the test may restart.
func (s *service) usePrivateRedis(settings ...string) *servertest.Server {
	server := servertest.NewRedis(s.TB, settings...)
	s.redisURL = server.Address() + "?db=0"
	return server
}

func TestRedisAsTheHotTierMayLoseEverything(t *testing.T) {
	onStacks(t, func(s stack) bool { return s.store == "redis+postgres" }, 1, func(t *testing.T, s *service) {
		server, began := s.usePrivateRedis(), time.Now()
		paid, during, after := series("paid", 10), series("during", 5), series("after", 5)
		in := s.deploy(s.configOn(s.newStorage()(longLease)))
		s.produceAt(began, 0, paid...)
		in.drain()

		server.Kill()
		s.produce(0, during...)
		server.Restart()
		s.produceAt(began, 0, paid...)
		s.produceAt(began, 0, after...)
		in.drain()
		in.stop()
		s.wantEffects(paid, during, after)
		s.wantNoLetters()
	})
}

// Even an append-only file can lack the last writes, and Redis forgets its evictions in a restart.
func TestRedisAloneCoversOnlyTheTimeSinceItsStart(t *testing.T) {
	onStacks(t, func(s stack) bool { return s.store == "redis" }, 1, func(t *testing.T, s *service) {
		server := s.usePrivateRedis("--appendonly", "yes")
		open, paid, waiting := s.newStorage(), series("paid", 10), series("waiting", 5)
		s.produce(0, paid...)
		s.catchUp(s.configOn(open(longLease)))
		s.wantWarning(false)

		s.produce(0, paid...)
		s.produce(0, waiting...)
		server.Stop()
		server.Restart()
		s.catchUp(s.configOn(open(longLease)))
		s.wantEffects(paid, waiting)
		s.wantNoLetters()
		s.wantWarning(true)
	})
}
