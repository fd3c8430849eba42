//go:build large

package plan_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/partition/keytable"
)

// BenchmarkAdvise plans for one million keys. It reports the time as a multiple of the time to hash the keys once,
// and the memory that the process has taken from the operating system.
func BenchmarkAdvise(b *testing.B) {
	for _, c := range []struct {
		keys string
		rate float64
	}{{"zipf:1.05", 50_000}, {"zipf:0.6", 500_000}} {
		b.Run(c.keys, func(b *testing.B) {
			keys, client := synthetic(b, c.keys+",keys=1e6"), java(b).Client
			start := time.Now()
			for range 10 {
				keytable.NewDigests(keys, client)
			}
			hashing := time.Since(start) / 10
			for b.Loop() {
				advise(b, keys, plan.Demand{PeakRate: c.rate, ConsumerRate: 5000, MaxPartitions: plan.MaxPartitions, MaxSimulatedRecords: -1})
			}
			var memory runtime.MemStats
			runtime.ReadMemStats(&memory)
			b.ReportMetric(float64(memory.Sys)/1e6, "peak-MB")
			b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(hashing), "x-hashing")
		})
	}
}
