// Package testseed provides the random seed of tests that do not use pgregory.net/rapid.
// It reads rapid's environment variable, so one setting controls all tests.
package testseed

import (
	"cmp"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Get logs and returns the value of RAPID_SEED, or 1 if it is not set. The value 0 selects a random seed.
func Get(t testing.TB) uint64 {
	t.Helper()
	text := cmp.Or(os.Getenv("RAPID_SEED"), "1")
	seed, err := strconv.ParseUint(text, 0, 64)
	if err != nil {
		t.Fatalf("RAPID_SEED=%q: want an unsigned integer, such as RAPID_SEED=1", text)
	}
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("RAPID_SEED=%d", seed)
	return seed
}
