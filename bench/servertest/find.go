package servertest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// SkipIfShort skips a test that needs a server when -short is set.
func SkipIfShort(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("runs in make test-long")
	}
}

// find locates a program in PATH, or where Debian, RPM and Homebrew packages install Postgres.
func find(program string) (string, error) {
	if path, err := exec.LookPath(program); err == nil {
		return path, nil
	}
	for _, prefix := range []string{
		"/usr/lib/postgresql/*", "/usr/pgsql-*", "/opt/homebrew/opt/postgresql@*", "/usr/local/opt/postgresql@*",
	} {
		if matches, _ := filepath.Glob(filepath.Join(prefix, "bin", program)); len(matches) > 0 {
			return slices.Max(matches), nil
		}
	}
	return "", fmt.Errorf("%s not found: run .ci/services to install it, or use go test -short", program)
}
