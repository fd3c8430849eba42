package metrics

import "github.com/keyspread/keyspread/bench/units"

// benchmarkUnits has the metrics that are worth tracking with benchstat. That tool knows a time by the suffix "sec".
var benchmarkUnits = map[string]string{
	"imbalance": "imbalance", "bytesImbalance": "bytes-imbalance", "utilisation": "utilisation", "lagMax": "lag-max",
	"latencyP50Seconds": "p50-sec", "latencyP99Seconds": "p99-sec", "reorderedShare": "reordered-share",
	"resequencerMax": "resequencer-records", "fanOutMax": "fan-out", "orderedKeyShare": "ordered-key-share",
	"keysMovedShare": "keys-moved-share", "delayedTenants": "delayed-tenants", "consumers": "consumers",
	"splitShare": "split-share", "recordsMovedShare": "records-moved-share", "overtakenRecords": "overtaken-records",
	"backtest": "backtest-utilisation", "delayedKeyShare": "delayed-key-share", "otherUtilisation": "other-utilisation",
	"threads": "threads",
}

// Consumers is no field of [Summary]. Benchmarks report it, because a strategy that adds consumers would otherwise look free.
var Consumers = Metric{"consumers", "consumers", units.KindCount, LowerIsBetter, "Consumers, with those that the strategy adds."}

// Threads is no field of [Summary] either. Benchmarks report it, for the same reason, if a consumer has several threads.
var Threads = Metric{"threads", "threads", units.KindCount, LowerIsBetter, "Threads in each consumer, if it has more than one."}

// Backtest is no field of [Summary] either. Benchmarks report it where the hot keys change, because a strategy is given
// the hot keys in advance for all other figures.
var Backtest = Metric{
	"backtest", "on new traffic", units.KindShare, LowerIsBetter,
	"The busiest consumer's load against its capacity in the second half of a trace, given the hot keys of the first.",
}

// BenchmarkUnit returns the unit of the metric in the output of go test -bench, such as "reordered-share". It returns ""
// if benchmarks do not report the metric.
func (m Metric) BenchmarkUnit() string { return benchmarkUnits[m.Name] }

const (
	// BoundBenchmark follows "strategy=" in the name of the benchmark that reports a [Bound].
	BoundBenchmark = "bound"
	// SplitsAnyKeyUnit is the unit of the value 1, which a benchmark reports if its router decides at run time which keys
	// it splits.
	SplitsAnyKeyUnit = "splits-any-key"
)
