package postgres

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// advice maps SQLSTATE codes (PostgreSQL manual, appendix A) to suggested fixes.
var advice = map[string]string{
	"25P02": "the transaction failed before: roll it back and run it again",
	"40001": "another transaction changed the key: run this transaction again",
	"40P01": "deadlock: retry, and use ClaimBatch to claim several keys",
	"42P01": "the table does not exist: call Migrate",
	"42703": "the table has different columns: choose another name",
	"53100": "the disk of the server is full",
	"53300": "the server has no free connection: use a smaller pool",
	"55P03": "another transaction held the key beyond lock_timeout: retry",
	"57014": "cancelled by the context or statement_timeout",
}

// explain wraps err with the operation and a suggested fix.
func (s *Store) explain(verb string, err error) error {
	var server *pgconn.PgError
	if !errors.As(err, &server) {
		return fmt.Errorf("postgres: %s in table %s: %w", verb, s.name, err)
	}
	if server.Code == "53100" {
		err = fmt.Errorf("%w: %w", dedup.ErrFull, err)
	}
	if what, known := advice[server.Code]; known {
		return fmt.Errorf("postgres: %s in table %s: %w (%s)", verb, s.name, err, what)
	}
	return fmt.Errorf("postgres: %s in table %s: %w", verb, s.name, err)
}
