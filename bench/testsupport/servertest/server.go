//go:build unix

package servertest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	// startTimeout only ends a hang, because a server that exits fails its test at once. Kafka needs about 8 s of
	// processor time to start, and can get as little as 3% of a core beside other tests.
	startTimeout = 8 * time.Minute
	// stopTimeout is the wait for a graceful shutdown before SIGKILL.
	stopTimeout = 15 * time.Second
	// logShown is the number of log bytes shown when a test fails.
	logShown = 8 << 10
)

// A Server belongs to one test. Its methods fail the test on errors.
type Server struct {
	address string
	program program
	dir     string
	watcher *watcher
	tb      testing.TB

	process *exec.Cmd
	paused  []int      // processes that are stopped
	done    chan error // receives the result of process.Wait
}

// A program describes how to run one kind of server.
type program struct {
	name    string
	path    string
	args    []string
	account *account       // nil for the current user
	stop    syscall.Signal // graceful shutdown
	abort   syscall.Signal // immediate shutdown
	// ready returns nil once the server accepts commands.
	ready func() error
}

// Launch runs a shell script in a temporary directory, with args as its parameters. The script must exec
// the server. Launch does not wait, so that the nodes of a cluster can start together.
func Launch(tb testing.TB, name, script string, args ...string) *Server {
	tb.Helper()
	s := &Server{program: program{
		name: name, path: "/bin/sh", args: append([]string{"-ec", script, name}, args...),
		stop: syscall.SIGTERM, abort: syscall.SIGKILL,
	}}
	if err := s.prepare(nil, ""); err != nil {
		tb.Fatal(err)
	}
	s.own(tb)
	if err := s.launch(); err != nil {
		tb.Fatal(err)
	}
	return s
}

// awaitReady polls until ready returns nil. It fails the test if the server exits first.
func (s *Server) awaitReady(ready func() error) {
	s.tb.Helper()
	s.program.ready = ready
	if _, err := s.await(time.Now().Add(startTimeout)); err != nil {
		s.tb.Fatal(err)
	}
}

// Address returns the Redis URL or Postgres DSN. It is stable across restarts.
func (s *Server) Address() string { return s.address }

// Kill simulates a crash by sending SIGKILL to the server and its children.
func (s *Server) Kill() {
	s.tb.Helper()
	if s.process != nil {
		// Stop the parent so it cannot fork. Kill the children first, or one could still commit.
		pid := s.process.Process.Pid
		s.process.Process.Signal(syscall.SIGSTOP)
		for _, child := range children(pid) {
			syscall.Kill(child, syscall.SIGKILL)
		}
	}
	s.end(syscall.SIGKILL)
}

// Pause simulates a hang by sending SIGSTOP to the server and its children. Connections stay open.
func (s *Server) Pause() {
	s.tb.Helper()
	if s.process == nil || s.paused != nil {
		s.tb.Fatalf("%s is not running", s.program.name)
	}
	pid := s.process.Process.Pid
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		s.tb.Fatal(err)
	}
	s.paused = append(children(pid), pid)
	for _, child := range s.paused[:len(s.paused)-1] {
		_ = syscall.Kill(child, syscall.SIGSTOP)
	}
}

// Resume continues a paused server.
func (s *Server) Resume() {
	s.tb.Helper()
	if s.paused == nil {
		s.tb.Fatalf("%s is not paused", s.program.name)
	}
	s.resume()
}

func (s *Server) resume() {
	for _, pid := range s.paused {
		_ = syscall.Kill(pid, syscall.SIGCONT)
	}
	s.paused = nil
}

// Stop shuts the server down gracefully.
func (s *Server) Stop() {
	s.tb.Helper()
	s.end(s.program.stop)
}

// Restart starts a stopped server on the same data and waits until it is ready.
func (s *Server) Restart() {
	s.tb.Helper()
	if s.process != nil {
		s.tb.Fatalf("%s is running: stop or kill it before a restart", s.program.name)
	}
	if err := s.start(); err != nil {
		s.tb.Fatal(err)
	}
}

