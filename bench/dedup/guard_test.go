package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"path/filepath"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// A watchedGuard is a guard with a manual clock.
type watchedGuard struct {
	*dedup.Guard
	t   testing.TB
	now dedup.Time
}

func newGuard(t testing.TB, store dedup.Store, policy dedup.FailurePolicy) *watchedGuard {
	t.Helper()
	w := &watchedGuard{t: t}
	guard, err := dedup.NewGuard(store, policy, func() dedup.Time { return w.now })
	if err != nil {
		t.Fatal(err)
	}
	w.Guard = guard
	return w
}

// do delivers a message. The error must be ErrInProgress if the verdict is Wait, and nil
// otherwise.
func (w *watchedGuard) do(key dedup.Key, effect dedup.Effect) (dedup.Verdict, []byte) {
	w.t.Helper()
	verdict, result, err := w.Do(w.t.Context(), key, effect)
	var want error
	if verdict == dedup.Wait {
		want = dedup.ErrInProgress
	}
	if !errors.Is(err, want) {
		w.t.Fatalf("deliver %q: %s with error %v, want %v", key, verdict, err, want)
	}
	return verdict, result
}

func (w *watchedGuard) want(key string, want dedup.Verdict, effect dedup.Effect) []byte {
	w.t.Helper()
	verdict, result := w.do(dedup.Key(key), effect)
	if verdict != want {
		w.t.Fatalf("deliver %q at %d: %s, want %s", key, w.now, verdict, want)
	}
	return result
}

func successfulEffect(apply func()) dedup.Effect {
	return func(context.Context, dedup.Token) ([]byte, error) {
		apply()
		return nil, nil
	}
}

func forbiddenEffect(t testing.TB) dedup.Effect {
	return successfulEffect(func() {
		t.Helper()
		t.Error("the effect was applied again")
	})
}

// Each message is applied once, whatever causes its redeliveries.
func TestRedeliveries(t *testing.T) {
	seed := testmode.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	guard := newGuard(t, newReference(t, dedup.Lifetimes{Lease: 3, TTL: 1 << 20}), dedup.FailClosed)
	causes := map[string]int{}
	for id := range 500 {
		key := dedup.Key(fmt.Sprintf("payment-%d", id))
		effects, acknowledged := 0, false
		charge := func(context.Context, dedup.Token) ([]byte, error) {
			effects++
			return fmt.Appendf(nil, "receipt-%d", id), nil
		}
		copies := 1
		for copies > 0 {
			copies--
			for delivered := false; !delivered; {
				guard.now += dedup.Time(random.IntN(3))
				verdict, result := guard.do(key, charge)
				if want := fmt.Sprintf("receipt-%d", id); string(result) != want {
					t.Fatalf("random seed %d: verdict %s with %q, want %q", seed, verdict, result, want)
				}
				if !verdict.Acknowledge() {
					t.Fatalf("random seed %d: %s", seed, verdict)
				}
				switch random.IntN(6) {
				case 0:
					causes["crash between processing and acknowledging"]++
				case 1:
					causes["network blip that loses the acknowledgement"]++
				case 2:
					causes["producer retry"]++ // another copy of the message
					copies++
					delivered = true
				default:
					delivered, acknowledged = true, true
				}
			}
		}
		if effects != 1 || !acknowledged {
			t.Fatalf("random seed %d: message %d was applied %d times, acknowledged %v", seed, id, effects, acknowledged)
		}
	}
	if len(causes) != 3 {
		t.Errorf("random seed %d: causes %v, want three", seed, causes)
	}
}

