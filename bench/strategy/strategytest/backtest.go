package strategytest

import (
	"cmp"
	"context"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/routers"
)

// shownProblem returns the stated problem, or MovingKeys in place of HotKeys if a recording shows that its hot keys change.
func (w Workload) shownProblem(ctx context.Context) (Problem, error) {
	stated := cmp.Or(w.Problem, HotKeys)
	if stated != HotKeys || w.Traffic.Keys == nil {
		return stated, nil
	}
	stream, err := w.record(ctx)
	if err == nil && finding.Has(stream.result.Findings, finding.HotKeysChange) {
		return MovingKeys, nil
	}
	return stated, err
}

// backtest returns the utilisation in the second half of a replay, under the routing that a strategy makes for the first
// half. It returns nil unless the workload replays a trace as it was recorded, and that trace has two halves.
func (w Workload) backtest(ctx context.Context, s strategy.Strategy) (*float64, error) {
	if !w.Traffic.Replays() || !w.Traffic.AsRecorded() {
		return nil, nil
	}
	recorded := &traffic.Traffic{Keys: w.Traffic.Keys, Trace: w.Traffic.Trace} // With a Speed, the rows would get other times.
	whole, err := keyload.Read(recorded, w.Topic, keyload.Options{})
	if err != nil {
		return nil, err
	}
	halves := whole.Split(2)
	if halves == nil {
		return nil, nil
	}
	first, firstErr := w.during(halves[0].Rows)
	second, secondErr := w.during(halves[1].Rows)
	if err := cmp.Or(firstErr, secondErr); err != nil {
		return nil, err
	}
	earlier, err := first.record(ctx)
	if err != nil {
		return nil, err
	}
	stale := Subject{Strategy: madeFor{s, earlier.info}}
	results, err := bench.Runner{MaxTimings: 1}.Run(ctx, stale.on(second))
	if err != nil {
		return nil, err
	}
	return &results[0].Utilisation, nil
}

// during returns the workload for a part of its trace. Every key keeps its index, by which a router may know the key.
func (w Workload) during(part traffic.Trace) (_ Workload, err error) {
	counts := make([]int64, w.Traffic.Keys.Len())
	for _, row := range part {
		counts[row.Key] += row.Records
	}
	w.Traffic = new(*w.Traffic)
	w.Traffic.Trace = part
	w.Traffic.Duration = 0
	w.Traffic.Keys, err = w.Traffic.Keys.WithRecords(counts)
	return w, err
}

// madeFor is a strategy that knows only an earlier stream.
type madeFor struct {
	strategy strategy.Strategy
	earlier  strategy.StreamInfo
}

// Builder implements [strategy.Strategy].
func (m madeFor) Builder(strategy.StreamInfo) (routers.Builder, error) {
	return m.strategy.Builder(m.earlier)
}
