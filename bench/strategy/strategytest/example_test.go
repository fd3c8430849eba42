package strategytest_test

import (
	"hash/crc32"
	"testing"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/strategy/strategytest"
	"github.com/keyspread/keyspread/partition"
)

// BenchmarkMine is the example in bench/README.md.
func BenchmarkMine(b *testing.B) {
	mine := partition.FromFunc("crc32", func(key []byte, partitions int) int {
		return int(crc32.ChecksumIEEE(key) % uint32(partitions))
	})
	strategytest.Benchmark(b,
		strategytest.Subject{Strategy: &strategy.KeyHash{}},
		strategytest.Subject{Strategy: strategy.Partitioner{Client: mine}},
	)
}
