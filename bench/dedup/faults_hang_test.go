package dedup_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// When a server hangs, each message must finish within about one timeout, even without a context
// deadline. Processing must resume when the server does.
func TestHang(t *testing.T) {
	const timeout = 200 * time.Millisecond
	lifetimes := dedup.Lifetimes{Lease: time.Hour, TTL: time.Hour}
	bound := func(t *testing.T, store dedup.Store) dedup.Store {
		t.Helper()
		store, err := dedup.WithTimeout(store, timeout)
		if err != nil {
			t.Fatal(err)
		}
		return store
	}
	openRedis := func(t *testing.T) (*servertest.Server, *redis.Store) {
		t.Helper()
		server := servertest.NewRedis(t)
		client, err := redis.Dial(server.Address())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		store, err := redis.New(client, redis.Options{Lifetimes: lifetimes})
		if err != nil {
			t.Fatal(err)
		}
		return server, store
	}
	for name, row := range map[string]struct {
		open    func(t *testing.T) (*servertest.Server, dedup.Store)
		policy  dedup.FailurePolicy // the guard's policy
		verdict dedup.Verdict
		limit   time.Duration // per message
	}{
		"redis": {func(t *testing.T) (*servertest.Server, dedup.Store) {
			server, store := openRedis(t)
			return server, bound(t, store)
		}, dedup.FailClosed, dedup.Wait, 5 * timeout},
		"redis, fail-open": {func(t *testing.T) (*servertest.Server, dedup.Store) {
			server, store := openRedis(t)
			return server, bound(t, store)
		}, dedup.FailOpen, dedup.Unprotected, 5 * timeout},
		"redis with default timeouts": {func(t *testing.T) (*servertest.Server, dedup.Store) {
			return openRedis(t)
		}, dedup.FailClosed, dedup.Wait, 3*redis.DefaultTimeout + time.Second},
		"redis as the hot tier": {func(t *testing.T) (*servertest.Server, dedup.Store) {
			server, fast := openRedis(t)
			return server, tiers(t, fast, openBolt(t, t.TempDir()+"/claims"), dedup.TwoTierOptions{
				Claims: dedup.ClaimsDurable, HotTTL: lifetimes.TTL, HotTimeout: timeout,
			})
		}, dedup.FailClosed, dedup.Applied, 5 * timeout},
		"postgres": {func(t *testing.T) (*servertest.Server, dedup.Store) {
			server := servertest.NewPostgres(t)
			migrate(t, server.Address())
			pool, err := pgxpool.New(t.Context(), server.Address())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(pool.Close)
			store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
			if err != nil {
				t.Fatal(err)
			}
			return server, bound(t, store)
		}, dedup.FailClosed, dedup.Wait, 5 * timeout},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, store := row.open(t)
			guard, err := dedup.NewGuard(store, row.policy, dedup.Now)
			if err != nil {
				t.Fatal(err)
			}
			do := func(key string) (dedup.Verdict, error) {
				verdict, _, err := guard.Do(context.Background(), dedup.Key(key), successfulEffect(func() {}))
				return verdict, err
			}
			if verdict, err := do("before"); verdict != dedup.Applied || err != nil {
				t.Fatal(verdict, err)
			}
			server.Pause()
			var took []time.Duration
			for _, key := range []string{"a", "b"} {
				began := time.Now()
				verdict, err := do(key)
				took = append(took, time.Since(began))
				if verdict != row.verdict || (verdict != dedup.Applied) != errors.Is(err, dedup.ErrStoreDown) {
					t.Errorf("%s while the server hangs: %s, %v, want %s", key, verdict, err, row.verdict)
				}
			}
			server.Resume()
			t.Logf("messages took %s", took)
			if longest := slices.Max(took); longest > row.limit {
				t.Errorf("a message took %s, want at most %s", longest, row.limit)
			}
			for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(20 * time.Millisecond) {
				verdict, err := do("after")
				if verdict == dedup.Applied || verdict == dedup.Skipped {
					break
				}
				if time.Now().After(deadline) {
					t.Fatalf("20 s after Resume: %s, %v", verdict, err)
				}
			}
			if verdict, err := do("before"); verdict != dedup.Skipped || err != nil {
				t.Errorf("earlier completion: %s, %v", verdict, err)
			}
		})
	}
}
