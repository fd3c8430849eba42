package redrivecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/rueidis"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A lookupFunc is an application's own idempotency check. It reports whether the key was processed.
type lookupFunc func(ctx context.Context, key dedup.Key) (bool, error)

func (f lookupFunc) peek(ctx context.Context, key dedup.Key, _ dedup.Time) (dedup.Record, bool, error) {
	if done, err := f(ctx, key); err != nil || !done {
		return dedup.Record{}, false, err
	}
	return dedup.Record{Outcome: dedup.Done}, true, nil
}

const (
	sqlExample   = "--lookup 'SELECT 1 FROM processed WHERE id = $1'"
	redisExample = "--lookup 'processed:{key}'"
)

// Postgres error codes.
const (
	undefinedTable     = "42P01"
	undefinedColumn    = "42703"
	dataExceptionClass = "22"
)

// unusedKeys are keys that no application has processed. One suits text and UUID columns, and one suits integers.
var unusedKeys = []string{"6b657973-7072-4561-a470-726f62652d31", "-2147480917"}

// sqlLookup checks a query and returns its lookup. It accepts only a boolean or a count, because a row with a status
// such as "failed" must not pass for a processed key.
func sqlLookup(ctx context.Context, pool *pgxpool.Pool, query string) (lookupFunc, error) {
	const fix = "; write it like " + sqlExample
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return nil, err
	}
	statement, err := conn.Conn().PgConn().Prepare(ctx, "", query, nil)
	conn.Release()
	answers := []uint32{pgtype.BoolOID, pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID}
	switch {
	case err != nil:
		return nil, fmt.Errorf("the query is invalid: %w"+fix, err)
	case len(statement.ParamOIDs) != 1:
		return nil, errors.New("the query must have the key as its only parameter, in single quotes for the shell" + fix)
	case len(statement.Fields) != 1 || !slices.Contains(answers, statement.Fields[0].DataTypeOID):
		return nil, errors.New("the query must select one boolean or integer" + fix)
	}
	lookup := func(ctx context.Context, key dedup.Key) (bool, error) {
		if statement.ParamOIDs[0] == pgtype.ByteaOID {
			return queryReadOnly(ctx, pool, query, []byte(key))
		}
		return queryReadOnly(ctx, pool, query, string(key)) // The server parses it as the parameter's type.
	}
	for _, key := range unusedKeys {
		done, err := lookup(ctx, dedup.Key(key))
		if _, unsuitable := errors.AsType[notChecked](err); err != nil && !unsuitable {
			return nil, fmt.Errorf("the query fails: %w"+fix, err)
		} else if done {
			return nil, fmt.Errorf("the query calls even the made-up key %s processed"+fix, key)
		}
	}
	return lookup, nil
}

// readsDedupStore reports whether a valid query reads a table of package postgres, which has a comment that says so.
// Preparing a query locks its tables, also through views, so the server's list of locks saves parsing it.
func readsDedupStore(ctx context.Context, pool *pgxpool.Pool, query string) (reads bool, err error) {
	const locked = `SELECT EXISTS (SELECT FROM pg_locks
		WHERE pid = pg_backend_pid() AND obj_description(relation, 'pg_class') LIKE 'dedup claims:%')`
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.Conn().PgConn().Prepare(ctx, "", query, nil); err != nil {
			return err
		}
		return tx.QueryRow(ctx, locked).Scan(&reads)
	})
	return reads, err
}

// queryReadOnly reports whether any row of a query is true or not 0.
func queryReadOnly(ctx context.Context, pool *pgxpool.Pool, query string, key any) (done bool, _ error) {
	var batch pgx.Batch // It is one transaction.
	batch.Queue("SELECT set_config('transaction_read_only', 'on', true)")
	batch.Queue(query, key).Query(func(rows pgx.Rows) error {
		var answer any
		_, err := pgx.ForEachRow(rows, []any{&answer}, func() error {
			switch answer {
			case nil:
				return notChecked{errors.New("the query gives NULL; make it give true or false")}
			case false, int16(0), int32(0), int64(0):
			default:
				done = true
			}
			return nil
		})
		return err
	})
	err := pool.SendBatch(ctx, &batch).Close()
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(e.Code, dataExceptionClass) {
		// The server's message quotes the key.
		err = notChecked{fmt.Errorf("the query cannot use the dedup key (SQLSTATE %s); check --key", e.Code)}
	}
	return done, err
}

const keyPlaceholder = "{key}"

var toGlob = strings.NewReplacer(keyPlaceholder, "*", `*`, `\*`, `?`, `\?`, `[`, `\[`, `\`, `\\`)

// useRedisLookup sets up a lookup for which a key is processed if its Redis key exists. Some key must match the
// pattern, because a misspelled one would call every record unprocessed.
func (s *Store) useRedisLookup(ctx context.Context, client rueidis.Client) error {
	pattern := s.Lookup
	if !strings.Contains(pattern, keyPlaceholder) {
		return fmt.Errorf("the pattern %q has no {key}; write it like %s", pattern, redisExample)
	}
	lookup := func(ctx context.Context, key dedup.Key) (bool, error) {
		name := strings.ReplaceAll(pattern, keyPlaceholder, string(key))
		return client.Do(ctx, client.B().Exists().Key(name).Build()).AsBool()
	}
	s.peek = lookupFunc(lookup).peek
	for _, node := range client.Nodes() {
		keys := rueidis.NewScanner(func(cursor uint64) (rueidis.ScanEntry, error) {
			scan := node.B().Scan().Cursor(cursor).Match(toGlob.Replace(pattern)).Count(1000)
			return node.Do(ctx, scan.Build()).AsScanEntry()
		})
		for key := range keys.Iter() {
			ttl, err := client.Do(ctx, client.B().Ttl().Key(key).Build()).AsInt64()
			s.expires = ttl != -1
			return err
		}
		if err := keys.Err(); err != nil {
			return fmt.Errorf("look for a key that matches %q: %w", pattern, err)
		}
	}
	return fmt.Errorf("no Redis key matches %q; check the pattern and the database number", pattern)
}
