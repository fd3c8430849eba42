package consumer_test

import (
	"context"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

// The ID is used up, but its effect may not have happened. So a second delivery is no duplicate under any handler.
func TestUnknownOutcomeOutlastsAtMostOnce(t *testing.T) {
	onStacks(t, func(s stack) bool { return s.onPostgres() || s.inFile() }, 1, func(_ *testing.T, s *service) {
		store := s.newStorage()(longLease)
		s.produce(0, "lost")
		s.catchUp(s.config(consumer.AtMostOnce(store, func(context.Context, consumer.Record) error { return errRefused })))
		s.produce(0, "paid", "lost", "paid")
		s.catchUp(s.configOn(store))
		s.wantEffects([]string{"paid"})
		s.wantLetters(deadletter.UnknownOutcome, []string{"lost", "lost"})
	})
}
