//go:build unix

package servertest

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
)

// pgBouncerConfig takes the Postgres host, the user, the search path and the directory of PgBouncer's socket.
const pgBouncerConfig = `[databases]
postgres = host=%s port=5432 user=%s connect_query='SET search_path = %s'
[pgbouncer]
unix_socket_dir = %s
listen_port = 5432
auth_type = any
pool_mode = transaction
`

// NewPgBouncer starts PgBouncer in transaction mode for one test, in front of a DSN from [Postgres] or [NewPostgres].
// Settings are lines of pgbouncer.ini, such as "default_pool_size=1". The address is a URL that already has a query.
// PgBouncer does not track prepared statements, whatever its version.
func NewPgBouncer(tb testing.TB, dsn string, settings ...string) *Server {
	tb.Helper()
	skipIfQuick(tb)
	target, err := pgx.ParseConfig(dsn)
	must(tb, err)
	path, err := find("pgbouncer")
	must(tb, err)
	if tracksStatements(tb, path) {
		settings = append([]string{"max_prepared_statements=0"}, settings...)
	}
	owner, err := unprivileged()
	must(tb, err)

	server := new(Server)
	must(tb, server.prepare(owner, postgresSocket))
	server.own(tb)
	schema := cmp.Or(target.RuntimeParams["search_path"], "public")
	config := fmt.Sprintf(pgBouncerConfig, target.Host, target.User, schema, server.dir) + strings.Join(settings, "\n")
	file := filepath.Join(server.dir, "pgbouncer.ini")
	must(tb, os.WriteFile(file, []byte(config), 0o644))
	must(tb, os.Chmod(file, 0o644)) // The umask may hide the file from the owner of the process.
	server.address = "postgres:///postgres?" + url.Values{"host": {server.dir}, "user": {target.User}}.Encode()
	server.program = program{
		name: "pgbouncer", path: path, args: []string{file}, account: owner,
		stop: syscall.SIGINT, abort: syscall.SIGKILL,
		ready: func() error { return postgresCommand(server.address, "select 1") },
	}
	must(tb, server.start())
	return server
}

// tracksStatements reports whether PgBouncer has max_prepared_statements. Versions before 1.21 refuse that setting.
func tracksStatements(tb testing.TB, path string) bool {
	tb.Helper()
	var major, minor int
	_, err := fmt.Sscanf(Run(tb, exec.Command(path, "--version")), "PgBouncer %d.%d", &major, &minor)
	must(tb, err)
	return major > 1 || minor >= 21
}
