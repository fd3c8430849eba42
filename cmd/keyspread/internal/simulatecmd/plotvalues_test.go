package simulatecmd

import (
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
)

func TestPartitionCounts(t *testing.T) {
	for name, c := range map[string]struct {
		own, group int
		busy       float64
		want       []int
	}{
		"half busy":          {own: 12, busy: 6, want: []int{6, 12, 24, 48, 96}},
		"far too few":        {own: 3, busy: 100, want: []int{3, 48, 96, 192, 384, 768, 1536}},
		"far too many":       {own: 1000, busy: 2, want: []int{3, 7, 15, 31, 62, 125, 1000}},
		"a fixed group":      {own: 12, group: 12, busy: 6, want: []int{12, 24, 48, 96}},
		"one idle partition": {own: 1, busy: 0.01, want: []int{1, 2}},
		"a large topic":      {own: 1000, busy: 500, want: []int{500, 1000, 2000}},
	} {
		assert.Check(t, cmp.DeepEqual(partitionCounts(c.own, c.group, c.busy/0.8), c.want), name)
	}
}

func TestLargestShares(t *testing.T) {
	for name, c := range map[string]struct {
		own, full float64
		want      []float64
	}{
		"a hot key":     {0.25, 1.0 / 6, []float64{0.02, 0.1, 0.2, 0.25, 0.3, 0.4}},
		"a flood":       {0.8, 0.04, []float64{0.04, 0.2, 0.4, 0.6, 0.8}},
		"a large topic": {0.00001, 0.002, []float64{0.00001, 0.001, 0.002, 0.003, 0.004, 0.005}},
	} {
		assert.Check(t, cmp.DeepEqual(largestShares(c.own, c.full), c.want), name)
	}
}
