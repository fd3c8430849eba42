package postgres

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/semaphore"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A querier is a *pgxpool.Pool or a pgx.Tx.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// Options configures [New].
type Options struct {
	// Lifetimes holds the lease and the TTL. A TTL of 0 keeps completions forever.
	Lifetimes dedup.Lifetimes
	// Schema defaults to the first schema of the search path.
	Schema string
	// Table is the table name, of at most 50 bytes. It defaults to "dedup_claims".
	Table string
	// CallerClock uses the time that each call passes, as a simulation needs. By default the store uses the server's
	// clock, because a consumer whose clock is ahead would take over the running claims of others.
	CallerClock bool
}

// defaultTable is the name of the table if none is given.
const defaultTable = "dedup_claims"

// maxTableBytes leaves room for index and sequence suffixes within Postgres's limit of 63 bytes.
const maxTableBytes = 50

// Store is a [dedup.Store] in a Postgres table.
type Store struct {
	pool        *pgxpool.Pool
	db          querier // the pool, or the transaction of InTx
	lifetimes   dedup.Lifetimes
	serverClock bool
	name        string // quoted table name
	sql         statements

	transactions *semaphore.Weighted // of Transact
	runs         *runs
}

var _ dedup.BatchStore = (*Store)(nil)

// New returns a store that uses pool. It does not contact the server. Call [Store.Migrate] before
// first use.
func New(pool *pgxpool.Pool, options Options) (*Store, error) {
	if pool == nil {
		return nil, errors.New("postgres dedup store: the pool is nil")
	}
	if err := options.Lifetimes.Validate(); err != nil {
		return nil, fmt.Errorf("postgres dedup store: %w", err)
	}
	sql, name, err := newStatements(options)
	if err != nil {
		return nil, fmt.Errorf("postgres dedup store: %w", err)
	}
	s := &Store{
		pool: pool, db: pool, lifetimes: options.Lifetimes, serverClock: !options.CallerClock, name: name, sql: sql,
		runs: new(runs),
	}
	s.transactions = semaphore.NewWeighted(int64(s.MaxTransactions()))
	return s, nil
}

// InTx returns a store whose writes commit and roll back with tx. It is not safe for concurrent
// use and cannot be a tier of a [dedup.TwoTier]. A guard's verdict holds only after the commit.
// Roll back after a failed effect or a database error. If synchronous_commit is off, a call of the store
// turns it on for the rest of tx, because other consumers rely on the keys that tx commits.
//
// Above READ COMMITTED, a concurrent claim causes a serialization failure. Retry the transaction.
func (s *Store) InTx(tx pgx.Tx) *Store {
	within := *s
	within.db = tx
	return &within
}

// Transactional reports whether the store runs in the caller's transaction.
func (s *Store) Transactional() bool {
	_, within := s.db.(pgx.Tx)
	return within
}

// Lifetimes returns the configured lifetimes.
func (s *Store) Lifetimes() dedup.Lifetimes { return s.lifetimes }

// Retention returns the TTL, or [dedup.Forever] without one. See [dedup.Guard.Retention].
// It assumes that the server does not lose committed transactions. Package consumer checks that with the notebook.
func (s *Store) Retention() time.Duration { return cmp.Or(s.lifetimes.TTL, dedup.Forever) }

// Claim implements [dedup.Store].
func (s *Store) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if err := dedup.CheckKey(key); err != nil {
		return dedup.Claim{}, err
	}
	keys, claims := [1][]byte{key}, [1]dedup.Claim{}
	err := s.claim(ctx, keys[:], now, claims[:])
	return claims[0], err
}

