package storetest

import (
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// restart checks that completions, claims, releases and token order survive reopening.
func restart(t *testing.T, subject Subject) {
	if subject.Reopen == nil {
		t.Skip("the store is not persistent")
	}
	lifetimes := dedup.Lifetimes{Lease: subject.units(8), TTL: subject.units(long)}
	s := &tester{T: t, subject: subject, store: subject.Open(t, lifetimes), now: subject.epoch()}
	done := s.acquire("done")
	s.complete("done", done, []byte("result"))
	s.startTimer()
	held := s.acquire("held")
	crashed := s.acquire("crashed")
	s.release("released", s.acquire("released"))

	s.store = subject.Reopen(t, s.store, lifetimes)
	claim := s.claim("held")
	s.skipIfSlow(8)
	if claim.Outcome != dedup.InProgress || claim.Token != held {
		t.Fatalf("in-progress key after a restart: %s with token %d, want in progress with %d", claim.Outcome, claim.Token,
			held)
	}
	claim = s.wantOutcome("done", dedup.Done)
	if claim.Token != done || !claim.HasResult || (!subject.ForgetsResults && string(claim.Result) != "result") {
		t.Errorf("done key after a restart: %+v, want token %d and the result", claim, done)
	}
	released := s.acquire("released")
	if released <= crashed {
		t.Errorf("token %d after a restart, %d before it", released, crashed)
	}
	s.complete("held", held, nil) // the token remains valid after the restart

	s.wait(9)
	successor := s.wantOutcome("crashed", dedup.Claimed)
	if successor.Token <= crashed {
		t.Errorf("token %d after a restart and a takeover, %d before", successor.Token, crashed)
	}
	if !successor.TookOver && !subject.ForgetsExpired {
		t.Errorf("took over after a restart: %v", successor.TookOver)
	}

	s.store = subject.Reopen(t, s.store, lifetimes)
	s.wantCompleteLost("crashed", crashed)
	s.wantOutcome("done", dedup.Done)
	s.wantOutcome("held", dedup.Done)
}
