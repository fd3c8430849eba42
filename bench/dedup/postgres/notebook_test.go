package postgres_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

func TestClaimsAndNotesNoticeARestart(t *testing.T) {
	ctx, server := t.Context(), servertest.NewPostgres(t, "fsync=off")
	pool := openPool(t, server.Address())
	store := newStore(t, pool, postgres.Options{Lifetimes: long})
	notebook, note := store.Notebook(), map[string]dedup.Note{"mark": {Version: 1}}
	for i, write := range []func(dedup.Key){
		func(key dedup.Key) { claim(t, store, key, 0, dedup.Claimed) },
		func(key dedup.Key) {
			assert.NilError(t, store.Transact(ctx, []dedup.Key{key}, 0, func(postgres.Tx, []int) error { return nil }))
		},
	} {
		before, err := notebook.Server(ctx)
		assert.NilError(t, err)
		write(key(2 * i))
		assert.Equal(t, notebook.Changes(), before.Changes)

		server.Stop()
		server.Restart()
		pool.Reset()
		write(key(2*i + 1))
		assert.Equal(t, notebook.Changes(), before.Changes+1)
		assert.ErrorIs(t, notebook.Write(ctx, "folder", note, before), dedup.ErrServerChanged)
		notes, err := notebook.Read(ctx, "folder")
		assert.NilError(t, err)
		assert.Equal(t, len(notes), 0)
		after, err := notebook.Server(ctx)
		assert.NilError(t, err)
		assert.Equal(t, after.Lineage, before.Lineage)
	}
}

// A service's role usually has no more than the rights on its table.
func TestNotebookNeedsNoPrivilege(t *testing.T) {
	ctx, dsn := t.Context(), servertest.NewPostgres(t, "fsync=off").Address()
	pool := openPool(t, dsn)
	want, err := newStore(t, pool, postgres.Options{Lifetimes: long}).Notebook().Server(ctx)
	assert.NilError(t, err)
	exec(t, pool, "CREATE ROLE app LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON dedup_claims TO app")
	notebook := newStore(t, openPool(t, dsn+" user=app"), postgres.Options{Lifetimes: long}).Notebook()
	got, err := notebook.Server(ctx)
	assert.NilError(t, err)
	assert.Equal(t, got.Lineage, want.Lineage)
	assert.NilError(t, notebook.Write(ctx, "folder", map[string]dedup.Note{"mark": {Version: 1}}, got))

	exec(t, pool, "REVOKE EXECUTE ON FUNCTION pg_walfile_name FROM PUBLIC") // as on a hosted server without WAL files
	got, err = notebook.Server(ctx)
	assert.NilError(t, err)
	assert.Equal(t, got.Run, want.Run)
}
