package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"sync"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A faulty cache has hooks that can fail a call before or after it takes effect.
type faulty struct {
	dedup.Cache
	before, after func(call string) error // optional
}

func (f *faulty) do(call string, do func() error) error {
	if f.before != nil {
		if err := f.before(call); err != nil {
			return err
		}
	}
	err := do()
	if f.after != nil {
		if lost := f.after(call); lost != nil {
			return lost
		}
	}
	return err
}

func (f *faulty) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (claim dedup.Claim, err error) {
	err = f.do("claim", func() (err error) { claim, err = f.Cache.Claim(ctx, key, now); return err })
	return claim, err
}

func (f *faulty) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	return f.do("complete", func() error { return f.Cache.Complete(ctx, key, token, result, now) })
}

func (f *faulty) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	return f.do("release", func() error { return f.Cache.Release(ctx, key, token, now) })
}

func (f *faulty) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (record dedup.Record, ok bool, err error) {
	err = f.do("peek", func() (err error) { record, ok, err = f.Cache.Peek(ctx, key, now); return err })
	return record, ok, err
}

func (f *faulty) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	return f.do("remember", func() error { return f.Cache.Remember(ctx, key, record, now) })
}

func (f *faulty) Forget(ctx context.Context, key dedup.Key) error {
	return f.do("forget", func() error { return f.Cache.Forget(ctx, key) })
}

// failsOnce fails the first call with the given name.
func failsOnce(name string) func(string) error {
	return func(call string) error {
		if call != name {
			return nil
		}
		name = ""
		return errDown
	}
}

var hotTiers = map[string]func(testing.TB, dedup.Lifetimes) dedup.Cache{
	"table":     func(t testing.TB, l dedup.Lifetimes) dedup.Cache { return newTable(t, l) },
	"reference": func(t testing.TB, l dedup.Lifetimes) dedup.Cache { return newReference(t, l) },
}

// When a late completion races with a new claim, whichever starts first wins.
func TestClaimsHotLateCompletion(t *testing.T) {
	for kind, newHot := range hotTiers {
		key := dedup.Key("k")
		durable := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})}
		store := tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable,
			dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 100})
		a, err := store.Claim(t.Context(), key, 1) // expires at 11
		if err != nil {
			t.Fatal(err)
		}
		durable.before = func(call string) error {
			if call == "complete" {
				durable.before = nil
				if b, err := store.Claim(t.Context(), key, 13); err != nil || b.Outcome != dedup.InProgress {
					t.Errorf("%s: while A's late completion is written: %+v, %v, want in progress", kind, b, err)
				}
			}
			return nil
		}
		if err := store.Complete(t.Context(), key, a.Token, []byte("a"), 12); err != nil {
			t.Errorf("%s: A completes late while the key is unclaimed: %v", kind, err)
		}
		if c, err := store.Claim(t.Context(), key, 14); err != nil || c.Outcome != dedup.Done || string(c.Result) != "a" {
			t.Errorf("%s: %+v, %v, want done", kind, c, err)
		}
		// In the opposite order, B has already claimed the key.
		key = dedup.Key("k2")
		if a, err = store.Claim(t.Context(), key, 1); err != nil {
			t.Fatal(err)
		}
		b, err := store.Claim(t.Context(), key, 12)
		if err != nil || b.Outcome != dedup.Claimed || b.Token <= a.Token {
			t.Fatalf("%+v, %v", b, err)
		}
		if err := store.Complete(t.Context(), key, a.Token, []byte("a"), 12); !errors.Is(err, dedup.ErrLost) {
			t.Errorf("%s: A completes after B claimed: %v, want ErrLost", kind, err)
		}
		if err := store.Complete(t.Context(), key, b.Token, []byte("b"), 14); err != nil {
			t.Errorf("%s: B completes within its lease: %v", kind, err)
		}
	}
}

