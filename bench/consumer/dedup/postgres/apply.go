package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// An Effect makes its changes through tx, so they commit atomically with the claim. External calls
// cannot be rolled back and need a [dedup.Guard] instead.
type Effect = func(ctx context.Context, tx pgx.Tx, token dedup.Token) (result []byte, err error)

// Apply claims key, runs effect and records the completion in one transaction. It returns Applied
// or Skipped after the commit. Otherwise it returns Wait with [dedup.ErrInProgress], the effect's
// error, [dedup.ErrAborted] or a database error. If the connection breaks during the commit, the next delivery finds
// out whether it succeeded.
//
// All consumers must use the same clock, normally [dedup.Now].
func (s *Store) Apply(
	ctx context.Context, key dedup.Key, clock func() dedup.Time, effect Effect,
) (dedup.Verdict, []byte, error) {
	if s.Transactional() {
		return dedup.Wait, nil, errors.New("postgres: Apply cannot run in a transaction of the caller: use a dedup.Guard")
	}
	tx, err := s.pool.Begin(ctx)
	if err != nil {
		return dedup.Wait, nil, fmt.Errorf("%w: %w", dedup.ErrStoreDown, s.explain("begin", err))
	}
	finish := func(end func(context.Context) error) error { // commits or rolls back even if ctx is cancelled
		after, cancel := context.WithTimeout(context.WithoutCancel(ctx), dedup.FinishTimeout)
		defer cancel()
		return end(after)
	}
	defer func() { _ = finish(tx.Rollback) }() // no effect after a commit
	guard, err := dedup.NewGuard(s.InTx(tx), dedup.FailClosed, clock)
	if err != nil {
		return dedup.Wait, nil, err
	}
	verdict, result, err := guard.Do(ctx, key, func(ctx context.Context, token dedup.Token) ([]byte, error) {
		result, err := effect(ctx, tx, token)
		if err == nil && tx.Conn().PgConn().TxStatus() == 'E' { // The completion would fail as if the store were down.
			err = dedup.ErrAborted
		}
		return result, err
	})
	if verdict != dedup.Applied && verdict != dedup.Skipped {
		return dedup.Wait, nil, err
	}
	if commitErr := finish(tx.Commit); commitErr != nil {
		return dedup.Wait, nil, errors.Join(fmt.Errorf("%w: %w", dedup.ErrStoreDown, s.explain("commit", commitErr)), err)
	}
	return verdict, result, err
}
