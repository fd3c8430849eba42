package plan

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestBacktestSizesForTheFirstHalf(t *testing.T) {
	halves := func(d Demand, first, second []float64) *planner {
		p := plannerOf(t, d, byMinute(t, first, first, second, second))
		p.backtester = newBacktester(p.model)
		return p
	}
	d := Demand{Partitions: 2, Consumers: 1, OutageSeconds: 1, DrainSeconds: 4}
	backtest := func(p *planner, choice Choice) *Backtest {
		return p.backtester.backtest(t.Context(), remedyWith(p, choice, p.today()))
	}
	p := halves(d, []float64{60, 60}, []float64{90, 5})
	assert.DeepEqual(t, []float64{p.backtester.before.traffic.PeakRate(), p.backtester.after.traffic.PeakRate()}, []float64{120, 95}, rounding)
	assert.DeepEqual(t, backtest(p, Today), &Backtest{Partitions: 2, Consumers: 1, Utilisation: 0.95, Outcome: Passed}, rounding)
	assert.DeepEqual(t, backtest(p, Consumers), &Backtest{Partitions: 2, Consumers: 3, Utilisation: 0.9, Outcome: Passed}, rounding)
	assert.Check(t, p.backtester.backtest(t.Context(), &remedy{choice: Consumers, candidate: new(candidate), ceiling: 0.5}) == nil)

	p = halves(d, []float64{31, 31}, []float64{101, 19})
	assert.DeepEqual(t, []any{p.backtester.before.traffic.PeakRate(), p.backtester.before.traffic.Measured}, []any{120.0, true}, rounding)
	assert.DeepEqual(t, backtest(p, Consumers), &Backtest{Partitions: 2, Consumers: 3, Utilisation: 1.01, Outcome: Failed}, rounding)
	assert.Check(t, !halves(d, []float64{29, 29}, []float64{101, 19}).backtester.before.traffic.Measured)
	assert.Equal(t, halves(d, []float64{5, 5}, []float64{101, 19}).backtester.before.traffic.Width, int64(120e9))
	d.PeakRate = 120 // In a sample, 1% can be chance.
	assert.Equal(t, backtest(halves(d, []float64{31, 31}, []float64{101, 19}), Consumers).Outcome, Inconclusive)
	assert.Equal(t, backtest(halves(d, []float64{31, 31}, []float64{110, 10}), Consumers).Outcome, Failed)
}
