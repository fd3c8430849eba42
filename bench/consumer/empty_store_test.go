package consumer_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

// A crashed service has processed records since its last commit, and has not seen those that are waiting.
type crashed struct {
	*service
	open                            storage
	committed, uncommitted, waiting []string
}

// afterCrashes runs a test after a crash that follows a commit, and after one that comes before any periodic commit.
func afterCrashes(t *testing.T, applies func(stack) bool, test func(*testing.T, crashed)) {
	t.Parallel()
	for name, committed := range map[string][]string{"after a commit": series("committed", 10), "before any commit": nil} {
		t.Run(name, func(t *testing.T) {
			onStacks(t, applies, 1, func(t *testing.T, s *service) {
				c := crashed{service: s, open: s.newStorage(), committed: committed}
				c.uncommitted, c.waiting = series("uncommitted", 10), series("waiting", 3)
				store := c.open(longLease)
				if committed != nil {
					s.produce(0, committed...)
					s.catchUp(s.configOn(store))
				}
				in := s.deploy(s.configOn(store), noPeriodicCommit)
				s.produce(0, c.uncommitted...)
				in.awaitProcessed(len(committed) + len(c.uncommitted))
				in.crash()
				assert.Equal(t, s.committed(0), int64(len(committed)))
				s.produce(0, c.waiting...)
				test(t, c)
			})
		})
	}
}

func TestEmptyStoreIsRefusedUntilTheOldOneIsBack(t *testing.T) {
	afterCrashes(t, stack.neverRepeats, func(t *testing.T, c crashed) {
		refused := refusal[*consumer.StoreError](c.service, c.configOn(c.newStorage()(longLease)))
		assert.Assert(t, refused.Store != "")
		assert.ErrorContains(t, refused, refused.Store)

		c.catchUp(c.configOn(c.open(longLease)))
		c.wantEffects(c.committed, c.uncommitted, c.waiting)
		c.wantNoLetters()
	})
}

func TestReplacedStoreCoversOnlyLaterRecords(t *testing.T) {
	afterCrashes(t, stack.neverRepeats, func(t *testing.T, c crashed) {
		open, later, last := c.newStorage(), series("later", 5), series("last", 5)
		config := c.configOn(open(longLease))
		config.ReplacesStore = "0123456789abcdef" // some other store
		config.ReplacesStore = refusal[*consumer.StoreError](c.service, config).Store
		in := c.deploy(config)
		in.drain()
		c.produce(0, later...)
		in.drain()
		in.stop()
		c.wantEffects(c.committed, c.uncommitted, later)
		c.wantLetters(deadletter.UnknownOutcome, c.uncommitted, c.waiting)

		// If the setting stays in the program, a restart does not move the moment of the replacement.
		c.produce(0, last...)
		c.catchUp(config)
		c.wantEffects(c.committed, c.uncommitted, later, last)

		// If the setting is removed, the store still knows that moment.
		letters := len(c.deadLetters())
		c.reset(0, "")
		c.catchUp(c.configOn(open(longLease)))
		c.wantEffects(c.committed, c.uncommitted, later, last)
		assert.Equal(t, sortedList(c.lettersFrom(letters, deadletter.UnknownOutcome)),
			sortedList(c.committed, c.uncommitted, c.waiting))

		// The old store lacks the later IDs, so there is no silent way back.
		c.produce(0, later...)
		refusal[*consumer.StoreError](c.service, c.configOn(c.open(longLease)))
	})
}

func TestAtLeastOnceWarnsOfAnEmptyStore(t *testing.T) {
	afterCrashes(t, stack.mayRepeat, func(t *testing.T, c crashed) {
		c.wantWarning(false)
		c.catchUp(c.configOn(c.newStorage()(longLease)))
		c.wantEffects(c.committed, c.uncommitted, c.uncommitted, c.waiting)
		c.wantNoLetters()
		c.wantWarning(true)
	})
}
