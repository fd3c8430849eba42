package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A faulty cache asks a function before each call, and one after each call that was made,
// whether the caller gets an error instead.
type faulty struct {
	dedup.Cache
	before, after func(call string) error // nil is none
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

// once fails the first call of a name.
func failsOnce(name string) func(string) error {
	return func(call string) error {
		if call != name {
			return nil
		}
		name = ""
		return errDown
	}
}

// hots are the two kinds of hot tiers.
var hots = map[string]func(testing.TB, dedup.Lifetimes) dedup.Cache{
	"table":     func(t testing.TB, l dedup.Lifetimes) dedup.Cache { return newTable(t, l) },
	"reference": func(t testing.TB, l dedup.Lifetimes) dedup.Cache { return newReference(t, l) },
}

// TestFailOpenFreesOnlyItsOwn: two processes on a durable tier, which one of them cannot
// reach. It claims in its hot tier; whatever it does with that claim, and although the two
// tiers' numbers are equal, the other one's claim stays.
func TestFailOpenFreesOnlyItsOwn(t *testing.T) {
	for kind, newHot := range hots {
		for tokens := range 6 { // that the durable tier is ahead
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
				a := tiers(t, newHot(t, short), link, dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100, FailurePolicy: dedup.FailOpen})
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
						t.Errorf("%s: complete: %v, want that the durable tier does not have it", kind, err)
					}
				} else if err := a.Release(t.Context(), key, open.Token, 3); err != nil {
					t.Errorf("%s: release: %v", kind, err)
				}
				record, ok, err := durable.Peek(t.Context(), key, 4)
				if err != nil || !ok || record.Outcome != dedup.InProgress || record.Token != held.Token {
					t.Errorf("%s, %d tokens ahead, completes %v: the durable tier has %+v, %v, %v, want B's claim", kind, tokens, completes, record, ok, err)
				}
				if err := b.Complete(t.Context(), key, held.Token, []byte("b"), 5); err != nil {
					t.Errorf("%s: B completes within its lease: %v", kind, err)
				}
				if completes { // and now A learns that it was not alone
					if err := a.Complete(t.Context(), key, open.Token, []byte("a"), 6); err != nil && !errors.Is(err, dedup.ErrLost) {
						t.Error(err)
					}
					continue
				}
				if claim, err := a.Claim(t.Context(), key, 6); err != nil || claim.Outcome != dedup.Done || string(claim.Result) != "b" {
					t.Errorf("%s: A after the release: %+v, %v, want B's completion", kind, claim, err)
				}
			}
		}
	}
}

// TestFailOpenAfterOutage: a claim that was made without the durable tier is completed
// there once it is back, once, and is lost if another process has completed the key.
func TestFailOpenAfterOutage(t *testing.T) {
	for kind, newHot := range hots {
		for _, overtaken := range []bool{false, true} {
			key := dedup.Key("k")
			durable := &flaky{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})}
			store := tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable, dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100, FailurePolicy: dedup.FailOpen})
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
				if claim, err := store.Claim(t.Context(), key, now); err != nil || claim.Outcome != dedup.Done || string(claim.Result) != want {
					t.Errorf("%s, overtaken %v, at %d: %+v, %v, want done with %q", kind, overtaken, now, claim, err, want)
				}
			}
		}
	}
}

// TestFailOpenLostAnswer: the durable tier makes a claim and its answer is lost. The
// effect is applied under a claim of the hot tier, whose completion meets the claim that
// nobody knows of. It is told that the durable tier does not have it, the hot tier does,
// and nothing is applied again.
func TestFailOpenLostAnswer(t *testing.T) {
	for kind, newHot := range hots {
		durable := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000}), after: failsOnce("claim")}
		store := tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable, dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100, FailurePolicy: dedup.FailOpen})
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
		for _, now := range []dedup.Time{5, 50, 100} { // in the lease of the lost claim, and after it
			guard.now = now
			guard.want("k", dedup.Skipped, never(t))
		}
		// Completing again, when that claim is over, makes up for it.
		if err := store.Complete(t.Context(), dedup.Key("k"), token, nil, 100); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
		guard.now = 500
		guard.want("k", dedup.Skipped, never(t))
	}
}

