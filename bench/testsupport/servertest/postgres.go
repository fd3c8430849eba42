//go:build unix

package servertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

var (
	postgresForTests      = sync.OnceValues(func() (*Server, error) { return startPostgres("fsync=off") })
	postgresForBenchmarks = sync.OnceValues(func() (*Server, error) { return startPostgres() })
	postgresSchemas       atomic.Int64
)

// Postgres returns the DSN of an empty schema on a shared server. The schema is dropped when the test ends.
// The server has fsync enabled for a benchmark. Tests do not wait for the disk.
func Postgres(tb testing.TB) (dsn string) {
	tb.Helper()
	skipIfQuick(tb)
	shared := postgresForTests
	if _, isBenchmark := tb.(*testing.B); isBenchmark {
		shared = postgresForBenchmarks
	}
	server, err := shared()
	if err != nil {
		tb.Fatal(err)
	}
	schema := fmt.Sprintf("test_%d", postgresSchemas.Add(1))
	if err := postgresCommand(server.address, "create schema "+schema); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := postgresCommand(server.address, "drop schema "+schema+" cascade"); err != nil {
			tb.Error(err)
		}
	})
	return server.address + " search_path=" + schema
}

// NewPostgres starts a server for one test, with settings such as "fsync=off".
func NewPostgres(tb testing.TB, settings ...string) *Server {
	tb.Helper()
	skipIfQuick(tb)
	server, err := startPostgres(settings...)
	if err != nil {
		tb.Fatal(err)
	}
	server.own(tb)
	return server
}

func startPostgres(settings ...string) (server *Server, err error) {
	path, err := find("postgres")
	if err != nil {
		return nil, err
	}
	initdb, err := find("initdb")
	if err != nil {
		return nil, err
	}
	owner, err := unprivileged()
	if err != nil {
		return nil, err
	}
	server = new(Server)
	if err := server.prepare(owner, postgresSocket); err != nil {
		return nil, err
	}
	dir := server.dir
	data := filepath.Join(dir, "data")
	server.address = fmt.Sprintf("host=%s user=keyspread dbname=postgres", dir)
	args := []string{
		"-D", data, "-c", "listen_addresses=", "-c", "unix_socket_directories=" + dir, "-c", "port=5432",
		// With mmap, a killed server leaves nothing outside its directory.
		"-c", "dynamic_shared_memory_type=mmap",
		"-c", "max_connections=200", "-c", "shared_buffers=128MB",
	}
	for _, setting := range settings {
		args = append(args, "-c", setting)
	}
	server.program = program{
		name: "postgres", path: path, args: args, account: owner,
		stop: syscall.SIGINT, abort: syscall.SIGQUIT, // Postgres's "fast" and "immediate" shutdown modes
		ready: func() error { return postgresCommand(server.address, "select 1") },
	}
	if err := initialise(initdb, dir, data, owner); err != nil {
		return nil, errors.Join(err, server.discard())
	}
	return server, server.begin()
}

// initialise creates an empty database cluster.
func initialise(initdb, dir, data string, owner *account) error {
	command := exec.Command(initdb, "-D", data, "-U", "keyspread", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
	command.Dir = dir
	command.Env = append(os.Environ(), "LC_ALL=C", "LANG=C")
	command.SysProcAttr = attributes(owner)
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", initdb, err, out)
	}
	return nil
}

func postgresCommand(dsn, sql string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return fmt.Errorf("postgres: %w", err)
	}
	defer conn.Close(ctx)
	if _, err := conn.Exec(ctx, sql); err != nil {
		return fmt.Errorf("postgres: %s: %w", sql, err)
	}
	return nil
}
