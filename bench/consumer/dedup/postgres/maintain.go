package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// migrateLock is the advisory lock of [Store.Migrate]: any number that nobody else
// uses; this one is the name of the package in ASCII.
const migrateLock = 0x6b_73_64_65_64_75_70

// Migrate makes the table, its index and its sequence where they are not there yet.
// Several processes may call it at once.
func (s *Store) Migrate(ctx context.Context) error {
	err := pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		// IF NOT EXISTS alone fails if two processes find nothing at the same time.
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
		return s.explain("make", err)
	}
	return nil
}

// sweepMax is how many rows a sweep deletes in one transaction, which takes some tens
// of milliseconds.
const sweepMax = 10_000

// Sweep deletes expired records, at most limit of them, or all if limit is 0, the oldest
// first, and returns how many it deleted. Each transaction deletes 10,000 at most, so
// that it is short; a context that ends stops the sweep between two, and what was deleted
// stays deleted. Several processes may sweep at once.
// An unfinished claim is kept for the TTL after its lease ends; see [dedup.Lifetimes.Sweepable].
//
// The space is used again after the next vacuum. A table that is swept each hour
// holds up to an hour's records more than those alive.
func (s *Store) Sweep(ctx context.Context, now dedup.Time, limit int) (deleted int, err error) {
	if limit < 0 {
		return 0, fmt.Errorf("sweep at most %d records of table %s: give a limit above 0, or 0 for all", limit, s.name)
	}
	for limit == 0 || deleted < limit {
		batch := sweepMax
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

// Sizes is what the table takes on disk, in bytes.
type Sizes struct {
	Records int64 // rows alive or expired, not yet swept
	Heap    int64 // the table itself, with long results
	Indexes int64
}

// Measure counts the records and reads the size of the table. It scans the table.
func (s *Store) Measure(ctx context.Context) (Sizes, error) {
	var sizes Sizes
	err := s.db.QueryRow(ctx, `SELECT count(*), pg_table_size($1::text::regclass), pg_indexes_size($1::text::regclass) FROM `+s.name, s.name).
		Scan(&sizes.Records, &sizes.Heap, &sizes.Indexes)
	if err != nil {
		return Sizes{}, s.explain("measure", err)
	}
	return sizes, nil
}
