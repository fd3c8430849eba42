package testmode

import (
	"flag"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/testrun"
)

func init() {
	testrun.Quick = Quick
	testrun.Seed = Seed
	// A test binary samples allocations in case it must write a profile, and every garbage collection then walks those samples.
	if !slices.ContainsFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "-test.memprofile") }) {
		runtime.MemProfileRate = 0
	}
	setRapidDefault("seed", "1")
	// With -short, rapid makes its runs smaller by itself. The flags are not parsed yet.
	short := slices.Contains(os.Args, "-test.short") || slices.Contains(os.Args, "-test.short=true")
	if !longAskedFor() && !short {
		// These are the sizes that rapid itself takes for a short run: a fifth of the cases, with half of the steps.
		setRapidDefault("checks", "20")
		setRapidDefault("steps", "15")
	}
}

// setRapidDefault gives way to a variable such as RAPID_SEED. A flag such as -rapid.seed wins too, because the command
// line is parsed later.
func setRapidDefault(name, value string) {
	if os.Getenv("RAPID_"+strings.ToUpper(name)) != "" {
		return
	}
	if err := flag.Set("rapid."+name, value); err != nil {
		panic(err)
	}
}

// Check is [rapid.Check], with 20 cases at the quick size and otherwise 100. RAPID_CHECKS overrides that number.
func Check(t *testing.T, property func(*rapid.T)) {
	t.Helper()
	dependOnEnvironment()
	rapid.Check(t, property)
}

// MakeCheck returns a subtest that calls [Check].
func MakeCheck(property func(*rapid.T)) func(*testing.T) {
	return func(t *testing.T) { Check(t, property) }
}

// Seed logs and returns the seed.
func Seed(t testing.TB) uint64 {
	t.Helper()
	dependOnEnvironment()
	seed := flag.Lookup("rapid.seed").Value.(flag.Getter).Get().(uint64)
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("RAPID_SEED=%d", seed)
	return seed
}

// dependOnEnvironment keeps go test from answering with the cached result of another size or seed. The cache knows the
// variables that a running test reads, but not those that init has read.
func dependOnEnvironment() {
	for _, name := range []string{longVariable, nightlyVariable, "RAPID_SEED", "RAPID_CHECKS", "RAPID_STEPS"} {
		os.Getenv(name)
	}
}
