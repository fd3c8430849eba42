package testmode

import (
	"os"
	"runtime/debug"
	"slices"
	"testing"
)

// Nightly reports whether a test should use its largest input. That suits a test in which more records or more random
// cases only add precision.
func Nightly() bool { return os.Getenv("KEYSPREAD_NIGHTLY") == "1" }

// Sequential skips a test under the race detector, which makes code about ten times slower. It is for a slow test that
// has no concurrency of its own.
func Sequential(t testing.TB) {
	t.Helper()
	if Race() {
		t.Skip("has no concurrency for the race detector; runs in make test")
	}
}

// RaceNightly skips a test under the race detector, except in the nightly run. It is for a slow test that runs the same
// goroutines as a quicker test of its package, on more data.
func RaceNightly(t testing.TB) {
	t.Helper()
	if Race() && !Nightly() {
		t.Skip("is slow under the race detector; runs with it in make test-nightly")
	}
}

// Race reports whether the race detector is on, for a test that then uses a smaller input.
func Race() bool {
	build, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
