//go:build large

// Package speed_test benchmarks whole commands. measure.sh turns the results into the speed report.
package speed_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
)

// oldCommit is the version that the speed target of simulate refers to. It has only the FIFO model.
const oldCommit = "768712e"

// run runs a program in dir, and returns its CPU time in seconds and its peak resident memory in MB.
func run(b *testing.B, dir, program string, args ...string) (seconds, megabytes float64) {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	assert.NilError(b, err, "%s\n%s", cmd, output)
	state := cmd.ProcessState
	kibibytes := state.SysUsage().(*syscall.Rusage).Maxrss
	return (state.UserTime() + state.SystemTime()).Seconds(), float64(kibibytes) * 1024 / 1e6
}

func build(b *testing.B, source string) (program string) {
	program = filepath.Join(b.TempDir(), "keyspread")
	run(b, source, "go", "build", "-o", program, "./cmd/keyspread")
	return program
}

type workload struct {
	strategy                  string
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
strategies: [%s]
`, w.records/100_000, w.keys, w.partitions, w.strategy), 0o644))
	return path
}

const fifo = "--set=consumers.model=fifo"

// BenchmarkSimulate runs 50 M records of 1 M keys on 64 partitions. It reports the CPU time of the FIFO model relative
// to oldCommit, and that of the Kafka model relative to the FIFO model.
func BenchmarkSimulate(b *testing.B) {
	source := b.TempDir()
	run(b, "../..", "git", "archive", "-o", filepath.Join(source, "source.tar"), oldCommit)
	run(b, source, "tar", "-xf", "source.tar")
	old, current := build(b, source), build(b, "../..")
	for _, strategy := range []string{"key-hash", "two-choices"} {
		b.Run("strategy="+strategy, func(b *testing.B) {
			scenario := workload{strategy, 1e6, 50e6, 64}.write(b)
			for b.Loop() {
				before, _ := run(b, "", old, "simulate", scenario)
				now, _ := run(b, "", current, "simulate", scenario, fifo)
				kafka, _ := run(b, "", current, "simulate", scenario)
				b.ReportMetric(now/before, "x-"+oldCommit)
				b.ReportMetric(kafka/now, "x-fifo")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkGrowth shows how the CPU time and the memory of commands grow with their input.
func BenchmarkGrowth(b *testing.B) {
	program := build(b, "../..")
	measure := func(name string, args ...string) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				seconds, megabytes := run(b, "", program, args...)
				b.ReportMetric(seconds, "cpu-sec")
				b.ReportMetric(megabytes, "peak-MB")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
	for _, w := range []workload{
		{"key-hash", 1e6, 10e6, 64},
		{"key-hash", 1e5, 10e6, 64}, {"key-hash", 10e6, 10e6, 64},
		{"key-hash", 1e6, 1e6, 64}, {"key-hash", 1e6, 100e6, 64},
		{"key-hash", 1e6, 10e6, 640}, {"key-hash", 1e6, 10e6, 6400},
	} {
		name := fmt.Sprintf("simulate/keys=%gM/records=%gM/partitions=%d", float64(w.keys)/1e6, float64(w.records)/1e6,
			w.partitions)
		measure(name, "simulate", w.write(b), fifo)
	}
	for _, keys := range []float64{1, 10} {
		for _, partitions := range []string{"64", "1..1000"} {
			measure(fmt.Sprintf("spread/keys=%gM/partitions=%s", keys, partitions),
				"spread", fmt.Sprintf("zipf:1,keys=%g,records=1e10", keys*1e6), "-p", partitions)
		}
	}
}
