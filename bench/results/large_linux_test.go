//go:build large

// Package results_test benchmarks whole commands. peers.sh runs them for the results page.
package results_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/tracefile"
	"github.com/keyspread/keyspread/bench/traffic"
)

// A usage is what a program has needed.
type usage struct {
	wall   float64 // seconds
	user   float64 // seconds of processor time in user mode
	system float64 // the same in the kernel
	peak   float64 // resident memory in MB
}

// run runs a program in dir.
func run(b *testing.B, dir, program string, args ...string) usage {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Dir = dir
	start := time.Now()
	output, err := cmd.CombinedOutput()
	assert.NilError(b, err, "%s\n%s", cmd, output)
	kibibytes := cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	return usage{
		wall:   time.Since(start).Seconds(),
		user:   cmd.ProcessState.UserTime().Seconds(),
		system: cmd.ProcessState.SystemTime().Seconds(),
		peak:   float64(kibibytes) * 1024 / 1e6,
	}
}

func build(b *testing.B) (program string) {
	program = filepath.Join(b.TempDir(), "keyspread")
	run(b, "../..", "go", "build", "-o", program, "./cmd/keyspread")
	return program
}

// BenchmarkPlanMemory reports the peak memory of a review of a million keys, with all options.
func BenchmarkPlanMemory(b *testing.B) {
	const command = "plan keys.csv -p 24 --rate 100000/s --consumer-rate 5000/s --allow-reorder -o review.html"
	program := build(b)
	for _, distribution := range []string{"zipf:0.7", "zipf:1.05"} {
		b.Run(distribution, func(b *testing.B) {
			dir := writeKeys(b, distribution+",keys=1e6")
			var peak float64
			for b.Loop() {
				peak = max(peak, run(b, dir, program, strings.Fields(command)...).peak)
			}
			b.ReportMetric(peak, "peak-MB")
		})
	}
}

// BenchmarkDescription compares a plan for a description of 5 million keys with one for a file of a million.
func BenchmarkDescription(b *testing.B) {
	const flags = " --rate 20k/s --processing-time 8ms -o review.html"
	program, dir := build(b), writeKeys(b, "keys=1M,top-key=0.3%")
	var file, described usage
	for b.Loop() {
		for input, sum := range map[string]*usage{"keys.csv": &file, "keys=5M,top-key=0.3%,tenants=400,top-tenant=20%": &described} {
			u := run(b, dir, program, strings.Fields("plan "+input+flags)...)
			sum.wall += u.wall
			sum.peak = max(sum.peak, u.peak)
		}
	}
	b.ReportMetric(described.wall/file.wall, "x-file")
	b.ReportMetric(described.peak/file.peak, "x-file-memory")
	b.ReportMetric(described.wall*1e9/float64(b.N), "ns/op")
}

// BenchmarkComparison compares the table of 8 strategies at 3 counts with a run for each of its rows, for a million keys.
func BenchmarkComparison(b *testing.B) {
	program, dir := build(b), writeKeys(b, "keys=1M,top-key=20%")
	simulate := func(more ...string) usage {
		return run(b, dir, program, append(strings.Fields("simulate keys.csv --rate 6k/s --consumer-rate 1k/s"), more...)...)
	}
	var table, rows usage
	for b.Loop() {
		u := simulate("-p", "12,24,48")
		table.wall += u.wall
		table.peak = max(table.peak, u.peak)
		for _, s := range strategy.ForHotKeys() {
			spec, err := json.Marshal([]map[string]any{{strategy.Name(s): s}})
			assert.NilError(b, err)
			for _, count := range []string{"12", "24", "48"} {
				rows.wall += simulate("-p", count, "--set", "strategies="+string(spec)).wall
			}
		}
	}
	b.ReportMetric(table.wall/rows.wall, "x-single-runs")
	b.ReportMetric(table.peak, "peak-MB")
	b.ReportMetric(table.wall*1e9/float64(b.N), "ns/op")
}

// BenchmarkSlowRecords compares the processor time of a plan for slow records with that of the same request 1,000 times
// faster.
func BenchmarkSlowRecords(b *testing.B) {
	const speedup = 1000
	program, dir := build(b), b.TempDir()
	for _, request := range []struct {
		name       string
		rate       float64 // records/s
		processing time.Duration
		args       string
	}{
		{"100-partitions", 0.05, time.Minute, "-p 100"},
		{"300-partitions", 0.01, time.Minute, "-p 300"},
		{"new-topic", 0.05, time.Minute, ""},
		{"share-group", 0.05, time.Minute, "-p 100 --ordered-by none"},
		{"one-thread", 0.1, 6 * time.Minute, "-p 7 --client spring-kafka --max-threads 1"},
		{"review", 0.1, time.Minute, "keys=10k,top-key=10% -p 12 --allow-reorder -o review.html"},
	} {
		b.Run("request="+request.name, func(b *testing.B) {
			plan := func(rate float64, processing time.Duration) float64 {
				command := fmt.Sprintf("plan %s --rate %g/s --processing-time %s", request.args, rate, processing)
				return run(b, dir, program, strings.Fields(command)...).user
			}
			var slow, fast float64
			for b.Loop() {
				slow += plan(request.rate, request.processing)
				fast += plan(request.rate*speedup, request.processing/speedup)
			}
			b.ReportMetric(slow/fast, "x-fast")
			b.ReportMetric(slow*1e9/float64(b.N), "ns/op")
		})
	}
}

