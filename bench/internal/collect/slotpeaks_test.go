package collect

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition/routers"
)

func TestSlotPeaksKeepsTheBusiestWindowOfEachSlot(t *testing.T) {
	const second = 1e9
	p := NewSlotPeaks(2, second, 4*second, true)
	p.Add(&routers.Batch{
		Key:   make([]int32, 6),
		Time:  []int64{0, 4 * second, 6 * second, 7 * second, 50 * second, 90 * second}, // The first is in the warm-up.
		Bytes: []int32{400, 8, 8, 4, 16, 4},
	}, []int32{0, 0, 0, 1, 1, 0})
	assert.DeepEqual(t, p.Finish(), [][]float64{{4, 0}, {0, 4}, {4, 1}})
}
