package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/keyspread/keyspread/bench/dedup"
)

// MaxTransactions returns how many calls of [Store.Transact] run at a time. They leave one connection of the pool free,
// if it has several. Otherwise effects that also query the pool would wait for each other.
func (s *Store) MaxTransactions() int { return max(1, int(s.pool.Stat().MaxConns())-1) }

// Transact records keys as done and runs effect in one transaction, so that the changes made through tx are committed
// once per key within the TTL. It adds two round trips to those of the effect, for any number of keys. External calls
// cannot be rolled back and need a [dedup.Guard] instead.
//
// Keys may repeat. Fresh holds, in ascending order, the index of the first occurrence of each key that is not done.
// If all keys are done, effect is not called. The context limits only the wait for a connection and the claim.
// The claim and the commit or rollback can each take [dedup.FinishTimeout].
//
// The transaction must end within the lease. Otherwise the server or another caller may close its connection, so that
// a frozen process does not keep its keys.
//
// A nil error means that all keys are done. An invalid key is returned as it is, and so is the error of effect, unless
// a conflict or an outage replaces that error. Any other error matches one of these:
//
//   - [dedup.ErrInProgress]: another consumer holds a key, or the server reported a lock timeout, a deadlock or a
//     serialization failure, also to the effect. Try again. The effect's lock_timeout defaults to one second.
//   - [dedup.ErrAborted]: the effect ignored a failed statement, left rows open, tried to end the transaction, or
//     violated a deferred constraint.
//   - [dedup.ErrStoreDown]: the server, a pooler or the connection failed, also under a statement of the effect,
//     whatever the effect then returned. If that happened during the commit, the next call finds out whether the commit
//     succeeded. Failures that a record can cause are left to the effect: an ended context, statement_timeout, a bad
//     argument, an expired lease, or pg_terminate_backend on a server that stays up.
func (s *Store) Transact(
	ctx context.Context, keys []dedup.Key, now dedup.Time, effect func(tx Tx, fresh []int) error,
) error {
	return s.transact(ctx, &claimSet{keys: keys}, now, effect)
}

// TransactWithResult is like [Store.Transact], but stores a result with the fresh keys. In the same round trip, it
// finds the keys that were done with another result, and returns those results by key.
func (s *Store) TransactWithResult(
	ctx context.Context, keys []dedup.Key, result []byte, now dedup.Time, effect func(tx Tx, fresh []int) error,
) (others map[string][]byte, err error) {
	set := claimSet{keys: keys, result: append([]byte(nil), result...), others: map[string][]byte{}} // Empty becomes NULL.
	return set.others, s.transact(ctx, &set, now, effect)
}

// A claimSet is what one transaction claims.
type claimSet struct {
	keys   []dedup.Key
	result []byte
	others map[string][]byte // receives the results that differ, unless it is nil
}

func (s *Store) transact(ctx context.Context, set *claimSet, now dedup.Time, effect func(tx Tx, fresh []int) error) error {
	if s.Transactional() {
		return errors.New("postgres: Transact cannot run in a transaction of the caller: use a dedup.Guard")
	}
	for _, key := range set.keys {
		if err := dedup.CheckKey(key); err != nil {
			return err
		}
	}
	if err := s.transactions.Acquire(ctx, 1); err != nil {
		return s.transactError("acquire a connection", err)
	}
	defer s.transactions.Release(1)
	ctx, cancel := context.WithTimeout(ctx, dedup.FinishTimeout)
	defer cancel()
	pooled, err := s.pool.Acquire(ctx)
	if err != nil {
		return s.transactError("acquire a connection", err)
	}
	defer pooled.Release()
	conn := pooled.Conn()
	defer rollBack(ctx, conn)

	began := time.Now()
	fresh, err := s.begin(ctx, conn, set, now)
	if err != nil || len(fresh) == 0 {
		return err
	}
	tx := &effectTx{conn: conn}
	effectErr := tx.run(effect, fresh)
	if outage := s.findOutage(ctx, tx, effectErr, began); outage != nil {
		// The cause is not wrapped, because the effect may have returned the same value.
		return fmt.Errorf("%w: %v", dedup.ErrStoreDown, s.explain("run the handler", outage))
	}
	if err := s.checkEffect(conn.PgConn(), effectErr, tx.failure); err != nil {
		return err
	}
	return s.commit(ctx, conn)
}

