package storetest

import (
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// restart checks that completions, claims, releases and token order survive reopening.
func restart(t *testing.T, subject Subject) {
	if subject.Reopen == nil {
		t.Skip("the store is not persistent")
	}
	lifetimes := dedup.Lifetimes{Lease: subject.units(8), TTL: subject.units(long)}
	s := &trial{T: t, subject: subject, store: subject.Open(t, lifetimes), now: subject.epoch()}
	done := s.wins("done")
	s.complete("done", done, []byte("result"))
	s.mark()
	held := s.wins("held")
	crashed := s.wins("crashed")
	s.release("released", s.wins("released"))

	s.store = subject.Reopen(t, s.store, lifetimes)
	claim := s.claim("held")
	s.inTime(8)
	if claim.Outcome != dedup.InProgress || claim.Token != held {
		t.Fatalf("held key after a restart: %s with token %d, want in progress with %d", claim.Outcome, claim.Token, held)
	}
	claim = s.meets("done", dedup.Done)
	if claim.Token != done || !claim.HasResult || (!subject.ForgetsResults && string(claim.Result) != "result") {
		t.Errorf("done key after a restart: %+v, want token %d and the result", claim, done)
	}
	given := s.wins("released")
	if given <= crashed {
		t.Errorf("token %d after a restart, %d before it", given, crashed)
	}
	s.complete("held", held, nil) // the token remains valid after the restart

	s.wait(9)
	heir := s.meets("crashed", dedup.Claimed)
	if heir.Token <= crashed {
		t.Errorf("token %d after a restart and a takeover, %d before", heir.Token, crashed)
	}
	if !heir.TookOver && !subject.ForgetsExpired {
		t.Errorf("took over after a restart: %v", heir.TookOver)
	}

	s.store = subject.Reopen(t, s.store, lifetimes)
	s.losesComplete("crashed", crashed)
	s.meets("done", dedup.Done)
	s.meets("held", dedup.Done)
}
