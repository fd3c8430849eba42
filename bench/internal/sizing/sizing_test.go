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
	assert.Equal(t, [2]int{sizing.Hot(peaks, 12), sizing.Large(peaks, 12)}, [2]int{4, 6})
	assert.Equal(t, [2]int{sizing.Hot(peaks, 2), sizing.Large(peaks, 2)}, [2]int{1, 1})
	assert.Equal(t, sizing.Hot(new(traffic.Peaks), 12), 0)
}

func TestPoolsStartAtHalfTheLimit(t *testing.T) {
	assert.Check(t, sizing.NeedsPool(400, 800))
	assert.Check(t, !sizing.NeedsPool(399, 800))
}
