package consumer_test

import (
	"context"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
)

// One instance is in a call when another gets a duplicate. By the clock of the second, the lease and the TTL are over.
func TestClocksThatDifferTakeOverNoClaim(t *testing.T) {
	t.Parallel()
	for name, callerClock := range map[string]bool{"server's clock": false, "caller's clock": true} {
		t.Run(name, func(t *testing.T) {
			// The caller's clock shows that the difference would matter.
			applies := func(s stack) bool {
				return s.store == "postgres" && (s.mayRepeat() || s.handler == mostOnce && !callerClock)
			}
			onStacks(t, applies, 2, func(t *testing.T, s *service) {
				store := s.openPostgres(postgres.Options{Lifetimes: longLease, CallerClock: callerClock})
				ahead := &testStore{Store: store}
				ahead.advance(2 * longLease.TTL)
				answered := make(chan struct{})
				slowCall := func(ctx context.Context, r consumer.Record) error {
					err := s.send(ctx, r)
					select {
					case <-answered:
					case <-t.Context().Done():
					}
					return err
				}
				slow := consumer.AtMostOnce(store, slowCall)
				if s.mayRepeat() {
					slow = atLeastOnce(store, slowCall)
				}
				first, second := s.deploy(s.config(slow)), s.deploy(s.configOn(ahead))
				awaitBalance(first, second)

				s.produce(first.owned()[0], "a")
				first.awaitEffects(1)
				s.produce(second.owned()[0], "a")
				if callerClock {
					second.awaitEffects(2)
					s.wantEffects([]string{"a", "a"})
					return
				}
				second.await("an answer about the duplicate", func() bool {
					return len(s.eventsOf(consumer.Waiting)) > 0 || s.committed(second.owned()[0]) > 0
				})
				close(answered)
				second.drain()
				s.wantEffects([]string{"a"})
				s.wantNoLetters()
				assert.ErrorIs(t, s.eventsOf(consumer.Waiting)[0].Err, dedup.ErrInProgress)
			})
		})
	}
}
