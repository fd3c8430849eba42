package storetest

import (
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// cache checks that records copied in with Remember behave like the store's own records.
func cache(t *testing.T, subject Subject) {
	s := start(t, subject, 4, 4)
	store, ok := s.store.(dedup.Cache)
	if !ok {
		t.Skip("the store is not a Cache")
	}
	remember := func(key string, record dedup.Record) {
		t.Helper()
		if err := store.Remember(t.Context(), dedup.Key(key), record, s.now); err != nil {
			t.Fatalf("remember %q: %v", key, err)
		}
	}
	until := func(n int) dedup.Time {
		if subject.OwnClock {
			return dedup.MaxTime
		}
		return s.after(n)
	}

	// A completion keeps its token, expiry and result.
	remember("done", dedup.Record{Outcome: dedup.Done, Token: 1000, Expires: until(9), Result: []byte("r"),
		HasResult: true})
	claim := s.wantOutcome("done", dedup.Done)
	if claim.Token != 1000 || !claim.HasResult || (!subject.ForgetsResults && string(claim.Result) != "r") {
		t.Errorf("%+v, want token 1000 and result r", claim)
	}
	s.expires(claim.Expires, until(9))
	s.wantCompleteLost("done", 999)
	s.complete("done", 1000, []byte("other")) // already completed

	// HasResult is kept even without the result.
	remember("has result", dedup.Record{Outcome: dedup.Done, Token: 7, Expires: until(9), HasResult: true})
	if claim := s.wantOutcome("has result", dedup.Done); !claim.HasResult || claim.Result != nil {
		t.Errorf("%+v, want HasResult and no result", claim)
	}

	// A remembered claim can be completed only with its token.
	remember("held", dedup.Record{Outcome: dedup.InProgress, Token: 2000, Expires: until(9)})
	if claim := s.wantOutcome("held", dedup.InProgress); claim.Token != 2000 {
		t.Errorf("token %d, want 2000", claim.Token)
	}
	s.wantCompleteLost("held", 1)
	s.complete("held", 2000, nil)
	s.wantRecord("held", dedup.Done, 2000)

	// New tokens must exceed every token passed to Remember.
	remember("high", dedup.Record{Outcome: dedup.InProgress, Token: 1 << 40, Expires: until(9)})
	s.release("high", 1<<40)
	if token := s.acquire("high"); token <= 1<<40 {
		t.Errorf("token %d is not above token %d passed to Remember", token, uint64(1)<<40)
	}

	// Remember never replaces a newer claim or a completion.
	s.release("newer", s.acquire("newer")) // uses up a token, so that newer-1 below is not 0
	newer := s.acquire("newer")
	remember("newer", dedup.Record{Outcome: dedup.Done, Token: newer - 1, Expires: until(9)})
	s.wantRecord("newer", dedup.InProgress, newer)
	remember("newer", dedup.Record{Outcome: dedup.Done, Token: newer, Expires: until(9)})
	s.wantRecord("newer", dedup.Done, newer)
	remember("newer", dedup.Record{Outcome: dedup.InProgress, Token: newer + 1, Expires: until(9)})
	s.wantRecord("newer", dedup.Done, newer)
	older := s.acquire("older")
	remember("older", dedup.Record{Outcome: dedup.InProgress, Token: older + 5, Expires: until(9)})
	s.wantRecord("older", dedup.InProgress, older+5)

	// Forget removes any record.
	for _, key := range []string{"done", "newer", "older", "never seen"} {
		if err := store.Forget(t.Context(), dedup.Key(key)); err != nil {
			t.Fatalf("forget %q: %v", key, err)
		}
		s.wantAbsent(key)
	}
	s.acquire("done")

	if subject.OwnClock {
		return
	}
	// Remembered records expire and can then be replaced.
	remember("short", dedup.Record{Outcome: dedup.Done, Token: 3, Expires: until(2)})
	remember("over", dedup.Record{Outcome: dedup.Done, Token: 3, Expires: s.now - dedup.Time(subject.Tick)})
	s.wantAbsent("over")
	s.wait(2)
	s.wantRecord("short", dedup.Done, 3)
	s.wait(1)
	s.wantAbsent("short")
	remember("short", dedup.Record{Outcome: dedup.Done, Token: 2, Expires: until(2)})
	s.wantRecord("short", dedup.Done, 2)
}
