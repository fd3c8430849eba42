package postgres

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// statements are the texts for one table. In all of them $1 is the key or keys and
// $2 the time in nanoseconds, -1 for the server's.
type statements struct {
	migrate                                      []string
	claim, renew, complete, release, peek, sweep string
}

// How a completion or a release ended.
const (
	endDone  = iota // written, or there was nothing to do
	endLost         // the key is somebody else's
	endAgain        // the key changed while the statement ran
)

// clockCTE is the time of a statement, read once.
const clockCTE = `clock AS MATERIALIZED (
	SELECT CASE WHEN $2::bigint >= 0 THEN $2::bigint
		ELSE (extract(epoch FROM clock_timestamp()) * 1000000000)::bigint END AS now
)`

// A time plus a lifetime ends at the largest bigint, which never expires.
const maxTime = "9223372036854775807"

// newStatements writes the statements for a table. Names are quoted, so that any
// name is safe.
func newStatements(options Options) (s statements, name string, err error) {
	table := options.Table
	if table == "" {
		table = DefaultTable
	}
	for _, n := range []string{options.Schema, table} {
		if strings.ContainsRune(n, 0) {
			return s, "", fmt.Errorf("name %q: Postgres allows no zero byte in names", n)
		}
	}
	if len(table) > MaxTableBytes {
		return s, "", fmt.Errorf("table %q has %d bytes: Postgres cuts the names of its index and sequence, use at most %d", table, len(table), MaxTableBytes)
	}
	qualified := func(name string) string {
		if options.Schema == "" {
			return pgx.Identifier{name}.Sanitize()
		}
		return pgx.Identifier{options.Schema, name}.Sanitize()
	}
	name = qualified(table)
	sequence := qualified(table + "_token")
	fill := strings.NewReplacer(
		"{table}", name,
		"{sequence}", sequence,
		"{index}", pgx.Identifier{table + "_expires"}.Sanitize(),
		"{nextval}", "nextval('"+strings.ReplaceAll(sequence, "'", "''")+"'::regclass)",
		"{clock}", clockCTE,
		"{max}", maxTime,
	)
	s = statements{
		claim: fill.Replace(claimSQL), renew: fill.Replace(renewSQL), complete: fill.Replace(completeSQL),
		release: fill.Replace(releaseSQL), peek: fill.Replace(peekSQL), sweep: fill.Replace(sweepSQL),
	}
	for _, statement := range migrateSQL {
		s.migrate = append(s.migrate, fill.Replace(statement))
	}
	return s, name, nil
}

// migrateSQL makes the table. The index leaves out what never expires. The sequence
// must not cache: numbers cached by a connection come late and out of order.
var migrateSQL = []string{`
CREATE TABLE IF NOT EXISTS {table} (
	key bytea PRIMARY KEY,
	token bigint NOT NULL,
	expires bigint NOT NULL,
	done boolean NOT NULL,
	result bytea
)`, `
COMMENT ON TABLE {table} IS
	'dedup claims: expires is the last valid instant, in nanoseconds since 1970, of an unfinished claim or of a completion'`, `
CREATE INDEX IF NOT EXISTS {index} ON {table} (expires) WHERE expires < {max}`, `
CREATE SEQUENCE IF NOT EXISTS {sequence} CACHE 1 OWNED BY {table}.token`,
}

// claimSQL; $3 is the lease. What is found alive is only read. LATERAL and LIMIT
// make one index lookup per key the only plan, also while the statistics still say
// that the table is empty.
//
// A row that the insert met, and did not take over, changed after the statement
// began: then the key is in neither part of the answer, and is claimed again.
const claimSQL = `
WITH {clock},
found AS MATERIALIZED (
	SELECT i.key, clock.now, r.token, r.expires, r.done, r.result, coalesce(r.expires >= clock.now, false) AS alive
	FROM clock CROSS JOIN unnest($1::bytea[]) WITH ORDINALITY AS i (key, n)
	LEFT JOIN LATERAL (
		SELECT t.token, t.expires, t.done, t.result FROM {table} AS t WHERE t.key = i.key LIMIT 1
	) AS r ON true
	ORDER BY i.n
),
claimed AS (
	INSERT INTO {table} AS t (key, token, expires, done)
	SELECT f.key, {nextval}, f.now + least($3::bigint, {max} - f.now), false FROM found AS f WHERE NOT f.alive
	ON CONFLICT (key) DO UPDATE
	SET token = greatest({nextval}, t.token + 1), expires = excluded.expires, done = false, result = NULL
	WHERE t.expires < (SELECT now FROM clock)
	RETURNING t.key, t.token, t.expires
)
SELECT f.key, c.key IS NOT NULL, coalesce(NOT f.done, false), coalesce(f.done, false),
	coalesce(c.token, f.token), coalesce(c.expires, f.expires), CASE WHEN f.alive THEN f.result END
FROM found AS f LEFT JOIN claimed AS c ON c.key = f.key
WHERE f.alive OR c.key IS NOT NULL`

