package postgres

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
)

// A relation is a table, an index or a sequence.
type relation struct {
	name   string // without schema and quotes
	create string // SQL
}

// migrateLock is the first key of the advisory lock of [Store.Migrate], "ksmg" in ASCII. The second is a hash of the
// table's name.
const migrateLock = 0x6b_73_6d_67

// Migrate creates the table, index and sequence if they do not exist. If they do, it takes no lock, so every process
// can call it at startup. Several processes may call it concurrently. It never uses the transaction of [Store.InTx].
func (s *Store) Migrate(ctx context.Context) error {
	script, err := s.migration(ctx)
	if err != nil || script == "" {
		return err
	}
	// The server runs a script as one transaction without waiting for the client, so a frozen process holds no lock.
	if _, err := s.pool.Exec(ctx, script); err != nil {
		if left, checkErr := s.migration(ctx); checkErr == nil && left == "" {
			return nil // Another process came first.
		}
		return s.explain("migrate", err)
	}
	return nil
}

// migration returns a script that creates the missing relations, or "" if none is missing.
//
// The script does not use IF NOT EXISTS. CREATE INDEX IF NOT EXISTS locks the table, so a process that lost the race
// would delay the claims of the winner.
func (s *Store) migration(ctx context.Context) (script string, err error) {
	var names, found []string
	for _, r := range s.sql.relations {
		names = append(names, r.name)
	}
	var schema string
	if err := s.pool.QueryRow(ctx, findRelationsSQL, s.sql.schema, names).Scan(&schema, &found); err != nil {
		return "", s.explain("migrate", err)
	}
	for _, r := range s.sql.relations {
		if !slices.Contains(found, r.name) {
			script += r.create
		}
	}
	if script == "" {
		return "", nil
	}
	table := int32(crc32.ChecksumIEEE([]byte(schema + "." + names[0])))
	const lock = "SELECT pg_advisory_xact_lock(%d, %d), %s; SET LOCAL lock_timeout = %s;"
	return fmt.Sprintf(lock, migrateLock, table, durableSQL, shortLockTimeout) + script, nil
}
