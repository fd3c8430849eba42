package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// A plan merges the smallest of many keys, but the records for it must have the keys that the user has described.
func TestGeneratedPlanHasEveryKey(t *testing.T) {
	testmode.SkipUnlessLong(t)
	testmode.Sequential(t)
	dir := t.TempDir()
	plan, trace := filepath.Join(dir, "plan.json"), filepath.Join(dir, "trace.csv")
	distinct := func(source string) float64 {
		runHere(t, 0, "generate "+source+" --set workload.duration=10s --set workload.warmup=0s -o "+trace)
		text, err := os.ReadFile(trace)
		assert.NilError(t, err)
		keys := map[string]bool{}
		for line := range strings.Lines(string(text)) {
			keys[strings.Split(line, ",")[1]] = true
		}
		return float64(len(keys))
	}
	const keys = "users=500k,top-key=2% --rate 10k/s"
	runHere(t, 0, "plan "+keys+" --consumer-rate 2k/s -o "+plan)
	got, want := distinct(plan), distinct(keys)
	assert.Check(t, scalar.EqualWithinRel(got, want, 0.02), "got %g keys, want %g", got, want)
}
