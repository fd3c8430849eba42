package postgres

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/keyspread/keyspread/bench/dedup"
)

// findOutage returns the failure of the server, the pooler or the connection that the effect met, or nil. The result
// has neither the text nor the wrappers that the effect added. The transaction began at the given time.
//
// A record waits out an outage without limit, so an error that a record can cause must not count as one.
func (s *Store) findOutage(ctx context.Context, tx *effectTx, effectErr error, began time.Time) error {
	if time.Since(began) >= s.lifetimes.Lease {
		return nil // A slow effect loses its connection by design, and may be as slow the next time.
	}
	// The effect's own error counts, because the statement may have run in a savepoint or on the pool.
	for _, err := range []error{tx.loss, tx.failure, effectErr} {
		server, ok := errors.AsType[*pgconn.PgError](err)
		if !ok {
			continue
		}
		if isOutage(server) {
			return server
		}
		// A shutdown has the same code as pg_terminate_backend, which the effect or a watchdog of slow queries can call.
		if server.Code == adminShutdown && !upSince(ctx, tx.conn.Config(), began) {
			return server
		}
	}
	if isBroken(tx.loss) {
		return tx.loss
	}
	return nil
}

// isOutage reports whether an error says nothing about the data of the statement.
func isOutage(err *pgconn.PgError) bool {
	switch err.Code {
	case duplicateStatement, missingStatement: // A pooler has switched the server connection.
		return true
	case "0A000": // Of the unsupported features, only a prepared statement that predates a change of the schema.
		return err.Routine == "RevalidateCachedQuery"
	case "25006": // The server is read-only, as after a failover.
		return true
	case "53000", "53100", "53200", "53300", "58030": // All clients share the disk, the memory and the connections.
		return true
	case "57P02", "57P03", "57P04": // The server has crashed or is starting, or the database is gone.
		return true
	case "08P01":
		// Postgres reports a NUL byte or a wrong parameter count with this code, and always names a routine. PgBouncer
		// has this code for everything. A slow record causes its "query timeout" and "idle transaction timeout".
		return err.Routine == "" && !strings.HasSuffix(err.Message, " timeout")
	}
	// A record can exceed a limit on one statement: statement_timeout (57014), temp_file_limit (53400) or a program
	// limit (54). Functions raise XX000 for bad input, and corruption (XX001) affects only the records of some rows.
	return strings.HasPrefix(err.Code, "08")
}

// isBroken reports whether the network or the peer closed a connection that failed with err. The driver also closes
// a connection, when the context of a statement ends or a message is too large, and a record can cause both.
func isBroken(err error) bool {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return false
	}
	if errors.Is(err, os.ErrDeadlineExceeded) { // The driver interrupts a statement with a deadline on the socket.
		return false
	}
	_, network := errors.AsType[*net.OpError](err)
	return network || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, pgconn.ErrConnClosed)
}

// upSince reports whether the server accepts a new connection and has not restarted since the given time.
// It does not use the pool, which may have no free connection.
func upSince(ctx context.Context, config *pgx.ConnConfig, since time.Time) (up bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dedup.FinishTimeout)
	defer cancel()
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return false
	}
	defer conn.Close(ctx)
	err = conn.QueryRow(ctx, upForSQL, pgx.QueryExecModeExec, time.Since(since).Seconds()).Scan(&up)
	return err == nil && up
}
