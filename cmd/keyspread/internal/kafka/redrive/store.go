package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
	"github.com/keyspread/keyspread/bench/consumer/dedup/redis"
	"github.com/keyspread/keyspread/bench/finding"
)

// A Store is a consumer's dedup store. The idempotency check only reads it.
type Store struct {
	store    dedup.Store
	history  historyFunc
	findings []finding.Finding
	close    func()
}

// A historyFunc returns how far back a store has lost nothing before its TTL.
type historyFunc func(context.Context) (time.Duration, error)

// NewStore returns a Store for a durable dedup store, which keeps expired claims until it is swept.
func NewStore(store dedup.Store) *Store {
	forever := func(context.Context) (time.Duration, error) { return dedup.Forever, nil }
	return &Store{store: store, history: forever, close: func() {}}
}

// Close closes the connections that [OpenStore] opened.
func (s *Store) Close() { s.close() }

// anyLifetimes satisfies the constructors of the stores. Reads do not use it.
var anyLifetimes = dedup.Lifetimes{Lease: time.Minute}

// OpenStore connects to a Redis URL, or to a Postgres URL or connection string. The name is the key prefix or the
// [SCHEMA.]TABLE, or "" for the store's default. The timeout limits each call. It returns an error if the store is
// unreachable or no consumer has used it. Errors do not contain the URL, which can have a password.
func OpenStore(ctx context.Context, url, name string, timeout time.Duration) (s *Store, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s = NewStore(nil)
	switch scheme, _, isURL := strings.Cut(url, "://"); {
	case isURL && strings.Count(url, "@") > 1: // A part of the password would be taken for the host.
		err = errors.New("invalid URL; write an @ in the user or the password as %40")
	case scheme == "postgres", scheme == "postgresql", !isURL && strings.Contains(url, "="):
		err = s.openPostgres(ctx, url, name)
	case scheme == "redis", scheme == "rediss", scheme == "unix":
		err = s.openRedis(ctx, url, name)
	default:
		err = errInvalidURL
	}
	if err == nil {
		s.store, err = dedup.WithTimeout(s.store, timeout)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("dedup store: %w", err)
	}
	return s, nil
}

var errInvalidURL = errors.New("invalid URL; write it like postgres://USER@HOST/DATABASE or redis://HOST:6379/0")

func (s *Store) openPostgres(ctx context.Context, url, name string) error {
	pool, err := pgxpool.New(context.WithoutCancel(ctx), url)
	if err != nil {
		return errInvalidURL
	}
	s.close = pool.Close
	options := postgres.Options{Lifetimes: anyLifetimes, Table: name}
	if schema, table, ok := strings.Cut(name, "."); ok {
		options.Schema, options.Table = schema, table
	}
	if s.store, err = postgres.New(pool, options); err != nil {
		return err
	}
	_, _, err = s.store.Peek(ctx, dedup.Key("probe"), 0)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == undefinedTable {
		return fmt.Errorf("%s; check the database, and give the consumer's table with --store-name", e.Message)
	}
	return err
}

// undefinedTable is a Postgres error code.
const undefinedTable = "42P01"

func (s *Store) openRedis(ctx context.Context, url, name string) error {
	client, err := redis.Dial(url)
	if err != nil {
		return err
	}
	s.close = client.Close
	store, err := redis.New(client, redis.Options{Lifetimes: anyLifetimes, Prefix: name})
	if err != nil {
		return err
	}
	if used, err := store.Used(ctx); err != nil || !used {
		return cmp.Or(err, fmt.Errorf("no Redis key has the prefix %q; check the database number, "+
			"and give the consumer's prefix with --store-name", cmp.Or(name, redis.DefaultPrefix)))
	}
	risks, err := store.Risks(ctx)
	for _, r := range risks {
		s.findings = append(s.findings, finding.Finding{Code: UnsafeStore, Subject: r.Setting + " " + r.Value, Other: r.Advice})
	}
	s.store, s.history = store, store.History
	return err
}

// A readOnly store answers a claim without making it, so that a dry run and a crash leave nothing in the consumer's
// store. A claim would not protect the replay anyway: the consumer claims the key when the record arrives.
type readOnly struct {
	dedup.Store
	history   historyFunc
	retention time.Duration // the history at the last claim
}

func (s *readOnly) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	// At time 0 no record has expired. An expired record that is still stored is evidence too.
	r, found, err := s.Peek(ctx, key, 0)
	if err != nil || r.Outcome == dedup.Done || found && !dedup.Expired(r.Expires, now) {
		return dedup.Claim{Outcome: r.Outcome}, err
	}
	s.retention, err = s.history(ctx) // Redis may have restarted or evicted keys since the last claim.
	return dedup.Claim{Outcome: dedup.Claimed, Token: 1, Lease: dedup.Forever, TookOver: found}, err
}

func (*readOnly) Release(context.Context, dedup.Key, dedup.Token, dedup.Time) error { return nil }

func (s *readOnly) Retention() time.Duration { return s.retention }
