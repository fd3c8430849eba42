package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"sync"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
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

// A fallback claim in one process must never free another process's durable claim, even if their
// token numbers match.
func TestFailOpenReleasesOnlyOwnClaim(t *testing.T) {
	for kind, newHot := range hotTiers {
		for tokens := range 6 { // how far the durable tier's token counter is ahead of the hot tier's
			for _, completes := range []bool{false, true} {
				key := dedup.Key("k")
				durable := newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})
				for i := range tokens {
					if _, err := durable.Claim(t.Context(), dedup.Key(fmt.Sprint("other", i)), 1); err != nil {
						t.Fatal(err)
					}
				}
				link := &flaky{Cache: durable}
				short := dedup.Lifetimes{Lease: 10, TTL: 100}
				a := tiers(t, newHot(t, short), link,
					dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100, FailurePolicy: dedup.FailOpen})
				b := tiers(t, newHot(t, short), durable, dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100})
				if _, err := a.Claim(t.Context(), dedup.Key("warm"), 1); err != nil { // A has seen a token of the durable tier
					t.Fatal(err)
				}
				held, err := b.Claim(t.Context(), key, 2)
				if err != nil || held.Outcome != dedup.Claimed {
					t.Fatalf("%+v, %v", held, err)
				}
				link.down.Store(true)
				open, err := a.Claim(t.Context(), key, 2)
				if err != nil || open.Outcome != dedup.Claimed || open.Token == held.Token {
					t.Fatalf("%s: %+v, %v, want a claim with a token that is not %d", kind, open, err, held.Token)
				}
				link.down.Store(false)
				if completes {
					err := a.Complete(t.Context(), key, open.Token, []byte("a"), 3)
					if err == nil || errors.Is(err, dedup.ErrLost) {
						t.Errorf("%s: Complete = %v, want an error that the durable tier was not updated", kind, err)
					}
				} else if err := a.Release(t.Context(), key, open.Token, 3); err != nil {
					t.Errorf("%s: release: %v", kind, err)
				}
				record, ok, err := durable.Peek(t.Context(), key, 4)
				if err != nil || !ok || record.Outcome != dedup.InProgress || record.Token != held.Token {
					t.Errorf("%s, %d tokens ahead, completes %v: the durable tier has %+v, %v, %v, want B's claim",
						kind, tokens, completes, record, ok, err)
				}
				if err := b.Complete(t.Context(), key, held.Token, []byte("b"), 5); err != nil {
					t.Errorf("%s: B completes within its lease: %v", kind, err)
				}
				if completes { // A now learns that its claim was lost
					if err := a.Complete(t.Context(), key, open.Token, []byte("a"), 6); err != nil && !errors.Is(err, dedup.ErrLost) {
						t.Error(err)
					}
					continue
				}
				if claim, err := a.Claim(t.Context(), key, 6); err != nil || claim.Outcome != dedup.Done ||
					string(claim.Result) != "b" {
					t.Errorf("%s: A after the release: %+v, %v, want B's completion", kind, claim, err)
				}
			}
		}
	}
}

// A fallback claim can be completed after the outage, unless another process completed the key
// first.
func TestFailOpenAfterOutage(t *testing.T) {
	for kind, newHot := range hotTiers {
		for _, overtaken := range []bool{false, true} {
			key := dedup.Key("k")
			durable := &flaky{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})}
			store := tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable,
				dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100, FailurePolicy: dedup.FailOpen})
			durable.down.Store(true)
			claim, err := store.Claim(t.Context(), key, 1)
			if err != nil || claim.Outcome != dedup.Claimed {
				t.Fatalf("%+v, %v", claim, err)
			}
			durable.down.Store(false)
			if overtaken {
				other, err := durable.Cache.Claim(t.Context(), key, 2)
				if err != nil {
					t.Fatal(err)
				}
				if err := durable.Cache.Complete(t.Context(), key, other.Token, []byte("other"), 2); err != nil {
					t.Fatal(err)
				}
			}
			for range 2 { // the same call again changes nothing
				err = store.Complete(t.Context(), key, claim.Token, []byte("own"), 3)
				if overtaken != errors.Is(err, dedup.ErrLost) || !overtaken && err != nil {
					t.Errorf("%s, overtaken %v: %v", kind, overtaken, err)
				}
			}
			want := "own"
			if overtaken {
				want = "other"
			}
			for now := dedup.Time(4); now < 1000; now += 90 {
				if claim, err := store.Claim(t.Context(), key, now); err != nil || claim.Outcome != dedup.Done ||
					string(claim.Result) != want {
					t.Errorf("%s, overtaken %v, at %d: %+v, %v, want done with %q", kind, overtaken, now, claim, err, want)
				}
			}
		}
	}
}

