//go:build unix

package servertest

import (
	"os"
	"syscall"
	"testing"
)

// lock waits until no other process has locked a directory. The lock also ends if the process dies.
func lock(tb testing.TB, dir string) (unlock func()) {
	tb.Helper()
	file, err := os.Open(dir)
	must(tb, err)
	must(tb, syscall.Flock(int(file.Fd()), syscall.LOCK_EX))
	return func() { file.Close() }
}