// Of many concurrent consumers, one applies the message and the others wait or skip.
func TestConcurrentConsumersApplyOnce(t *testing.T) {
	guard := newGuard(t, newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5}), dedup.FailClosed)
	for round := range 100 {
		var effects, applied atomic.Int32
		var group sync.WaitGroup
		for range 32 {
			group.Go(func() {
				verdict, _, err := guard.Do(t.Context(), dedup.Key(fmt.Sprint("k", round)),
					successfulEffect(func() { effects.Add(1) }))
				if (verdict == dedup.Wait) != errors.Is(err, dedup.ErrInProgress) || verdict != dedup.Wait && err != nil {
					t.Error(err)
				}
				if verdict == dedup.Applied {
					applied.Add(1)
				}
			})
		}
		group.Wait()
		if effects.Load() != 1 || applied.Load() != 1 {
			t.Fatalf("%d effects and %d Applied verdicts, want 1 and 1", effects.Load(), applied.Load())
		}
	}
}

// A duplicate gets the first result, and the TTL counts from the completion.
func TestPriorResult(t *testing.T) {
	store := newReference(t, dedup.Lifetimes{Lease: 2, TTL: 5})
	guard := newGuard(t, store, dedup.FailClosed)
	result := guard.want("p1", dedup.Applied, func(_ context.Context, token dedup.Token) ([]byte, error) {
		record, ok, err := store.Peek(t.Context(), dedup.Key("p1"), guard.now)
		if err != nil || !ok || record.Outcome != dedup.InProgress || record.Token != token || token == 0 {
			t.Errorf("during the charge: %+v, %v, %v, token %d, want a claim", record, ok, err, token)
		}
		guard.now += 2 // processing time
		return []byte("ch_1"), nil
	})
	if string(result) != "ch_1" {
		t.Errorf("result %q, want ch_1", result)
	}
	for guard.now = 3; guard.now <= 7; guard.now++ {
		if got := guard.want("p1", dedup.Skipped, forbiddenEffect(t)); string(got) != "ch_1" {
			t.Errorf("result at %d is %q, want the first one", guard.now, got)
		}
	}
	for verdict, acknowledges := range map[dedup.Verdict]bool{
		dedup.Applied: true, dedup.Skipped: true, dedup.Unprotected: true, dedup.Overtaken: true, dedup.Wait: false, 0: false,
	} {
		if verdict.Acknowledge() != acknowledges {
			t.Errorf("%s: acknowledges %v", verdict, verdict.Acknowledge())
		}
	}
	effects := 0
	guard.want("p1", dedup.Applied, successfulEffect(func() { effects++ })) // the TTL has expired at tick 8
	if effects != 1 {
		t.Errorf("%d effects after the TTL", effects)
	}
}

// A redelivery is no error.
func TestRedeliveryIsNormal(t *testing.T) {
	guard := newGuard(t, newReference(t, dedup.Lifetimes{Lease: 2, TTL: 100}), dedup.FailClosed)
	effects := map[string]int{}
	for range 2 {
		for id := range 50 {
			key := fmt.Sprint("p", id)
			if verdict, _ := guard.do(dedup.Key(key), successfulEffect(func() { effects[key]++ })); !verdict.Acknowledge() {
				t.Fatalf("%s: %s", key, verdict)
			}
		}
	}
	for key, n := range effects {
		if n != 1 {
			t.Errorf("%s: %d effects", key, n)
		}
	}
	if len(effects) != 50 {
		t.Errorf("%d effects, want 50", len(effects))
	}
}

// After a crash, other consumers wait for the lease to expire and then apply the message.
func TestCrashAfterClaim(t *testing.T) {
	store := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 100})
	guard := newGuard(t, store, dedup.FailClosed)
	if _, err := store.Claim(t.Context(), dedup.Key("e100"), 0); err != nil { // simulates a crash after the claim
		t.Fatal(err)
	}
	for guard.now = 1; guard.now <= 5; guard.now++ {
		guard.want("e100", dedup.Wait, forbiddenEffect(t))
	}
	effects := 0
	guard.want("e100", dedup.Applied, successfulEffect(func() { effects++ }))
	guard.want("e100", dedup.Skipped, forbiddenEffect(t))
	if effects != 1 {
		t.Errorf("%d effects, want 1: the message was lost", effects)
	}
}

