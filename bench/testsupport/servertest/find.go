package servertest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/keyspread/keyspread/bench/internal/testrun"
)

// skipIfQuick skips a test that needs a server if the run is a quick one. A benchmark is never skipped, because
// -bench has asked for it.
func skipIfQuick(tb testing.TB) {
	tb.Helper()
	if _, isBenchmark := tb.(*testing.B); !isBenchmark && testrun.Quick() {
		tb.Skip("needs a server; keyspread's own tests start one only with KEYSPREAD_LONG=1, and no test does with -short")
	}
}

// Installed reports whether a program, such as "redis-server" or "postgres", is where this package looks for it.
// A benchmark can use it to leave a server out and say so. A test must fail instead.
func Installed(program string) bool {
	_, err := find(program)
	return err == nil
}

// find locates a program in PATH, or where Debian, RPM and Homebrew packages install Postgres and PgBouncer.
func find(program string) (string, error) {
	if path, err := exec.LookPath(program); err == nil {
		return path, nil
	}
	if path, err := exec.LookPath("/usr/sbin/" + program); err == nil {
		return path, nil
	}
	prefixes := []string{
		"/usr/lib/postgresql/*", "/usr/pgsql-*", "/opt/homebrew/opt/postgresql@*", "/usr/local/opt/postgresql@*",
	}
	if prefix := os.Getenv("KEYSPREAD_POSTGRES_PREFIX"); prefix != "" {
		prefixes = []string{prefix}
	}
	for _, prefix := range prefixes {
		if matches, _ := filepath.Glob(filepath.Join(prefix, "bin", program)); len(matches) > 0 {
			return slices.Max(matches), nil
		}
	}
	return "", fmt.Errorf("%s not found: run .ci/services to install it", program)
}
