package postgres

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// statements holds the SQL for one table. Unless noted, $1 is the key or keys, and $2 is the time
// in nanoseconds or -1 for the server's clock.
type statements struct {
	schema    string     // "" for the first schema of the search path
	relations []relation // the table comes first

	claim, complete, release, peek, sweep, renew string
	readIdentity, createIdentity, claimAsDone    string
	readNotes, writeNotes, usedScopes            string
	otherResults                                 string
}

// Status codes returned by completeSQL and releaseSQL.
const (
	endDone  = iota // success
	endLost         // another consumer owns the key
	endAgain        // the row changed concurrently; retry
)

// durableSQL is an expression that makes the current transaction wait until its commit is on disk. With
// synchronous_commit off, a crash of the server would lose a payment whose offset is already committed. Every other
// value flushes the commit, and some also wait for a standby, so those are kept. The setting ends with the transaction,
// so it does not reach another client of a connection pooler.
//
// The server shows a row to others only after that flush, so a duplicate can rely on the row that it reads.
const durableSQL = `CASE current_setting('synchronous_commit')
	WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END`

// clockCTE evaluates the current time once per statement. Every write of a key needs the time, so this is also
// where a statement becomes durable without another round trip.
const clockCTE = `clock AS MATERIALIZED (
	SELECT CASE WHEN $2::bigint >= 0 THEN $2::bigint
		ELSE (extract(epoch FROM clock_timestamp()) * 1000000000)::bigint END AS now,
		` + durableSQL + `
)`

// maxTime is the value at which expiry times saturate. Such a record never expires.
const maxTime = "9223372036854775807"

// newStatements builds the SQL for a table, with all identifiers quoted.
func newStatements(options Options) (s statements, name string, err error) {
	table := options.Table
	table = cmp.Or(table, defaultTable)
	for _, n := range []string{options.Schema, table} {
		if strings.ContainsRune(n, 0) {
			return s, "", fmt.Errorf("name %q: Postgres allows no zero byte in names", n)
		}
	}
	if len(table) > maxTableBytes {
		return s, "", fmt.Errorf("table name %q has %d bytes: use at most %d", table, len(table), maxTableBytes)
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
		"{nextval}", "nextval("+regclass(sequence)+")",
		"{run}", runOf(regclass(name)),
		"{clock}", clockCTE,
		"{max}", maxTime,
	)
	s = statements{
		schema: options.Schema,
		claim:  fill.Replace(claimSQL), complete: fill.Replace(completeSQL),
		release: fill.Replace(releaseSQL), peek: fill.Replace(peekSQL), sweep: fill.Replace(sweepSQL),
		readIdentity: fill.Replace(readIdentitySQL), createIdentity: fill.Replace(createIdentitySQL),
		claimAsDone: fill.Replace(claimAsDoneSQL), renew: fill.Replace(renewSQL), otherResults: fill.Replace(otherResultsSQL),
		readNotes: fill.Replace(readNotesSQL), writeNotes: fill.Replace(writeNotesSQL), usedScopes: fill.Replace(usedScopesSQL),
	}
	s.relations = []relation{
		{table, fill.Replace(createTableSQL)},
		{table + "_expires", fill.Replace(createIndexSQL)},
		{table + "_token", fill.Replace(createSequenceSQL)},
	}
	return s, name, nil
}

// regclass returns a constant that stands for the relation with a quoted name.
func regclass(name string) string { return "'" + strings.ReplaceAll(name, "'", "''") + "'::regclass" }

const createTableSQL = `
CREATE TABLE {table} (
	key bytea PRIMARY KEY,
	token bigint NOT NULL,
	expires bigint NOT NULL,
	done boolean NOT NULL,
	result bytea
);
COMMENT ON TABLE {table} IS
	'dedup claims: expires is the last valid instant, in nanoseconds since 1970, of an unfinished claim or of a completion';`

// createIndexSQL omits rows that never expire.
const createIndexSQL = `
CREATE INDEX {index} ON {table} (expires) WHERE expires < {max};`

// createSequenceSQL needs CACHE 1, or connections would issue tokens out of order.
const createSequenceSQL = `
CREATE SEQUENCE {sequence} CACHE 1 OWNED BY {table}.token;`

// findRelationsSQL returns the schema $1, or the default schema, and which of the names $2 it has.
// It reads only the catalog, so it does not lock them.
const findRelationsSQL = `
SELECT s.name::text, ARRAY(
	SELECT c.relname::text FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
	WHERE n.nspname = s.name AND c.relname = ANY ($2::name[])
)
FROM (SELECT coalesce(nullif($1::name, ''), current_schema(), '') AS name) AS s`

// claimSQL claims keys with lease $3. LATERAL and LIMIT force an index lookup per key, even with
// stale statistics. A key whose row changed concurrently is missing from the result and must be
// retried.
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
	coalesce(c.token, f.token), coalesce(c.expires, f.expires), CASE WHEN f.alive THEN f.result END, {run}
