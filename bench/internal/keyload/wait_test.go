package keyload

import (
	"math"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
)

// Ten seconds at 200% leave ten seconds of work. Each second of wait then has 200 records on the way up, and 100 on the way down.
func TestWaitsOfABurst(t *testing.T) {
	load := counted(t, phase{"a", "", 50, 0, 50}, phase{"b", "", 150, 10, 20})
	waits := load.Waits(load.split(1, "a", "b"), 0.8)
	assert.Assert(t, waits != nil)
	assert.DeepEqual(t, []float64{waits.MeanUtilisation, waits.Longest}, []float64{0.8, 10}, rounding)
	const slowest, bin = 4000 / 100, 10.0 / 10_000
	assert.Check(t, scalar.EqualWithinAbs(waits.P99, 10-slowest/300.0, 2*bin), "%+v", waits)
}

func TestLastingRiseIsNoBurst(t *testing.T) {
	load := counted(t, phase{"a", "", 50, 0, 50}, phase{"b", "", 51, 40, 50})
	assert.Check(t, load.Waits(load.split(1, "a", "b"), 0.8) == nil)
}

func TestRecordsAtRiskInAGrowth(t *testing.T) {
	cost := Cost{RecordsMoved: 0.25, UnluckyMoved: 0.5, Overtaken: 70, Backlog: metrics.MeasuredLag, Times: Times{Inherited: 20}}
	assert.DeepEqual(t, cost.AtRisk(5*time.Minute, 100), &metrics.AtRisk{RefreshSeconds: 300, Seconds: 320, WaitingRecords: 70, Records: 16_000})
}

// The large key moves to the other consumer, which has capacity to spare. But the key still has only one thread.
func TestNoRecoveryWhileAKeyFillsItsThread(t *testing.T) {
	load := steady(0, 120, 30, 0)
	c := load.salting(pair(4))
	c.To.Routing = load.routed([]int{1}, []int{0}, []int{1})
	assert.Check(t, math.IsInf(load.Switch(c).Times.Recovery, 1))
}
