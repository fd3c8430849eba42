//go:build !unix

package testserver

import "testing"

// A Server is a private server of one test. There are none on this system.
type Server struct{}

const unsupported = "private servers need Unix sockets and signals, which this system does not have"

// Redis skips the test.
func Redis(tb testing.TB) (url string) {
	tb.Helper()
	missing(tb, unsupported)
	return ""
}

// NewRedis skips the test.
func NewRedis(tb testing.TB, settings ...string) *Server {
	tb.Helper()
	missing(tb, unsupported)
	return nil
}

// Postgres skips the test.
func Postgres(tb testing.TB) (dsn string) {
	tb.Helper()
	missing(tb, unsupported)
	return ""
}

// NewPostgres skips the test.
func NewPostgres(tb testing.TB, settings ...string) *Server {
	tb.Helper()
	missing(tb, unsupported)
	return nil
}

// Address is where clients find the server.
func (s *Server) Address() string { return "" }

// Kill ends the server at once.
func (s *Server) Kill() {}

// Pause stops the server in its tracks.
func (s *Server) Pause() {}

// Resume lets a paused server go on.
func (s *Server) Resume() {}

// Stop ends the server in order.
func (s *Server) Stop() {}

// Restart starts the server again.
func (s *Server) Restart() {}
