package testmode

import (
	"cmp"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	longVariable    = "KEYSPREAD_LONG"
	nightlyVariable = "KEYSPREAD_NIGHTLY"
)

// Quick reports whether a test should use its smallest input, which is the default.
func Quick() bool { return testing.Short() || !longAskedFor() }

// The build tags count as asking. Otherwise, go test -tags kafka would skip the tests that need a server.
func longAskedFor() bool {
	return slices.Contains(tags, "kafka") || slices.Contains(tags, "spark") || isOn(longVariable) || isOn(nightlyVariable)
}

// The tags are read at run time. With a build constraint in this package, make lint would compile all tests again.
var tags = strings.Split(buildSetting("-tags"), ",")

// isOn panics for a value such as "yes", because the tests would otherwise pass without doing what was asked for.
func isOn(variable string) bool {
	value := os.Getenv(variable)
	on, err := strconv.ParseBool(cmp.Or(value, "0"))
	if err != nil {
		panic(fmt.Sprintf("%s is %q; set %[1]s=1 or %[1]s=0", variable, value))
	}
	return on
}

// SkipUnlessLong skips a test at the quick size. It is for a sweep, or for a test that needs more than Go.
func SkipUnlessLong(t testing.TB) {
	t.Helper()
	if Quick() {
		t.Skip("runs with KEYSPREAD_LONG=1, as in make test-long")
	}
}

// SkipUnlessNightly skips a test that only repeats another test at a larger size, except in the nightly run.
func SkipUnlessNightly(t testing.TB) {
	t.Helper()
	if !Nightly() {
		t.Skip("runs with KEYSPREAD_NIGHTLY=1, as in make test-nightly")
	}
}

// Nightly reports whether a test should use its largest input. That suits a test in which more records or more random
// cases only add precision.
func Nightly() bool { return !Quick() && isOn(nightlyVariable) }

// BySize returns the value for the size of this run. For example, a sweep can have BySize(2, 20, 200) random cases.
func BySize[T any](quick, long, nightly T) T {
	switch {
	case Quick():
		return quick
	case Nightly():
		return nightly
	default:
		return long
	}
}

// FirstIfQuick returns all cases of a sweep, but in a quick run only the first.
func FirstIfQuick[T any](cases []T) []T {
	if Quick() {
		return cases[:1]
	}
	return cases
}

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
	if Race() && !isOn(nightlyVariable) {
		t.Skip("is slow under the race detector; runs with it in make race-nightly")
	}
}

// LongAndConcurrent is like [SkipUnlessLong], but the test also runs in make race-nightly, which has the quick size.
func LongAndConcurrent(t testing.TB) {
	t.Helper()
	RaceNightly(t)
	if !Race() {
		SkipUnlessLong(t)
	}
}

// Race reports whether the race detector is on, for a test that then uses a smaller input.
func Race() bool { return buildSetting("-race") == "true" }

// buildSetting returns the value of a flag of the go command, or "" if the flag was not given.
func buildSetting(name string) string {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, setting := range build.Settings {
		if setting.Key == name {
			return setting.Value
		}
	}
	return ""
}
