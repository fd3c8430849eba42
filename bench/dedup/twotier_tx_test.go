package dedup_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

type inTransaction struct{ *dedup.Reference }

func (inTransaction) Transactional() bool { return true }

// A transactional store is rejected as a tier, because its completions may be rolled back.
func TestTransactionalTierIsRejected(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: 5, TTL: 5}
	for _, claims := range bothClaims {
		_, err := dedup.NewTwoTier(newReference(t, lifetimes), inTransaction{newReference(t, lifetimes)},
			dedup.TwoTierOptions{
				Claims: claims, HotTTL: 5,
			})
		if err == nil || !strings.Contains(err.Error(), "cannot be a tier") {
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
