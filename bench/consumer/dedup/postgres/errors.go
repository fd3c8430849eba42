package postgres

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// advice tells what to do about errors of the server, by SQLSTATE: see appendix A of
// the PostgreSQL documentation.
var advice = map[string]string{
	"25P02": "the transaction failed before: roll it back and run it again",
	"40001": "another transaction changed the key: run this transaction again",
	"40P01": "two transactions claimed the same keys in different orders: run this one again, and claim several keys with one ClaimBatch",
	"42P01": "the table is not there: call Migrate once",
	"42703": "the table is not one of this store: choose another name",
	"53100": "the disk of the server is full",
	"53300": "the server has no free connection: use a smaller pool",
	"55P03": "another transaction holds the key, for longer than lock_timeout allows: wait and claim again",
	"57014": "the statement was cancelled: by the context, or because another transaction holds the key for longer than statement_timeout allows",
}

// explain wraps an error with what was attempted and what to do.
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
