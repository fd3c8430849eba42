package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

var errDown = errors.New("connection refused")

// A flaky store logs its calls and can be taken down.
type flaky struct {
	dedup.Cache
	name  string
	down  atomic.Bool
	calls *[]string // nil for concurrent tests
	while func()    // optional hook that runs during a call
}

func (f *flaky) call(name string) error {
	if f.calls != nil {
		*f.calls = append(*f.calls, f.name+" "+name)
	}
	if f.while != nil {
		f.while()
	}
	if f.down.Load() {
		return errDown
	}
	return nil
}

func (f *flaky) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if err := f.call("claim"); err != nil {
		return dedup.Claim{}, err
	}
	return f.Cache.Claim(ctx, key, now)
}

func (f *flaky) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	if err := f.call("complete"); err != nil {
		return err
	}
	return f.Cache.Complete(ctx, key, token, result, now)
}

func (f *flaky) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if err := f.call("release"); err != nil {
		return err
	}
	return f.Cache.Release(ctx, key, token, now)
}

func (f *flaky) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if err := f.call("peek"); err != nil {
		return dedup.Record{}, false, err
	}
	return f.Cache.Peek(ctx, key, now)
}

func (f *flaky) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	if err := f.call("remember"); err != nil {
		return err
	}
	return f.Cache.Remember(ctx, key, record, now)
}

func (f *flaky) Forget(ctx context.Context, key dedup.Key) error {
	if err := f.call("forget"); err != nil {
		return err
	}
	return f.Cache.Forget(ctx, key)
}

// An unset failure policy is an error that lists the choices.
func TestFailurePolicyIsRequired(t *testing.T) {
	store := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})
	var unset dedup.FailurePolicy
	if err := unset.Validate(); err == nil {
		t.Error("the zero policy passed validation")
	}
	if _, err := dedup.NewGuard(store, unset, dedup.Now); err == nil {
		t.Error("NewGuard accepted a missing failure policy")
	}
	for text, policy := range map[string]dedup.FailurePolicy{"fail-open": dedup.FailOpen, "fail-closed": dedup.FailClosed} {
		if err := policy.Validate(); err != nil || policy.String() != text {
			t.Errorf("%q is %s, %v", text, policy, err)
		}
		if out, err := policy.MarshalText(); err != nil || string(out) != text {
			t.Errorf("%q is written as %q, %v", text, out, err)
		}
	}
	if _, err := unset.MarshalText(); err == nil {
		t.Error("marshalling the zero policy succeeded, want an error")
	}
	if _, err := dedup.NewGuard(store, 9, dedup.Now); err == nil {
		t.Error("policy 9 is accepted")
	}
	if _, err := dedup.NewGuard(nil, dedup.FailOpen, dedup.Now); err == nil {
		t.Error("a nil store was accepted")
	}
	if _, err := dedup.NewGuard(store, dedup.FailOpen, nil); err == nil {
		t.Error("a nil clock was accepted")
	}
}

