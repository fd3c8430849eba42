package storetest

import (
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// takeover checks that an expired claim can be taken over and that its old token is then rejected.
func takeover(t *testing.T, subject Subject) {
	s := start(t, subject, 2, long)
	zombie := s.wantOutcome("k", dedup.Claimed)
	if zombie.TookOver {
		t.Error("TookOver is set on the first claim")
	}
	s.wait(3)
	s.startTimer()
	successor := s.wantOutcome("k", dedup.Claimed)
	if !successor.TookOver && !subject.ForgetsExpired {
		t.Errorf("took over: %v", successor.TookOver)
	}
	if successor.Token <= zombie.Token {
		t.Errorf("token %d after token %d, want a larger one", successor.Token, zombie.Token)
	}
	lateComplete := s.store.Complete(t.Context(), dedup.Key("k"), zombie.Token, []byte("late"), s.now)
	lateRelease := s.store.Release(t.Context(), dedup.Key("k"), zombie.Token, s.now)
	held := s.claim("k")
	s.skipIfSlow(2)
	if lateComplete == nil || lateRelease == nil {
		t.Fatalf("late complete: %v, late release: %v, want ErrLost", lateComplete, lateRelease)
	}
	if held.Outcome != dedup.InProgress || held.Token != successor.Token {
		t.Fatalf("a stale token changed the new claim: %s with token %d", held.Outcome, held.Token)
	}
	s.complete("k", successor.Token, []byte("successor"))
	s.wantCompleteLost("k", zombie.Token)
	s.wantReleaseLost("k", zombie.Token)
	done := s.wantOutcome("k", dedup.Done)
	if done.Token != successor.Token || (!subject.ForgetsResults && string(done.Result) != "successor") {
		t.Errorf("done by token %d with %q, want the second consumer's", done.Token, done.Result)
	}

	// Old tokens also stay invalid after a release and a third claim.
	first := s.acquire("third")
	s.wait(3)
	second := s.acquire("third")
	s.release("third", second)
	s.startTimer()
	third := s.acquire("third")
	lateComplete = s.store.Complete(t.Context(), dedup.Key("third"), first, nil, s.now)
	lateRelease = s.store.Release(t.Context(), dedup.Key("third"), second, s.now)
	held = s.claim("third")
	s.skipIfSlow(2)
	if lateComplete == nil || lateRelease == nil || held.Outcome != dedup.InProgress || held.Token != third {
		t.Fatalf("late complete: %v, late release: %v, key %s with token %d, want ErrLost twice and in progress with %d",
			lateComplete, lateRelease, held.Outcome, held.Token, third)
	}

	// Replacing an expired completion is not a takeover.
	s = start(t, subject, 2, 2)
	s.complete("k", s.acquire("k"), nil)
	s.wait(3)
	if s.wantOutcome("k", dedup.Claimed).TookOver {
		t.Error("TookOver is set after an expired completion")
	}
}

// completeAfterLeaseUntaken checks that a late completion succeeds if the claim was not taken
// over.
func completeAfterLeaseUntaken(t *testing.T, subject Subject) {
	s := start(t, subject, 2, 6)
	token := s.acquire("k")
	s.wait(4)
	s.startTimer()
	s.complete("k", token, []byte("late"))
	s.wait(3) // the TTL counts from the completion
	claim := s.claim("k")
	s.skipIfSlow(6)
	if claim.Outcome != dedup.Done || claim.Token != token {
		t.Fatalf("%s with token %d, want done with %d", claim.Outcome, claim.Token, token)
	}

	token = s.acquire("released")
	s.wait(4)
	s.release("released", token) // releasing an expired claim is not an error
	s.acquire("released")
}

// tokensIncrease checks that a key's tokens increase however the previous claim ended.
func tokensIncrease(t *testing.T, subject Subject) {
	s := start(t, subject, 2, 2)
	last := dedup.Token(0)
	next := func(history string) dedup.Token {
		t.Helper()
		token := s.acquire("k")
		if token <= last {
			t.Fatalf("token %d is not above %d; the previous claim %s", token, last, history)
		}
		last = token
		return token
	}
	next("was none")
	s.wait(3)
	s.release("k", next("crashed"))
	s.complete("k", next("was released"), nil)
	s.wait(3)
	next("was completed and expired")
	s.wait(3)
	s.complete("k", last, nil)
	s.wait(3)
	next("was completed late and expired")
	for range 20 { // claim another key between two claims of k
		s.acquire("k2")
		s.wait(3)
		if subject.OwnClock {
			break
		}
	}
	next("crashed while others claimed")
}

// releaseFrees checks that a released claim leaves no record.
func releaseFrees(t *testing.T, subject Subject) {
	s := start(t, subject, long, long)
	token := s.acquire("k")
	s.wantOutcome("k", dedup.InProgress)
	s.wantRecord("k", dedup.InProgress, token)
	s.release("k", token)
	s.wantAbsent("k")
	s.release("k", token) // Release is idempotent
	again := s.wantOutcome("k", dedup.Claimed)
	if again.TookOver {
		t.Error("TookOver is set after a release")
	}
	s.wantReleaseLost("k", token)
	s.wantRecord("k", dedup.InProgress, again.Token)
	s.complete("k", again.Token, nil)
	s.wantReleaseLost("k", again.Token) // a completion cannot be released
	s.wantRecord("k", dedup.Done, again.Token)
	s.release("never seen", again.Token)
	s.wantAbsent("never seen")
}
