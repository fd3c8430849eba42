package postgres_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// The server is killed after each kind of write, because a durable commit also flushes all earlier ones. An
// asynchronous commit would still be in the server's memory, which SIGKILL loses even without fsync.
func TestWritesSurviveACrashWithoutSynchronousCommit(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	server := servertest.NewPostgres(t, "synchronous_commit=off", "wal_writer_delay=10s", "fsync=off")
	pool := openPool(t, server.Address())
	crash := func() {
		server.Kill()
		server.Restart()
		pool.Reset()
	}
	store := newStore(t, pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Hour}})
	crashAndExpect := func(key dedup.Key, want dedup.Outcome) {
		t.Helper()
		crash()
		record, _, err := store.Peek(ctx, key, 0)
		assert.NilError(t, err)
		assert.Check(t, record.Outcome == want, "%s is %s, want %s", key, record.Outcome, want)
	}
	crashAndExpect(key(1), 0) // The table exists.

	risks, err := dedup.Risks(ctx, store)
	assert.Check(t, err == nil && len(risks) == 1 && risks[0].Setting == "fsync", "%v, %v", risks, err)

	created, err := store.Identity(ctx)
	assert.NilError(t, err)
	crash()
	found, err := store.PeekIdentity(ctx)
	assert.Check(t, err == nil && found == created, "the identity is lost: %v", err)

	completed := claim(t, store, key(1), 0, dedup.Claimed)
	released := claim(t, store, key(2), 0, dedup.Claimed)
	crashAndExpect(key(2), dedup.InProgress)
	complete(t, store, key(1), completed.Token, "", 0)
	crashAndExpect(key(1), dedup.Done)
	assert.NilError(t, store.Release(ctx, key(2), released.Token, 0))
	crashAndExpect(key(2), 0)

	assert.NilError(t, store.Transact(ctx, []dedup.Key{key(3)}, 0, func(tx postgres.Tx, _ []int) error {
		exec(t, tx, "SET LOCAL synchronous_commit = off")
		return nil
	}))
	crashAndExpect(key(3), dedup.Done)

	assert.NilError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		claim(t, store.InTx(tx), key(4), 0, dedup.Claimed)
		return nil
	}))
	crashAndExpect(key(4), dedup.InProgress)
}

// A pooler gives the session to another client after each transaction, so the setting must not outlast that.
func TestOnlyRaisesSynchronousCommitAndOnlyForTheTransaction(t *testing.T) {
	for session, want := range map[string]string{"off": "on", "local": "local", "remote_apply": "remote_apply"} {
		pool := openPool(t, servertest.Postgres(t)+" pool_max_conns=1 synchronous_commit="+session)
		store := newStore(t, pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Hour}})
		var during, after string
		assert.NilError(t, store.Transact(t.Context(), []dedup.Key{key(1)}, 0, func(tx postgres.Tx, _ []int) error {
			return tx.QueryRow(t.Context(), "SHOW synchronous_commit").Scan(&during)
		}))
		claim(t, store, key(2), 0, dedup.Claimed)
		assert.NilError(t, pool.QueryRow(t.Context(), "SHOW synchronous_commit").Scan(&after))
		assert.Equal(t, during, want)
		assert.Equal(t, after, session)
	}
}
