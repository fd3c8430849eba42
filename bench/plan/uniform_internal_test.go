package plan

import (
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func TestFunctionThatReachesTwoPartitions(t *testing.T) {
	parity := partition.FromFunc("parity", func(key []byte, n int) int { return int(key[len(key)-1]) % 2 % n })
	p := plannerOn(t, partition.Topic{Client: parity}, Demand{PeakRate: 100}, &traffic.Traffic{Users: traffic.Population{Count: 1200}})
	assert.DeepEqual(t, p.keyCounts(3), []int64{600, 600, 0})
	assert.Check(t, p.isUniform(1) && !p.isUniform(6) && p.bias(withoutKeys(6)) == nil)
	assert.DeepEqual(t, p.weakHash(6), []finding.Finding{{Code: finding.WeakHash, Partitions: 6, Value: 3}}, rounding)
	assert.Check(t, p.weakHash(2) == nil)
	assert.Check(t, scalar.EqualWithinRel(counter{p.space}.inseparable(), 50, 0.001))
	assert.Check(t, scalar.EqualWithinRel(counter{p.space}.keyCeiling(Partitions), 160, 0.001))
	assert.Check(t, counter{p.space}.keyCeiling(Pinned) > 1000)
	assert.DeepEqual(t, within(p.bias(keyHash(6)).homes, 0, 5), []int{0, 1})
	peaks := p.trials().allPeaks(keyHash(6), owners{0, 0, 1, 1, 2, 2}, anyKey, 20)
	assert.Check(t, scalar.EqualWithinRel(slices.Min(peaks), 100, 1e-6))
	assert.Check(t, scalar.EqualWithinRel(slices.Max(peaks), 100, 1e-6))
	assert.DeepEqual(t, p.countRenamed(0, 4), []int64{102, 98, 0, 0})
}