// A slow durable write must not lose its claim merely because another consumer is looking up the
// key.
func TestClaimsHotLookupDuringCompletion(t *testing.T) {
	for kind, newHot := range hotTiers {
		for _, retryAt := range []dedup.Time{12, 16, 30} { // Complete extends A's claim until time 15
			key := dedup.Key("k")
			durable := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})}
			store := tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable,
				dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 100})
			a, err := store.Claim(t.Context(), key, 1) // expires at 11
			if err != nil {
				t.Fatal(err)
			}
			lookupStarted, resume := make(chan struct{}), make(chan struct{})
			answer := make(chan dedup.Claim, 1)
			durable.after = func(call string) error {
				if call != "complete" {
					return nil
				}
				durable.after = nil
				durable.before = func(call string) error { // C holds the hot claim and reads the durable tier
					if call == "peek" {
						close(lookupStarted)
						<-resume
					}
					return nil
				}
				answered := make(chan struct{})
				go func() {
					defer close(answered)
					c, err := store.Claim(context.Background(), key, retryAt)
					if err != nil {
						t.Error(err)
					}
					answer <- c
				}()
				select {
				case <-lookupStarted:
				case <-answered:
				}
				return nil
			}
			if err := store.Complete(t.Context(), key, a.Token, nil, 6); err != nil {
				t.Errorf("%s, a lookup of %d: A's completion: %v", kind, retryAt, err)
			}
			close(resume)
			if c := <-answer; c.Outcome == dedup.Claimed {
				t.Errorf("%s, a lookup of %d: %+v, want it in progress or done", kind, retryAt, c)
			}
			if c, err := store.Claim(t.Context(), key, retryAt+1); err != nil || c.Outcome != dedup.Done {
				t.Errorf("%s, after a lookup of %d: %+v, %v, want done", kind, retryAt, c, err)
			}
		}
	}
}

// After a rebalance, the new owner has the larger token. The first completion wins, and the second
// gets ErrLost.
func TestClaimsHotTwoInstances(t *testing.T) {
	for kind, newHot := range hotTiers {
		for _, zombieFirst := range []bool{false, true} {
			key := dedup.Key("k")
			durable := newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})
			instance := func() *dedup.TwoTier {
				return tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable,
					dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 100})
			}
			a, b := instance(), instance()
			zombie, err := a.Claim(t.Context(), key, 1)
			if err != nil {
				t.Fatal(err)
			}
			successor, err := b.Claim(t.Context(), key, 50)
			if err != nil || successor.Outcome != dedup.Claimed || successor.Token <= zombie.Token {
				t.Fatalf("%s: successor %+v, %v, want a token above %d", kind, successor, err, zombie.Token)
			}
			late := func() error { return a.Complete(t.Context(), key, zombie.Token, []byte("zombie"), 51) }
			valid := func() error { return b.Complete(t.Context(), key, successor.Token, []byte("successor"), 51) }
			first, second := valid, late
			if zombieFirst {
				first, second = late, valid
			}
			if err := first(); err != nil {
				t.Errorf("%s, zombie first %v: %v", kind, zombieFirst, err)
			}
			if err := second(); !errors.Is(err, dedup.ErrLost) {
				t.Errorf("%s, zombie first %v: the second completion: %v, want ErrLost", kind, zombieFirst, err)
			}
		}
	}
}

// A hot copy that Release could not remove must not keep the key claimed in the durable tier.
func TestReleaseWithStaleCopy(t *testing.T) {
	fast := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 100})}
	durable := newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})
	store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100})
	claim, err := store.Claim(t.Context(), dedup.Key("k"), 1)
	if err != nil {
		t.Fatal(err)
	}
	fast.before = failsOnce("release")
	if err := store.Release(t.Context(), dedup.Key("k"), claim.Token, 2); err != nil {
		t.Error(err)
	}
	if _, ok, _ := durable.Peek(t.Context(), dedup.Key("k"), 2); ok {
		t.Error("the key is still claimed in the durable tier")
	}
	if err := store.Release(t.Context(), dedup.Key("k"), claim.Token, 3); err != nil {
		t.Errorf("again: %v", err)
	}
	if again, err := store.Claim(t.Context(), dedup.Key("k"), 3); err != nil || again.Outcome != dedup.Claimed {
		t.Errorf("%+v, %v, want the key", again, err)
	}
}