// ClaimBatch implements [dedup.BatchStore] with one atomic statement. Concurrently changed
// keys need further statements.
func (s *Store) ClaimBatch(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
	clear(claims)
	if err := dedup.CheckBatch(keys, claims); err != nil {
		return err
	}
	if len(keys) == 0 {
		return ctx.Err()
	}
	// Sort to avoid deadlocks, and deduplicate because a statement cannot update a row twice.
	order := make([]int, len(keys))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return bytes.Compare(keys[a], keys[b]) })
	distinct := make([][]byte, 0, len(keys))
	for _, i := range order {
		if n := len(distinct); n == 0 || !bytes.Equal(distinct[n-1], keys[i]) {
			distinct = append(distinct, keys[i])
		}
	}
	answers := make([]dedup.Claim, len(distinct))
	if err := s.claim(ctx, distinct, now, answers); err != nil {
		return err
	}
	at := -1
	for n, i := range order {
		if n > 0 && bytes.Equal(keys[order[n-1]], keys[i]) {
			claims[i] = repeated(answers[at])
			continue
		}
		at++
		claims[i] = answers[at]
	}
	return nil
}

// repeated returns the response for a key's later occurrences in a batch.
func repeated(first dedup.Claim) dedup.Claim {
	if first.Outcome == dedup.Claimed {
		first.Outcome = dedup.InProgress
		first.TookOver = false
		first.Lease = 0
	}
	first.Result = bytes.Clone(first.Result)
	return first
}

// maxAttempts limits retries when a row changes between a statement's read and its write.
const maxAttempts = 32

// claim claims keys, which must be sorted and distinct.
func (s *Store) claim(ctx context.Context, keys [][]byte, now dedup.Time, claims []dedup.Claim) error {
	pending := keys
	for range maxAttempts {
		if err := s.claimOnce(ctx, keys, pending, now, claims); err != nil {
			return s.explain("claim", err)
		}
		pending = unresolvedKeys(keys, claims)
		if len(pending) == 0 {
			return nil
		}
	}
	return s.explain("claim", fmt.Errorf("%d keys kept changing in %d attempts", len(pending), maxAttempts))
}

func unresolvedKeys(keys [][]byte, claims []dedup.Claim) [][]byte {
	var pending [][]byte
	for i, claim := range claims {
		if claim.Outcome == 0 {
			pending = append(pending, keys[i])
		}
	}
	return pending
}

// claimOnce claims the pending subset of keys. Concurrently changed keys keep a zero outcome.
func (s *Store) claimOnce(ctx context.Context, keys, pending [][]byte, now dedup.Time, claims []dedup.Claim) error {
	rows, err := s.db.Query(ctx, s.sql.claim, pending, s.clock(now), int64(s.lifetimes.Lease))
	if err != nil {
		return err
	}
	var (
		key, result               []byte
		claimed, unfinished, done bool
		token, expires, run       int64
	)
	_, err = pgx.ForEachRow(rows, []any{&key, &claimed, &unfinished, &done, &token, &expires, &result, &run}, func() error {
		s.runs.see(run)
		i := sort.Search(len(keys), func(i int) bool { return bytes.Compare(keys[i], key) >= 0 })
		if i == len(keys) || !bytes.Equal(keys[i], key) {
			return fmt.Errorf("the server returned an unexpected key of %d bytes", len(key))
		}
		switch {
		case claimed:
			claims[i] = dedup.Claim{
				Outcome: dedup.Claimed, Token: dedup.Token(token), Expires: dedup.Time(expires), TookOver: unfinished,
			}
			if s.serverClock {
				claims[i].Lease = s.lifetimes.Lease
			}
		case done:
			claims[i] = dedup.Claim{
				Outcome: dedup.Done, Token: dedup.Token(token), Expires: dedup.Time(expires),
				Result: bytes.Clone(result), HasResult: len(result) > 0,
			}
		default:
			claims[i] = dedup.Claim{Outcome: dedup.InProgress, Token: dedup.Token(token), Expires: dedup.Time(expires)}
		}
		return nil
	})
	return err
}

