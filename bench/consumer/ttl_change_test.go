package consumer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
)

// briefTTL ends in real time, because a server has its own clock.
var briefTTL = dedup.Lifetimes{Lease: time.Hour, TTL: 500 * time.Millisecond}

// processAndExpire has records processed under briefTTL, and returns once the store has deleted their IDs.
// On a busy machine, AtMostOnce can find a record too old, so more can be produced than processed.
func (s *service) processAndExpire(open storage) (produced, processed []string) {
	store := open(briefTTL)
	in := s.deploy(s.configOn(store))
	for len(processed) == 0 {
		ids := series(fmt.Sprint("expired", len(produced), "-"), 10)
		s.produce(0, ids...)
		in.drain()
		produced, processed = append(produced, ids...), s.effects()
	}
	in.stop()
	s.await("the end of the TTL", func() bool {
		return !slices.ContainsFunc(produced, func(id string) bool {
			_, found, err := store.Peek(s.Context(), storedKey(id), dedup.Now())
			assert.NilError(s, err)
			return found
		})
	})
	_, err := dedup.Sweep(s.Context(), store, dedup.Now())
	assert.NilError(s, err)
	return produced, processed
}

func TestRaisedTTLDoesNotCoverExpiredIDs(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		open, later := s.newStorage(), series("later", 5)
		produced, processed := s.processAndExpire(open)
		letters := len(s.deadLetters())

		// The rewind comes one deploy after the change, so the store has to remember the old TTL.
		in := s.deploy(s.configOn(open(longLease)))
		s.produce(0, later...)
		in.drain()
		in.stop()
		s.wantEffects(processed, later)

		s.reset(0, "")
		s.catchUp(s.configOn(open(longLease)))
		if s.mayRepeat() {
			s.wantEffects(processed, processed, later)
			s.wantNoLetters()
			s.wantWarning(true)
			return
		}
		s.wantEffects(processed, later)
		assert.Equal(t, sortedList(s.lettersFrom(letters, deadletter.UnknownOutcome)), sortedList(produced))
	})
}

func TestTTLThatIsRaisedInTimeChangesNothing(t *testing.T) {
	outlastsItsProcess := func(s stack) bool { return s.store != "memory" }
	onStacks(t, outlastsItsProcess, 1, func(t *testing.T, s *service) {
		open, paid, waiting := s.newStorage(), series("paid", 10), series("waiting", 5)
		s.produce(0, paid...)
		s.catchUp(s.configOn(open(dedup.Lifetimes{Lease: time.Hour, TTL: time.Hour})))
		s.produce(0, waiting...)
		s.reset(0, "")
		s.catchUp(s.configOn(open(longLease)))
		s.wantEffects(paid, waiting)
		s.wantNoLetters()
		s.wantWarning(false)
	})
}

func TestExactlyOnceTellsAnOldBacklogFromARewind(t *testing.T) {
	onStacks(t, stack.transactional, 1, func(t *testing.T, s *service) {
		open, backlog := s.newStorage(), series("backlog", 10)
		_, expired := s.processAndExpire(open)
		s.produceAt(time.Now().Add(-time.Hour), 0, backlog[:5]...)
		s.reset(0, "")
		s.catchUp(s.configOn(open(briefTTL)))
		s.wantEffects(expired, backlog[:5])
		s.wantLetters(deadletter.UnknownOutcome, expired)

		s.produceAt(time.Now().Add(-time.Hour), 0, backlog[5:]...)
		s.catchUp(s.configOn(open(briefTTL)))
		s.wantEffects(expired, backlog)
		s.wantLetters(deadletter.UnknownOutcome, expired)
	})
}
