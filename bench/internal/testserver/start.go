//go:build unix

package testserver

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// place makes the folder of a new server and the watcher that removes it.
func (s *Server) place(owner *account, socket string) error {
	folder, err := newFolder(owner, socket)
	if err != nil {
		return err
	}
	s.folder = folder
	if s.watcher, err = newWatcher(folder); err != nil {
		return errors.Join(err, os.RemoveAll(folder))
	}
	return nil
}

// begin starts a server in its place. If that fails, nothing is left.
func (s *Server) begin() error {
	if err := s.start(); err != nil {
		return errors.Join(err, s.discard())
	}
	return nil
}

// failed ends a test for want of a server.
func failed(tb testing.TB, why, err error) {
	tb.Helper()
	if why != nil {
		missing(tb, why.Error())
	}
	if err != nil {
		tb.Fatal(err)
	}
}

// heldByPredecessor tells whether a start failed because children of the process
// before it, which was killed, still use its shared memory. Postgres says so.
func (s *Server) heldByPredecessor() bool {
	text := s.log()
	last := text[max(0, len(text)-1024):]
	return strings.Contains(last, "is still in use")
}