// Rounding can keep a hot record alive after its durable result has expired. The delivery must
// then wait.
func TestMissingResult(t *testing.T) {
	const ms = dedup.Time(time.Millisecond)
	for _, claims := range bothClaims {
		lifetimes := dedup.Lifetimes{Lease: time.Millisecond, TTL: 2 * time.Millisecond}
		store := tiers(t, newRounding(t, lifetimes), newReference(t, lifetimes),
			dedup.TwoTierOptions{Claims: claims, HotTTL: lifetimes.TTL})
		guard := newGuard(t, store, dedup.FailClosed)
		guard.now = ms + 1
		receipt := func(context.Context, dedup.Token) ([]byte, error) { return []byte("receipt"), nil }
		deliver := func(effect dedup.Effect) (dedup.Verdict, string, error) {
			verdict, result, err := guard.Do(t.Context(), dedup.Key("k"), effect)
			return verdict, string(result), err
		}
		if verdict, result, err := deliver(receipt); verdict != dedup.Applied || result != "receipt" || err != nil {
			t.Fatalf("claims %s: %s, %q, %v", claims, verdict, result, err)
		}
		guard.now = 3*ms + 1
		if verdict, result, err := deliver(forbiddenEffect(t)); verdict != dedup.Skipped || result != "receipt" || err != nil {
			t.Errorf("claims %s: at the TTL's end: %s, %q, %v", claims, verdict, result, err)
		}
		guard.now++
		if verdict, result, err := deliver(forbiddenEffect(t)); verdict != dedup.Wait || result != "" ||
			!errors.Is(err, dedup.ErrInProgress) {
			t.Errorf("claims %s: after it: %s, %q, %v, want wait", claims, verdict, result, err)
		}
		if record, ok, err := store.Peek(t.Context(), dedup.Key("k"), guard.now); ok || err != nil {
			t.Errorf("claims %s: peek: %+v, %v", claims, record, err)
		}
		guard.now += 2 * ms
		if verdict, result, err := deliver(receipt); verdict != dedup.Applied || result != "receipt" || err != nil {
			t.Errorf("claims %s: later: %s, %q, %v", claims, verdict, result, err)
		}
	}
}

// Tokens must increase across a restart, although unfinished hot claims are lost.
func TestClaimsHotTokensAfterRestart(t *testing.T) {
	for kind, open := range map[string]func(dedup.Lifetimes) dedup.Cache{
		"table":     func(l dedup.Lifetimes) dedup.Cache { return newTable(t, l) },
		"reference": func(l dedup.Lifetimes) dedup.Cache { return newReference(t, l) },
	} {
		lifetimes := dedup.Lifetimes{Lease: time.Second, TTL: time.Minute}
		durable := newReference(t, dedup.Lifetimes{Lease: time.Second})
		now := dedup.Time(1_750_000_000_000_000_000)
		if kind == "table" {
			now = 1 << 41 // within the table's limit of 1 << 43
		}
		last := dedup.Token(0)
		for restart := range 5 {
			store := tiers(t, open(lifetimes), durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: lifetimes.TTL})
			for i := range 1000 {
				key := dedup.Key(fmt.Sprint(i % 100))
				claim, err := store.Claim(t.Context(), key, now)
				if err != nil || claim.Outcome != dedup.Claimed || claim.Token <= last {
					t.Fatalf("%s, start %d, claim %d: %+v, %v, want a token above %d", kind, restart, i, claim, err, last)
				}
				last = claim.Token
				if record, ok, err := store.Peek(t.Context(), key, now); err != nil || !ok || record.Token != last {
					t.Fatalf("%s: peek %+v, %v, %v", kind, record, ok, err)
				}
				now = now.Add(lifetimes.Lease + 1) // a crash followed by a takeover
			}
		}
		// The hot tier can also restart while the process keeps running.
		if kind == "reference" {
			fast := &replaced{Cache: open(lifetimes)}
			store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: lifetimes.TTL})
			for range 3 {
				claim, err := store.Claim(t.Context(), dedup.Key("k"), now)
				if err != nil || claim.Outcome != dedup.Claimed || claim.Token <= last {
					t.Fatalf("%+v, %v, want a token above %d", claim, err, last)
				}
				last = claim.Token
				fast.Cache = open(lifetimes)
				now++
			}
		}
	}
}

// replaced wraps a cache so that a test can swap in an empty one.
type replaced struct{ dedup.Cache }

// Concurrent first claims must have one winner per key, with a valid token.
func TestClaimsHotFirstClaims(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: time.Hour, TTL: time.Hour}
	for range 50 {
		store := tiers(t, newTable(t, lifetimes), newReference(t, lifetimes),
			dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: lifetimes.TTL})
		var group sync.WaitGroup
		var mu sync.Mutex
		won := map[int]int{}
		for range 8 {
			group.Go(func() {
				for i := range 4 {
					key := dedup.Key(fmt.Sprint(i))
					claim, err := store.Claim(t.Context(), key, 1<<40)
					if err != nil {
						t.Error(err)
						return
					}
					if claim.Outcome != dedup.Claimed {
						continue
					}
					if claim.Token < 1<<40 {
						t.Errorf("token %d", claim.Token)
					}
					if err := store.Complete(t.Context(), key, claim.Token, nil, 1<<40); err != nil {
						t.Errorf("complete %d with token %d: %v", i, claim.Token, err)
					}
					mu.Lock()
					won[i]++
					mu.Unlock()
				}
			})
		}
		group.Wait()
		for i := range 4 {
			if won[i] != 1 {
				t.Fatalf("key %d was claimed %d times", i, won[i])
			}
		}
	}
}
