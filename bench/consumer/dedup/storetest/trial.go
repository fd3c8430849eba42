package storetest

import (
	"errors"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A trial is one store and its clock, and calls that fail the test when the store
// gives an error.
type trial struct {
	*testing.T
	subject Subject
	store   dedup.Store
	now     dedup.Time
	began   time.Time // of the lifetime that a test judges, by the machine's clock
}

// start opens a store with lifetimes of so many units.
func start(t *testing.T, subject Subject, lease, ttl int, options ...func(*dedup.Lifetimes)) *trial {
	t.Helper()
	lifetimes := dedup.Lifetimes{Lease: subject.units(lease), TTL: subject.units(ttl)}
	for _, set := range options {
		set(&lifetimes)
	}
	return &trial{
		T: t, subject: subject, store: subject.Open(t, lifetimes), now: subject.epoch(), began: time.Now(),
	}
}

// long is a lifetime, in units, that no test outlives.
const long = 100_000

// units is the length of n steps of the clock: ticks where the caller has the clock,
// else a time that a busy machine does not sleep through.
func (s Subject) units(n int) time.Duration {
	if s.OwnClock {
		return time.Duration(n) * 50 * max(s.Tick, time.Millisecond)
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

// wait lets n units pass.
func (t *trial) wait(n int) {
	if t.subject.OwnClock {
		time.Sleep(t.subject.units(n))
		return
	}
	t.now = t.now.Add(t.subject.units(n))
}

// mark starts the lifetime that inTime judges.
func (t *trial) mark() { t.began = time.Now() }

// inTime skips the test if the machine itself took longer than the lifetime within
// which a record had to be alive, so that nothing can be said of the store.
func (t *trial) inTime(lifetime int) {
	t.Helper()
	if t.subject.OwnClock && time.Since(t.began) >= t.subject.units(lifetime) {
		t.Skipf("this machine took %s for a step of less than %s: nothing can be said", time.Since(t.began), t.subject.units(lifetime))
	}
}

func (t *trial) claim(key string) dedup.Claim {
	t.Helper()
	claim, err := t.store.Claim(t.Context(), dedup.Key(key), t.now)
	if err != nil {
		t.Fatalf("claim %q: %v", short(key), err)
	}
	if claim.Token == 0 {
		t.Fatalf("claim %q: %s with token 0", short(key), claim.Outcome)
	}
	return claim
}

// meets claims a key and checks the outcome.
func (t *trial) meets(key string, want dedup.Outcome) dedup.Claim {
	t.Helper()
	claim := t.claim(key)
	if claim.Outcome != want {
		t.Fatalf("claim %q: %s, want %s", short(key), claim.Outcome, want)
	}
	return claim
}

// wins claims a key that is free.
func (t *trial) wins(key string) dedup.Token {
	t.Helper()
	return t.meets(key, dedup.Claimed).Token
}

func (t *trial) complete(key string, token dedup.Token, result []byte) {
	t.Helper()
	if err := t.store.Complete(t.Context(), dedup.Key(key), token, result, t.now); err != nil {
		t.Fatalf("complete %q with token %d: %v", short(key), token, err)
	}
}

func (t *trial) release(key string, token dedup.Token) {
	t.Helper()
	if err := t.store.Release(t.Context(), dedup.Key(key), token, t.now); err != nil {
		t.Fatalf("release %q with token %d: %v", short(key), token, err)
	}
}

// losesComplete completes with a token that no longer counts.
func (t *trial) losesComplete(key string, token dedup.Token) {
	t.Helper()
	if err := t.store.Complete(t.Context(), dedup.Key(key), token, []byte("late"), t.now); !errors.Is(err, dedup.ErrLost) {
		t.Fatalf("complete %q with lost token %d: %v, want ErrLost", short(key), token, err)
	}
}

// losesRelease releases with a token that no longer counts.
func (t *trial) losesRelease(key string, token dedup.Token) {
	t.Helper()
	if err := t.store.Release(t.Context(), dedup.Key(key), token, t.now); !errors.Is(err, dedup.ErrLost) {
		t.Fatalf("release %q with lost token %d: %v, want ErrLost", short(key), token, err)
	}
}

func (t *trial) peek(key string) (dedup.Record, bool) {
	t.Helper()
	record, ok, err := t.store.Peek(t.Context(), dedup.Key(key), t.now)
	if err != nil {
		t.Fatalf("peek %q: %v", short(key), err)
	}
	return record, ok
}

// holds checks what the store remembers of a key.
func (t *trial) holds(key string, outcome dedup.Outcome, token dedup.Token) dedup.Record {
	t.Helper()
	record, ok := t.peek(key)
	if !ok || record.Outcome != outcome || record.Token != token {
		t.Fatalf("peek %q: %s with token %d (found: %v), want %s with %d", short(key), record.Outcome, record.Token, ok, outcome, token)
	}
	return record
}

// absent checks that the store remembers nothing of a key.
func (t *trial) absent(key string) {
	t.Helper()
	if record, ok := t.peek(key); ok {
		t.Fatalf("peek %q: %s with token %d, want nothing", short(key), record.Outcome, record.Token)
	}
}

// expires checks a last valid instant, where the test knows the clock.
func (t *trial) expires(got, want dedup.Time) {
	t.Helper()
	early := t.subject.EarlyExpires && got >= t.now && got < want
	if !t.subject.OwnClock && got != want && !early {
		t.Fatalf("expires at %d, want %d (now is %d, a tick is %d)", got, want, t.now, t.subject.Tick)
	}
}

func (t *trial) after(n int) dedup.Time { return t.now.Add(t.subject.units(n)) }

// short keeps long keys out of messages.
func short(key string) string {
	if len(key) > 40 {
		return key[:18] + "…" + key[len(key)-18:]
	}
	return key
}
