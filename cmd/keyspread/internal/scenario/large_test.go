//go:build large

package scenario_test

import (
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// BenchmarkModel times the whole pipeline with the Kafka model and with ideal queues, in turns, and
// reports the ratio.
func BenchmarkModel(b *testing.B) {
	const text = `
name: model
workload: {duration: 1m, rate: 80000/s, users: {count: 1000000, distribution: "zipf:1.05"}}
topic: {partitions: [64]}
consumers: {service: {rate: 12000/s, distribution: exponential}}
`
	for _, row := range []struct{ name, set string }{
		{"steady", "strategies=[key-hash]"},
		{"two-choices", "strategies=[two-choices]"},
		{"backlog", "consumers.service.rate=4000/s"},
		{"few-consumers", "consumers={count: 4, service: {rate: 50000/s, distribution: constant}}"},
		{"few-keys", "workload.users={count: 1000}"},
		{"low-rate", "workload={duration: 10h, rate: 100/s, users: {count: 1000000}}"},
		{"thread-per-partition", "consumers.parallelPartitions=true"},
		{"rebalance", "changes=[{at: 30s, consumers: 32}]"},
	} {
		b.Run("case="+row.name, func(b *testing.B) {
			kafka, fifo := read(b, text, row.set), read(b, text, row.set, "consumers.model=fifo")
			var elapsed [2]time.Duration
			for b.Loop() {
				for i, s := range []*scenario.Scenario{kafka, fifo} {
					start := time.Now()
					run(b, s, bench.Runner{Workers: 1})
					elapsed[i] += time.Since(start)
				}
			}
			b.ReportMetric(float64(elapsed[0])/float64(elapsed[1]), "kafka/fifo")
		})
	}
}
