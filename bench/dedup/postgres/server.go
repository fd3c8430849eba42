package postgres

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// runOf returns an expression for [dedup.Server.Run]. Another server has another start, and a table that is truncated
// or restored has another file. Both values are in the server's memory, so every claim can return them.
func runOf(table string) string {
	return `((date_part('epoch', pg_postmaster_start_time()) * 1000000)::bigint # coalesce(pg_relation_filenode(` + table + `)::bigint, 0))`
}

// runs counts the changes of the run that the statements of a store have returned.
type runs struct {
	last    atomic.Int64
	changes atomic.Uint64
	mu      sync.Mutex // held to change both
}

// see notes the run that a claim has returned. It takes no lock while that stays the same.
func (r *runs) see(run int64) {
	if r.last.Load() != run {
		r.count(run)
	}
}

// count notes a run, and returns the number of changes up to it.
func (r *runs) count(run int64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last.Load() != run {
		r.changes.Add(1) // first, so that whoever finds the new run also finds the new count
		r.last.Store(run)
	}
	return r.changes.Load()
}

func (n notebook) Changes() uint64 { return n.store.runs.changes.Load() }

// serverSQL also works if the table $1 does not exist.
var serverSQL = `
SELECT ` + runOf("to_regclass($1::text)") + `, coalesce(to_regclass($1::text)::oid::bigint, 0), pg_is_in_recovery(), clock_timestamp()`

// timelineSQL returns the cluster's ID, its timeline, and a time by which it was a primary.
//
// Each promotion and each recovery to a point in time begins a timeline, which is the start of a WAL file's name. The WAL
// writer starts with the primary, but only the role pg_read_all_stats sees when that was. A server that has replayed no WAL
// has been a primary since its start.
const timelineSQL = `
SELECT (SELECT system_identifier FROM pg_control_system()),
	('x' || left(pg_walfile_name(pg_current_wal_insert_lsn()), 8))::bit(32)::int,
	coalesce(
		(SELECT min(backend_start) FROM pg_stat_activity WHERE backend_type = 'walwriter'),
		CASE WHEN pg_last_wal_replay_lsn() IS NULL THEN pg_postmaster_start_time() END,
		clock_timestamp())`

// withoutWAL are the SQLSTATE codes with which a hosted server can refuse timelineSQL: the feature is not supported, the
// privilege is missing, the function is missing, or a setting forbids it. Only the notes then show a failover.
var withoutWAL = []string{"0A000", "42501", "42883", "55000"}

// Server implements [dedup.Notebook].
func (n notebook) Server(ctx context.Context) (server dedup.Server, _ error) {
	var (
		s                        = n.store
		table, cluster, timeline int64
		standby                  bool
		now, promoted            time.Time
	)
	err := s.db.QueryRow(ctx, serverSQL, s.name).Scan(&server.Run, &table, &standby, &now)
	if err == nil && !standby {
		err = s.db.QueryRow(ctx, timelineSQL).Scan(&cluster, &timeline, &promoted)
		if slices.Contains(withoutWAL, sqlState(err)) {
			err = nil
		}
	}
	if err != nil {
		return dedup.Server{}, s.explain("describe the server", err)
	}
	server.Changes = s.runs.count(server.Run)
	server.Lineage = fmt.Sprintf("%d/%d/%d", cluster, timeline, table) // A restored dump has another table.
	if s.serverClock {
		server.Now = dedup.Time(now.UnixNano())
	}
	if timeline > 1 {
		server.Promoted = dedup.Time(promoted.UnixNano())
	}
	if standby {
		server.Lost, server.Cause = dedup.MaxTime, "the server is a standby, which can lack the latest writes"
	}
	return server, nil
}
