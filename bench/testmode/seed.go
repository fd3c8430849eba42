package testmode

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"os"
	"testing"

	_ "pgregory.net/rapid" // It declares the flag rapid.seed.
)

const seedFlag = "rapid.seed"

func init() {
	// The command line is parsed later, so -rapid.seed still wins.
	if err := flag.Set(seedFlag, cmp.Or(os.Getenv("RAPID_SEED"), "1")); err != nil {
		panic("RAPID_SEED must be an unsigned integer, such as RAPID_SEED=1")
	}
}

// Seed logs and returns the seed.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := flag.Lookup(seedFlag).Value.(flag.Getter).Get().(uint64)
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("RAPID_SEED=%d", seed)
	return seed
}
