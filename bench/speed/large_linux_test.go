//go:build large

// Package speed_test benchmarks whole commands. measure.sh turns the results into the speed report.
package speed_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

const root = "../.."

// A usage is what a program has needed.
type usage struct {
	wall, cpu float64 // seconds
	peak      float64 // resident memory in MB
	output    []byte
}

// run runs a program in dir.
func run(b *testing.B, dir, program string, args ...string) usage {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Dir = dir
	start := time.Now()
	output, err := cmd.CombinedOutput()
	assert.NilError(b, err, "%s\n%s", cmd, output)
	state := cmd.ProcessState
	kibibytes := state.SysUsage().(*syscall.Rusage).Maxrss
	return usage{
		wall:   time.Since(start).Seconds(),
		cpu:    (state.UserTime() + state.SystemTime()).Seconds(),
		peak:   float64(kibibytes) * 1024 / 1e6,
		output: output,
	}
}

func build(b *testing.B, source string) (program string) {
	program = filepath.Join(b.TempDir(), "keyspread")
	run(b, source, "go", "build", "-o", program, "./cmd/keyspread")
	return program
}

type workload struct {
	keys, records, partitions int
}

// write saves a scenario in which no consumer is overloaded, and returns its path.
func (w workload) write(b *testing.B) string {
	path := filepath.Join(b.TempDir(), "scenario.yaml")
	assert.NilError(b, os.WriteFile(path, fmt.Appendf(nil, `
name: speed
workload: {duration: %ds, rate: 100000/s, users: {count: %d, distribution: "zipf:1"}}
topic: {partitions: [%d]}
consumers: {service: {rate: 30000/s}}
strategies: [key-hash]
`, w.records/100_000, w.keys, w.partitions), 0o644))
	return path
}

// writeRows saves a CSV file of records with equally frequent keys in a scattered order, and returns its path. It
// streams them, because the peak memory of this process is the minimum for its children.
func (w workload) writeRows(b *testing.B) string {
	file, err := os.Create(filepath.Join(b.TempDir(), "records.csv"))
	assert.NilError(b, err)
	defer file.Close()
	out := bufio.NewWriter(file)
	fmt.Fprintln(out, "key,bytes")
	random := rand.New(rand.NewPCG(1, 2))
	for i := range w.records {
		key := i
		if i >= w.keys {
			key = random.IntN(w.keys)
		}
		fmt.Fprintf(out, "user-%018d,200\n", key)
	}
	assert.NilError(b, out.Flush())
	return file.Name()
}

func (w workload) String() string {
	return fmt.Sprintf("keys=%gM/records=%gM/partitions=%d", float64(w.keys)/1e6, float64(w.records)/1e6, w.partitions)
}

// BenchmarkGrowth shows how the time and the memory of commands grow with their input.
func BenchmarkGrowth(b *testing.B) {
	program := build(b, root)
	measure := func(b *testing.B, args ...string) {
		for b.Loop() {
			u := run(b, "", program, args...)
			b.ReportMetric(u.wall, "wall-sec")
			b.ReportMetric(u.cpu, "cpu-sec")
			b.ReportMetric(u.peak, "peak-MB")
		}
		b.ReportMetric(0, "ns/op")
	}
	workloads := []workload{
		{1e6, 10e6, 64},
		{1e5, 10e6, 64}, {10e6, 10e6, 64},
		{1e6, 2e6, 64}, {1e6, 50e6, 64},
		{1e6, 10e6, 640},
	}
	for _, w := range workloads {
		b.Run(fmt.Sprint("spread/", w), func(b *testing.B) {
			measure(b, "spread", w.writeRows(b), "-p", fmt.Sprint(w.partitions))
		})
	}
	for _, w := range workloads {
		b.Run(fmt.Sprint("simulate/", w), func(b *testing.B) { measure(b, "simulate", w.write(b)) })
	}
	for _, keys := range []float64{0.1, 1, 5} {
		b.Run(fmt.Sprintf("plan/keys=%gM/partitions=24", keys), func(b *testing.B) {
			measure(b, "plan", fmt.Sprintf("zipf:0.7,keys=%g,records=1e10", keys*1e6),
				"-p", "24", "--rate", "100k/s", "--consumer-rate", "5k/s")
		})
	}
}
