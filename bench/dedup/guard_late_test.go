package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A slow store claims immediately but delays its response.
type slow struct {
	dedup.Store
	during  func()
	ownTime dedup.Time // offset of the store's own clock
	lease   time.Duration
}

func (s *slow) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	claim, err := s.Store.Claim(ctx, key, now)
	if claim.Outcome == dedup.Claimed {
		s.during()
		claim.Lease = s.lease
		claim.Expires = claim.Expires.Add(time.Duration(s.ownTime))
	}
	return claim, err
}

// An effect starts only if half the lease remains. Otherwise the claim is released.
func TestGuardLate(t *testing.T) {
	const lease = 10
	for _, row := range []struct {
		name    string
		took    dedup.Time
		ownTime dedup.Time
		applied bool
	}{
		{"at once", 0, 0, true},
		{"half the lease", 5, 0, true},
		{"over half the lease", 6, 0, false},
		{"the whole lease", 10, 0, false},
		{"longer than the lease", 11, 0, false},
		{"half the lease, clock ahead", 5, 1000, true},
		{"over half the lease, clock ahead", 6, 1000, false},
		{"half the lease, clock behind", 5, -90, true},
		{"longer than the lease, clock behind", 11, -90, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			store := &slow{Store: newReference(t, dedup.Lifetimes{Lease: lease, TTL: 100}), ownTime: row.ownTime}
			if row.ownTime != 0 {
				store.lease = lease
			}
			guard := newGuard(t, store, dedup.FailClosed)
			guard.now = 100
			store.during = func() { guard.now += row.took }
			effects := 0
			verdict, _, err := guard.Do(t.Context(), dedup.Key("p1"), successfulEffect(func() { effects++ }))
			if row.applied {
				if verdict != dedup.Applied || err != nil || effects != 1 {
					t.Errorf("%s, %v, %d effects, want applied", verdict, err, effects)
				}
				return
			}
			if verdict != dedup.Wait || !errors.Is(err, dedup.ErrLate) || effects != 0 {
				t.Errorf("%s, %v, %d effects, want wait and ErrLate", verdict, err, effects)
			}
			store.during = func() {}
			guard.want("p1", dedup.Applied, successfulEffect(func() { effects++ })) // the claim was released, so no wait is needed
			if effects != 1 {
				t.Errorf("%d effects", effects)
			}
		})
	}
}

// A late claim must not release the claim of a consumer that has taken over.
func TestGuardLateKeepsNewerClaim(t *testing.T) {
	reference := newReference(t, dedup.Lifetimes{Lease: 10, TTL: 100})
	store := &slow{Store: reference}
	guard := newGuard(t, store, dedup.FailClosed)
	var successor dedup.Claim
	store.during = func() {
		guard.now += 11
		var err error
		if successor, err = reference.Claim(t.Context(), dedup.Key("p1"), guard.now); err != nil ||
			successor.Outcome != dedup.Claimed {
			t.Fatal(successor, err)
		}
	}
	if verdict, _, err := guard.Do(t.Context(), dedup.Key("p1"), forbiddenEffect(t)); verdict != dedup.Wait ||
		!errors.Is(err, dedup.ErrLate) {
		t.Errorf("%s, %v, want wait and ErrLate", verdict, err)
	}
	if record, ok, err := reference.Peek(t.Context(), dedup.Key("p1"), guard.now); !ok || err != nil ||
		record.Token != successor.Token || record.Outcome != dedup.InProgress {
		t.Errorf("%+v, %v, %v, want the successor's claim", record, ok, err)
	}
}

// Cancellation during Claim must leave neither an effect nor a claim.
func TestGuardCancelledDuringClaim(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	store := &slow{Store: newReference(t, dedup.Lifetimes{Lease: 10, TTL: 100}), during: cancel}
	guard := newGuard(t, store, dedup.FailOpen)
	if verdict, _, err := guard.Do(ctx, dedup.Key("p1"), forbiddenEffect(t)); verdict != dedup.Wait ||
		!errors.Is(err, context.Canceled) {
		t.Errorf("got %s, %v; want Wait and the context error", verdict, err)
	}
	guard.want("p1", dedup.Applied, successfulEffect(func() {}))
}

// The guard's policy applies to whatever the tiers cannot answer.
func TestGuardOverTwoTiers(t *testing.T) {
	for policy, unanswered := range map[dedup.FailurePolicy]dedup.Verdict{
		dedup.FailClosed: dedup.Wait, dedup.FailOpen: dedup.Unprotected,
	} {
		for _, row := range []struct {
			claims      dedup.Claims
			down        string
			fresh, done dedup.Verdict
		}{
			{dedup.ClaimsDurable, "hot", dedup.Applied, dedup.Skipped},
			{dedup.ClaimsDurable, "durable", unanswered, dedup.Skipped},
			{dedup.ClaimsDurable, "both", unanswered, unanswered},
			{dedup.ClaimsHot, "hot", unanswered, unanswered},
			{dedup.ClaimsHot, "durable", unanswered, dedup.Skipped},
			{dedup.ClaimsHot, "both", unanswered, unanswered},
		} {
			t.Run(fmt.Sprintf("%s/claims=%s/down=%s", policy, row.claims, row.down), func(t *testing.T) {
				p := newPair(t, row.claims)
				guard := newGuard(t, p.TwoTier, policy)
				guard.want("done", dedup.Applied, successfulEffect(func() {}))
				p.hot.down.Store(row.down != "durable")
				p.durable.down.Store(row.down != "hot")
				for key, want := range map[string]dedup.Verdict{"fresh": row.fresh, "done": row.done} {
					applied := false
					verdict, _, err := guard.Do(t.Context(), dedup.Key(key), successfulEffect(func() { applied = true }))
					if verdict != want || applied != (want == dedup.Applied || want == dedup.Unprotected) {
						t.Errorf("%s: %s (%v), applied %v, want %s", key, verdict, err, applied, want)
					}
					if failed := want == unanswered; errors.Is(err, errDown) != failed || errors.Is(err, dedup.ErrStoreDown) != failed {
						t.Errorf("%s: %s with error %v", key, verdict, err)
					}
				}
			})
		}
	}
}
