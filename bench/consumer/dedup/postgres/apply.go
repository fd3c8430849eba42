package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// An Effect is what must happen once and is made in the database, with tx alone: it
// commits together with its claim, or neither does. An effect elsewhere, such as a call
// to a bank, is not undone with tx and belongs under a [dedup.Guard] outside of it.
type Effect func(ctx context.Context, tx pgx.Tx, token dedup.Token) (result []byte, err error)

// Apply applies the effect of a delivery in a transaction of its own, unless it was
// applied before: it claims, applies, completes and commits, and returns what became of
// the delivery once that is certain. The verdict is Applied or Skipped, or Wait where
// nothing is committed, and in the last case the error says why: somebody else is at it
// ([dedup.ErrInProgress]), the effect's own error, or a failed commit. If the connection broke during the
// commit it may have happened; the next delivery finds out.
//
// The clock is that of all consumers of the store: [dedup.Now] in programs.
func (s *Store) Apply(ctx context.Context, key dedup.Key, clock func() dedup.Time, effect Effect) (dedup.Verdict, []byte, error) {
	if s.Transactional() {
		return dedup.Wait, nil, errors.New("postgres: apply in a transaction of the caller: it could not commit: use a dedup.Guard, and commit")
	}
	tx, err := s.db.Begin(ctx)
	if err != nil {
		return dedup.Wait, nil, fmt.Errorf("%w: %w", dedup.ErrStoreDown, s.explain("begin", err))
	}
	finish := func(end func(context.Context) error) error { // also if the caller is going
		after, cancel := context.WithTimeout(context.WithoutCancel(ctx), dedup.FinishTimeout)
		defer cancel()
		return end(after)
	}
	defer func() { _ = finish(tx.Rollback) }() // what is committed stays
	guard, err := dedup.NewGuard(s.InTx(tx), dedup.FailClosed, clock)
	if err != nil {
		return dedup.Wait, nil, err
	}
	verdict, result, err := guard.Do(ctx, key, func(ctx context.Context, token dedup.Token) ([]byte, error) {
		return effect(ctx, tx, token)
	})
	if verdict != dedup.Applied && verdict != dedup.Skipped {
		return dedup.Wait, nil, err
	}
	if commitErr := finish(tx.Commit); commitErr != nil {
		return dedup.Wait, nil, errors.Join(fmt.Errorf("%w: %w", dedup.ErrStoreDown, s.explain("commit", commitErr)), err)
	}
	return verdict, result, err
}
