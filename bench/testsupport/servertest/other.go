//go:build !unix

package servertest

import "testing"

// Server and the functions below are stubs that let tests compile on systems without Unix signals.
type Server struct{}

func unsupported(tb testing.TB) *Server {
	skipIfQuick(tb)
	tb.Fatal("test servers need a Unix system")
	return nil
}

func Redis(tb testing.TB) string                     { return unsupported(tb).Address() }
func Postgres(tb testing.TB) string                  { return unsupported(tb).Address() }
func NewRedis(tb testing.TB, _ ...string) *Server    { return unsupported(tb) }
func NewPostgres(tb testing.TB, _ ...string) *Server { return unsupported(tb) }

func NewPgBouncer(tb testing.TB, _ string, _ ...string) *Server { return unsupported(tb) }

func Launch(tb testing.TB, _, _ string, _ ...string) *Server { return unsupported(tb) }
func (*Server) awaitReady(func() error)                      {}

func lock(testing.TB, string) (unlock func()) { return func() {} }

func (*Server) Address() string { return "" }
func (*Server) Kill()           {}
func (*Server) Pause()          {}
func (*Server) Resume()         {}
func (*Server) Stop()           {}
func (*Server) Restart()        {}

type Standby struct{ *Server }

func NewStandby(tb testing.TB, _ *Server) *Standby { return &Standby{unsupported(tb)} }

func (*Standby) FailoverAddress() string { return "" }
func (*Standby) AwaitCatchUp()           {}
func (*Standby) Cut()                    {}
func (*Standby) Promote()                {}
