package redrivecmd_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// The group of the dead letter is neither the consumer's present group nor its scope.
func TestDecisionReachesAGroupThatWasRenamedAgain(t *testing.T) {
	for _, present := range []string{"ledger-v3", "ledger"} {
		t.Run(present, func(t *testing.T) {
			s, url := newShop(t), servertest.Postgres(t)
			store := s.storeOn(url, lifetimes)
			s.config.Group, s.config.Scope = "ledger-v2", "ledger"
			running := s.start(consumer.AtMostOnce(store, func(context.Context, consumer.Record) error { return errors.New("timeout") }))
			running.deliver("1", time.Now())
			running.stop()
			s.config.Group = present
			running = s.start(consumer.AtMostOnce(store, s.charge))

			running.deliver("2", time.Now()) // The present group has committed it, so it is no correction.

			s.approveAll()
			assert.NilError(t, s.open(storeAt(url)))
			assert.Equal(t, s.states(s.run()), "unsafe")
			s.options.NotApplied = &journal.Decision{By: "operator", Reason: "no charge"}
			assert.Equal(t, s.states(s.run()), "replayed")
			running.drain()
			s.wantCharges("1 2")
		})
	}
}

func TestDecisionReachesAGroupThatIsRenamedAfterTheReplay(t *testing.T) {
	s, url := newShop(t), servertest.Postgres(t)
	store := s.storeOn(url, lifetimes)
	s.config.Group, s.config.Scope = "ledger-v2", "ledger"
	running := s.start(consumer.AtMostOnce(store, func(context.Context, consumer.Record) error { return errors.New("timeout") }))
	running.deliver("1", time.Now())
	running.stop()
	s.approveAll()
	assert.NilError(t, s.open(storeAt(url)))
	assert.Equal(t, s.states(s.run()), "unsafe")
	s.options.NotApplied = &journal.Decision{By: "operator", Reason: "no charge"}
	assert.Equal(t, s.states(s.run()), "replayed")
	s.config.Group = "ledger-v3"
	s.start(consumer.AtMostOnce(store, s.charge)).drain()
	s.wantCharges("1")
}
