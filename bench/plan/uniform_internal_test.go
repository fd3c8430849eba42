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
	p := plannerOn(t, partition.Topic{Client: parity}, Demand{Rate: 100}, &traffic.Traffic{Users: traffic.Population{Count: 1200}})
	assert.DeepEqual(t, p.keyCounts(3), []int64{600, 600, 0})
	assert.Check(t, p.isUniform(1) && !p.isUniform(6) && p.bias(withoutKeys(6)) == nil)
	assert.DeepEqual(t, p.weakHash(6), []finding.Finding{{Code: finding.WeakHash, Partitions: 6, Value: 3}}, rounding)
	assert.Check(t, p.weakHash(2) == nil)
	assert.Check(t, scalar.EqualWithinRel(p.inseparable(), 50, 0.001))
	assert.Check(t, scalar.EqualWithinRel(p.keyCeiling(Partitions), 160, 0.001))
	assert.Check(t, p.keyCeiling(Pinned) > 1000)
	assert.DeepEqual(t, within(p.bias(keyHash(6)).homes, 0, 5), []int{0, 1})
	peaks := p.trials().allPeaks(keyHash(6), owners{0, 0, 1, 1, 2, 2}, anyKey, 20)
	assert.Check(t, scalar.EqualWithinRel(slices.Min(peaks), 100, 1e-6))
	assert.Check(t, scalar.EqualWithinRel(slices.Max(peaks), 100, 1e-6))
	counts, err := p.countRenamed(0, 4)
	assert.NilError(t, err)
	assert.DeepEqual(t, counts, []int64{100, 100, 0, 0})
}

func TestFunctionSinglesOutKeys(t *testing.T) {
	vips := partition.FromFunc("vips", func(key []byte, n int) int {
		if at, known := map[string]int{"user-0": 0, "user-1": n - 1}[string(key)]; known {
			return at
		}
		return int(partition.Murmur2(key) % uint32(n))
	})
	p := plannerOn(t, partition.Topic{Client: vips}, Demand{Rate: 100}, &traffic.Traffic{Users: traffic.Population{Count: 3}})
	assert.DeepEqual(t, []bool{p.isInvented(0), p.isInvented(1), p.isInvented(2)}, []bool{false, false, true})
}
