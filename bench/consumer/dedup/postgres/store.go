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

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A DB runs statements: a *pgxpool.Pool, or a pgx.Tx. A *pgx.Conn has the methods as
// well but serves one goroutine at a time.
type DB interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Begin(ctx context.Context) (pgx.Tx, error)
}

// Options are the parameters of [New].
type Options struct {
	// Lifetimes of claims and completions. A TTL of 0 keeps completions for ever.
	Lifetimes dedup.Lifetimes
	// Schema of the table; empty for the first of the search path.
	Schema string
	// Table is its name; empty for [DefaultTable]. Any name that Postgres takes,
	// of at most [MaxTableBytes] bytes.
	Table string
	// ServerClock counts lifetimes on the server's clock, in microseconds, and
	// ignores the caller's: one clock for all consumers, however many machines
	// they run on.
	ServerClock bool
}

// DefaultTable is the name of the table if none is given.
const DefaultTable = "dedup_claims"

// MaxTableBytes is the length of the longest table name. Postgres cuts names at 63
// bytes, and the names of index and sequence are longer than the table's.
const MaxTableBytes = 50

// Store is a [dedup.Store] in a Postgres table.
type Store struct {
	db          DB
	lifetimes   dedup.Lifetimes
	serverClock bool
	name        string // of the table, for errors
	sql         statements
}

var _ dedup.BatchStore = (*Store)(nil)

// New returns a store that runs its statements on db. It talks to nobody: call
// [Store.Migrate] once before the first use of a table.
func New(db DB, options Options) (*Store, error) {
	if err := options.Lifetimes.Validate(); err != nil {
		return nil, fmt.Errorf("postgres dedup store: %w", err)
	}
	sql, name, err := newStatements(options)
	if err != nil {
		return nil, fmt.Errorf("postgres dedup store: %w", err)
	}
	return &Store{
		db: db, lifetimes: options.Lifetimes, serverClock: options.ServerClock, name: name, sql: sql,
	}, nil
}

// InTx returns a store that works within the caller's transaction: what it claims
// and completes commits and rolls back with everything else that tx does. It serves
// one goroutine, as tx does. After an error of the server the transaction is over.
//
// A verdict of a [dedup.Guard] on it holds once tx is committed, and a failed effect
// wants a rollback: [Store.Apply] does both. It cannot be a tier of [dedup.TwoTier].
//
// Isolation levels above READ COMMITTED turn the wait for another transaction's
// claim into a serialization failure: run the transaction again.
func (s *Store) InTx(tx pgx.Tx) *Store {
	within := *s
	within.db = tx
	return &within
}

// Transactional tells that the store works within a transaction of the caller: what it
// answers is true only if that commits.
func (s *Store) Transactional() bool {
	_, within := s.db.(pgx.Tx)
	return within
}

// Lifetimes returns those the store was made with.
func (s *Store) Lifetimes() dedup.Lifetimes { return s.lifetimes }

// Retention returns the TTL, or [dedup.Forever] if there is none. See [dedup.Guard.Retention].
// It assumes that the server does not lose committed transactions.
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

// ClaimBatch implements [dedup.BatchStore] in one round trip, and a second one if
// completions are renewed or somebody else claimed the same keys in that moment. The
// batch is one transaction: it claims all its keys or, after an error, none.
func (s *Store) ClaimBatch(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
	if err := dedup.CheckBatch(keys, claims); err != nil {
		return err
	}
	if len(keys) == 0 {
		return ctx.Err()
	}
	// Distinct keys in order: all batches lock their rows in the same order, and
	// one statement may not meet a row twice.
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

// repeated is what the second claim of a key meets in a batch.
func repeated(first dedup.Claim) dedup.Claim {
	if first.Outcome == dedup.Claimed {
		first.Outcome, first.TookOver, first.Lease = dedup.InProgress, false, 0
	}
	first.Result = bytes.Clone(first.Result)
	return first
}

// maxAttempts bounds how often a claim is tried again because somebody else changed
// the key between its read and its write. Each further attempt needs another change
// within a millisecond or so.
const maxAttempts = 32

// claim claims distinct keys that are in order.
func (s *Store) claim(ctx context.Context, keys [][]byte, now dedup.Time, claims []dedup.Claim) error {
	pending := keys
	for range maxAttempts {
		if err := s.claimOnce(ctx, keys, pending, now, claims); err != nil {
			return s.explain("claim", err)
		}
		pending = unanswered(keys, claims)
		if len(pending) == 0 {
			return s.renew(ctx, keys, now, claims)
		}
	}
	return s.explain("claim", fmt.Errorf("%d keys kept changing in %d attempts: other consumers claim and release them all the time", len(pending), maxAttempts))
}

func unanswered(keys [][]byte, claims []dedup.Claim) [][]byte {
	var pending [][]byte
	for i, claim := range claims {
		if claim.Outcome == 0 {
			pending = append(pending, keys[i])
		}
	}
	return pending
}

// claimOnce claims the pending ones of keys and fills in their claims. Those that
// changed under it stay without an outcome.
func (s *Store) claimOnce(ctx context.Context, keys, pending [][]byte, now dedup.Time, claims []dedup.Claim) error {
	rows, err := s.db.Query(ctx, s.sql.claim, pending, s.clock(now), int64(s.lifetimes.Lease))
	if err != nil {
		return err
	}
	var (
		key, result               []byte
		claimed, unfinished, done bool
		token, expires            int64
	)
	_, err = pgx.ForEachRow(rows, []any{&key, &claimed, &unfinished, &done, &token, &expires, &result}, func() error {
		i := sort.Search(len(keys), func(i int) bool { return bytes.Compare(keys[i], key) >= 0 })
		if i == len(keys) || !bytes.Equal(keys[i], key) {
			return fmt.Errorf("the server answered for a key of %d bytes that was not asked for", len(key))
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

// renew starts the TTL of completions that were met again, where it slides.
func (s *Store) renew(ctx context.Context, keys [][]byte, now dedup.Time, claims []dedup.Claim) error {
	if !s.lifetimes.Sliding {
		return nil
	}
	var met [][]byte
	var at []int
	for i, claim := range claims {
		if claim.Outcome == dedup.Done {
			met, at = append(met, keys[i]), append(at, i)
		}
	}
	if len(met) == 0 {
		return nil
	}
	rows, err := s.db.Query(ctx, s.sql.renew, met, s.clock(now), int64(s.lifetimes.TTL))
	if err != nil {
		return s.explain("renew", err)
	}
	var key []byte
	var expires int64
	_, err = pgx.ForEachRow(rows, []any{&key, &expires}, func() error {
		i := sort.Search(len(met), func(i int) bool { return bytes.Compare(met[i], key) >= 0 })
		if i < len(met) && bytes.Equal(met[i], key) {
			claims[at[i]].Expires = dedup.Time(expires)
		}
		return nil
	})
	if err != nil {
		return s.explain("renew", err)
	}
	return nil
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
		record.Outcome, record.Result, record.HasResult = dedup.Done, result, len(result) > 0
	}
	return record, true, nil
}

// clock is the parameter of a statement that stands for its time: -1 asks for the
// server's.
func (s *Store) clock(now dedup.Time) int64 {
	if s.serverClock {
		return -1
	}
	return int64(now)
}

func checkCompletion(key dedup.Key, token dedup.Token, result []byte) error {
	if token > math.MaxInt64 {
		return fmt.Errorf("token %d: a column of Postgres holds at most %d", token, int64(math.MaxInt64))
	}
	return dedup.CheckCompletion(key, token, result)
}