// A crash blocks a payment for the lease, so a lease of one day blocks it for a day.
func TestLeaseIndependentOfTTL(t *testing.T) {
	const second = 1
	const day = 24 * 60 * 60 * second
	for lease, stuck := range map[int]dedup.Time{30 * second: 31, day: day + 1} {
		store := newReference(t, dedup.Lifetimes{Lease: time.Duration(lease), TTL: day})
		guard := newGuard(t, store, dedup.FailClosed)
		if _, err := store.Claim(t.Context(), dedup.Key("p1"), 0); err != nil {
			t.Fatal(err)
		}
		for verdict := dedup.Wait; verdict == dedup.Wait; {
			guard.now++
			verdict, _ = guard.do(dedup.Key("p1"), successfulEffect(func() {}))
		}
		if guard.now != stuck {
			t.Errorf("lease %d: stuck for %d, want %d", lease, guard.now, stuck)
		}
	}
}

// A worker that exceeds its lease causes a duplicate unless the receiver checks tokens.
func TestSlowWorker(t *testing.T) {
	for _, receiverFences := range []bool{false, true} {
		guard := newGuard(t, newReference(t, dedup.Lifetimes{Lease: 2, TTL: 100}), dedup.FailClosed)
		charges, newest := 0, dedup.Token(0)
		receive := func(token dedup.Token) {
			if receiverFences && token < newest {
				return
			}
			newest = max(newest, token)
			charges++
		}
		verdict, result, err := guard.Do(t.Context(), dedup.Key("p1"),
			func(_ context.Context, token dedup.Token) ([]byte, error) {
				guard.now = 3 // longer than the lease
				guard.want("p1", dedup.Applied, func(_ context.Context, successor dedup.Token) ([]byte, error) {
					if successor <= token {
						t.Errorf("the new token %d is not above %d", successor, token)
					}
					receive(successor)
					return []byte("successor"), nil
				})
				receive(token)
				return []byte("slow"), nil
			})
		if verdict != dedup.Overtaken || !errors.Is(err, dedup.ErrLost) || string(result) != "slow" {
			t.Errorf("%s with %q, %v, want overtaken and ErrLost", verdict, result, err)
		}
		want := 2
		if receiverFences {
			want = 1
		}
		if charges != want {
			t.Errorf("receiver fences %v: %d charges, want %d", receiverFences, charges, want)
		}
		// The late completion must not overwrite the newer one.
		if got := guard.want("p1", dedup.Skipped, forbiddenEffect(t)); string(got) != "successor" {
			t.Errorf("result %q, want the successor's", got)
		}
	}
}

// A late completion must not disturb the newer claim.
func TestNoOverwriting(t *testing.T) {
	store := newReference(t, dedup.Lifetimes{Lease: 2, TTL: 100})
	guard := newGuard(t, store, dedup.FailClosed)
	var successor dedup.Claim
	verdict, _, err := guard.Do(t.Context(), dedup.Key("p1"), func(context.Context, dedup.Token) (_ []byte, err error) {
		guard.now = 3
		successor, err = store.Claim(t.Context(), dedup.Key("p1"), guard.now)
		return nil, err
	})
	if verdict != dedup.Overtaken || !errors.Is(err, dedup.ErrLost) {
		t.Fatalf("%s, %v, want overtaken", verdict, err)
	}
	record, ok, err := store.Peek(t.Context(), dedup.Key("p1"), guard.now)
	if err != nil || !ok || record.Outcome != dedup.InProgress || record.Token != successor.Token {
		t.Errorf("%+v, %v, %v, want the successor's claim", record, ok, err)
	}
}

