package sizing_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestSizes(t *testing.T) {
	peaks := &traffic.Peaks{Total: 1200}
	for _, rate := range []float64{300, 60, 55, 51, 50, 11, 10} {
		peaks.Keys = append(peaks.Keys, traffic.Peak{Rate: rate})
	}
	// The mean of 12 partitions is 100, and that of 2 is 600.
	assert.Equal(t, [3]int{sizing.Hot(peaks, 12), sizing.Isolated(peaks, 12), sizing.Pinned(peaks, 12)}, [3]int{4, 3, 6})
	assert.Equal(t, [3]int{sizing.Hot(peaks, 2), sizing.Isolated(peaks, 2), sizing.Isolated(peaks, 1)}, [3]int{1, 1, 0})
	salts := [4]int{sizing.ChosenSalts(peaks, 300, 48, 1), sizing.ChosenSalts(peaks, 60, 48, 1), sizing.ChosenSalts(peaks, 60, 48, 2), sizing.ChosenSalts(peaks, 10, 48, 1)}
	assert.Equal(t, salts, [4]int{48, 10, 20, 8})
}

func TestPinsBalanceConsumersAndThenPartitions(t *testing.T) {
	peaks, key := &traffic.Peaks{Total: 100}, []traffic.Peak{{Rates: []float64{10}}}
	assert.DeepEqual(t, sizing.Pin(peaks, key, [][]float64{{0, 50, 20, 10}}, []int{0, 0, 1, 1}), []int{3})
}

func TestRateOf(t *testing.T) {
	peaks := &traffic.Peaks{Keys: []traffic.Peak{{Key: []byte("a"), Rate: 9}, {Key: []byte("b"), Rate: 4}}}
	for key, want := range map[string]float64{"a": 9, "b": 4, "c": 0} {
		assert.Equal(t, sizing.RateOf(peaks, []byte(key)), want, key)
	}
}

func TestPoolsStartAtHalfTheLimit(t *testing.T) {
	assert.Check(t, sizing.NeedsPool(400, 800))
	assert.Check(t, !sizing.NeedsPool(399, 800))
}