FROM found AS f LEFT JOIN claimed AS c ON c.key = f.key
WHERE f.alive OR c.key IS NOT NULL`

// completeSQL stores a completion with token $3, result $4 and TTL $5.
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

// releaseSQL deletes the claim with token $3.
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

// renewSQL gives a live completion the TTL $3 from now, unless it lasts longer already.
const renewSQL = `
WITH {clock}
UPDATE {table} AS t SET expires = greatest(t.expires, clock.now + least($3::bigint, {max} - clock.now)) FROM clock
WHERE t.key = $1::bytea AND t.done AND t.expires >= clock.now`

const peekSQL = `
WITH {clock}
SELECT t.done, t.token, t.expires, t.result FROM {table} AS t
WHERE t.key = $1::bytea AND t.expires >= (SELECT now FROM clock)`

// sweepSQL deletes up to $1 expired completions. Comparing with {max} lets Postgres use the partial
// index. Locked rows are being claimed and are skipped.
const sweepSQL = `
WITH {clock}
DELETE FROM {table} WHERE ctid = ANY (ARRAY(
	SELECT t.ctid FROM {table} AS t
	WHERE t.expires < (SELECT now FROM clock) AND t.expires < {max} AND t.done
	ORDER BY t.expires LIMIT $1::bigint
	FOR UPDATE SKIP LOCKED
))`

// readIdentitySQL reads the row with the empty key, which is not a valid dedup key.
const readIdentitySQL = `SELECT result FROM {table} WHERE key = ''`

// createIdentitySQL stores the identity $1. The update changes nothing, but returns the identity of
// a concurrent caller that came first.
const createIdentitySQL = `
WITH durable AS MATERIALIZED (SELECT ` + durableSQL + `)
INSERT INTO {table} AS t (key, token, expires, done, result) SELECT '', 0, {max}, true, $1::bytea FROM durable
ON CONFLICT (key) DO UPDATE SET result = t.result
RETURNING t.result`

// markLock is the first key of the advisory lock that marks a transaction of [Store.Transact], "kstx"
// in ASCII. The second key is its lease in milliseconds. The lock is shared, so nobody waits for it.
const markLock = "1802728568"

// shortLockTimeout limits the wait for a lock that a frozen process may hold.
const shortLockTimeout = "'100ms'"

// limitSQL limits the transaction to a lease of $1 milliseconds, and shortens lock_timeout for the
// claim. It saves the session's value first, because RESET would lose the value of an earlier SET.
const limitSQL = `
SELECT set_config('keyspread.lock_timeout', current_setting('lock_timeout'), true),
	set_config('lock_timeout', ` + shortLockTimeout + `, true),
	set_config('idle_in_transaction_session_timeout', $1::int::text, true),
	pg_advisory_xact_lock_shared(` + markLock + `, $1::int)`

// restoreLockTimeoutSQL gives the effect the session's lock_timeout, or one second if it has none. Otherwise
// effects that wait for a row of a frozen process would use up the pool.
const restoreLockTimeoutSQL = `
SELECT set_config('lock_timeout', coalesce(nullif(current_setting('keyspread.lock_timeout'), '0'), '1s'), true)`

// terminateOverdueSQL ends the marked transactions that are older than their own lease. The idle
// timeout misses a client that froze while it sent a COPY or received a large result.
const terminateOverdueSQL = `
SELECT pg_terminate_backend(a.pid)
FROM pg_locks AS l JOIN pg_stat_activity AS a ON a.pid = l.pid
WHERE l.locktype = 'advisory' AND l.classid = ` + markLock + ` AND l.objsubid = 2
	AND a.datname = current_database() AND a.usename = session_user
	AND a.xact_start < statement_timestamp() - l.objid::bigint * interval '1 millisecond'`

// upForSQL reports whether the server has been running for $1 seconds.
const upForSQL = `SELECT pg_postmaster_start_time() < now() - $1::float8 * interval '1 second'`

// guardSetting does not exist, so reading it fails.
const guardSetting = "keyspread.the_handler_must_not_commit"

// declareGuardSQL makes the server refuse a COMMIT by the effect. A commit evaluates every open
// cursor WITH HOLD, and the error of this one rolls the transaction back.
const declareGuardSQL = `DECLARE keyspread_guard CURSOR WITH HOLD FOR SELECT current_setting('` + guardSetting + `')`

// commitSQL fails unless this is still the transaction that declared the cursor. It repeats durableSQL, because
// the effect may have turned synchronous_commit off since the claim.
const commitSQL = `CLOSE keyspread_guard; SELECT ` + durableSQL + `; COMMIT`

// claimAsDoneSQL stores completions with TTL $3 and result $4 for sorted, distinct keys. It returns the keys that
// were not done before. A key under a live lease is returned with done = false, and the caller must
// then roll back.
const claimAsDoneSQL = `
WITH {clock}
INSERT INTO {table} AS t (key, token, expires, done, result)
SELECT unnest($1::bytea[]), (SELECT {nextval}), (SELECT now + least($3::bigint, {max} - now) FROM clock), true, $4::bytea
ON CONFLICT (key) DO UPDATE
SET token = greatest(excluded.token, t.token + 1), expires = excluded.expires, result = excluded.result,
	done = t.expires < (SELECT now FROM clock)
WHERE t.expires < (SELECT now FROM clock) OR NOT t.done
RETURNING t.key, t.done, {run}`

// otherResultsSQL returns those of the keys whose result is not $2. LATERAL and LIMIT are as in claimSQL.
const otherResultsSQL = `
SELECT i.key, r.result FROM unnest($1::bytea[]) AS i (key),
LATERAL (SELECT t.result FROM {table} AS t WHERE t.key = i.key LIMIT 1) AS r
WHERE r.result IS DISTINCT FROM $2::bytea`
