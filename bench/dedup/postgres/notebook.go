package postgres

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Notebook returns the notes of the table; see [dedup.NotebookOf].
func (s *Store) Notebook() dedup.Notebook { return notebook{s} }

// A notebook keeps each note as a completion that never expires, with the version as its token. So it needs no
// further table or privilege, and a dump of the table includes it.
type notebook struct{ store *Store }

// notePrefix returns the start of the keys in a folder. No scoped key begins like that, because no scope has a slash.
func notePrefix(folder string) string { return "keyspread/notes/" + folder + "/" }

// after returns the first key above all that begin with a prefix, whose last byte is ASCII.
func after(prefix []byte) []byte {
	end := slices.Clone(prefix)
	end[len(end)-1]++
	return end
}

const readNotesSQL = `SELECT key, token, result FROM {table} WHERE key >= $1::bytea AND key < $2::bytea`

func (n notebook) Read(ctx context.Context, folder string) (map[string]dedup.Note, error) {
	var (
		prefix    = []byte(notePrefix(folder))
		notes     = map[string]dedup.Note{}
		key, text []byte
		version   int64
	)
	rows, _ := n.store.db.Query(ctx, n.store.sql.readNotes, prefix, after(prefix)) // The rows have any error.
	_, err := pgx.ForEachRow(rows, []any{&key, &version, &text}, func() error {
		notes[string(key[len(prefix):])] = dedup.Note{Version: version, Text: string(text)}
		return nil
	})
	if err != nil {
		return nil, n.store.explain("read the notes", err)
	}
	return notes, nil
}

// writeNotesSQL stores the keys $1 with the versions $2 and the texts $3, and returns true, if the server's run is $4.
const writeNotesSQL = `
WITH server AS MATERIALIZED (SELECT {run} = $4::bigint AS same, ` + durableSQL + `),
written AS (
	INSERT INTO {table} AS t (key, token, expires, done, result)
	SELECT n.key, n.version, {max}, true, n.text
	FROM server, unnest($1::bytea[], $2::bigint[], $3::bytea[]) AS n (key, version, text) WHERE server.same
	ON CONFLICT (key) DO UPDATE SET token = excluded.token, result = excluded.result WHERE t.token < excluded.token
)
SELECT same FROM server`

func (n notebook) Write(ctx context.Context, folder string, notes map[string]dedup.Note, on dedup.Server) error {
	var (
		keys, texts [][]byte
		versions    []int64
		same        bool
	)
	for _, name := range slices.Sorted(maps.Keys(notes)) { // Writes in the same order cannot deadlock.
		keys = append(keys, []byte(notePrefix(folder)+name))
		versions = append(versions, notes[name].Version)
		texts = append(texts, []byte(notes[name].Text))
	}
	err := n.store.db.QueryRow(ctx, n.store.sql.writeNotes, keys, versions, texts, on.Run).Scan(&same)
	if err == nil && !same {
		err = dedup.ErrServerChanged
	}
	if err != nil {
		return n.store.explain("write the notes", err)
	}
	return nil
}

// usedScopesSQL returns the numbers, from 1, of the ranges from $1 to $2 that have a key. ORDER BY forces the index.
const usedScopesSQL = `
SELECT s.n FROM unnest($1::bytea[], $2::bytea[]) WITH ORDINALITY AS s (low, high, n),
LATERAL (SELECT FROM {table} AS t WHERE t.key >= s.low AND t.key < s.high ORDER BY t.key LIMIT 1) AS found
ORDER BY s.n`

func (n notebook) UsedScopes(ctx context.Context, scopes []string) (used []string, _ error) {
	var lows, highs [][]byte
	for _, scope := range scopes {
		prefix := dedup.Scoped(scope, nil)
		lows = append(lows, prefix)
		highs = append(highs, after(prefix))
	}
	var number int
	rows, _ := n.store.db.Query(ctx, n.store.sql.usedScopes, lows, highs) // The rows have any error.
	_, err := pgx.ForEachRow(rows, []any{&number}, func() error {
		used = append(used, scopes[number-1])
		return nil
	})
	if err != nil {
		return nil, n.store.explain("look for scopes", err)
	}
	return used, nil
}