// BenchmarkLargeDescription compares the processor time for large inputs and wide searches with that of a table for 5,000 keys.
func BenchmarkLargeDescription(b *testing.B) {
	const (
		hotKey   = ",top-key=25% -p 12,24 --rate 6k/s --consumer-rate 1k/s"
		tenants  = " keys=1M,tenants=500,top-tenant=20% -p 24 --rate 10k/s --consumer-rate 1k/s"
		hotTrace = " example:wikipedia --processing-time 20ms --allow-reorder"
	)
	program, dir := build(b), b.TempDir()
	for _, request := range []struct{ name, command string }{
		{"5M-keys", "simulate keys=5M" + hotKey},
		{"500-tenants", "simulate" + tenants},
		{"three-keys", "plan" + tenants + " --key tenant,{tenant}:{user%8},user"},
		{"quotas", "plan" + tenants + " --choice quota"},
		{"tenant-review", "plan" + tenants + " -o review.html"},
		{"plot", "plot users=5000,top-key=25%"},
		{"plot-load", "plot users=5000,top-key=25% --chart load"},
		{"plot-demo", "plot example:wikipedia -p 12 --rate 6k/s --consumer-rate 1k/s"},
		{"plot-tenants", "plot" + tenants},
		{"1000-partitions", "simulate keys=100k,top-key=2% -p 1000 --rate 500k/s --consumer-rate 1k/s"},
		{"slow-records", "plan --rate 0.05/s --processing-time 60s -p 100"},
		{"hot-trace-10k", "plan" + hotTrace + " -p 24 --rate 10k/s"},
		{"hot-trace-3k", "plan" + hotTrace + " -p 12 --rate 3k/s"},
		{"more-consumers", "plan keys=100k -p 12 --consumers 4 --rate 745/s --processing-time 5ms"},
	} {
		b.Run("request="+request.name, func(b *testing.B) {
			var small, large, peak float64
			for b.Loop() {
				u := run(b, dir, program, strings.Fields("simulate keys=5000"+hotKey)...)
				small += u.user + u.system
				u = run(b, dir, program, strings.Fields(request.command)...)
				large += u.user + u.system
				peak = max(peak, u.peak)
			}
			b.ReportMetric(large/small, "x-small")
			b.ReportMetric(peak, "peak-MB")
			b.ReportMetric(large*1e9/float64(b.N), "ns/op")
		})
	}
}

// BenchmarkKeyTemplate compares spread for the key {a}:{b%8} with the key a+b, on 10 million rows. The eight values of b
// have different remainders, so both keys have a million values.
func BenchmarkKeyTemplate(b *testing.B) {
	program, dir := build(b), b.TempDir()
	random := rand.New(rand.NewPCG(1, 1))
	csv := []byte("a,b\n")
	for range 10_000_000 {
		csv = fmt.Appendf(csv, "customer-%d,%d\n", random.IntN(125_000), 1_000_000+random.IntN(8))
	}
	assert.NilError(b, os.WriteFile(filepath.Join(dir, "rows.csv"), csv, 0o644))
	var joined, template float64
	for b.Loop() {
		joined += run(b, dir, program, "spread", "rows.csv", "--key", "a+b").wall
		template += run(b, dir, program, "spread", "rows.csv", "--key", "{a}:{b%8}").wall
	}
	b.ReportMetric(template/joined, "x-joined")
	b.ReportMetric(template*1e9/float64(b.N), "ns/op")
}

// writeKeys returns a directory with keys.csv.
func writeKeys(b *testing.B, keySpace string) (dir string) {
	space, err := traffic.ParseKeySpace(keySpace)
	assert.NilError(b, err)
	drawn, err := space.Traffic(1, traffic.EveryKey)
	assert.NilError(b, err)
	keys := drawn.Keys
	csv := []byte("key,count\n")
	for i := range keys.Len() {
		csv = fmt.Appendf(csv, "%s,%d\n", keys.Key(i), keys.Records(i))
	}
	dir = b.TempDir()
	assert.NilError(b, os.WriteFile(filepath.Join(dir, "keys.csv"), csv, 0o644))
	return dir
}

// BenchmarkLargeTrace times the commands on a trace of two million rows, for make bench-nightly.
func BenchmarkLargeTrace(b *testing.B) {
	program, dir := build(b), b.TempDir()
	assert.NilError(b, tracefile.Write(filepath.Join(dir, "trace.csv"), 2_000_000))
	for _, command := range []string{"spread", "simulate --consumer-rate 100/s", "plan --consumer-rate 400/s"} {
		args := append(strings.Fields(command), "trace.csv", "-p", "12")
		b.Run("command="+args[0], func(b *testing.B) {
			var peak float64
			for b.Loop() {
				peak = max(peak, run(b, dir, program, args...).peak)
			}
			b.ReportMetric(peak, "peak-MB")
		})
	}
}
