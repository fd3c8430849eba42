package postgres

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/keyspread/keyspread/bench/dedup"
)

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

// Renew starts the TTL of a completed key again; see [dedup.Renew].
func (s *Store) Renew(ctx context.Context, key dedup.Key, now dedup.Time) error {
	if _, err := s.db.Exec(ctx, s.sql.renew, []byte(key), s.clock(now), int64(s.Retention())); err != nil {
		return s.explain("renew", err)
	}
	return nil
}

// Risks reports a server that runs without fsync, which a transaction cannot make up for; see [dedup.Risks].
func (s *Store) Risks(ctx context.Context) ([]dedup.Risk, error) {
	risk := dedup.Risk{
		Server: s.pool.Config().ConnConfig.Host, Setting: "fsync",
		Advice: "a machine crash can lose commits and corrupt the database: set on",
	}
	if err := s.db.QueryRow(ctx, "SHOW fsync").Scan(&risk.Value); err != nil {
		return nil, s.explain("read the setting fsync", err)
	}
	if risk.Value == "on" {
		return nil, nil
	}
	return []dedup.Risk{risk}, nil
}

// Identity returns the ID of the table; see [dedup.Identity]. It is kept in the row with the empty key.
func (s *Store) Identity(ctx context.Context) (string, error) {
	if id, err := s.PeekIdentity(ctx); id != "" || err != nil {
		return id, err
	}
	return s.scanIdentity(s.db.QueryRow(ctx, s.sql.createIdentity, []byte(rand.Text())))
}

// PeekIdentity is like [Store.Identity], but writes nothing. It returns "" if the table has no ID yet.
func (s *Store) PeekIdentity(ctx context.Context) (string, error) {
	return s.scanIdentity(s.db.QueryRow(ctx, s.sql.readIdentity))
}

func (s *Store) scanIdentity(row pgx.Row) (string, error) {
	var id []byte
	err := row.Scan(&id)
	if errors.Is(err, pgx.ErrNoRows) {
		return "", nil
	}
	if err != nil {
		return "", s.explain("read the identity", err)
	}
	return "postgres:" + string(id), nil
}
