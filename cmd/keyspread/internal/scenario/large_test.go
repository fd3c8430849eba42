//go:build large

package scenario_test

import (
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// BenchmarkStrategy times the whole pipeline for every strategy in every embedded scenario. With
// -cpu 1, its names match keyspread simulate --format bench:
//
//	go test -tags large -run '^$' -bench Strategy -cpu 1 -count 6 ./bench > strategies.txt
//	benchstat -col /strategy strategies.txt
func BenchmarkStrategy(b *testing.B) {
	for _, name := range scenario.Examples() {
		content, file, err := scenario.OpenExample(name)
		if err != nil {
			b.Fatal(err)
		}
		parsed, err := scenario.ReadFile(content, file)
		if err != nil {
			b.Fatal(err)
		}
		whole, err := parsed.Scenario(scenario.Options{})
		if err != nil {
			b.Fatal(err)
		}
		names := scenario.NewBenchmarkNames(name)
		for _, n := range whole.Topic.Partitions {
			for i, variant := range whole.Variants {
				b.Run(strings.TrimPrefix(names.Row(variant.FullLabel(), n), "Strategy/"), func(b *testing.B) {
					s := new(*whole)
					s.Variants, s.Topic.Partitions = whole.Variants[i:i+1], []int{n}
					var r *scenario.Row
					for b.Loop() {
						r = run(b, s, bench.Runner{Workers: 1})[0]
					}
					b.ReportMetric(float64(r.Records)*float64(b.N)/b.Elapsed().Seconds(), "records/s")
					b.ReportMetric(*r.Imbalance, "imbalance")
					b.ReportMetric(r.ReorderedShare, "reordered-share")
				})
			}
		}
	}
}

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
