package postgres

import (
	"context"
	"fmt"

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

// Sweep deletes up to limit expired records, or all if limit is 0, and returns their number. It
// deletes the oldest first, 10,000 per transaction. Several processes may sweep concurrently. See
// [dedup.Lifetimes.Sweepable] for unfinished claims.
func (s *Store) Sweep(ctx context.Context, now dedup.Time, limit int) (deleted int, err error) {
	if limit < 0 {
		return 0, fmt.Errorf("sweep limit %d for table %s: must be positive, or 0 for all", limit, s.name)
	}
	for limit == 0 || deleted < limit {
		batch := maxSweepBatch
		if limit > 0 {
			batch = min(batch, limit-deleted)
		}
		tag, err := s.db.Exec(ctx, s.sql.sweep, int64(batch), s.clock(now), int64(s.Retention()))
		if err != nil {
			return deleted, s.explain("sweep", err)
		}
		n := int(tag.RowsAffected())
		deleted += n
		if n < batch {
			break
		}
	}
	return deleted, nil
}