func (s *Server) end(signal syscall.Signal) {
	s.tb.Helper()
	if s.process == nil {
		s.tb.Fatalf("%s is not running", s.program.name)
	}
	if err := s.signal(signal); err != nil {
		s.tb.Fatal(err)
	}
}

// signal sends a terminating signal and waits for the process to exit.
func (s *Server) signal(signal syscall.Signal) error {
	s.resume() // a stopped process does not handle signals
	process := s.process
	s.process = nil
	if err := process.Process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("%s, process %d: signal %s: %w", s.program.name, process.Process.Pid, signal, err)
	}
	select {
	case <-s.done:
	case <-time.After(stopTimeout):
		if err := process.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return fmt.Errorf("%s, process %d: kill after %s: %w", s.program.name, process.Process.Pid, stopTimeout, err)
		}
		<-s.done
	}
	s.watcher.watch(0, 0)
	return nil
}

// start launches the server and waits until it is ready. It retries while children of a killed
// server are still exiting.
func (s *Server) start() error {
	deadline := time.Now().Add(startTimeout)
	for {
		if err := s.launch(); err != nil {
			return err
		}
		ended, err := s.await(deadline)
		switch {
		case err == nil:
			return nil
		case !ended:
			return errors.Join(err, s.signal(syscall.SIGKILL))
		case time.Now().After(deadline):
			return err
		}
		if !s.heldByPredecessor() {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// await polls until the server is ready. ended reports that the process exited instead.
func (s *Server) await(deadline time.Time) (ended bool, err error) {
	for {
		readyErr := s.program.ready()
		if readyErr == nil {
			return false, nil
		}
		select {
		case end := <-s.done:
			s.process = nil
			s.watcher.watch(0, 0)
			return true, fmt.Errorf("%s exited during startup: %v\n%s", s.program.name, end, s.log())
		case <-time.After(10 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			return false, fmt.Errorf("%s was not ready within %s: %w\n%s", s.program.name, startTimeout, readyErr, s.log())
		}
	}
}

// launch starts the process and registers it with the watcher.
func (s *Server) launch() error {
	log, err := os.OpenFile(s.logFile(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	process := exec.Command(s.program.path, s.program.args...)
	process.Dir = s.dir
	process.Stdout, process.Stderr = log, log
	process.SysProcAttr = attributes(s.program.account)
	process.Env = append(os.Environ(), "LC_ALL=C", "LANG=C")

	if err := process.Start(); err != nil {
		return fmt.Errorf("start %s: %w", s.program.path, err)
	}
	done := make(chan error, 1)
	go func() { done <- process.Wait() }()
	s.process, s.done = process, done
	s.watcher.watch(process.Process.Pid, s.program.abort)
	return nil
}

// discard terminates the server and removes its directory.
func (s *Server) discard() error {
	var err error
	if s.process != nil {
		err = s.signal(s.program.abort)
	}
	s.watcher.close()
	return errors.Join(err, os.RemoveAll(s.dir))
}

func (s *Server) logFile() string { return filepath.Join(s.dir, "log") }

// log returns the end of the server's log.
func (s *Server) log() string {
	text, err := os.ReadFile(s.logFile())
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("log of %s:\n%s", s.program.name, text[max(0, len(text)-logShown):])
}

// own ties the server's lifetime to a test.
func (s *Server) own(tb testing.TB) {
	s.tb = tb
	tb.Cleanup(func() {
		if tb.Failed() {
			tb.Log(s.log())
		}
		if err := s.discard(); err != nil {
			tb.Error(err)
		}
	})
}

func (s *Server) prepare(owner *account, socket string) error {
	dir, err := newTempDir(owner, socket)
	if err != nil {
		return err
	}
	s.dir = dir
	if s.watcher, err = newWatcher(dir); err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	return nil
}

func (s *Server) begin() error {
	if err := s.start(); err != nil {
		return errors.Join(err, s.discard())
	}
	return nil
}

// heldByPredecessor reports whether Postgres failed to start because old backends still hold its
// shared memory.
func (s *Server) heldByPredecessor() bool {
	text := s.log()
	last := text[max(0, len(text)-1024):]
	return strings.Contains(last, "is still in use")
}