// renewSQL; $3 is the TTL. Rows are locked in the order of the keys, and those that
// were renewed in the same instant are left alone.
const renewSQL = `
WITH {clock},
met AS MATERIALIZED (
	SELECT r.key, clock.now + least($3::bigint, {max} - clock.now) AS until
	FROM clock CROSS JOIN unnest($1::bytea[]) WITH ORDINALITY AS i (key, n)
	CROSS JOIN LATERAL (
		SELECT t.key FROM {table} AS t
		WHERE t.key = i.key AND t.done AND t.expires >= clock.now
			AND t.expires < clock.now + least($3::bigint, {max} - clock.now)
		LIMIT 1 FOR UPDATE
	) AS r
	ORDER BY i.n
)
UPDATE {table} AS t SET expires = met.until FROM met WHERE t.key = met.key
RETURNING t.key, t.expires`

// completeSQL; $3 is the token, $4 the result, $5 the TTL.
const completeSQL = `
WITH {clock},
written AS (
	INSERT INTO {table} AS t (key, token, expires, done, result)
	SELECT $1::bytea, $3::bigint, clock.now + least($5::bigint, {max} - clock.now), true, $4::bytea FROM clock
	ON CONFLICT (key) DO UPDATE
	SET token = excluded.token, expires = excluded.expires, done = true, result = excluded.result
	WHERE t.expires < (SELECT now FROM clock) OR t.token = excluded.token AND NOT t.done
	RETURNING 1
)
SELECT CASE
	WHEN EXISTS (SELECT FROM written) THEN 0
	WHEN r.expires >= clock.now AND r.token <> $3::bigint THEN 1
	WHEN r.expires >= clock.now AND r.done THEN 0
	ELSE 2 END
FROM clock LEFT JOIN LATERAL (
	SELECT t.token, t.expires, t.done FROM {table} AS t WHERE t.key = $1::bytea LIMIT 1
) AS r ON true`

// releaseSQL; $3 is the token.
const releaseSQL = `
WITH {clock},
gone AS (
	DELETE FROM {table} AS t
	WHERE t.key = $1::bytea AND t.token = $3::bigint AND NOT t.done AND t.expires >= (SELECT now FROM clock)
	RETURNING 1
)
SELECT CASE
	WHEN EXISTS (SELECT FROM gone) THEN 0
	WHEN EXISTS (SELECT FROM {table} AS t WHERE t.key = $1::bytea AND t.expires >= clock.now) THEN 1
	ELSE 0 END
FROM clock`

const peekSQL = `
WITH {clock}
SELECT t.done, t.token, t.expires, t.result FROM {table} AS t
WHERE t.key = $1::bytea AND t.expires >= (SELECT now FROM clock)`

// sweepSQL; $1 is the size of a batch, $3 the retention. The literal bound lets the partial index
// serve. A row that is being claimed is skipped: it is not expired any more.
const sweepSQL = `
WITH {clock}
DELETE FROM {table} WHERE ctid = ANY (ARRAY(
	SELECT t.ctid FROM {table} AS t
	WHERE t.expires < (SELECT now FROM clock) AND t.expires < {max}
		AND (t.done OR t.expires < (SELECT now FROM clock) - $3::bigint)
	ORDER BY t.expires LIMIT $1::bigint
	FOR UPDATE SKIP LOCKED
))`
