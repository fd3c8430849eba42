//go:build unix

package servertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

// A Standby is a Postgres server that streams the writes of a primary asynchronously, and answers reads.
//
// For a failover that loses writes, call [Standby.Cut], write to the primary, kill it, and call [Standby.Promote].
// For a switchover without loss, stop the primary instead of the first three steps: it then sends all that it has.
type Standby struct {
	*Server
	primary *Server
}

// NewStandby copies a running server of [NewPostgres] with pg_basebackup, and starts the copy with the same settings.
// It returns once the copy is streaming.
func NewStandby(tb testing.TB, primary *Server) *Standby {
	tb.Helper()
	server, err := startStandby(primary)
	if err != nil {
		tb.Fatal(err)
	}
	server.own(tb)
	s := &Standby{Server: server, primary: primary}
	s.awaitTrue("SELECT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')")
	return s
}

func startStandby(primary *Server) (*Server, error) {
	backup, err := find("pg_basebackup")
	if err != nil {
		return nil, err
	}
	server := &Server{program: primary.program}
	if err := server.prepare(primary.program.account, postgresSocket); err != nil {
		return nil, err
	}
	server.address = strings.ReplaceAll(primary.address, primary.dir, server.dir)
	server.program.name = "postgres standby"
	server.program.ready = func() error { return postgresCommand(server.address, "select 1") }
	server.program.args = nil
	for _, arg := range primary.program.args {
		server.program.args = append(server.program.args, strings.ReplaceAll(arg, primary.dir, server.dir))
	}
	command := exec.Command(backup, "--dbname", primary.address, "--pgdata", filepath.Join(server.dir, "data"),
		"--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	command.Dir = server.dir
	command.Env = append(os.Environ(), "LC_ALL=C", "LANG=C")
	command.SysProcAttr = attributes(primary.program.account)
	if out, err := command.CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w\n%s", backup, err, out), server.discard())
	}
	return server, server.begin()
}

// FailoverAddress returns a DSN with both servers. It connects to the one that accepts writes.
func (s *Standby) FailoverAddress() string {
	return strings.Replace(s.address, s.dir, s.primary.dir+","+s.dir, 1) + " target_session_attrs=read-write"
}

// AwaitCatchUp waits until reads on the standby see all that the primary has committed so far.
func (s *Standby) AwaitCatchUp() {
	s.tb.Helper()
	position, err := postgresValue[string](s.primary.address, "SELECT pg_current_wal_flush_lsn()::text")
	if err != nil {
		s.tb.Fatal(err)
	}
	s.awaitTrue(fmt.Sprintf("SELECT pg_last_wal_replay_lsn() >= '%s'", position))
}

// Cut lets the standby catch up, and then ends the replication for good. No later write reaches the standby.
func (s *Standby) Cut() {
	s.tb.Helper()
	s.AwaitCatchUp()
	for _, sql := range []string{"ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()"} {
		if err := postgresCommand(s.address, sql); err != nil {
			s.tb.Fatal(err)
		}
	}
	s.awaitTrue("SELECT NOT EXISTS (SELECT FROM pg_stat_wal_receiver)")
}

// Promote makes the standby a primary with all that it has received, and waits until it accepts writes.
func (s *Standby) Promote() {
	s.tb.Helper()
	if err := postgresCommand(s.address, "SELECT pg_promote(wait => false)"); err != nil {
		s.tb.Fatal(err)
	}
	s.awaitTrue("SELECT NOT pg_is_in_recovery()")
}

// awaitTrue repeats a query on the standby until it gives true.
func (s *Standby) awaitTrue(query string) {
	s.tb.Helper()
	for deadline := time.Now().Add(startTimeout); ; time.Sleep(20 * time.Millisecond) {
		switch done, err := postgresValue[bool](s.address, query); {
		case err != nil:
			s.tb.Fatal(err)
		case done:
			return
		case time.Now().After(deadline):
			s.tb.Fatalf("%s: still false after %s: %s", s.program.name, startTimeout, query)
		}
	}
}

func postgresValue[T any](dsn, query string) (value T, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return value, fmt.Errorf("postgres: %w", err)
	}
	defer conn.Close(ctx)
	if err := conn.QueryRow(ctx, query).Scan(&value); err != nil {
		return value, fmt.Errorf("postgres: %s: %w", query, err)
	}
	return value, nil
}
