package dedup_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

type inTransaction struct{ *dedup.Reference }

func (inTransaction) Transactional() bool { return true }

// A transactional store is rejected as a tier, because its completions may be rolled back.
func TestTransactionalTierIsRejected(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: 5, TTL: 5}
	for _, claims := range bothClaims {
		_, err := dedup.NewTwoTier(newReference(t, lifetimes), inTransaction{newReference(t, lifetimes)},
			dedup.TwoTierOptions{
				Claims: claims, HotTTL: 5, Promotion: dedup.PromotionRefreshes, FailurePolicy: dedup.FailClosed,
			})
		if err == nil || !strings.Contains(err.Error(), "DoInTx") {
			t.Errorf("claims %s: %v", claims, err)
		}
	}
}

// In a transaction, a guard cannot fail open and must not report an effect that will be rolled
// back as applied.
func TestGuardInTransaction(t *testing.T) {
	reference := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})
	if _, err := dedup.NewGuard(inTransaction{reference}, dedup.FailOpen, dedup.Now); err == nil {
		t.Error("fail-open is accepted")
	}
	store := &aborted{inTransaction: inTransaction{reference}}
	guard := newGuard(t, store, dedup.FailClosed)
	refused := errors.New("insert refused")
	verdict, _, err := guard.Do(t.Context(), dedup.Key("p1"), func(context.Context, dedup.Token) ([]byte, error) {
		store.failed = true
		return nil, refused
	})
	if verdict != dedup.Wait || !errors.Is(err, refused) || errors.Is(err, errDown) {
		t.Errorf("got %s, %v; want Wait and only the effect's error", verdict, err)
	}
	store.failed = false
	verdict, _, err = guard.Do(t.Context(), dedup.Key("p2"), successfulEffect(func() { store.failed = true }))
	if verdict != dedup.Wait || !errors.Is(err, errDown) {
		t.Errorf("completion failed in the transaction: %s, %v, want wait", verdict, err)
	}
}

// aborted rejects all calls after a failure, like a Postgres transaction.
type aborted struct {
	inTransaction
	failed bool
}

func (a *aborted) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	if a.failed {
		return errDown
	}
	return a.inTransaction.Complete(ctx, key, token, result, now)
}

func (a *aborted) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if a.failed {
		return errDown
	}
	return a.inTransaction.Release(ctx, key, token, now)
}

// The hot tier caches only committed completions, whatever the transaction reports.
func TestDoInTx(t *testing.T) {
	const key = "p1"
	p := newPair(t, dedup.ClaimsDurable)
	now := dedup.Time(0)
	do := func(transaction func(context.Context) (dedup.Verdict, []byte, error)) (dedup.Verdict, string, error) {
		verdict, result, err := p.DoInTx(t.Context(), dedup.Key(key), now, transaction)
		return verdict, string(result), err
	}
	wantText := func(verdict dedup.Verdict, err error) func(context.Context) (dedup.Verdict, []byte, error) {
		return func(context.Context) (dedup.Verdict, []byte, error) { return verdict, []byte("unused"), err }
	}
	inHot := func() bool {
		_, ok, err := p.hotReference.Peek(t.Context(), dedup.Key(key), now)
		if err != nil {
			t.Fatal(err)
		}
		return ok
	}
	failed := errors.New("commit failed")
	for name, row := range map[string]struct {
		transaction func(context.Context) (dedup.Verdict, []byte, error)
		want        error
	}{
		"rolled back but reported as applied":   {wantText(dedup.Applied, nil), dedup.ErrNotCommitted},
		"commit failed but reported as applied": {wantText(dedup.Applied, failed), failed},
		"waits":                                 {wantText(dedup.Wait, nil), dedup.ErrInProgress},
		"failed":                                {wantText(dedup.Wait, failed), failed},
		"no verdict":                            {wantText(0, failed), failed},
	} {
		verdict, result, err := do(row.transaction)
		if verdict != dedup.Wait || result != "" || !errors.Is(err, row.want) || inHot() {
			t.Errorf("%s: %s with %q, %v, in the hot tier: %v", name, verdict, result, err, inHot())
		}
	}
	commits := func(context.Context) (dedup.Verdict, []byte, error) {
		claim, err := p.durable.Claim(t.Context(), dedup.Key(key), now)
		if err != nil || claim.Outcome == dedup.Done {
			return dedup.Skipped, claim.Result, err
		}
		return dedup.Applied, []byte("r"), p.durable.Complete(t.Context(), dedup.Key(key), claim.Token, []byte("r"), now)
	}
	if verdict, result, err := do(commits); verdict != dedup.Applied || result != "r" || err != nil || !inHot() {
		t.Errorf("committed: %s with %q, %v, in the hot tier: %v", verdict, result, err, inHot())
	}
	calls := callsOf(&p.calls, func() {
		if verdict, result, err := do(wantText(dedup.Wait, failed)); verdict != dedup.Skipped || result != "r" || err != nil {
			t.Errorf("again: %s with %q, %v", verdict, result, err)
		}
	})
	if len(calls) != 1 || calls[0] != "hot peek" {
		t.Errorf("a duplicate calls %v, want the hot tier alone", calls)
	}
	// After the hot TTL, the record is promoted again.
	now = 7
	if verdict, result, err := do(commits); verdict != dedup.Skipped || result != "r" || err != nil || !inHot() {
		t.Errorf("later: %s with %q, %v, in the hot tier: %v", verdict, result, err, inHot())
	}

	if verdict, _, err := newPair(t, dedup.ClaimsHot).DoInTx(t.Context(), dedup.Key(key), 0,
		commits); verdict != dedup.Wait || err == nil {
		t.Errorf("ClaimsHot: %s, %v", verdict, err)
	}
	if verdict, _, err := p.DoInTx(t.Context(), nil, 0, commits); verdict != dedup.Wait || err == nil {
		t.Errorf("no key: %s, %v", verdict, err)
	}
}

