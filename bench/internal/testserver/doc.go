// Package testserver starts private Redis and Postgres servers for tests and
// benchmarks. It is no part of the product: nothing but tests imports it.
//
//	url := service.Redis(t)    // unix:///…/redis.sock?db=7, an empty database
//	dsn := service.Postgres(t) // an empty schema
//
// Both share one server per test binary, which ends with it. A test that kills its
// server starts one of its own with [NewRedis] or [NewPostgres].
//
// Servers listen on a Unix socket in a temporary folder and on nothing else, so that
// they meet no other program, and their data is removed with the folder. They end
// with the test binary however that ends: a shell that holds the other end of a pipe
// sees it close, and on Linux the kernel is asked as well.
//
// Where a server's program is not installed the test is skipped and says so, unless
// KEYSPREAD_SERVICES=required is set: then it fails.
package testserver

import (
	"os"
	"testing"
)

// requiredVariable names the environment variable that forbids skipping.
const requiredVariable = "KEYSPREAD_SERVICES"

// missing ends a test whose server cannot be had.
func missing(tb testing.TB, why string) {
	tb.Helper()
	if os.Getenv(requiredVariable) == "required" {
		tb.Fatalf("%s (%s=required: install it, or unset the variable to skip)", why, requiredVariable)
	}
	tb.Skipf("skipped: %s", why)
}
