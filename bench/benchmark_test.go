package bench_test

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/scenario"
)

// BenchmarkStrategy times every strategy of every embedded scenario: generation,
// routing, consumers and all that is measured of them. Beside the speed stand what
// the strategy gains and costs, which are the same each time. The names are those of
// keyspread simulate --format bench as long as there is one processor, whose number
// package testing otherwise puts behind them.
//
//	go test -run '^$' -bench Strategy -cpu 1 -count 6 ./bench > strategies.txt
//	go tool benchstat -col /strategy strategies.txt
//	keyspread simulate vip-tenant --format bench > vip-tenant.txt
//	go tool benchstat -table .name vip-tenant.txt strategies.txt
//	keyspread report result.json strategies.txt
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
		names := bench.NewBenchmarkNames(name)
		for _, n := range whole.Topic.Partitions {
			for i, variant := range whole.Variants {
				b.Run(strings.TrimPrefix(names.Row(variant.FullLabel(), n), "Strategy/"), func(b *testing.B) {
					s := new(*whole)
					s.Variants, s.Topic.Partitions = whole.Variants[i:i+1], []int{n}
					var r *bench.Result
					for b.Loop() {
						r = run(b, s, bench.RunOptions{Workers: 1})[0]
					}
					b.ReportMetric(float64(r.Records)*float64(b.N)/b.Elapsed().Seconds(), "records/s")
					b.ReportMetric(*r.Imbalance, "imbalance")
					b.ReportMetric(r.ReorderedShare, "reordered-share")
				})
			}
		}
	}
}
