package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A Tx runs the statements of an effect in the transaction of [Store.Transact]. Its methods are those of [pgx.Tx],
// but it cannot end the transaction, and the server refuses a COMMIT statement. Use Exec for savepoints.
//
// It is not safe for concurrent use. All methods fail once the effect has returned.
type Tx interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults
	CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error)
}

// Transaction states that the server reports. The third is a failed transaction.
const (
	txIdle = 'I'
	txOpen = 'T'
)

var (
	errEnded = fmt.Errorf("%w: the handler ran COMMIT or ROLLBACK: return nil to commit, or an error to roll back",
		dedup.ErrAborted)
	errReturned = errors.New("postgres: the transaction is over: do not use it after the handler has returned")
	errBusy     = errors.New("postgres: the transaction is running another statement: do not use it concurrently")
)

// An effectTx is a [Tx]. It keeps statements from running outside the transaction, and remembers why the transaction
// failed, because an effect may ignore or replace the error.
type effectTx struct {
	conn *pgx.Conn

	mu       sync.Mutex   // held during a call, so that a leaked goroutine cannot use a released connection
	returned bool         // the effect has returned
	lastErr  func() error // returns the error of the last call once its results have been read
	failure  error        // the error that failed or ended the transaction
	closed   bool         // the connection is closed
	loss     error        // the error of the call during which the connection closed
}

// run calls effect and then detaches t from its connection, also after a panic.
func (t *effectTx) run(effect func(Tx, []int) error, fresh []int) error {
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.returned = true
		t.noteFailure()
	}()
	return effect(t, fresh)
}

// use runs call if the transaction has not ended. Call returns the new value of t.lastErr.
func (t *effectTx) use(call func() (lastErr func() error)) (refusal error) {
	if !t.mu.TryLock() {
		return errBusy
	}
	defer t.mu.Unlock()
	if t.returned {
		return errReturned
	}
	t.noteFailure()
	if t.conn.PgConn().TxStatus() == txIdle {
		return errEnded
	}
	t.lastErr = call()
	return nil
}

func (t *effectTx) noteFailure() {
	switch conn := t.conn.PgConn(); {
	case conn.IsBusy(): // The results of the last call have not been read.
	case t.closed: // Later calls fail without naming the cause.
	case conn.IsClosed() && t.lastErr != nil:
		t.closed = true
		t.loss = t.lastErr()
	case conn.TxStatus() == txOpen:
		t.failure = nil // The effect may have rolled back to a savepoint.
	case t.failure == nil && t.lastErr != nil:
		t.failure = t.lastErr()
	}
}

func (t *effectTx) Exec(ctx context.Context, sql string, args ...any) (tag pgconn.CommandTag, err error) {
	refusal := t.use(func() func() error {
		tag, err = t.conn.Exec(ctx, sql, args...)
		return func() error { return err }
	})
	if refusal != nil {
		return tag, refusal
	}
	return tag, err
}

func (t *effectTx) Query(ctx context.Context, sql string, args ...any) (rows pgx.Rows, err error) {
	refusal := t.use(func() func() error {
		rows, err = t.conn.Query(ctx, sql, args...)
		return rows.Err
	})
	if refusal != nil {
		return pgx.FailedBatchResults(new(pgx.Batch), refusal).Query() // Callers may check only the rows.
	}
	return rows, err
}

func (t *effectTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	var r row
	refusal := t.use(func() func() error {
		r.row = t.conn.QueryRow(ctx, sql, args...)
		return func() error { return r.err }
	})
	if refusal != nil {
		return pgx.FailedBatchResults(new(pgx.Batch), refusal).QueryRow()
	}
	return &r
}

func (t *effectTx) SendBatch(ctx context.Context, batch *pgx.Batch) (results pgx.BatchResults) {
	refusal := t.use(func() func() error {
		results = t.conn.SendBatch(ctx, batch)
		return results.Close // A second Close repeats the error.
	})
	if refusal != nil {
		return pgx.FailedBatchResults(batch, refusal)
	}
	return results
}

func (t *effectTx) CopyFrom(
	ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource,
) (copied int64, err error) {
	refusal := t.use(func() func() error {
		copied, err = t.conn.CopyFrom(ctx, table, columns, rows)
		cause := err
		if t.conn.IsClosed() {
			cause = cmp.Or(ctx.Err(), err) // The driver can report the end of the context as a network error.
		}
		return func() error { return cause }
	})
	if refusal != nil {
		return 0, refusal
	}
	return copied, err
}

// A row remembers the error of Scan.
type row struct {
	row pgx.Row
	err error
}

func (r *row) Scan(dest ...any) error {
	r.err = r.row.Scan(dest...)
	return r.err
}