// begin starts the transaction and claims the keys in one round trip.
func (s *Store) begin(ctx context.Context, conn *pgx.Conn, set *claimSet, now dedup.Time) (fresh []int, err error) {
	first := make(map[string]int, len(set.keys))
	distinct := make([][]byte, 0, len(set.keys))
	for i, key := range set.keys {
		if _, seen := first[string(key)]; !seen {
			first[string(key)] = i
			distinct = append(distinct, key)
		}
	}
	slices.SortFunc(distinct, bytes.Compare) // Claims in the same order cannot deadlock.

	var (
		batch       pgx.Batch
		key, result []byte
		done, held  bool
		run         int64
	)
	batch.Queue("BEGIN")
	batch.Queue(limitSQL, s.leaseMilliseconds())
	batch.Queue(declareGuardSQL)
	claim := batch.Queue(s.sql.claimAsDone, distinct, s.clock(now), int64(s.Retention()), set.result)
	claim.Query(func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, []any{&key, &done, &run}, func() error {
			s.runs.see(run)
			fresh = append(fresh, first[string(key)])
			held = held || !done
			return nil
		})
		return err
	})
	if set.others != nil {
		batch.Queue(s.sql.otherResults, distinct, set.result).Query(func(rows pgx.Rows) error {
			_, err := pgx.ForEachRow(rows, []any{&key, &result}, func() error {
				set.others[string(key)] = bytes.Clone(result)
				return nil
			})
			return err
		})
	}
	batch.Queue(restoreLockTimeoutSQL)
	err = conn.SendBatch(ctx, &batch).Close()

	switch {
	case sqlState(err) == lockNotAvailable:
		rollBack(ctx, conn)
		if _, err := conn.Exec(ctx, terminateOverdueSQL); err != nil {
			return nil, fmt.Errorf("%w (%v)", dedup.ErrInProgress, s.explain("end overdue transactions", err))
		}
		return nil, fmt.Errorf("postgres: claim in table %s: a transaction holds a lock: %w", s.name, dedup.ErrInProgress)
	case err != nil:
		return nil, s.transactError("claim", err)
	case held:
		return nil, fmt.Errorf("postgres: claim in table %s: %w", s.name, dedup.ErrInProgress)
	}
	slices.Sort(fresh)
	return fresh, nil
}

// leaseMilliseconds rounds the lease up, within the range of a Postgres timeout.
func (s *Store) leaseMilliseconds() int32 {
	return int32(min((s.lifetimes.Lease-1)/time.Millisecond+1, math.MaxInt32))
}

// checkEffect returns nil if the transaction can be committed. Failure is the error that failed it, if any.
func (s *Store) checkEffect(conn *pgconn.PgConn, effectErr, failure error) error {
	switch {
	case isConflict(failure):
		return s.transactError("run the handler", failure)
	case isConflict(effectErr):
		return s.transactError("run the handler", effectErr)
	case isRefusedCommit(failure):
		return errEnded
	case effectErr != nil:
		return effectErr
	case conn.IsClosed():
		return fmt.Errorf("%w: a statement lost the connection: return its error", dedup.ErrAborted)
	case conn.IsBusy():
		return fmt.Errorf("%w: the handler left a result open: close rows and batches, and scan each row",
			dedup.ErrAborted)
	case conn.TxStatus() == txIdle:
		return errEnded
	case conn.TxStatus() != txOpen:
		return fmt.Errorf("%w: a statement failed (SQLSTATE %s): return its error, or use a savepoint",
			dedup.ErrAborted, sqlState(failure))
	}
	return nil
}

func (s *Store) commit(ctx context.Context, conn *pgx.Conn) error {
	err := finish(ctx, conn, commitSQL)
	switch {
	case err == nil:
		return nil
	case sqlState(err) == invalidCursorName: // The effect began another transaction, which lacks the claims.
		return errEnded
	case isRejection(err):
		return fmt.Errorf("%w: a deferred constraint or trigger refused the commit: correct the data: %w",
			dedup.ErrAborted, err)
	}
	return s.transactError("commit", err)
}

// rollBack ends the transaction, if there is one. If that fails, the pool closes the connection, which also ends it.
func rollBack(ctx context.Context, conn *pgx.Conn) {
	if conn.PgConn().TxStatus() != txIdle {
		_ = finish(ctx, conn, "ROLLBACK")
	}
}

// finish runs sql even if ctx has been cancelled.
func finish(ctx context.Context, conn *pgx.Conn, sql string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dedup.FinishTimeout)
	defer cancel()
	_, err := conn.Exec(ctx, sql)
	return err
}

// transactError describes an error that the records did not cause. It does not wrap a conflict, so that the caller
// cannot mistake it for a failure of the effect.
func (s *Store) transactError(verb string, err error) error {
	if isConflict(err) {
		return fmt.Errorf("postgres: %s: conflict with another transaction (SQLSTATE %s): %w",
			verb, sqlState(err), dedup.ErrInProgress)
	}
	return fmt.Errorf("%w: %w", dedup.ErrStoreDown, s.explain(verb, err))
}

// SQLSTATE codes (PostgreSQL manual, appendix A).
const (
	missingStatement     = "26000"
	invalidCursorName    = "34000"
	serializationFailure = "40001"
	deadlockDetected     = "40P01"
	duplicateStatement   = "42P05"
	lockNotAvailable     = "55P03"
	adminShutdown        = "57P01"
)

// serverClasses are the SQLSTATE classes that describe the server rather than the data: connection exception,
// transaction rollback, insufficient resources, object not in prerequisite state, operator intervention, system error
// and internal error.
var serverClasses = []string{"08", "40", "53", "55", "57", "58", "XX"}

// sqlState returns the code of a server error, or "" for any other error.
func sqlState(err error) string {
	if server, ok := errors.AsType[*pgconn.PgError](err); ok {
		return server.Code
	}
	return ""
}

func isConflict(err error) bool {
	code := sqlState(err)
	return code == serializationFailure || code == deadlockDetected || code == lockNotAvailable
}

// isRejection reports whether a working server refused the data of a transaction.
func isRejection(err error) bool {
	server, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || server.SeverityUnlocalized != "ERROR" {
		return false
	}
	return !slices.ContainsFunc(serverClasses, func(class string) bool { return strings.HasPrefix(server.Code, class) })
}

// isRefusedCommit reports whether err comes from the cursor of declareGuardSQL.
func isRefusedCommit(err error) bool {
	server, ok := errors.AsType[*pgconn.PgError](err)
	return ok && strings.Contains(server.Message, guardSetting)
}
