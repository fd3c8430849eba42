package storetest

import (
	"fmt"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// strictExpiry checks that a record is live at its expiry time and absent one tick later, for both
// small and realistic timestamps.
func strictExpiry(t *testing.T, subject Subject) {
	epochs := []dedup.Time{0}
	if now := subject.epoch(); now != 0 {
		epochs = append(epochs, now)
	}
	if subject.OwnClock {
		epochs = epochs[:1]
	}
	for _, epoch := range epochs {
		for _, lifetime := range []int{1, 5, 60} {
			if subject.OwnClock && lifetime != 5 {
				continue
			}
			t.Run(fmt.Sprintf("lease=%d/at=%d", lifetime, epoch), func(t *testing.T) {
				leaseExpires(start(t, subject, lifetime, long), epoch, lifetime)
			})
			t.Run(fmt.Sprintf("ttl=%d/at=%d", lifetime, epoch), func(t *testing.T) {
				ttlExpires(start(t, subject, long, lifetime), epoch, lifetime)
			})
		}
	}
}

// waitWhileLive advances to the last instant at which a record with this lifetime is valid, or by
// only one unit if the store uses a real clock. It returns the number of further units after which
// the record has expired.
func (t *tester) waitWhileLive(lifetime int) (rest int) {
	if t.subject.OwnClock {
		t.wait(1)
		return lifetime
	}
	t.wait(lifetime)
	return 1
}

func leaseExpires(t *tester, epoch dedup.Time, lifetime int) {
	if !t.subject.OwnClock {
		t.now = epoch
	}
	t.startTimer()
	first := t.wantOutcome("k", dedup.Claimed)
	t.expires(first.Expires, t.after(lifetime))
	t.wantUntilExpiry("lease", lifetime, dedup.InProgress, first.Token)
}

func ttlExpires(t *tester, epoch dedup.Time, lifetime int) {
	if !t.subject.OwnClock {
		t.now = epoch
	}
	token := t.acquire("k")
	t.wait(1) // the TTL starts with the completion
	t.startTimer()
	t.complete("k", token, []byte("r"))
	t.wantUntilExpiry("ttl", lifetime, dedup.Done, token)
}

// wantUntilExpiry checks that the key "k", which was just written, keeps its state for exactly its lifetime.
func (t *tester) wantUntilExpiry(period string, lifetime int, want dedup.Outcome, token dedup.Token) {
	written := t.now
	rest := t.waitWhileLive(lifetime)
	second := t.claim("k")
	record, ok := t.peek("k")
	t.skipIfSlow(lifetime)
	if second.Outcome != want || second.Token != token {
		t.Fatalf("on the last instant of the %s: %s with token %d, want %s with %d", period, second.Outcome, second.Token, want, token)
	}
	t.expires(second.Expires, written.Add(t.subject.units(lifetime)))
	if !ok || record.Outcome != want || record.Token != token {
		t.Fatalf("on the last instant of the %s: peek gives %+v, %v", period, record, ok)
	}
	t.expires(record.Expires, written.Add(t.subject.units(lifetime)))
	t.wait(rest)
	t.wantAbsent("k")
	t.wantOutcome("k", dedup.Claimed)
}

// leaseAndTTLApart checks that the lease and the TTL are independent.
func leaseAndTTLApart(t *testing.T, subject Subject) {
	t.Run("lease<ttl", func(t *testing.T) {
		s := start(t, subject, 2, 8)
		s.acquire("k")
		s.wait(3)
		token := s.acquire("k") // a crash blocks the key for the lease, not for the TTL
		s.startTimer()
		s.complete("k", token, nil)
		s.wait(4)
		claim := s.claim("k")
		s.skipIfSlow(8)
		if claim.Outcome != dedup.Done {
			t.Fatalf("completion expired after the lease instead of the TTL: %s", claim.Outcome)
		}
		s.wait(5)
		s.acquire("k")
	})
	t.Run("lease>ttl", func(t *testing.T) {
		s := start(t, subject, 8, 2)
		s.startTimer()
		token := s.acquire("k")
		s.wait(4)
		claim := s.claim("k")
		s.skipIfSlow(8)
		if claim.Outcome != dedup.InProgress {
			t.Fatalf("claim expired after the TTL instead of the lease: %s", claim.Outcome)
		}
		s.startTimer()
		s.complete("k", token, nil)
		claim = s.claim("k")
		s.skipIfSlow(2)
		if claim.Outcome != dedup.Done {
			t.Fatalf("TTL started before the completion: %s", claim.Outcome)
		}
		s.wait(3)
		s.acquire("k") // the completion does not last as long as a lease
	})
}

// forever checks that a TTL of 0 never expires, while leases still do.
func forever(t *testing.T, subject Subject) {
	if subject.NeedsTTL {
		t.Skip("the store refuses a ttl of 0")
	}
	s := start(t, subject, 2, 0)
	token := s.acquire("k")
	s.complete("k", token, nil)
	s.acquire("crashed")
	if subject.OwnClock {
		s.wait(4)
	} else {
		s.wait(long * 1000)
	}
	claim := s.wantOutcome("k", dedup.Done)
	record := s.wantRecord("k", dedup.Done, token)
	if !subject.EarlyExpires && (claim.Expires != dedup.MaxTime || record.Expires != dedup.MaxTime) {
		t.Errorf("expires at %d, or by peek at %d, want MaxTime", claim.Expires, record.Expires)
	}
	s.acquire("crashed")
}

// fixed checks that a duplicate does not extend the TTL.
func fixed(t *testing.T, subject Subject) {
	s := start(t, subject, long, 5)
	s.startTimer()
	s.complete("k", s.acquire("k"), nil)
	s.wait(3)
	claim := s.claim("k")
	s.skipIfSlow(5)
	if claim.Outcome != dedup.Done {
		t.Fatalf("%s, want done", claim.Outcome)
	}
	s.wait(3)
	s.acquire("k")
}

// expiredThenClaimedOnce checks that only the first delivery after expiry counts as new.
func expiredThenClaimedOnce(t *testing.T, subject Subject) {
	const ttl = 6
	s := start(t, subject, long, ttl)
	var claimed []bool
	deliver := func() {
		claim := s.claim("k")
		if claim.Outcome == dedup.Claimed {
			s.complete("k", claim.Token, nil)
		}
		claimed = append(claimed, claim.Outcome == dedup.Claimed)
	}
	deliver()
	s.wait(ttl + 1)
	s.startTimer()
	deliver()
	s.wait(1)
	deliver()
	s.skipIfSlow(ttl)
	if fmt.Sprint(claimed) != "[true true false]" {
		t.Fatalf("new: %v, want [true true false]", claimed)
	}
}
