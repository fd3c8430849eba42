package storetest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// badArguments checks that invalid calls fail and leave the store unchanged.
func badArguments(t *testing.T, subject Subject) {
	s := start(t, subject, long, long)
	token := s.acquire("held")
	tooLong := dedup.Key(strings.Repeat("k", dedup.MaxKeyBytes+1))
	refused := func(what string, err error) {
		t.Helper()
		switch {
		case err == nil:
			t.Errorf("%s: no error", what)
		case errors.Is(err, dedup.ErrLost), errors.Is(err, dedup.ErrFull):
			t.Errorf("%s: got %v, want a validation error", what, err)
		}
		s.wantRecord("held", dedup.InProgress, token)
	}
	for name, key := range map[string]dedup.Key{"nil key": nil, "empty key": {}, "long key": tooLong} {
		_, err := s.store.Claim(t.Context(), key, s.now)
		refused("claim of "+name, err)
		refused("complete of "+name, s.store.Complete(t.Context(), key, token, nil, s.now))
		refused("release of "+name, s.store.Release(t.Context(), key, token, s.now))
		if record, ok, _ := s.store.Peek(t.Context(), key, s.now); ok {
			t.Errorf("peek of %s: %+v", name, record)
		}
	}
	held := dedup.Key("held")
	refused("complete with token 0", s.store.Complete(t.Context(), held, 0, nil, s.now))
	refused("release with token 0", s.store.Release(t.Context(), held, 0, s.now))
	refused("huge result", s.store.Complete(t.Context(), held, token, make([]byte, dedup.MaxResultBytes+1), s.now))

	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := s.store.Claim(cancelled, dedup.Key("new"), s.now)
	refused("Claim with a cancelled context", err)
	refused("Complete with a cancelled context", s.store.Complete(cancelled, held, token, nil, s.now))
	refused("Release with a cancelled context", s.store.Release(cancelled, held, token, s.now))
	_, _, err = s.store.Peek(cancelled, held, s.now)
	refused("Peek with a cancelled context", err)

	if store, ok := s.store.(dedup.BatchStore); ok {
		claims := make([]dedup.Claim, 2)
		refused("batch with an empty key",
			store.ClaimBatch(t.Context(), []dedup.Key{dedup.Key("in batch"), nil}, s.now, claims))
		if record, ok := s.peek("in batch"); (claims[0].Outcome != 0) != ok {
			t.Errorf("batch with an empty key: outcome of the first is %d, the store has %+v", claims[0].Outcome, record)
		}
		refused("ClaimBatch with a short output slice",
			store.ClaimBatch(t.Context(), []dedup.Key{dedup.Key("b1"), dedup.Key("b2"), dedup.Key("b3")}, s.now, claims))
		s.wantAbsent("b1")
		claims[0].Outcome = dedup.Claimed // left over from an earlier batch
		keys := []dedup.Key{dedup.Key("b1"), dedup.Key("b2")}
		refused("ClaimBatch with a cancelled context", store.ClaimBatch(cancelled, keys, s.now, claims))
		if claims[0].Outcome != 0 {
			t.Error("a failed batch left a stale claim in its output")
		}
		s.wantAbsent("b1")
	}

	s.acquire("new") // the cancelled claim had no effect
	s.complete("held", token, nil)
	s.wantOutcome("held", dedup.Done)
	if store, ok := s.store.(dedup.BatchStore); ok {
		if err := store.ClaimBatch(t.Context(), nil, s.now, nil); err != nil {
			t.Errorf("empty batch: %v", err)
		}
	}
}