// The failure policy applies to the hot tier. A durable read failure after the commit does not
// change the verdict.
func TestDoInTxDown(t *testing.T) {
	for policy, want := range map[dedup.FailurePolicy]dedup.Verdict{
		dedup.FailClosed: dedup.Wait, dedup.DurableOnly: dedup.Applied, dedup.FailOpen: dedup.Applied,
	} {
		p := newPair(t, dedup.ClaimsDurable, func(o *dedup.TwoTierOptions) { o.FailurePolicy = policy })
		commits := func(context.Context) (dedup.Verdict, []byte, error) {
			return dedup.Applied, nil, p.durable.Complete(t.Context(), dedup.Key("p1"), 1, nil, 0)
		}
		p.hot.down.Store(true)
		if verdict, _, err := p.DoInTx(t.Context(), dedup.Key("p1"), 0, commits); verdict != want ||
			(want == dedup.Wait) != errors.Is(err, errDown) {
			t.Errorf("%s without the hot tier: %s, %v, want %s", policy, verdict, err, want)
		}
		p.hot.down.Store(false)
		thenDown := func(context.Context) (dedup.Verdict, []byte, error) {
			p.durable.down.Store(true)
			return dedup.Applied, nil, nil
		}
		if verdict, _, err := p.DoInTx(t.Context(), dedup.Key("p2"), 0, thenDown); verdict != dedup.Applied || err != nil {
			t.Errorf("%s, durable tier down after the commit: %s, %v", policy, verdict, err)
		}
		if _, ok, _ := p.hotReference.Peek(t.Context(), dedup.Key("p2"), 0); ok {
			t.Errorf("%s: the hot tier cached an unverified completion", policy)
		}
	}
}

func TestDoInTxWaitIsAnError(t *testing.T) {
	p := newPair(t, dedup.ClaimsDurable)
	stale := dedup.Record{Outcome: dedup.Done, Token: 1, Expires: 5, HasResult: true}
	if err := p.hotReference.Remember(t.Context(), dedup.Key("only in the hot tier"), stale, 0); err != nil {
		t.Fatal(err)
	}
	waits := func(context.Context) (dedup.Verdict, []byte, error) { return dedup.Wait, nil, nil }
	for _, key := range []string{"new", "only in the hot tier"} {
		verdict, _, err := p.DoInTx(t.Context(), dedup.Key(key), 0, waits)
		if verdict != dedup.Wait || !errors.Is(err, dedup.ErrInProgress) {
			t.Errorf("%s: got %s, %v; want wait and ErrInProgress", key, verdict, err)
		}
	}
}