// Complete implements [dedup.Store].
func (s *Store) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	if err := checkCompletion(key, token, result); err != nil {
		return err
	}
	if len(result) == 0 {
		result = nil
	}
	ttl := int64(s.lifetimes.TTL)
	if s.lifetimes.Forever() {
		ttl = math.MaxInt64
	}
	for range maxAttempts {
		var end int
		err := s.db.QueryRow(ctx, s.sql.complete, []byte(key), s.clock(now), int64(token), result, ttl).Scan(&end)
		switch {
		case err != nil:
			return s.explain("complete", err)
		case end == endDone:
			return nil
		case end == endLost:
			return dedup.ErrLost
		}
	}
	return s.explain("complete", fmt.Errorf("the key kept changing in %d attempts", maxAttempts))
}

// Release implements [dedup.Store].
func (s *Store) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if err := checkCompletion(key, token, nil); err != nil {
		return err
	}
	var end int
	err := s.db.QueryRow(ctx, s.sql.release, []byte(key), s.clock(now), int64(token)).Scan(&end)
	switch {
	case err != nil:
		return s.explain("release", err)
	case end == endLost:
		return dedup.ErrLost
	}
	return nil
}

// Peek implements [dedup.Store].
func (s *Store) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if err := dedup.CheckKey(key); err != nil {
		return dedup.Record{}, false, err
	}
	var (
		done           bool
		token, expires int64
		result         []byte
	)
	err := s.db.QueryRow(ctx, s.sql.peek, []byte(key), s.clock(now)).Scan(&done, &token, &expires, &result)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return dedup.Record{}, false, nil
	case err != nil:
		return dedup.Record{}, false, s.explain("peek", err)
	}
	record := dedup.Record{Outcome: dedup.InProgress, Token: dedup.Token(token), Expires: dedup.Time(expires)}
	if done {
		record.Outcome = dedup.Done
		record.Result = result
		record.HasResult = len(result) > 0
	}
	return record, true, nil
}

// clock returns the time parameter of a statement.
func (s *Store) clock(now dedup.Time) int64 {
	if s.serverClock {
		return -1
	}
	return int64(now)
}

func checkCompletion(key dedup.Key, token dedup.Token, result []byte) error {
	if token > math.MaxInt64 {
		return fmt.Errorf("token %d exceeds the Postgres maximum of %d", token, int64(math.MaxInt64))
	}
	return dedup.CheckCompletion(key, token, result)
}

// poolerAdvice names the only mode of the driver that both works through a pooler and encodes arguments as the default
// mode does. The modes exec and simple_protocol do not know the types of the parameters, so they cannot encode a struct.
const poolerAdvice = "behind a pooler such as PgBouncer, add default_query_exec_mode=cache_describe to the " +
	"parameters of the Postgres URL, or set max_prepared_statements = 200 in PgBouncer 1.21 or later"

// advice maps SQLSTATE codes (PostgreSQL manual, appendix A) to suggested fixes.
var advice = map[string]string{
	"25P02": "the transaction failed before: roll it back and run it again",
	"40001": "another transaction changed the key: run this transaction again",
	"40P01": "deadlock: retry, and use ClaimBatch to claim several keys",
	"42P01": "the table does not exist: call Migrate",
	"42703": "the table has different columns: choose another name",
	"53100": "the disk of the server is full",
	"53300": "the server has no free connection: use a smaller pool",
	"55P03": "another transaction held a lock beyond lock_timeout: retry",
	"57014": "cancelled by the context or statement_timeout",

	duplicateStatement: poolerAdvice,
	missingStatement:   poolerAdvice,
}

// explain wraps err with the operation and a suggested fix.
func (s *Store) explain(verb string, err error) error {
	var server *pgconn.PgError
	if !errors.As(err, &server) {
		return fmt.Errorf("postgres: %s in table %s: %w", verb, s.name, err)
	}
	if server.Code == "53100" {
		err = fmt.Errorf("%w: %w", dedup.ErrFull, err)
	}
	if what, known := advice[server.Code]; known {
		return fmt.Errorf("postgres: %s in table %s: %w (%s)", verb, s.name, err, what)
	}
	return fmt.Errorf("postgres: %s in table %s: %w", verb, s.name, err)
}
