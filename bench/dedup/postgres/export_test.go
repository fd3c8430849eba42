package postgres

import (
	"context"

	"github.com/keyspread/keyspread/bench/dedup"
)

// SweepBatch runs one transaction of a sweep.
func (s *Store) SweepBatch(ctx context.Context, now dedup.Time, limit int) (int, error) {
	return s.sweepBatch(ctx, now, limit)
}

// Sizes holds a table's row count and its disk use in bytes.
type Sizes struct {
	Records int64 // includes expired rows
	Heap    int64 // includes TOAST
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

// Migration returns the script that Migrate would run.
func (s *Store) Migration(ctx context.Context) (string, error) { return s.migration(ctx) }

const MaxTableBytes = maxTableBytes
