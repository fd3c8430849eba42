package postgres

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// migrateLock is the advisory lock ID of [Store.Migrate], "ksdedup" in ASCII.
const migrateLock = 0x6b_73_64_65_64_75_70

// Migrate creates the table, index and sequence if they do not exist. Several processes may call
// it concurrently.
func (s *Store) Migrate(ctx context.Context) error {
	err := pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		// Concurrent CREATE IF NOT EXISTS statements can fail, so serialise them.
		if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock($1)", int64(migrateLock)); err != nil {
			return err
		}
		for _, statement := range s.sql.migrate {
			if _, err := tx.Exec(ctx, statement); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return s.explain("migrate", err)
	}
	return nil
}

// maxSweepBatch keeps each sweep transaction within tens of milliseconds.
const maxSweepBatch = 10_000

// Sweep deletes the expired completions and returns their number. It deletes the oldest first, 10,000 per
// transaction. Several processes may sweep concurrently.
//
// It never deletes an unfinished claim. That row is the only evidence that its effect may have been applied, and it
// may belong to a store with a longer TTL that shares the table.
func (s *Store) Sweep(ctx context.Context, now dedup.Time) (deleted int, err error) {
	for {
		n, err := s.sweepBatch(ctx, now, maxSweepBatch)
		deleted += n
		if err != nil || n < maxSweepBatch {
			return deleted, err
		}
	}
}

func (s *Store) sweepBatch(ctx context.Context, now dedup.Time, limit int) (deleted int, err error) {
	tag, err := s.db.Exec(ctx, s.sql.sweep, int64(limit), s.clock(now))
	if err != nil {
		return 0, s.explain("sweep", err)
	}
	return int(tag.RowsAffected()), nil
}

// Identity returns the ID of the table; see [dedup.Identity]. It is kept in the row with the empty key.
func (s *Store) Identity(ctx context.Context) (string, error) {
	var id []byte
	err := s.db.QueryRow(ctx, s.sql.readIdentity).Scan(&id)
	if errors.Is(err, pgx.ErrNoRows) {
		err = s.db.QueryRow(ctx, s.sql.createIdentity, []byte(rand.Text())).Scan(&id)
	}
	if err != nil {
		return "", s.explain("read the identity", err)
	}
	return "postgres:" + string(id), nil
}