// TestClaimsHotLateCompletion: a completion after the lease, while somebody asks for the
// key before it is written: the first of the two has the key, and the other one waits.
func TestClaimsHotLateCompletion(t *testing.T) {
	for kind, newHot := range hots {
		key := dedup.Key("k")
		durable := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})}
		store := tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 100})
		a, err := store.Claim(t.Context(), key, 1) // until 11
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
			t.Errorf("%s: A completes late, and nobody has the key: %v", kind, err)
		}
		if c, err := store.Claim(t.Context(), key, 14); err != nil || c.Outcome != dedup.Done || string(c.Result) != "a" {
			t.Errorf("%s: %+v, %v, want done", kind, c, err)
		}
		// The other order: B has the key by then.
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

// TestClaimsHotLookIsNoClaim: a completion within the lease, whose durable write takes
// until long after it, while somebody looks the key up. Nobody else was told that it is
// theirs, so it is not lost.
func TestClaimsHotLookIsNoClaim(t *testing.T) {
	for kind, newHot := range hots {
		for _, asks := range []dedup.Time{12, 16, 30} { // A holds the key again until 15
			key := dedup.Key("k")
			durable := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})}
			store := tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 100})
			a, err := store.Claim(t.Context(), key, 1) // until 11
			if err != nil {
				t.Fatal(err)
			}
			looking, goOn := make(chan struct{}), make(chan struct{})
			answer := make(chan dedup.Claim, 1)
			durable.after = func(call string) error {
				if call != "complete" {
					return nil
				}
				durable.after = nil
				durable.before = func(call string) error { // C has the hot claim and looks
					if call == "peek" {
						close(looking)
						<-goOn
					}
					return nil
				}
				answered := make(chan struct{})
				go func() {
					defer close(answered)
					c, err := store.Claim(context.Background(), key, asks)
					if err != nil {
						t.Error(err)
					}
					answer <- c
				}()
				select {
				case <-looking:
				case <-answered:
				}
				return nil
			}
			if err := store.Complete(t.Context(), key, a.Token, nil, 6); err != nil {
				t.Errorf("%s, a look at %d: A's completion: %v", kind, asks, err)
			}
			close(goOn)
			if c := <-answer; c.Outcome == dedup.Claimed {
				t.Errorf("%s, a look at %d: %+v, want it in progress or done", kind, asks, c)
			}
			if c, err := store.Claim(t.Context(), key, asks+1); err != nil || c.Outcome != dedup.Done {
				t.Errorf("%s, after a look at %d: %+v, %v, want done", kind, asks, c, err)
			}
		}
	}
}

// TestClaimsHotTwoInstances: a consumer that was thrown out of its group and its heir in
// another process have different tokens, the heir the larger one, so that a receiver can
// refuse the other; the first completion counts, and the second is told.
func TestClaimsHotTwoInstances(t *testing.T) {
	for kind, newHot := range hots {
		for _, zombieFirst := range []bool{false, true} {
			key := dedup.Key("k")
			durable := newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})
			instance := func() *dedup.TwoTier {
				return tiers(t, newHot(t, dedup.Lifetimes{Lease: 10, TTL: 100}), durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 100})
			}
			a, b := instance(), instance()
			zombie, err := a.Claim(t.Context(), key, 1)
			if err != nil {
				t.Fatal(err)
			}
			successor, err := b.Claim(t.Context(), key, 50)
			if err != nil || successor.Outcome != dedup.Claimed || successor.Token <= zombie.Token {
				t.Fatalf("%s: heir %+v, %v, want a token above %d", kind, successor, err, zombie.Token)
			}
			late := func() error { return a.Complete(t.Context(), key, zombie.Token, []byte("zombie"), 51) }
			valid := func() error { return b.Complete(t.Context(), key, successor.Token, []byte("heir"), 51) }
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

// TestClaimsHotFailOpen: a claim that the durable tier made while the hot one was down
// has a number that a claim of the hot tier has too. They are two claims: the second to
// complete has lost, and neither gives back the other's.
func TestClaimsHotFailOpen(t *testing.T) {
	for kind, newHot := range hots {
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
				store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 100, FailurePolicy: dedup.FailOpen})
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

