package bench_test

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/scenario"
)

// BenchmarkStrategy times the whole pipeline for every strategy in every embedded scenario. With
// -cpu 1, its names match keyspread simulate --format bench:
//
//	go test -run '^$' -bench Strategy -cpu 1 -count 6 ./bench > strategies.txt
//	go tool benchstat -col /strategy strategies.txt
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
