package storetest

import (
	"errors"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A tester wraps a store and its clock. Its methods fail the test on errors.
type tester struct {
	*testing.T
	subject Subject
	store   dedup.Store
	now     dedup.Time
	began   time.Time // wall-clock start of the timed section
}

// start opens a store. lease and ttl are in the time units of Subject.units.
func start(t *testing.T, subject Subject, lease, ttl int) *tester {
	t.Helper()
	lifetimes := dedup.Lifetimes{Lease: subject.units(lease), TTL: subject.units(ttl)}
	return &tester{
		T: t, subject: subject, store: subject.Open(t, lifetimes), now: subject.epoch(), began: time.Now(),
	}
}

// long is a lifetime, in units, that no test outlives.
const long = 100_000

// units returns the duration of n time units. A unit is one Tick or, if the store uses a real
// clock, a period long enough to tolerate scheduling delays.
func (s Subject) units(n int) time.Duration {
	if s.OwnClock {
		return time.Duration(n) * s.step
	}
	return time.Duration(n) * s.Tick
}

// epoch is the first instant of a test.
func (s Subject) epoch() dedup.Time {
	if s.Latest != 0 {
		return 0
	}
	return dedup.Time(time.Date(2025, 10, 9, 8, 53, 20, 0, time.UTC).UnixNano()).Truncate(s.Tick)
}

func (t *tester) wait(n int) {
	if t.subject.OwnClock {
		time.Sleep(t.subject.units(n))
		return
	}
	t.now = t.now.Add(t.subject.units(n))
}

// startTimer starts the wall-clock measurement that skipIfSlow checks.
func (t *tester) startTimer() { t.began = time.Now() }

// skipIfSlow skips the test if lifetime units of real time have passed since startTimer, because a
// record may then have expired legitimately. runTimed retries the test with longer units.
func (t *tester) skipIfSlow(lifetime int) {
	t.Helper()
	if t.subject.OwnClock && time.Since(t.began) >= t.subject.units(lifetime) {
		*t.subject.tooSlow = true
		t.Skipf("took %s, limit %s: retrying", time.Since(t.began), t.subject.units(lifetime))
	}
}

func (t *tester) claim(key string) dedup.Claim {
	t.Helper()
	claim, err := t.store.Claim(t.Context(), dedup.Key(key), t.now)
	if err != nil {
		t.Fatalf("claim %q: %v", abbreviate(key), err)
	}
	if claim.Token == 0 {
		t.Fatalf("claim %q: %s with token 0", abbreviate(key), claim.Outcome)
	}
	if t.subject.OwnClock && claim.Outcome == dedup.Claimed && claim.Lease <= 0 {
		t.Fatalf("claim %q: a store with its own clock must set Claim.Lease, or a guard can take every claim for late",
			abbreviate(key))
	}
	return claim
}

func (t *tester) wantOutcome(key string, want dedup.Outcome) dedup.Claim {
	t.Helper()
	claim := t.claim(key)
	if claim.Outcome != want {
		t.Fatalf("claim %q: %s, want %s", abbreviate(key), claim.Outcome, want)
	}
	return claim
}

// acquire claims a free key and returns its token.
func (t *tester) acquire(key string) dedup.Token {
	t.Helper()
	return t.wantOutcome(key, dedup.Claimed).Token
}

func (t *tester) complete(key string, token dedup.Token, result []byte) {
	t.Helper()
	if err := t.store.Complete(t.Context(), dedup.Key(key), token, result, t.now); err != nil {
		t.Fatalf("complete %q with token %d: %v", abbreviate(key), token, err)
	}
}

func (t *tester) release(key string, token dedup.Token) {
	t.Helper()
	if err := t.store.Release(t.Context(), dedup.Key(key), token, t.now); err != nil {
		t.Fatalf("release %q with token %d: %v", abbreviate(key), token, err)
	}
}

func (t *tester) wantCompleteLost(key string, token dedup.Token) {
	t.Helper()
	if err := t.store.Complete(t.Context(), dedup.Key(key), token, []byte("late"), t.now); !errors.Is(err, dedup.ErrLost) {
		t.Fatalf("complete %q with lost token %d: %v, want ErrLost", abbreviate(key), token, err)
	}
}

func (t *tester) wantReleaseLost(key string, token dedup.Token) {
	t.Helper()
	if err := t.store.Release(t.Context(), dedup.Key(key), token, t.now); !errors.Is(err, dedup.ErrLost) {
		t.Fatalf("release %q with lost token %d: %v, want ErrLost", abbreviate(key), token, err)
	}
}

func (t *tester) peek(key string) (dedup.Record, bool) {
	t.Helper()
	record, ok, err := t.store.Peek(t.Context(), dedup.Key(key), t.now)
	if err != nil {
		t.Fatalf("peek %q: %v", abbreviate(key), err)
	}
	return record, ok
}

func (t *tester) wantRecord(key string, outcome dedup.Outcome, token dedup.Token) dedup.Record {
	t.Helper()
	record, ok := t.peek(key)
	if !ok || record.Outcome != outcome || record.Token != token {
		t.Fatalf("peek %q: %s with token %d (found: %v), want %s with %d",
			abbreviate(key), record.Outcome, record.Token, ok, outcome, token)
	}
	return record
}

func (t *tester) wantAbsent(key string) {
	t.Helper()
	if record, ok := t.peek(key); ok {
		t.Fatalf("peek %q: %s with token %d, want nothing", abbreviate(key), record.Outcome, record.Token)
	}
}

// expires checks an expiry time, unless the store has its own clock.
func (t *tester) expires(got, want dedup.Time) {
	t.Helper()
	early := t.subject.EarlyExpires && got >= t.now && got < want
	if !t.subject.OwnClock && got != want && !early {
		t.Fatalf("expires at %d, want %d (now is %d, a tick is %d)", got, want, t.now, t.subject.Tick)
	}
}

func (t *tester) after(n int) dedup.Time { return t.now.Add(t.subject.units(n)) }

func abbreviate(key string) string {
	if len(key) > 40 {
		return key[:18] + "…" + key[len(key)-18:]
	}
	return key
}
