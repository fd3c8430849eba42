//go:build unix

package dedup_test

import (
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/perf/benchfmt"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// runSelf runs this test binary with more environment variables.
func runSelf(env []string, args ...string) (stdout string, err error) {
	command := exec.Command(os.Args[0], append([]string{"-test.run=^$", "-test.cpu=1"}, args...)...)
	command.Env = append(os.Environ(), env...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	return string(out), err
}

// benchResults runs benchmarks that must pass, and returns their results by name.
func benchResults(t *testing.T, env []string, pattern, benchtime string) map[string]*benchfmt.Result {
	t.Helper()
	out, err := runSelf(env, "-test.bench="+pattern, "-test.benchtime="+benchtime)
	assert.NilError(t, err, out)
	results := map[string]*benchfmt.Result{}
	for reader := benchfmt.NewReader(strings.NewReader(out), "output"); reader.Scan(); {
		result, ok := reader.Result().(*benchfmt.Result)
		assert.Assert(t, ok, "%v in:\n%s", reader.Result(), out)
		results[result.Name.String()] = result.Clone()
	}
	return results
}

func metric(t *testing.T, result *benchfmt.Result, unit string) float64 {
	t.Helper()
	assert.Assert(t, result != nil, "a result is missing")
	value, ok := result.Value(unit)
	assert.Assert(t, ok, "%s has no %s", result.Name, unit)
	return value
}

func withoutServers(t *testing.T) (env []string) {
	return []string{"PATH=" + t.TempDir(), "KEYSPREAD_POSTGRES_PREFIX=" + t.TempDir()}
}

func TestBenchmarkEqualEntries(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	results := benchResults(t, nil, "Dedup", "100x")
	assert.Equal(t, len(results), 8*4+5+1, "eight stores have four cases each, five have batches, and one has a hot key")
	for name, result := range results {
		assert.Equal(t, metric(t, result, "entries"), 10_000.0, name)
	}
	// A read of either durable store allocates, so the hot tier has answered these redeliveries.
	for _, store := range []string{"two-tier-memory-bbolt", "two-tier-memory-postgres"} {
		assert.Equal(t, metric(t, results["Dedup/store="+store+"/claims=redelivered"], "allocs/op"), 0.0, store)
	}
	// A miss in Redis would add the allocations of Postgres.
	assert.Check(t, metric(t, results["Dedup/store=two-tier-redis-postgres/claims=redelivered"], "allocs/op") <
		metric(t, results["Dedup/store=postgres/claims=redelivered"], "allocs/op"))
}

func TestBenchmarkWithoutServers(t *testing.T) {
	env := withoutServers(t)
	results := benchResults(t, env, "Dedup/store=(memory|redis|postgres|two-tier-.*-postgres)|Filter/store=postgres", "1x")
	assert.Equal(t, len(results), 6)
	for _, result := range results {
		for _, c := range result.Config {
			assert.Check(t, cmp.Contains([]string{"goos", "goarch", "pkg", "cpu"}, c.Key), "benchstat would print it above a table")
		}
	}

	out, err := runSelf(env, "-test.bench=Dedup/store=memory", "-test.benchtime=1x")
	assert.NilError(t, err, out)
	assert.Check(t, !strings.Contains(out, "missing-"), "a store that was not selected is reported:\n%s", out)

	out, err = runSelf(env, "-test.bench=Dedup/store=two-tier-redis", "-test.benchtime=1x")
	assert.NilError(t, err, out)
	assert.Equal(t, strings.Count(out, "missing-"), 2, "the row needs both servers:\n%s", out)
	assert.Check(t, cmp.Contains(out, `# missing-redis: Redis is not installed, so it was not measured. `+
		`Install it with "sudo apt-get install redis-server" (Debian/Ubuntu) or "brew install redis" (macOS).`))
	assert.Check(t, cmp.Regexp("(?m)^# missing-postgres: .*apt-get install postgresql", out))
}

func TestBenchmarkWithBrokenServer(t *testing.T) {
	dir := t.TempDir()
	assert.NilError(t, os.WriteFile(filepath.Join(dir, "redis-server"), []byte("#!/bin/sh\nexit 1\n"), 0o700))
	env := []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	out, err := runSelf(env, "-test.bench=Dedup/store=redis$", "-test.benchtime=1x")
	assert.Check(t, err != nil)
	assert.Check(t, cmp.Contains(out, "redis-server exited during startup"))

	assert.Equal(t, len(benchResults(t, env, "Dedup/store=memory", "1x")), 6)
}

func TestBenchmarkSyncsBbolt(t *testing.T) {
	subject := bboltSubject()
	lifetimes := dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}
	store := subject.AfterFill(t, subject.Open(t, lifetimes), lifetimes)
	// A file without fsync promises no retention.
	assert.Equal(t, store.(interface{ Retention() time.Duration }).Retention(), time.Hour)
}

func TestBenchmarkSavedReads(t *testing.T) {
	testmode.SkipUnlessLong(t) // Package filter has the quick tests of these rates.
	const messages = 25_000    // each entry is redelivered more than once
	results := benchResults(t, withoutServers(t), "Filter/store=bbolt/filter=/claims=(new|redelivered)", "25000x")
	for _, c := range []struct {
		filter      string
		reads, bits float64
	}{
		{"none", 1, 0},
		{"bloom", 0.01, 10.5},                  // the table in the Parquet specification
		{"cuckoo", 8 * 0.95 / 4095, 12 / 0.95}, // eight slots, 95% full, with fingerprints of 12 bits
	} {
		name := "Filter/store=bbolt/filter=" + c.filter
		reads := metric(t, results[name+"/claims=new"], "reads/op")
		deviation := math.Sqrt(c.reads * (1 - c.reads) / messages)
		assert.Check(t, scalar.EqualWithinAbs(reads, c.reads, 3*deviation), "%s: %g reads, want %g", name, reads, c.reads)
		bits := 8 * metric(t, results[name+"/claims=new"], "B/entry")
		// The table has one decimal, and a filter has whole blocks or buckets.
		assert.Check(t, scalar.EqualWithinAbs(bits, c.bits, 0.1), "%s: %g bits, want %g", name, bits, c.bits)
		assert.Equal(t, metric(t, results[name+"/claims=redelivered"], "reads/op"), 1.0, name)
	}
}
