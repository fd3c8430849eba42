//go:build unix

package servertest

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func TestRedisSurvivesKill(t *testing.T) {
	server := NewRedis(t, "--appendonly", "yes", "--appendfsync", "always")
	if _, err := redisCommand(server.socket(), "SET k v"); err != nil {
		t.Fatal(err)
	}
	server.Kill()
	if _, err := redisCommand(server.socket(), "PING"); err == nil {
		t.Fatal("server responded after Kill")
	}
	server.Restart()
	// RENAME succeeds only if the key is there.
	if _, err := redisCommand(server.socket(), "RENAME k l"); err != nil {
		t.Fatal(err)
	}
	server.Stop()
	server.Restart()
	if _, err := redisCommand(server.socket(), "RENAME l m"); err != nil {
		t.Fatal(err)
	}
}

// An open connection during the kill must not prevent the restart.
func TestPostgresSurvivesKill(t *testing.T) {
	server := NewPostgres(t)
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, server.Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	if _, err := conn.Exec(ctx, "create table t (k int); insert into t values (7)"); err != nil {
		t.Fatal(err)
	}
	server.Kill()
	if err := postgresCommand(server.address, "select 1"); err == nil {
		t.Fatal("server responded after Kill")
	}
	for range 2 {
		server.Restart()
		var k int
		again, err := pgx.Connect(ctx, server.Address())
		if err != nil {
			t.Fatal(err)
		}
		if err := again.QueryRow(ctx, "select k from t").Scan(&k); err != nil || k != 7 {
			t.Fatalf("after a restart: %d, %v", k, err)
		}
		again.Close(ctx)
		server.Stop()
	}
}

// A paused server responds only after Resume, and can still be stopped.
func TestPause(t *testing.T) {
	redis, postgres := NewRedis(t), NewPostgres(t)
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, postgres.Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	answers := func() chan string {
		answered := make(chan string, 3)
		go func() {
			if _, err := redisCommand(redis.socket(), "PING"); err == nil {
				answered <- "redis"
			}
		}()
		go func() {
			if _, err := conn.Exec(ctx, "select 1"); err == nil { // served by a child process
				answered <- "postgres"
			}
		}()
		return answered
	}
	redis.Pause()
	postgres.Pause()
	answered := answers()
	time.Sleep(200 * time.Millisecond)
	if len(answered) != 0 {
		t.Fatalf("%s responded while paused", <-answered)
	}
	redis.Resume()
	postgres.Resume()
	for range 2 {
		select {
		case <-answered:
		case <-time.After(10 * time.Second):
			t.Fatal("no response after Resume")
		}
	}
	redis.Pause()
	postgres.Pause()
	began := time.Now()
	redis.Stop()
	postgres.Stop()
	if took := time.Since(began); took > stopTimeout {
		t.Errorf("stopping paused servers took %s", took)
	}
}

func TestSharedServersIsolateTests(t *testing.T) {
	if a, b := Redis(t), Redis(t); a == b {
		t.Errorf("two tests got %s", a)
	}
	a, b := Postgres(t), Postgres(t)
	if err := postgresCommand(a, "create table t ()"); err != nil {
		t.Fatal(err)
	}
	if err := postgresCommand(b, "create table t ()"); err != nil {
		t.Errorf("the second schema is not empty: %v", err)
	}
}

// Servers must be cleaned up when the test binary is killed or panics.
func TestServersEndWithTheTestBinary(t *testing.T) {
	if os.Getenv("KEYSPREAD_SERVICE_CHILD") != "" {
		redis, postgres := Redis(t), Postgres(t)
		os.Stdout.WriteString("\n" + redis + "\n" + postgres + "\n")
		if os.Getenv("KEYSPREAD_SERVICE_CHILD") == "panic" {
			go panic("on purpose")
		}
		select {}
	}
	testmode.SkipUnlessLong(t)
	for _, end := range []string{"kill", "panic"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			child := exec.Command(os.Args[0], "-test.run=^"+strings.Split(t.Name(), "/")[0]+"$")
			child.Env = append(os.Environ(), "KEYSPREAD_SERVICE_CHILD="+end)
			out, err := child.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := child.Start(); err != nil {
				t.Fatal(err)
			}
			var places []string
			for scanner := bufio.NewScanner(out); len(places) < 2 && scanner.Scan(); {
				line := scanner.Text()
				if path, is := strings.CutPrefix(line, "unix://"); is {
					places = append(places, filepath.Dir(path))
				} else if path, is := strings.CutPrefix(line, "host="); is {
					path, _, _ = strings.Cut(path, " ")
					places = append(places, path)
				}
			}
			if len(places) != 2 {
				child.Process.Kill()
				t.Fatalf("the child started %d servers: %v", len(places), child.Wait())
			}
			if end == "kill" {
				if err := child.Process.Signal(syscall.SIGKILL); err != nil {
					t.Fatal(err)
				}
			}
			child.Wait() // an error is expected, because the child was killed or panicked
			for _, place := range places {
				for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(20 * time.Millisecond) {
					if _, err := os.Stat(place); os.IsNotExist(err) {
						break
					}
					if time.Now().After(deadline) {
						t.Fatalf("%s still exists", place)
					}
				}
			}
		})
	}
}

func TestMissingProgram(t *testing.T) {
	if _, err := find("keyspread-no-such-server"); err == nil || !strings.Contains(err.Error(), ".ci/services") {
		t.Errorf("got %v, want an error that names .ci/services", err)
	}
}

// A benchmark may leave a missing server out, but a test that was asked for must not.
func TestMissingServerFailsTests(t *testing.T) {
	command := exec.Command(os.Args[0], "-test.run=^Test(Redis|Postgres)SurvivesKill$")
	command.Env = append(os.Environ(), "KEYSPREAD_LONG=1", "PATH="+t.TempDir(), "KEYSPREAD_POSTGRES_PREFIX="+t.TempDir())
	out, _ := command.CombinedOutput()
	for _, want := range []string{"FAIL: TestRedis", "redis-server not found", "FAIL: TestPostgres", "postgres not found"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("want %q in:\n%s", want, out)
		}
	}
}
