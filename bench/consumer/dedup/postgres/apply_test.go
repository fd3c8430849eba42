package postgres_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
)

func at(now dedup.Time) func() dedup.Time { return func() dedup.Time { return now } }

func paymentEffect(payment dedup.Key) postgres.Effect {
	return func(ctx context.Context, tx pgx.Tx, token dedup.Token) ([]byte, error) {
		_, err := tx.Exec(ctx, "insert into ledger (payment) values ($1)", []byte(payment))
		return []byte("receipt"), err
	}
}

// The effect commits with its claim. A failed effect leaves neither, and its own error is
// returned.
func TestApply(t *testing.T) {
	ctx := t.Context()
	store, pool := open(t, lifetimes)
	ledger := newLedger(t, pool)

	refused := errors.New("no such account")
	verdict, _, err := store.Apply(ctx, key(1), at(0),
		func(ctx context.Context, tx pgx.Tx, _ dedup.Token) ([]byte, error) {
			if _, err := paymentEffect(key(1))(ctx, tx, 0); err != nil {
				return nil, err
			}
			return nil, refused
		})
	if verdict != dedup.Wait || !errors.Is(err, refused) || ledger.charges(key(1)) != 0 {
		t.Errorf("refused: %s, %v, %d charges", verdict, err, ledger.charges(key(1)))
	}
	verdict, _, err = store.Apply(ctx, key(1), at(0), func(ctx context.Context, tx pgx.Tx, _ dedup.Token) ([]byte, error) {
		_, err := tx.Exec(ctx, "insert into nowhere values (1)") // aborts the transaction
		return nil, err
	})
	if verdict != dedup.Wait || err == nil || contains(err, "25P02") || contains(err, "release failed") ||
		!contains(err, "42P01") {
		t.Errorf("aborted: %s, %v, want the effect's error alone", verdict, err)
	}
	verdict, _, err = store.Apply(ctx, key(1), at(0), func(ctx context.Context, tx pgx.Tx, _ dedup.Token) ([]byte, error) {
		_, _ = tx.Exec(ctx, "insert into nowhere values (1)")
		return nil, nil // the effect ignores the error
	})
	if verdict != dedup.Wait || !errors.Is(err, dedup.ErrAborted) || errors.Is(err, dedup.ErrStoreDown) {
		t.Errorf("aborted and not noticed: %s, %v, want wait", verdict, err)
	}
	for i, want := range []dedup.Verdict{dedup.Applied, dedup.Skipped, dedup.Skipped} {
		verdict, receipt, err := store.Apply(ctx, key(1), at(dedup.Time(i)), paymentEffect(key(1)))
		if verdict != want || err != nil || string(receipt) != "receipt" || ledger.charges(key(1)) != 1 {
			t.Errorf("delivery %d: %s with %q, %v, %d charges, want %s", i, verdict, receipt, err, ledger.charges(key(1)), want)
		}
	}

	// Cancellation after the effect has started must not prevent the commit.
	cancelCtx, cancel := context.WithCancel(ctx)
	verdict, _, err = store.Apply(cancelCtx, key(2), at(0),
		func(ctx context.Context, tx pgx.Tx, token dedup.Token) ([]byte, error) {
			defer cancel()
			return paymentEffect(key(2))(ctx, tx, token)
		})
	if verdict != dedup.Applied || err != nil || ledger.charges(key(2)) != 1 {
		t.Errorf("caller goes: %s, %v", verdict, err)
	}

	// Deferred constraints fail at the commit: nothing is acknowledged.
	if _, err := pool.Exec(ctx, "create table once (payment bytea unique deferrable initially deferred)"); err != nil {
		t.Fatal(err)
	}
	verdict, receipt, err := store.Apply(ctx, key(3), at(0),
		func(ctx context.Context, tx pgx.Tx, _ dedup.Token) ([]byte, error) {
			_, err := tx.Exec(ctx, "insert into once values ('x'), ('x')")
			return []byte("receipt"), err
		})
	if verdict != dedup.Wait || receipt != nil || !contains(err, "23505") {
		t.Errorf("commit fails: %s with %q, %v", verdict, receipt, err)
	}
	if _, ok, err := store.Peek(ctx, key(3), 0); ok || err != nil {
		t.Errorf("claim exists after a failed commit: %v", err)
	}

	tx, err := pool.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	if verdict, _, err := store.InTx(tx).Apply(ctx, key(4), at(0), paymentEffect(key(4))); verdict != dedup.Wait ||
		err == nil {
		t.Errorf("within a transaction: %s, %v", verdict, err)
	}
}

// A second consumer waits for the first transaction, even beyond the lease, and then skips or
// applies.
func TestApplyWaitsForConcurrentTx(t *testing.T) {
	ctx := t.Context()
	store, pool := open(t, dedup.Lifetimes{Lease: 50 * time.Millisecond, TTL: time.Hour})
	ledger := newLedger(t, pool)
	for i, commit := range []bool{true, false} {
		tx, _, err := charge(ctx, store, pool, key(i), dedup.Now())
		if err != nil {
			t.Fatal(err)
		}
		verdicts := make(chan dedup.Verdict)
		go func() {
			verdict, _, err := store.Apply(ctx, key(i), dedup.Now, paymentEffect(key(i)))
			if err != nil {
				t.Error(err)
			}
			verdicts <- verdict
		}()
		time.Sleep(100 * time.Millisecond)
		end, want := tx.Rollback, dedup.Applied
		if commit {
			end, want = tx.Commit, dedup.Skipped
		}
		if err := end(ctx); err != nil {
			t.Fatal(err)
		}
		if verdict := <-verdicts; verdict != want || ledger.charges(key(i)) != 1 {
			t.Errorf("commit %v: %s, %d charges, want %s and 1", commit, verdict, ledger.charges(key(i)), want)
		}
	}
}

func TestApplyInProgressIsAnError(t *testing.T) {
	store, _ := open(t, dedup.Lifetimes{Lease: 10})
	claim(t, store, key(1), 0, dedup.Claimed)
	verdict, _, err := store.Apply(t.Context(), key(1), at(1), paymentEffect(key(1)))
	if verdict != dedup.Wait || !errors.Is(err, dedup.ErrInProgress) {
		t.Errorf("got %s, %v; want wait and ErrInProgress", verdict, err)
	}
}