// A failed effect releases its claim, even after cancellation. An effect with an unknown outcome
// keeps it.
func TestGuardFailedEffect(t *testing.T) {
	store := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 100})
	guard := newGuard(t, store, dedup.FailClosed)
	refused := errors.New("card refused")
	ctx, cancel := context.WithCancel(t.Context())
	verdict, result, err := guard.Do(ctx, dedup.Key("p1"), func(context.Context, dedup.Token) ([]byte, error) {
		cancel()
		return []byte("unused"), refused
	})
	if verdict != dedup.Wait || !errors.Is(err, refused) || result != nil {
		t.Errorf("%s with %q, %v, want wait and the effect's error", verdict, result, err)
	}
	guard.want("p1", dedup.Applied, successfulEffect(func() {}))

	timeout := fmt.Errorf("no answer from the bank: %w", dedup.ErrMaybeApplied)
	verdict, _, err = guard.Do(t.Context(), dedup.Key("p2"),
		func(context.Context, dedup.Token) ([]byte, error) { return nil, timeout })
	if verdict != dedup.Wait || !errors.Is(err, timeout) {
		t.Errorf("%s, %v, want wait and the effect's error", verdict, err)
	}
	guard.want("p2", dedup.Wait, forbiddenEffect(t))
	guard.now = 6
	guard.want("p2", dedup.Applied, successfulEffect(func() {}))

	ctx, cancel = context.WithCancel(t.Context())
	verdict, _, err = guard.Do(ctx, dedup.Key("p3"), successfulEffect(cancel)) // cancelled during the effect
	if verdict != dedup.Applied || err != nil {
		t.Errorf("%s, %v: cancellation prevented the completion", verdict, err)
	}
	guard.want("p3", dedup.Skipped, forbiddenEffect(t))

	verdict, _, err = guard.Do(ctx, dedup.Key("p4"), forbiddenEffect(t))
	if verdict != dedup.Wait || !errors.Is(err, context.Canceled) {
		t.Errorf("got %s, %v; want Wait after cancellation", verdict, err)
	}
	for _, key := range []string{"", strings.Repeat("k", dedup.MaxKeyBytes+1)} {
		if verdict, _, err := guard.Do(t.Context(), dedup.Key(key), forbiddenEffect(t)); verdict != dedup.Wait || err == nil {
			t.Errorf("key of %d bytes: %s, %v", len(key), verdict, err)
		}
	}
}

// TestGuardKeepsUncertainClaim checks that the claim is kept whenever the effect may have been applied.
func TestGuardKeepsUncertainClaim(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: 5, TTL: 100}
	for name, effect := range map[string]func() error{
		"panic":        func() error { panic("out of coffee") },
		"Goexit":       func() error { runtime.Goexit(); return nil },
		"timeout":      func() error { return fmt.Errorf("charge: %w", context.DeadlineExceeded) },
		"cancellation": func() error { return context.Canceled },
		"unrecorded step": func() error {
			store := &flaky{Cache: newReference(t, lifetimes)}
			step := successfulEffect(func() { store.down.Store(true) })
			_, _, err := newGuard(t, store, dedup.FailClosed).Do(t.Context(), dedup.Key("p1/charge"), step)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			guard := newGuard(t, newReference(t, lifetimes), dedup.FailClosed)
			recovered := make(chan any)
			go func() {
				defer func() { recovered <- recover() }()
				_, _, _ = guard.Do(t.Context(), dedup.Key("p1"), func(context.Context, dedup.Token) ([]byte, error) {
					return nil, effect()
				})
			}()
			if r := <-recovered; (r == "out of coffee") != (name == "panic") {
				t.Errorf("recovered %v", r)
			}
			guard.want("p1", dedup.Wait, forbiddenEffect(t))
			guard.now = 6
			guard.want("p1", dedup.Applied, successfulEffect(func() {}))
		})
	}
}

// An oversized result must not prevent the completion.
func TestGuardLongResult(t *testing.T) {
	guard := newGuard(t, newReference(t, dedup.Lifetimes{Lease: 5, TTL: 100}), dedup.FailClosed)
	long := make([]byte, dedup.MaxResultBytes+1)
	verdict, result, err := guard.Do(t.Context(), dedup.Key("p1"),
		func(context.Context, dedup.Token) ([]byte, error) { return long, nil })
	if verdict != dedup.Applied || len(result) != len(long) || err == nil || errors.Is(err, dedup.ErrStoreDown) {
		t.Errorf("%s with %d bytes, %v, want applied with an error on the result", verdict, len(result), err)
	}
	guard.want("p1", dedup.Skipped, forbiddenEffect(t))
}

