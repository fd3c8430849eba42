package regression

import "github.com/keyspread/keyspread/bench/finding"

// Findings about a comparison.
const (
	// MissingBenchmark means that the file Other has no results for the benchmark Subject.
	MissingBenchmark finding.Code = "missing-benchmark"
	// NoTime means that the benchmark Subject reports no ns/op.
	NoTime finding.Code = "no-time"
	// NoAllocations means that the benchmark Subject, or every one if that is empty, reports no allocs/op.
	NoAllocations finding.Code = "no-allocations"
	// NoisyBenchmark means that the benchmark Subject takes Value times as long, but the p-value Limit is too high to
	// be sure.
	NoisyBenchmark finding.Code = "noisy-benchmark"
)
