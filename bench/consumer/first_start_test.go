package consumer_test

import (
	"testing"
	"time"
)

func TestFirstStartCoversItsWholeBacklog(t *testing.T) {
	onStacks(t, anyStack, 2, func(t *testing.T, s *service) {
		old, recent := series("old", 10), series("recent", 10)
		for partition := range int32(2) {
			s.produceAt(time.Now().Add(-3*longLease.TTL), partition, old...)
			s.produceAt(time.Now().Add(-time.Hour), partition, recent...)
		}
		s.catchUp(s.configOn(s.newStorage()(longLease)))
		s.wantEffects(old, recent)
		s.wantNoLetters()
		s.wantWarning(false)
	})
}

func TestBacklogOfTheFirstStartIsCoveredAfterACrash(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		open, old, produced := s.newStorage(), series("old", 10), time.Now().Add(-3*longLease.TTL)
		s.produceAt(produced, 0, old[:5]...)
		first := s.deploy(s.configOn(open(longLease)), noPeriodicCommit)
		first.awaitProcessed(5)
		first.crash()

		s.produceAt(produced, 0, old[5:]...)
		s.catchUp(s.configOn(open(longLease)))
		s.wantEffects(old)
		s.wantNoLetters()
		s.wantWarning(false)
	})
}