// If the store fails before the effect, the failure policy applies. If it fails after the effect,
// the message is acknowledged and an error is returned.
func TestGuardStoreDown(t *testing.T) {
	for _, row := range []struct {
		policy  dedup.FailurePolicy
		effects int
		verdict dedup.Verdict
	}{
		{dedup.FailOpen, 1, dedup.Unprotected},
		{dedup.FailClosed, 0, dedup.Wait},
	} {
		t.Run(row.policy.String(), func(t *testing.T) {
			store := &flaky{Cache: newReference(t, dedup.Lifetimes{Lease: 5, TTL: 100})}
			guard := newGuard(t, store, row.policy)
			store.down.Store(true)
			effects := 0
			verdict, result, err := guard.Do(t.Context(), dedup.Key("p1"),
				func(_ context.Context, token dedup.Token) ([]byte, error) {
					effects++
					if token != 0 {
						t.Errorf("token %d without a claim", token)
					}
					return []byte("ch_1"), nil
				})
			if effects != row.effects || verdict != row.verdict {
				t.Errorf("%d effects, %s, want %d, %s", effects, verdict, row.effects, row.verdict)
			}
			if !errors.Is(err, dedup.ErrStoreDown) || !errors.Is(err, errDown) {
				t.Errorf("error %v, want ErrStoreDown and its cause", err)
			}
			if row.effects == 1 && string(result) != "ch_1" {
				t.Errorf("result %q", result)
			}
			store.down.Store(false)
			// Failing open left no record, so the effect is applied again.
			guard.want("p1", dedup.Applied, successfulEffect(func() { effects++ }))
			if want := row.effects + 1; effects != want {
				t.Errorf("%d effects after the outage, want %d", effects, want)
			}

			verdict, result, err = guard.Do(t.Context(), dedup.Key("p2"), func(context.Context, dedup.Token) ([]byte, error) {
				store.down.Store(true)
				return []byte("ch_2"), nil
			})
			if verdict != dedup.Unprotected || string(result) != "ch_2" || !errors.Is(err, dedup.ErrStoreDown) ||
				!errors.Is(err, errDown) {
				t.Errorf("down after the effect: %s with %q, %v, want unprotected and an error", verdict, result, err)
			}
			store.down.Store(false)

			failed := errors.New("refused")
			verdict, _, err = guard.Do(t.Context(), dedup.Key("p3"), func(context.Context, dedup.Token) ([]byte, error) {
				store.down.Store(true)
				return nil, failed
			})
			if verdict != dedup.Wait || !errors.Is(err, failed) || !errors.Is(err, errDown) {
				t.Errorf("down after a failed effect: %s, %v, want wait and both errors", verdict, err)
			}
			verdict, _, err = guard.Do(t.Context(), dedup.Key("p4"),
				func(context.Context, dedup.Token) ([]byte, error) { return nil, failed })
			if verdict != dedup.Wait || (row.policy == dedup.FailOpen) != errors.Is(err, failed) || !errors.Is(err, errDown) {
				t.Errorf("failed effect while down: %s, %v", verdict, err)
			}
		})
	}
}

// While one tier is down, the test claims a new key, a key completed in both tiers and a key whose
// completion is only in the durable tier. It also completes an earlier claim.
func TestTwoTierDown(t *testing.T) {
	const claimed, done, refused = "claimed", "done", "error"
	type answers struct{ fresh, both, durableOnly string }
	for _, row := range []struct {
		claims   dedup.Claims
		down     string
		want     answers
		complete string // outcome of completing an earlier claim
	}{
		{dedup.ClaimsDurable, "hot", answers{claimed, done, done}, "recorded"},
		{dedup.ClaimsDurable, "durable", answers{refused, done, refused}, refused},
		{dedup.ClaimsDurable, "both", answers{refused, refused, refused}, refused},
		{dedup.ClaimsHot, "hot", answers{refused, refused, refused}, "recorded"},
		{dedup.ClaimsHot, "durable", answers{refused, done, refused}, refused},
		{dedup.ClaimsHot, "both", answers{refused, refused, refused}, refused},
	} {
		t.Run(fmt.Sprintf("claims=%s/down=%s", row.claims, row.down), func(t *testing.T) {
			lifetimes := dedup.Lifetimes{Lease: 50, TTL: 100}
			fast := &flaky{Cache: newReference(t, lifetimes)}
			durable := &flaky{Cache: newReference(t, lifetimes)}
			store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: row.claims, HotTTL: 100})
			finish := func(key string) {
				t.Helper()
				claim, err := store.Claim(t.Context(), dedup.Key(key), 0)
				if err != nil || claim.Outcome != dedup.Claimed {
					t.Fatalf("%s: %+v, %v", key, claim, err)
				}
				if err := store.Complete(t.Context(), dedup.Key(key), claim.Token, []byte(key), 0); err != nil {
					t.Fatal(err)
				}
			}
			finish("both")
			finish("durable")
			if err := fast.Forget(t.Context(), dedup.Key("durable")); err != nil {
				t.Fatal(err)
			}
			held, err := store.Claim(t.Context(), dedup.Key("held"), 0)
			if err != nil {
				t.Fatal(err)
			}

			fast.down.Store(row.down != "durable")
			durable.down.Store(row.down != "hot")
			for key, want := range map[string]string{"fresh": row.want.fresh, "both": row.want.both,
				"durable": row.want.durableOnly} {
				claim, err := store.Claim(t.Context(), dedup.Key(key), 1)
				got := claim.Outcome.String()
				if err != nil {
					got = refused
					if !errors.Is(err, errDown) {
						t.Errorf("%s: error %v does not wrap its cause", key, err)
					}
				}
				if got != want {
					t.Errorf("claim of %s: %s (%v), want %s", key, got, err, want)
				}
				if want == done && string(claim.Result) != key {
					t.Errorf("claim of %s: result %q", key, claim.Result)
				}
				if want == claimed { // a second local consumer must not also win
					if again, err := store.Claim(t.Context(), dedup.Key(key), 1); err != nil || again.Outcome != dedup.InProgress ||
						again.Token != claim.Token {
						t.Errorf("second claim of %s: %+v, %v, want in progress", key, again, err)
					}
				}
			}

			err = store.Complete(t.Context(), dedup.Key("held"), held.Token, []byte("r"), 2)
			if (row.complete == "recorded") != (err == nil) || err != nil && !errors.Is(err, errDown) {
				t.Errorf("complete: %v, want it %s", err, row.complete)
			}
			fast.down.Store(false)
			durable.down.Store(false)
			if claim, err := store.Claim(t.Context(), dedup.Key("fresh"), 3); row.want.fresh == refused &&
				(err != nil || claim.Outcome != dedup.Claimed) {
				t.Errorf("key is still claimed after a claim failed during the outage: %+v, %v", claim, err)
			}
			record, ok, err := store.Peek(t.Context(), dedup.Key("held"), 3)
			if err != nil {
				t.Fatal(err)
			}
			isDone := ok && record.Outcome == dedup.Done
			switch row.complete {
			case "recorded":
				record, _, _ := durable.Peek(t.Context(), dedup.Key("held"), 3)
				if record.Outcome != dedup.Done {
					t.Errorf("the durable tier has %+v", record)
				}
			case refused:
				if isDone {
					t.Errorf("key is done although Complete failed: %+v", record)
				}
			}
			// Repeating the completion records it.
			if err := store.Complete(t.Context(), dedup.Key("held"), held.Token, []byte("r"), 3); err != nil {
				t.Errorf("complete after the outage: %v", err)
			}
			if record, ok, _ := durable.Peek(t.Context(), dedup.Key("held"), 3); !ok || record.Outcome != dedup.Done {
				t.Errorf("the durable tier has %+v after the outage", record)
			}
		})
	}
}