// A durable claim succeeds but its response is lost, so the effect runs under a fallback claim.
// Complete then reports an error, and the hot tier prevents a duplicate.
func TestFailOpenLostResponse(t *testing.T) {
	for kind, newHot := range hotTiers {
		durable := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000}), after: failsOnce("claim")}
		store := tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable,
			dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100, FailurePolicy: dedup.FailOpen})
		guard := newGuard(t, store, dedup.FailOpen)
		guard.now = 1
		var token dedup.Token
		verdict, _, err := guard.Do(t.Context(), dedup.Key("k"), func(_ context.Context, got dedup.Token) ([]byte, error) {
			token = got
			return nil, nil
		})
		if verdict != dedup.Unprotected || err == nil {
			t.Errorf("%s: %s, %v, want unprotected with the reason", kind, verdict, err)
		}
		for _, now := range []dedup.Time{5, 50, 100} { // during and after the lease of the lost claim
			guard.now = now
			guard.want("k", dedup.Skipped, forbiddenEffect(t))
		}
		// Complete succeeds once the orphaned claim has expired.
		if err := store.Complete(t.Context(), dedup.Key("k"), token, nil, 100); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
		guard.now = 500
		guard.want("k", dedup.Skipped, forbiddenEffect(t))
	}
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

// A hot claim and a fallback claim with the same number must be treated as different claims.
func TestClaimsHotFailOpen(t *testing.T) {
	for kind, newHot := range hotTiers {
		for ahead := range 6 {
			for _, releases := range []bool{false, true} {
				key := dedup.Key("k")
				durable := newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})
				for i := range ahead {
					if _, err := durable.Claim(t.Context(), dedup.Key(fmt.Sprint("other", i)), 1); err != nil {
						t.Fatal(err)
					}
				}
				fast := &flaky{Cache: newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100})}
				store := tiers(t, fast, durable,
					dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 100, FailurePolicy: dedup.FailOpen})
				a, err := store.Claim(t.Context(), key, 1)
				if err != nil {
					t.Fatal(err)
				}
				fast.down.Store(true)
				b, err := store.Claim(t.Context(), key, 2)
				if err != nil || b.Outcome != dedup.Claimed || b.Token == a.Token {
					t.Fatalf("%s: %+v, %v, want another claim than %d", kind, b, err, a.Token)
				}
				fast.down.Store(false)
				if releases {
					if err := store.Release(t.Context(), key, a.Token, 3); err != nil {
						t.Error(err)
					}
				} else if err := store.Complete(t.Context(), key, a.Token, nil, 3); !errors.Is(err, dedup.ErrLost) {
					t.Errorf("%s, %d ahead: A completes: %v, want ErrLost since B has the key", kind, ahead, err)
				}
				if c, err := store.Claim(t.Context(), key, 4); err != nil || c.Outcome != dedup.InProgress || c.Token != b.Token {
					t.Errorf("%s, %d ahead: %+v, %v, want B's claim", kind, ahead, c, err)
				}
				if err := store.Complete(t.Context(), key, b.Token, []byte("b"), 4); err != nil {
					t.Errorf("%s, %d ahead: B completes: %v", kind, ahead, err)
				}
				if c, err := store.Claim(t.Context(), key, 5); err != nil || c.Outcome != dedup.Done || string(c.Result) != "b" {
					t.Errorf("%s, %d ahead: %+v, %v, want done by B", kind, ahead, c, err)
				}
			}
		}
	}
}

// A tier whose tokens reach the fallback bit is rejected.
func TestOversizedTokens(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: 10, TTL: 100}
	large := dedup.Record{Outcome: dedup.InProgress, Token: 1 << 62, Expires: 1}
	for _, claims := range bothClaims {
		fast, durable := newReference(t, lifetimes), newReference(t, lifetimes)
		of := map[dedup.Claims]*dedup.Reference{dedup.ClaimsHot: fast, dedup.ClaimsDurable: durable}[claims]
		if err := of.Remember(t.Context(), dedup.Key("large"), large, 0); err != nil {
			t.Fatal(err)
		}
		store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: claims, HotTTL: 100})
		if claim, err := store.Claim(t.Context(), dedup.Key("k"), 0); err == nil {
			t.Errorf("claims %s: %+v", claims, claim)
		}
	}
}

// Under FailClosed, Release reports a hot copy that it could not remove, and can be repeated.
func TestReleaseReportsStaleCopy(t *testing.T) {
	for _, policy := range []dedup.FailurePolicy{dedup.FailClosed, dedup.DurableOnly, dedup.FailOpen} {
		fast := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 100})}
		durable := newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})
		store := tiers(t, fast, durable,
			dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100, FailurePolicy: policy})
		claim, err := store.Claim(t.Context(), dedup.Key("k"), 1)
		if err != nil {
			t.Fatal(err)
		}
		fast.before = failsOnce("release")
		if err := store.Release(t.Context(), dedup.Key("k"), claim.Token, 2); errors.Is(err,
			errDown) != (policy == dedup.FailClosed) {
			t.Errorf("%s: %v", policy, err)
		}
		if _, ok, _ := durable.Peek(t.Context(), dedup.Key("k"), 2); ok {
			t.Errorf("%s: the key is still claimed in the durable tier", policy)
		}
		if err := store.Release(t.Context(), dedup.Key("k"), claim.Token, 3); err != nil {
			t.Errorf("%s: again: %v", policy, err)
		}
		if again, err := store.Claim(t.Context(), dedup.Key("k"), 3); err != nil || again.Outcome != dedup.Claimed {
			t.Errorf("%s: %+v, %v, want the key", policy, again, err)
		}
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