func TestDoAtMostOnce(t *testing.T) {
	const start, ttl = dedup.Time(time.Second), time.Hour
	unknown := dedup.ErrUnknownOutcome
	for name, row := range map[string]struct {
		ttl, age                  time.Duration
		origin                    dedup.Time
		crashed, failOpen, closed bool
		want                      error
	}{
		"at the end of the TTL": {ttl: ttl, origin: start, age: ttl},
		"after the TTL":         {ttl: ttl, origin: start, age: ttl + 1, want: unknown},
		"no origin":             {ttl: ttl, want: unknown},
		"no origin and no TTL":  {age: 1000 * ttl},
		"expired claim":         {crashed: true, age: ttl, want: unknown},
		"fail-open":             {failOpen: true, want: unknown},
		"fail-open, store down": {failOpen: true, closed: true, want: dedup.ErrStoreDown},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			lifetimes := dedup.Lifetimes{Lease: time.Minute, TTL: row.ttl}
			store, err := bolt.Open(filepath.Join(t.TempDir(), "claims"), bolt.Options{Lifetimes: lifetimes})
			check(err)
			defer store.Close()
			key, now, policy := dedup.Key("p"), start.Add(row.age), dedup.FailClosed
			if row.crashed {
				_, err := store.Claim(t.Context(), key, start)
				check(err)
			}
			if row.failOpen {
				policy = dedup.FailOpen
			}
			if row.closed {
				check(store.Close())
			}
			guard, err := dedup.NewGuard(store, policy, func() dedup.Time { return now })
			check(err)
			calls := 0
			effect := func(context.Context, dedup.Token) ([]byte, error) { calls++; return nil, nil }
			for range 2 { // A rejected delivery must keep the expired claim, so that the next one is also rejected.
				verdict, _, err := guard.DoAtMostOnce(t.Context(), key, row.origin, effect)
				if ok := row.want == nil; !errors.Is(err, row.want) || verdict.Acknowledge() != ok || (calls > 0) != ok {
					t.Fatalf("got %s, %d calls, error %v; want error %v", verdict, calls, err, row.want)
				}
				now = now.Add(2 * time.Minute)
			}
			if verdict, _, err := guard.Do(t.Context(), key, effect); !verdict.Acknowledge() || calls != 1 {
				t.Errorf("Do: got %s, %d calls, error %v; want 1 call", verdict, calls, err)
			}
		})
	}
}

// A reply that is lost looks like any other error, so only a marked error may free the key.
func TestDoAtMostOnceReleasesOnlyIfNotApplied(t *testing.T) {
	for name, row := range map[string]struct {
		err   error
		calls int
	}{
		"dropped reply":   {io.EOF, 1},
		"not applied":     {fmt.Errorf("%w: connection refused", dedup.ErrNotApplied), 3},
		"marked timeout":  {errors.Join(context.DeadlineExceeded, dedup.ErrNotApplied), 3},
		"marked two ways": {errors.Join(dedup.ErrMaybeApplied, dedup.ErrNotApplied), 1},
	} {
		t.Run(name, func(t *testing.T) {
			store, err := bolt.Open(filepath.Join(t.TempDir(), "claims"), bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1000}})
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			var now dedup.Time
			guard, err := dedup.NewGuard(store, dedup.FailClosed, func() dedup.Time { return now })
			if err != nil {
				t.Fatal(err)
			}
			calls := 0
			for range 3 {
				guard.DoAtMostOnce(t.Context(), dedup.Key("p"), 0, func(context.Context, dedup.Token) ([]byte, error) {
					calls++
					return nil, row.err
				})
				now = now.Add(time.Hour)
			}
			if calls != row.calls {
				t.Errorf("%d calls, want %d", calls, row.calls)
			}
		})
	}
}