// Neither a lost claim nor a cancelled context counts as an outage.
func TestTwoTierLostClaimIsNotOutage(t *testing.T) {
	for _, claims := range []dedup.Claims{dedup.ClaimsDurable, dedup.ClaimsHot} {
		lifetimes := dedup.Lifetimes{Lease: 2, TTL: 100}
		fast := &flaky{Cache: newReference(t, lifetimes)}
		durable := &flaky{Cache: newReference(t, lifetimes)}
		store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: claims, HotTTL: 100})
		zombie, _ := store.Claim(t.Context(), dedup.Key("k"), 0)
		successor, err := store.Claim(t.Context(), dedup.Key("k"), 3)
		if err != nil || successor.Outcome != dedup.Claimed || !successor.TookOver {
			t.Fatalf("%s: successor %+v, %v", claims, successor, err)
		}
		if err := store.Complete(t.Context(), dedup.Key("k"), zombie.Token, nil, 3); !errors.Is(err, dedup.ErrLost) {
			t.Errorf("%s: %v, want ErrLost", claims, err)
		}
		if claims == dedup.ClaimsDurable { // the lost claim must be detected even while the hot tier is down
			fast.down.Store(true)
			if err := store.Complete(t.Context(), dedup.Key("k"), zombie.Token, nil, 3); !errors.Is(err, dedup.ErrLost) {
				t.Errorf("%s without hot tier: %v, want ErrLost", claims, err)
			}
			fast.down.Store(false)
		}
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if claim, err := store.Claim(gone, dedup.Key("new"), 3); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: claim after cancellation: %+v, %v", claims, claim, err)
		}
		// Cancellation during the durable call must not leave a claim.
		cancellable, cancel := context.WithCancel(t.Context())
		durable.while = cancel
		if claim, err := store.Claim(cancellable, dedup.Key("new"), 3); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: claim cancelled in flight: %+v, %v", claims, claim, err)
		}
		durable.while = nil
		if claim, err := store.Claim(t.Context(), dedup.Key("new"), 3); err != nil || claim.Outcome != dedup.Claimed {
			t.Errorf("%s: a cancelled caller holds the key: %+v, %v", claims, claim, err)
		}
	}
}

// callsOf returns the tier calls made during do.
func callsOf(calls *[]string, do func()) []string {
	*calls = nil
	do()
	return slices.Clone(*calls)
}
