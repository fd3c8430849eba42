//go:build unix

package peers

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"testing"

	duckdb "github.com/duckdb/duckdb-go-bindings"
)

// sqlVariable makes the test binary run SQL instead of tests. DuckDB then has its own process, as keyspread has.
const sqlVariable = "PEERS_SQL"

func TestMain(m *testing.M) {
	if sql := os.Getenv(sqlVariable); sql == "" {
		m.Run()
	} else if err := query(sql); err != nil {
		log.Fatal(err)
	}
}

// query runs SQL in a new in-memory database. It frees nothing, because the process then exits.
func query(sql string) error {
	var (
		db      duckdb.Database
		conn    duckdb.Connection
		result  duckdb.Result
		message string
	)
	if duckdb.OpenExt(":memory:", &db, duckdb.Config{}, &message) != duckdb.StateSuccess ||
		duckdb.Connect(db, &conn) != duckdb.StateSuccess {
		return fmt.Errorf("cannot open DuckDB: %s", message)
	}
	if duckdb.Query(conn, sql, &result) != duckdb.StateSuccess {
		return errors.New(duckdb.ResultError(&result))
	}
	return nil
}

// duckDB returns a command that runs the formatted SQL.
func duckDB(tb testing.TB, format string, args ...any) *exec.Cmd {
	self, err := os.Executable()
	if err != nil {
		tb.Fatal(err)
	}
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), sqlVariable+"="+fmt.Sprintf(format, args...))
	return cmd
}
