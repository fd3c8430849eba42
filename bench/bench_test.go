package bench_test

import (
	"testing"

	"github.com/keyspread/keyspread/bench/strategy/strategytest"
)

// BenchmarkStrategy compares the built-in strategies on the standard workloads. For a table with a column per strategy:
//
//	go test -run '^$' -bench Strategy/workload=zipf ./bench > zipf.txt
//	benchstat -col /strategy zipf.txt
func BenchmarkStrategy(b *testing.B) { strategytest.Benchmark(b, strategytest.Builtin()...) }
