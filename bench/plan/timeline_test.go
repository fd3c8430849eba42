package plan

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

func TestTimelineOfABurst(t *testing.T) {
	input := withBurst(t)
	for i := range input.Trace {
		input.Trace[i].Time += 3600e9
	}
	p := plannerOf(t, Demand{ConsumerRate: 10}, input)
	line := p.timeline(p.Top[:2])
	assert.Check(t, line.Start.Unix() == 3600 && line.HotKeysChange && len(line.Steps) == 10)
	assert.DeepEqual(t, line.Steps[:4],
		[]TimeStep{{0, 4, []float64{3, 0}}, {60, 8, []float64{6, 0}}, {120, 9, []float64{3, 5}}, {180, 4, []float64{3, 0}}}, rounding)
	assert.Check(t, plannerOf(t, Demand{WindowSeconds: 300}, input).timeline(nil) != nil)
	assert.Check(t, plannerOf(t, Demand{WindowSeconds: 360}, input).timeline(nil) == nil)
}

func TestTimelineShowsOnlyFullWindows(t *testing.T) {
	busy := []float64{1}
	p := plannerOf(t, Demand{WindowSeconds: 120}, byMinute(t, busy, busy, busy, nil, nil, busy))
	assert.DeepEqual(t, p.timeline(nil).Steps,
		[]TimeStep{{60, 1, []float64{}}, {120, 1, []float64{}}, {240, 0, []float64{}}, {300, 0.5, []float64{}}}, rounding)

	// 600 records make steps of 3 s. A stray time leaves out the first 1% of them.
	input := singly(byMinute(t, slices.Repeat([][]float64{busy}, 10)...))
	input.Trace[0].Time = -1e15
	line := plannerOf(t, Demand{}, input).timeline(nil)
	assert.DeepEqual(t, []int64{line.Start.Unix(), int64(line.Steps[0].Seconds), int64(line.Steps[1].Seconds)},
		[]int64{6, 57, 60})
}
