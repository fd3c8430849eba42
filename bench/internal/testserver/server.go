//go:build unix

package testserver

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"
)

const (
	// startTimeout bounds a start, which may have to recover from a crash on a
	// busy machine.
	startTimeout = 90 * time.Second
	// stopTimeout bounds an orderly stop; after it the server is killed.
	stopTimeout = 15 * time.Second
	// logShown is how much of a server's log a failed test shows, in bytes.
	logShown = 8 << 10
)

// A Server is a private server of one test. Its methods fail the test.
type Server struct {
	address string
	program program
	folder  string
	watcher *watcher
	tb      testing.TB

	process *exec.Cmd
	paused  []int      // processes that are stopped
	done    chan error // receives the end of process
}

// A program is what distinguishes one kind of server from another.
type program struct {
	name    string
	path    string
	args    []string
	account *account       // the user that it runs as; nil for ours
	stop    syscall.Signal // ends it in order
	orphan  syscall.Signal // ends it when the test binary is gone
	// ready tells whether the server takes commands; the error says why not yet.
	ready func() error
}

// Address is where clients find the server: a URL for Redis, a DSN for Postgres.
// It stays the same across restarts.
func (s *Server) Address() string { return s.address }

// Kill ends the server and all its processes at once, as a crash does: SIGKILL. What
// they wrote stays. Nothing that was asked before is answered after.
func (s *Server) Kill() {
	s.tb.Helper()
	if s.process != nil {
		// Stopped, so that it makes no more of them. One that serves a connection
		// could commit for a moment after its parent is gone.
		pid := s.process.Process.Pid
		s.process.Process.Signal(syscall.SIGSTOP)
		for _, child := range children(pid) {
			syscall.Kill(child, syscall.SIGKILL)
		}
	}
	s.end(syscall.SIGKILL)
}

// Pause stops the server and all its processes in their tracks: SIGSTOP. Connections
// stay, new ones are still taken by the system, and nothing is answered until
// [Server.Resume]: this is what a server that hangs looks like.
func (s *Server) Pause() {
	s.tb.Helper()
	if s.process == nil || s.paused != nil {
		s.tb.Fatalf("%s is not running", s.program.name)
	}
	pid := s.process.Process.Pid
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil { // makes no more of them
		s.tb.Fatal(err)
	}
	s.paused = append(children(pid), pid)
	for _, child := range s.paused[:len(s.paused)-1] {
		_ = syscall.Kill(child, syscall.SIGSTOP) // unless it has just ended
	}
}

// Resume lets a paused server go on.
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

// Stop ends the server in order.
func (s *Server) Stop() {
	s.tb.Helper()
	s.end(s.program.stop)
}

// Restart starts the server again, on the same data and address, and waits until it
// takes commands.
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

// signal sends a signal that ends the process, and waits for the end.
func (s *Server) signal(signal syscall.Signal) error {
	s.resume() // or it would not heed the signal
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

// start runs the program until it is ready. A server whose predecessor was killed
// may be refused while the last of that one's children end: it is tried again.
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

// await waits until the server takes commands; ended tells that it gave up.
func (s *Server) await(deadline time.Time) (ended bool, err error) {
	for {
		why := s.program.ready()
		if why == nil {
			return false, nil
		}
		select {
		case end := <-s.done:
			s.process = nil
			s.watcher.watch(0, 0)
			return true, fmt.Errorf("%s ended while it started: %v\n%s", s.program.name, end, s.log())
		case <-time.After(10 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			return false, fmt.Errorf("%s took no command within %s: %w\n%s", s.program.name, startTimeout, why, s.log())
		}
	}
}

// launch starts the process. The thread that starts it stays until it ends: on Linux
// a child gets its signal when the thread that made it is gone.
func (s *Server) launch() error {
	log, err := os.OpenFile(s.logFile(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	process := exec.Command(s.program.path, s.program.args...)
	process.Dir = s.folder
	process.Stdout, process.Stderr = log, log
	process.SysProcAttr = attributes(s.program.account, s.program.orphan)
	process.Env = append(os.Environ(), "LC_ALL=C", "LANG=C")

	started, done := make(chan error, 1), make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := process.Start()
		started <- err
		if err == nil {
			done <- process.Wait()
		}
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("start %s: %w", s.program.path, err)
	}
	s.process, s.done = process, done
	s.watcher.watch(process.Process.Pid, s.program.orphan)
	return nil
}

// discard ends the server, in no order that anybody needs, and removes its folder.
func (s *Server) discard() error {
	var err error
	if s.process != nil {
		err = s.signal(s.program.orphan)
	}
	s.watcher.close()
	return errors.Join(err, os.RemoveAll(s.folder))
}

func (s *Server) logFile() string { return filepath.Join(s.folder, "log") }

// log returns the end of the server's log.
func (s *Server) log() string {
	file, err := os.Open(s.logFile())
	if err != nil {
		return err.Error()
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() > logShown {
		if _, err := file.Seek(-logShown, io.SeekEnd); err != nil {
			return err.Error()
		}
	}
	text, err := io.ReadAll(file)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("log of %s:\n%s", s.program.name, text)
}

// own makes a server one test's: the test's end discards it.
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