// TestTokensAreOfOneTier: a tier whose own tokens are so large that they could be taken
// for those of the other one is refused, and holds nothing.
func TestTokensAreOfOneTier(t *testing.T) {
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

// TestReleaseSaysWhatStays: where the hot tier keeps the copy of a claim that is given
// back, the consumers of this process wait for its lease. Under FailClosed that is an
// error, and the same call gives it back.
func TestReleaseSaysWhatStays(t *testing.T) {
	for _, policy := range []dedup.FailurePolicy{dedup.FailClosed, dedup.DurableOnly, dedup.FailOpen} {
		fast := &faulty{Cache: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 100})}
		durable := newReference(t, dedup.Lifetimes{Lease: 10, TTL: 1000})
		store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 100, FailurePolicy: policy})
		claim, err := store.Claim(t.Context(), dedup.Key("k"), 1)
		if err != nil {
			t.Fatal(err)
		}
		fast.before = failsOnce("release")
		if err := store.Release(t.Context(), dedup.Key("k"), claim.Token, 2); errors.Is(err, errDown) != (policy == dedup.FailClosed) {
			t.Errorf("%s: %v", policy, err)
		}
		if _, ok, _ := durable.Peek(t.Context(), dedup.Key("k"), 2); ok {
			t.Errorf("%s: the durable tier holds the key", policy)
		}
		if err := store.Release(t.Context(), dedup.Key("k"), claim.Token, 3); err != nil {
			t.Errorf("%s: again: %v", policy, err)
		}
		if again, err := store.Claim(t.Context(), dedup.Key("k"), 3); err != nil || again.Outcome != dedup.Claimed {
			t.Errorf("%s: %+v, %v, want the key", policy, again, err)
		}
	}
}

// TestResultGone: the hot tier rounds ends up and knows a completion for a little longer
// than the durable one, which has its result. Until both agree the delivery waits: it
// neither goes without the result nor is it an error.
func TestResultGone(t *testing.T) {
	const ms = dedup.Time(time.Millisecond)
	for _, claims := range bothClaims {
		lifetimes := dedup.Lifetimes{Lease: time.Millisecond, TTL: 2 * time.Millisecond}
		store := tiers(t, newRounding(t, lifetimes), newReference(t, lifetimes), dedup.TwoTierOptions{Claims: claims, HotTTL: lifetimes.TTL})
		guard := newGuard(t, store, dedup.FailClosed)
		guard.now = ms + 1
		receipt := func(context.Context, dedup.Token) ([]byte, error) { return []byte("receipt"), nil }
		match := func(effect dedup.Effect) (dedup.Verdict, string, error) {
			verdict, result, err := guard.DoMatching(t.Context(), dedup.Key("k"), []byte("10 EUR"), effect)
			return verdict, string(result), err
		}
		if verdict, result, err := match(receipt); verdict != dedup.Applied || result != "receipt" || err != nil {
			t.Fatalf("claims %s: %s, %q, %v", claims, verdict, result, err)
		}
		guard.now = 3*ms + 1
		if verdict, result, err := match(never(t)); verdict != dedup.Skipped || result != "receipt" || err != nil {
			t.Errorf("claims %s: at the TTL's end: %s, %q, %v", claims, verdict, result, err)
		}
		guard.now++
		if verdict, result, err := match(never(t)); verdict != dedup.Wait || result != "" || !errors.Is(err, dedup.ErrInProgress) {
			t.Errorf("claims %s: after it: %s, %q, %v, want wait", claims, verdict, result, err)
		}
		if record, ok, err := store.Peek(t.Context(), dedup.Key("k"), guard.now); ok || err != nil {
			t.Errorf("claims %s: peek: %+v, %v", claims, record, err)
		}
		guard.now += 2 * ms
		if verdict, result, err := match(receipt); verdict != dedup.Applied || result != "receipt" || err != nil {
			t.Errorf("claims %s: later: %s, %q, %v", claims, verdict, result, err)
		}
	}
}
